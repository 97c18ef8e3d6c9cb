import type { DirectClient } from '@holdfast/client/direct';
import { Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { Nemesis, swarm } from '../faults/nemesis.ts';
import type { RunOptions, RunReport } from '../runs/report.ts';
import { simulate } from '../runs/simulate.ts';
import { BankWorkload } from '../workloads/bank-workload.ts';
import { persistently } from '../workloads/persistently.ts';
import { LeaseWorkload } from '../workloads/lease-workload.ts';
import { addWorkers } from '../workloads/mix.ts';
import { RegisterWorkload } from '../workloads/register-workload.ts';
import { SetWorkload } from '../workloads/set-workload.ts';
import { WideTransactionWorkload } from '../workloads/wide-transaction-workload.ts';
import { FINAL_READ_MS, scenario } from '../workloads/workload.ts';
import { clusterFaults } from './cluster-faults.ts';
import { SimulatedCluster } from './simulated-cluster.ts';

const FAULTS_MS = 20_000;
/** Keyspaces that are created and split at the same time. */
const CREATORS = 8;

/** Runs one seed of a cluster that is large, or whose nodes are far apart, or both. */
export function runLargeSeed(seed: number, options: RunOptions = {}): Promise<RunReport> {
  const { mask } = options;
  const random = new Prng(seed);
  const cluster = new SimulatedCluster({
    seed: random.nextU32(),
    nodes: randomPick(random, [3, 5, 7, 7]),
    votersMin: 3,
    latency: {
      minMs: randomPick(random, [1, 40, 80, 150]),
      meanMs: randomPick(random, [0.5, 5]),
      spikes: randomPick(random, [0, 0.001]),
      bandwidth: 100_000,
    },
    turnUs: 200,
    driftMax: randomPick(random, [0, 1e-4]),
    skewMsMax: randomPick(random, [0, 10, 100]),
    // Defaults, except for the memory that is reserved at once.
    settings: { memtableBytes: 1024 * 1024, segmentBytes: 1024 * 1024 },
    wrapDisk: options.wrapDisk,
  });
  const { clock, coverage } = cluster;
  const count = randomChance(random, 0.5) ? randomInteger(random, 100, 300) : randomInteger(random, 1, 20);
  const tenants = Array.from({ length: count }, (_, i) => `tenant-${i}`);
  coverage.hit(`nodes: ${cluster.servers.length}`);
  coverage.hit(`latency: ${cluster.options.latency.minMs} ms`);
  if (count >= 100) coverage.hit('hundreds of ranges');
  const workloads = [
    new RegisterWorkload(clock),
    new BankWorkload(clock, random),
    new SetWorkload(
      clock,
      tenants.map((tenant) => `${tenant}/item-`),
    ),
    new LeaseWorkload(clock),
    new WideTransactionWorkload(cluster, randomPick(random, [4, 20, 40])),
  ];
  const pace = { thinkMs: 200, deadlineMs: 5_000 };
  const clients = [cluster.newClient(), cluster.newClient()];
  addWorkers(workloads, 2 * workloads.length, clients, { cluster, random, pace, mask });
  const layout = {
    ...scenario('tenants', () => Promise.resolve()),
    setUp: (client: DirectClient) => createTenants(client, tenants),
  };
  const nemesis = new Nemesis(cluster, random.fork(), swarm(random, clusterFaults(cluster)), mask);
  const simulation = {
    cluster,
    workloads: [layout, ...workloads],
    faults: [nemesis],
    warmUpMs: 2_000,
    faultsMs: FAULTS_MS,
    nemesis,
  };
  return simulate(seed, simulation, options);
}

/** Each keyspace gets a range of its own. */
async function createTenants(client: DirectClient, tenants: readonly string[]): Promise<void> {
  const options = { deadlineMs: FINAL_READ_MS };
  const waiting = tenants.values();
  const create = async (): Promise<void> => {
    for (const name of waiting) {
      await persistently(() => client.keyspaces.create(name, {}, options));
      await persistently(() => client.cluster.split(name, '', options));
    }
  };
  await Promise.all(Array.from({ length: CREATORS }, create));
}
