import { type Client, json } from '@holdfast/client';
import { type KeyspaceId, Prng, randomInteger, randomPick } from '@holdfast/io';
import { concurrentProblems } from '../checkers/concurrent-values.ts';
import { leaderlessProblems } from '../checkers/leaderless.ts';
import { setProblems } from '../checkers/merging-sets.ts';
import { Violation } from '../checkers/violation.ts';
import { clusterFaults } from '../cluster/cluster-faults.ts';
import { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import type { StoreClusterOptions } from '../cluster/store-cluster.ts';
import { Nemesis, swarm } from '../faults/nemesis.ts';
import type { RunOptions, RunReport } from '../runs/report.ts';
import { simulate } from '../runs/simulate.ts';
import { scenario } from '../workloads/workload.ts';
import { ConcurrentWorker } from './concurrent-workload.ts';
import { checkHints } from './hint-check.ts';
import { KEYS, LatestWorker, LeaderlessWorkload } from './leaderless-workload.ts';
import { replicaContents } from './replica-contents.ts';
import { SET_KEYS, SetWorker } from './set-workload.ts';

/** Duration of the phase with faults. */
const FAULTS_MS = 12_000;
/** Limit after the last heal until all replicas are equal. */
const CONVERGE_MS = 60_000;
const READ_MS = 10_000;
const KEYSPACE = 'carts';

/**
 * Runs one seed of a leaderless keyspace: reads and writes under faults, then all replicas must become equal, byte for
 * byte, with everything that was acknowledged.
 */
export function runLeaderlessSeed(seed: number, options: RunOptions = {}): Promise<RunReport> {
  const { mask } = options;
  const random = new Prng(seed);
  const cluster = new SimulatedCluster({ ...drawCluster(random), wrapDisk: options.wrapDisk });
  const { clock, coverage } = cluster;
  const nemesis = new Nemesis(cluster, random.fork(), swarm(random, clusterFaults(cluster)), mask);
  const values = randomPick(random, ['latest', 'latest', 'concurrent', 'set'] as const);
  coverage.hit(`values: ${values}`);
  const repeats: number[] = [];
  const target = { keyspace: KEYSPACE, countRepeats: (process: number): number => repeats[process] ?? 0 };
  const latest = new LeaderlessWorkload('leaderless', clock, LatestWorker, target);
  const concurrent = new LeaderlessWorkload('concurrent', clock, ConcurrentWorker, target);
  const set = new LeaderlessWorkload('sets', clock, SetWorker, target);
  const workload = { latest, concurrent, set }[values];
  const pace = { thinkMs: randomPick(random, [20, 100]), deadlineMs: randomPick(random, [300, 2_000]) };
  for (let process = randomInteger(random, 2, 5); process >= 0; process--) {
    const observer = { retried: () => (repeats[process] = (repeats[process] ?? 0) + 1) };
    workload.addWorker({
      process,
      client: cluster.newClient({ observer }),
      cluster,
      random: random.fork(),
      pace,
      mask,
    });
  }

  let id: KeyspaceId;
  const setUp = async (client: Client): Promise<void> => {
    const replication = { mode: 'leaderless', factor: 3, values } as const;
    id = (await client.keyspaces.create(KEYSPACE, { replication }, { deadlineMs: 20_000 })).id as KeyspaceId;
  };
  const findProblems = async (client: Client): Promise<readonly string[]> => {
    const last = await awaitEqualReplicas(cluster, id);
    const isDiskLost = cluster.servers.some(({ out, wiped }) => out || wiped);
    if (values === 'latest') return leaderlessProblems(latest.history.operations, last, isDiskLost);
    if (values === 'set')
      return setProblems(set.history.operations, await readElements(cluster, client), isDiskLost);
    return concurrentProblems(concurrent.history.operations, await readValues(cluster, client), isDiskLost);
  };
  const convergence = scenario('convergence', async (client) => {
    const [problem] = await findProblems(client);
    if (problem !== undefined) throw new Violation('leaderless', problem);
    if (cluster.servers.some(({ node }) => (node?.leaderless.keyspace(id)?.versions.horizon ?? 0) > 0))
      coverage.hit('deletions removed');
  });
  const hints = scenario('hints', (client) => checkHints(cluster, client.keyspace(KEYSPACE), values, id));
  const simulation = {
    cluster,
    workloads: [workload, { ...convergence, setUp }, hints],
    faults: [nemesis],
    warmUpMs: 0,
    faultsMs: FAULTS_MS,
    nemesis,
  };
  return simulate(seed, simulation, options);
}

function drawCluster(random: Prng): StoreClusterOptions {
  return {
    seed: random.nextU32(),
    nodes: 3,
    latency: {
      minMs: randomPick(random, [0.1, 1, 10]),
      meanMs: randomPick(random, [0.1, 0.5, 5]),
      spikes: randomPick(random, [0, 0.01]),
      bandwidth: 100_000,
    },
    turnUs: randomPick(random, [10, 50, 200]),
    driftMax: randomPick(random, [0, 1e-4, 1e-2]),
    skewMsMax: randomPick(random, [0, 100, 10_000]),
    settings: {
      segmentBytes: 64 * 1024,
      memtableBytes: randomPick(random, [4, 16, 1_024]) * 1024,
      // Small, so that deletions are removed while the faults last.
      leaderless: {
        compareEveryMs: randomPick(random, [300, 2_000]),
        settledAfterMs: randomPick(random, [0, 100, 3_000]),
      },
    },
  };
}

/** All values of each key, where concurrent ones are kept. */
async function readValues(
  cluster: SimulatedCluster,
  client: Client,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const carts = client.keyspace(KEYSPACE, json<string>());
  const remaining = new Map<string, readonly string[]>();
  for (const key of KEYS) {
    const { values } = await cluster.settle(
      carts.getConcurrent(key, { deadlineMs: READ_MS }),
      READ_MS,
      'a read',
    );
    remaining.set(
      key,
      values.map(({ value }) => value),
    );
  }
  return remaining;
}

async function readElements(
  cluster: SimulatedCluster,
  client: Client,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const sets = client.keyspace(KEYSPACE, json<readonly string[]>());
  const items = await cluster.settle(sets.getMany(SET_KEYS, { deadlineMs: READ_MS }), READ_MS, 'the sets');
  return new Map(SET_KEYS.map((key, i) => [key, items[i]?.value ?? []]));
}

/** The last revision of each key, as soon as all remaining replicas have the same. @throws Violation when they stay different */
async function awaitEqualReplicas(
  cluster: SimulatedCluster,
  keyspace: number,
): Promise<ReadonlyMap<string, number>> {
  const deadlineMs = cluster.clock.nowMs() + CONVERGE_MS;
  for (;;) {
    const contents = [];
    for (const server of cluster.servers.filter(({ out }) => !out))
      contents.push(await cluster.settle(replicaContents(server, keyspace), READ_MS, 'a replica'));
    const texts = contents.map((versions) => JSON.stringify(versions));
    const [first] = contents;
    if (first !== undefined && texts.every((text) => text === texts[0]))
      return new Map(first.map(({ key, revision }) => [key, revision]));
    if (cluster.clock.nowMs() > deadlineMs) throw new Violation('leaderless-equal', texts.join('\n'));
    await cluster.pass(500);
  }
}
