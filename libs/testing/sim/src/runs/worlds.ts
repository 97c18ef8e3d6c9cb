import { runClusterSeed } from '../cluster/cluster-run.ts';
import { runLargeSeed } from '../cluster/large-run.ts';
import { runDynamoDbSeed } from '../dynamodb/dynamodb-run.ts';
import { runLeaderlessSeed } from '../leaderless/leaderless-run.ts';
import { runModelSeed } from '../model/model-run.ts';
import { runRaftSeed } from '../raft-only/raft-run.ts';
import type { RunOptions, RunReport } from './report.ts';

/**
 * `model`: the whole public API against a reference model. `cluster`: focused workloads under every fault, including those
 * of disks and clocks. `large`: the same with up to seven nodes, hundreds of ranges and slow links. `leaderless`: the same
 * for a leaderless keyspace. `dynamodb`: the same through the API of DynamoDB. `raft`: only the consensus core, with a hundred
 * times as many seeds.
 */
export type WorldName = 'model' | 'cluster' | 'large' | 'leaderless' | 'dynamodb' | 'raft';

const WORLDS: Readonly<Record<WorldName, (seed: number, options?: RunOptions) => Promise<RunReport>>> = {
  model: runModelSeed,
  cluster: runClusterSeed,
  large: runLargeSeed,
  leaderless: runLeaderlessSeed,
  dynamodb: runDynamoDbSeed,
  raft: runRaftSeed,
};

export const WORLD_NAMES = Object.keys(WORLDS) as readonly WorldName[];

export function isWorldName(name: string): name is WorldName {
  return Object.hasOwn(WORLDS, name);
}

export function runSeed(world: WorldName, seed: number, options?: RunOptions): Promise<RunReport> {
  return WORLDS[world](seed, options);
}

/**
 * Runs a seed twice and compares the digests. A run that depends on anything except its seed cannot be reproduced,
 * which is a failure of its own.
 */
export async function runSeedTwice(
  world: WorldName,
  seed: number,
  options: RunOptions = {},
): Promise<RunReport> {
  const first = await runSeed(world, seed, options);
  const second = await runSeed(world, seed, options);
  if (first.hash === second.hash && first.events === second.events) return first;
  const detail = `digests ${hex(first.hash)} and ${hex(second.hash)}, ${first.events} and ${second.events} events`;
  return {
    ...first,
    failure: { invariant: 'deterministic', detail, lastEvents: first.failure?.lastEvents ?? [] },
  };
}

export function hex(hash: number): string {
  return hash.toString(16).padStart(8, '0');
}
