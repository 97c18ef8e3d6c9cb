import type { Client } from '@holdfast/client';
import { Prng } from '@holdfast/io';
import { addWorkers, REGISTER_KEYS, RegisterWorkload, SetWorkload, TestRun, Violation } from '@holdfast/sim';
import { accessOverHttp, type HttpSender } from './plain-http.ts';
import { LONG_DEADLINE_MS } from './patient-client.ts';
import { ProcessCluster } from './process-cluster.ts';

const WORKERS = 8;
const WRITES_MS_MAX = 60_000;

export interface LoadOptions {
  /** The workers use this client instead of one that is connected to the nodes. */
  readonly client?: Client;
  /** The workers send plain requests for single keys instead, each of them once. */
  readonly http?: HttpSender;
  /** Of each request. By default, it allows for a busy machine. */
  readonly deadlineMs?: number;
}

/** Workloads of the simulator on the default keyspace of real processes, for a test that causes its own faults. */
export class Load implements AsyncDisposable {
  readonly cluster: ProcessCluster;
  readonly #workloads: readonly (RegisterWorkload | SetWorkload)[];
  readonly #run: TestRun;

  static async start(nodesUrl: string, options: LoadOptions = {}): Promise<Load> {
    const load = new Load(new ProcessCluster(nodesUrl), options);
    await load.#run.start();
    return load;
  }

  private constructor(cluster: ProcessCluster, { client, http, deadlineMs = LONG_DEADLINE_MS }: LoadOptions) {
    const { clock } = cluster;
    this.cluster = cluster;
    // With many keys, a lost write is seldom overwritten before it is read.
    const keys = REGISTER_KEYS.flatMap((key) => Array.from({ length: 10 }, (_, i) => `${key}/${i}`));
    this.#workloads =
      http === undefined
        ? [new RegisterWorkload(clock), new SetWorkload(clock)]
        : [new RegisterWorkload(clock, keys, () => accessOverHttp(http))];
    const pace = { thinkMs: 1, deadlineMs };
    addWorkers(this.#workloads, WORKERS, [client ?? cluster.newClient()], {
      cluster,
      random: new Prng(1),
      pace,
    });
    this.#run = new TestRun({ cluster, workloads: this.#workloads });
  }

  /** The number of acknowledged writes. */
  get writes(): number {
    return this.#workloads.reduce((sum, { writes }) => sum + writes, 0);
  }

  /** The messages of the requests that have failed. */
  get errors(): string[] {
    return this.cluster.errors;
  }

  /** Waits for this many further writes. */
  async awaitWrites(count: number): Promise<void> {
    const goal = this.writes + count;
    await this.cluster.pass(WRITES_MS_MAX, () => this.writes >= goal);
    if (this.writes < goal)
      throw new Violation(
        'liveness-write',
        `${this.writes} of ${goal} writes: ${this.errors.slice(-5).join('; ')}`,
      );
  }

  /** Lets every worker finish its current operation. */
  stop(): Promise<void> {
    return this.#run.stop();
  }

  /** Stops the workers, and requires linearizable histories, no lost write and equal replicas. It can be repeated. */
  check(): Promise<void> {
    return this.#run.check();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.stop();
    } finally {
      await this.cluster[Symbol.asyncDispose]();
    }
  }
}
