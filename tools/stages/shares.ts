/**
 * The share of each stage in CI, in processor seconds. Two cores provide 3,000 seconds in 25 minutes, and a fast machine needs two
 * thirds of them. A share grows only at the expense of another one: a new test displaces a weaker one.
 */
const SHARE_SECONDS: Readonly<Record<string, number>> = {
  programs: 40,
  types: 60,
  page: 5,
  bundles: 10,
  format: 5,
  lint: 80,
  knip: 15,
  layering: 25,
  unit: 110,
  integration: 120,
  expensive: 300,
  e2e: 270,
  'long-unit': 350,
  'long-integration': 800,
  chaos: 110,
  'sim-cluster': 370,
  'sim-model': 220,
  'sim-large': 35,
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
