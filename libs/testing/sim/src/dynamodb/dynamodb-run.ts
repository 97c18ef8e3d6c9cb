import { DynamoDb } from '@holdfast/dynamodb';
import { Prng, randomInteger, randomPick } from '@holdfast/io';
import { STORE_BUGGIFY_POINTS } from '@holdfast/store';
import { Coverage } from '../checkers/violation.ts';
import { clusterFaults } from '../cluster/cluster-faults.ts';
import { drawOptions } from '../cluster/cluster-run.ts';
import { grayFaults } from '../cluster/gray-faults.ts';
import { SimulatedCluster } from '../cluster/simulated-cluster.ts';
import { Nemesis, swarm } from '../faults/nemesis.ts';
import { SwarmBuggify } from '../faults/swarm-buggify.ts';
import type { RunOptions, RunReport } from '../runs/report.ts';
import { simulate } from '../runs/simulate.ts';
import { addWorkers } from '../workloads/mix.ts';
import { Sdk } from './sdk.ts';
import { TableBank, TableLists, TableRegisters } from './table-workloads.ts';

const FAULTS_MS = 15_000;
const EVENTS_MAX = 80_000;
/** A retry reads the item before its first attempt, so this is the default of the nodes. */
const RETENTION_MS = 600_000;

/** Runs one seed of a workload through the API of DynamoDB, with several gateways, under faults, splits and merges. */
export function runDynamoDbSeed(seed: number, options: RunOptions = {}): Promise<RunReport> {
  const { mask } = options;
  const random = new Prng(seed);
  const coverage = new Coverage();
  const buggify = new SwarmBuggify(STORE_BUGGIFY_POINTS, random.fork(), coverage);
  const drawn = drawOptions(random, buggify.ask);
  const cluster = new SimulatedCluster(
    { ...drawn, settings: { ...drawn.settings, retentionMs: RETENTION_MS }, deadlineMsMax: 20_000 },
    coverage,
  );
  const nemesis = new Nemesis(
    cluster,
    random.fork(),
    swarm(random, [...clusterFaults(cluster), ...grayFaults(cluster)]),
    mask,
  );
  const clients = Array.from({ length: randomInteger(random, 1, 3) }, () => cluster.newClient());
  const sdk = new Sdk(
    clients.map((client) => new DynamoDb(client)),
    cluster.clock,
    random.fork(),
  );
  const all = [TableRegisters, TableBank, TableLists].map(
    (Workload) => new Workload(cluster.clock, sdk, coverage),
  );
  for (const { name } of all) coverage.declare(`workload: ${name}`);
  const workloads = [randomPick(random, all)];
  const pace = { thinkMs: randomPick(random, [100, 300]), deadlineMs: 0 };
  addWorkers(workloads, randomInteger(random, 4, 8), clients, { cluster, random, pace, mask });
  const hasDoneEnough = (): boolean => cluster.scheduler.eventsRun >= EVENTS_MAX;
  return simulate(
    seed,
    {
      cluster,
      workloads,
      faults: [nemesis, buggify],
      warmUpMs: 0,
      faultsMs: FAULTS_MS,
      hasDoneEnough,
      nemesis,
    },
    options,
  );
}
