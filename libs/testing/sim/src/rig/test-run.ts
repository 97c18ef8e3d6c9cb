import type { Client } from '@holdfast/client';
import { Violation } from '../checkers/violation.ts';
import type { Workload } from '../workloads/workload.ts';
import type { Cluster } from './cluster.ts';

/** Something that makes a cluster fail between `start` and `heal`. */
export interface FaultSource {
  start(): void;
  /** Ends all its faults, and begins no new ones. */
  heal(): void;
  /** The latest faults, for the report of a failure. */
  readonly log: readonly string[];
}

/** The parts of a test, which combine freely. */
export interface TestPlan {
  readonly cluster: Cluster;
  /** They are checked in this order. */
  readonly workloads: readonly Workload[];
  readonly faults?: readonly FaultSource[];
  /** A run with fewer completed operations does not count as a test. */
  readonly operationsMin?: number;
}

/** The time after a heal in which every range must have a leader, and every workload must make progress. */
const RECOVERY_MS = 40_000;
const OPERATIONS_MIN_DEFAULT = 20;
/** The limit for a setup, and for the last operation of a worker. */
const STEP_MS_MAX = 300_000;

/**
 * The run loop of all tests of a whole cluster: safety under faults, then liveness, then the checks.
 *
 * ```ts
 * await run.start();
 * run.startFaults();
 * await cluster.pass(20_000);
 * await run.heal();
 * await run.check();
 * ```
 *
 * A test can also cause faults of its own between these steps. Every step throws a `Violation`, or what has failed the cluster.
 */
export class TestRun {
  readonly #plan: TestPlan;

  constructor(plan: TestPlan) {
    this.#plan = plan;
  }

  /** Sets the workloads up, and starts their workers. */
  async start(): Promise<void> {
    const { cluster, workloads } = this.#plan;
    const limitMs = STEP_MS_MAX * cluster.slowdown;
    let client: Client | undefined;
    for (const workload of workloads) {
      if (workload.setUp === undefined) continue;
      client ??= cluster.newClient();
      await cluster.settle(workload.setUp(client), limitMs, `the setup of ${workload.name}`);
    }
    for (const { workers } of workloads) for (const worker of workers) worker.start();
  }

  startFaults(): void {
    for (const source of this.#plan.faults ?? []) source.start();
  }

  /** Ends all faults and changes of the cluster, and requires that every workload makes progress again. */
  async heal(): Promise<void> {
    const { cluster, workloads, faults = [] } = this.#plan;
    const recoveryMs = RECOVERY_MS * cluster.slowdown;
    for (const source of faults) source.heal();
    for (const { changesCluster, workers } of workloads)
      if (changesCluster === true) for (const worker of workers) worker.stop();
    const endMs = cluster.clock.nowMs() + recoveryMs;
    await cluster.recover(recoveryMs);
    const expected = workloads.map((workload) => ({ ...workload.expectProgress(), name: workload.name }));
    await cluster.pass(endMs - cluster.clock.nowMs(), () => expected.every(({ isMade }) => isMade()));
    const stuck = expected.filter(({ isMade }) => !isMade()).map(({ name }) => name);
    if (stuck.length > 0)
      throw new Violation(
        'liveness-write',
        `${stuck.join(', ')}: no progress ${recoveryMs} ms after the heal`,
      );
  }

  /** Lets every worker finish its current operation. */
  async stop(): Promise<void> {
    const { cluster, workloads } = this.#plan;
    for (const { workers } of workloads) for (const worker of workers) worker.stop();
    const isBusy = ({ workers }: Workload): boolean => workers.some((worker) => worker.isBusy);
    await cluster.pass(STEP_MS_MAX, () => !workloads.some(isBusy));
    const busy = workloads.find(isBusy);
    if (busy !== undefined) throw new Violation('liveness-stop', `an operation of ${busy.name} does not end`);
  }

  /** Stops the workers, and checks the history of every workload and then the replicas. */
  async check(): Promise<void> {
    const { cluster, workloads, operationsMin = OPERATIONS_MIN_DEFAULT } = this.#plan;
    await this.stop();
    const client = cluster.newClient();
    for (const workload of workloads) {
      cluster.coverage.hit(`workload: ${workload.name}`);
      cluster.coverage.hit(`not applied: ${workload.name}`, workload.count('fail'));
      await workload.check(cluster, client);
    }
    const completed = this.count('ok');
    if (completed < operationsMin)
      throw new Violation('too-little-work', `${completed} operations completed`);
    await cluster.checkReplicas();
  }

  /** The number of operations on data so far, by outcome. */
  count(outcome: 'ok' | 'fail' | 'info'): number {
    return this.#plan.workloads
      .filter(({ changesCluster }) => changesCluster !== true)
      .reduce((sum, workload) => sum + workload.count(outcome), 0);
  }

  /** The histories of all workloads as JSON lines. */
  *lines(): Generator<string> {
    for (const workload of this.#plan.workloads) yield* workload.lines();
  }
}
