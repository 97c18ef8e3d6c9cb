/**
 * The share of each stage in CI, in processor seconds of the machine on which `npm test` takes 160 s. Two cores provide 3,000
 * seconds in 25 minutes. A share grows only at the expense of another one: a new test displaces a weaker one.
 */
export const SHARE_SECONDS: Readonly<Record<string, number>> = {
  programs: 30,
  types: 100,
  page: 5,
  bundles: 10,
  format: 10,
  lint: 80,
  layering: 15,
  unit: 130,
  integration: 130,
  expensive: 260,
  e2e: 330,
  'long-unit': 380,
  'long-integration': 740,
  'next-version': 20,
  chaos: 90,
  'sim-cluster': 300,
  'sim-model': 240,
  'sim-large': 50,
  'sim-dynamodb': 35,
  'sim-leaderless': 25,
  'sim-raft': 15,
};

/** A warning if a stage has taken more than its share. Stages outside of CI have none. */
export function checkShare(stage: string, processorSeconds: number): string | undefined {
  const share = SHARE_SECONDS[stage] ?? Infinity;
  if (processorSeconds <= share) return undefined;
  return `${stage} took ${processorSeconds.toFixed(0)} processor seconds; its share in tools/stages/shares.ts is ${share}.`;
}
