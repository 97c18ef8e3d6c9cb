import type { Client } from '@holdfast/client';
import { History, type RegisterCall, type RegisterResult } from '../checkers/history.ts';
import type { Cluster, TestClock } from '../rig/cluster.ts';
import type { Worker, WorkerWorld } from './worker.ts';
import type { Workload } from './workload.ts';

/** After a heal, every worker completes this many writes. */
const LIVENESS_WRITES = 10;
/** Longest duration of a final check. It allows for all attempts of `persistently`, each of which can outlast the retention. */
const JUDGE_MS = 200_000;

/** A workload that records all its operations in one history. */
export abstract class RecordedWorkload<Call = RegisterCall, Result = RegisterResult> implements Workload {
  abstract readonly name: string;
  readonly history: History<Call, Result>;
  readonly workers: Worker[] = [];
  readonly changesCluster: boolean = false;
  protected readonly clock: TestClock;

  constructor(clock: TestClock) {
    this.clock = clock;
    this.history = new History(() => Math.round(clock.nowMs() * 1000));
  }

  protected abstract createWorker(world: WorkerWorld): Worker;

  /** The check of the history. It must not let simulated time pass by itself. */
  abstract judge(client: Client): Promise<void>;

  addWorker(world: WorkerWorld): void {
    this.workers.push(this.createWorker(world));
  }

  /** Number of writes that were acknowledged or decided by the log. */
  get writes(): number {
    return this.workers.reduce((sum, { writes }) => sum + writes, 0);
  }

  expectProgress(): { readonly isMade: () => boolean } {
    const goals = this.workers.map(({ writes }) => writes + LIVENESS_WRITES);
    return { isMade: () => this.workers.every(({ writes, hasEnded }, i) => writes >= goals[i] || hasEnded) };
  }

  check(cluster: Cluster, client: Client): Promise<void> {
    return cluster.settle(this.judge(client), JUDGE_MS * cluster.slowdown, `the check of ${this.name}`);
  }

  count(outcome: 'ok' | 'fail' | 'info'): number {
    return this.history.count(outcome);
  }

  lines(): Iterable<string> {
    return this.history.lines(this.name);
  }
}
