import { join } from 'node:path';
import type { Client } from '@holdfast/client';
import { type Prng, randomPick } from '@holdfast/io';
import {
  accessByKey,
  addWorkers,
  BankWorkload,
  CounterWorkload,
  type Fault,
  IndexedRegisterWorkload,
  ListWorkload,
  Nemesis,
  REGISTER_KEYS,
  RegisterWorkload,
  SetWorkload,
  TestRun,
  type Workload,
} from '@holdfast/sim';
import { Consistency } from '@holdfast/wire';
import { createModelOverHttp } from '../../framework/model-over-http.ts';
import { accessOverHttp } from '../../framework/plain-http.ts';
import { type ChaosCluster, ROOT_KEY } from '../cluster/chaos-cluster.ts';
import { logEpisode, tableEpisode } from '../damage/damage-episode.ts';
import { loseWrites } from '../damage/lose-writes.ts';
import { createFault } from '../faults/process-faults.ts';
import type { ChaosOptions } from './options.ts';

const WARM_UP_MS = 1_000;
/** Successful operations that a run must have to count as a test, for each second of faults. */
const OPERATIONS_PER_SECOND_MIN = 10;
/** How much the canary `lost-writes` takes back. */
const LOSS_MS = 2_000;
/** The mean time between two faults: most overlap with the next. The model test needs more answers in between. */
const FAULT_INTERVAL_MS = { focused: 1_250, model: 4_000 } as const;

interface Mix {
  readonly workloads: readonly Workload[];
  readonly faults: readonly Fault[];
  /** The number of acknowledged writes so far, where the run also damages files. */
  readonly countWrites?: () => number;
}

/** One run on a cluster that is ready: half of the faults, damage at rest, the other half, and the checks. Every fault occurs. */
export class ChaosRun {
  readonly run: TestRun;
  readonly nemesis: Nemesis;
  readonly #cluster: ChaosCluster;
  readonly #options: ChaosOptions;
  readonly #random: Prng;
  readonly #mix: Mix;

  constructor(cluster: ChaosCluster, options: ChaosOptions, random: Prng) {
    this.#cluster = cluster;
    this.#options = options;
    this.#random = random;
    for (const link of cluster.links.betweenNodes) link.distanceMs = options.delayMs;
    cluster.slowdown = 1 + Math.ceil(options.delayMs / 20);
    const faults = options.faults.map((name) => createFault(cluster, name));
    this.#mix = options.workload === 'model' ? this.#mixModel(faults) : this.#mixFocused(faults);
    const plan = {
      enabled: this.#mix.faults,
      intervalMs: FAULT_INTERVAL_MS[options.workload],
      takesTurns: true,
    };
    this.nemesis = new Nemesis(cluster, random.fork(), plan);
    const operationsMin = Math.ceil(options.minutes * 60 * OPERATIONS_PER_SECOND_MIN);
    this.run = new TestRun({
      cluster,
      workloads: this.#mix.workloads,
      faults: [this.nemesis],
      operationsMin,
    });
  }

  /** @throws Violation, or another error when something has not happened in time */
  async execute(): Promise<void> {
    const [cluster, random] = [this.#cluster, this.#random];
    const { countWrites } = this.#mix;
    await this.run.start();
    await cluster.pass(WARM_UP_MS);
    await this.#injectFaults();
    if (countWrites !== undefined) {
      await logEpisode(randomPick(random, cluster.nodes), { cluster, countWrites });
      await tableEpisode(randomPick(random, cluster.nodes), { cluster, countWrites }, random);
    }
    if (this.#options.canary === 'lost-writes') await loseWrites(cluster, LOSS_MS);
    await this.#injectFaults(() =>
      this.#options.faults.every((name) => cluster.coverage.count(`fault: ${name}`) > 0),
    );
    await this.run.check();
  }

  /** @param isEnough the faults continue after their time until it returns true */
  async #injectFaults(isEnough = (): boolean => true): Promise<void> {
    this.run.startFaults();
    await this.#cluster.pass((this.#options.minutes * 60_000) / 2);
    await this.#cluster.pass(Number.POSITIVE_INFINITY, isEnough);
    await this.run.heal();
    this.#cluster.note(`every workload makes progress again; ${this.run.count('ok')} operations so far`);
  }

  #mixFocused(faults: readonly Fault[]): Mix {
    const [cluster, random] = [this.#cluster, this.#random];
    const { clock } = cluster;
    const reads = this.#options.canary === 'stale-reads' ? { consistency: Consistency.eventual } : {};
    const direct = [cluster.newClient(), cluster.newClient(), cluster.newClient()];
    const overGateway = cluster.newGatewayClient(cluster.gatewayUrl, ROOT_KEY);
    const getAccess = (client: Client) =>
      client === overGateway ? accessOverHttp(cluster.http) : accessByKey(client, reads);
    const registers = new RegisterWorkload(clock, REGISTER_KEYS, getAccess);
    const others = [
      new IndexedRegisterWorkload(clock),
      new SetWorkload(clock),
      new ListWorkload(clock, random),
      new CounterWorkload(clock, random),
      new BankWorkload(clock, random),
    ];
    const pace = {
      thinkMs: randomPick(random, [30, 80]),
      deadlineMs: randomPick(random, [500, 2_000, 5_000]),
    };
    // Each client has two workers on the registers, and one on each other workload.
    const perClient = [registers, registers, ...others];
    const clients = [...direct, overGateway];
    addWorkers(perClient, perClient.length * clients.length, clients, { cluster, random, pace });
    const workloads = [registers, ...others];
    return { workloads, faults, countWrites: () => workloads.reduce((sum, { writes }) => sum + writes, 0) };
  }

  #mixModel(faults: readonly Fault[]): Mix {
    const { gatewayUrl, http, directory } = this.#cluster;
    const model = createModelOverHttp(this.#cluster, {
      random: this.#random.fork(),
      gatewayUrl,
      token: ROOT_KEY,
      http,
      backupDirectory: join(directory, 'backups'),
      thinkMs: 200,
      deadlineMs: 5_000,
    });
    return { workloads: [model], faults };
  }
}
