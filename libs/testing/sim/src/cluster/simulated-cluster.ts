import type { HoldfastError } from '@holdfast/client';
import { DirectClient } from '@holdfast/client/direct';
import { rangeId } from '@holdfast/io';
import { bootstrapRanges } from '@holdfast/store';
import { Coverage, Violation } from '../checkers/violation.ts';
import { type Cluster, SETTLE_MS_DEFAULT, type TestClientOptions, type TestClock } from '../rig/cluster.ts';
import type { Death } from '../world/machine.ts';
import { Scheduler } from '../world/scheduler.ts';
import { trueClock } from '../world/true-clock.ts';
import { checkFinalState, settled } from './final-state.ts';
import { CLUSTER_ID, StoreCluster, type StoreClusterOptions } from './store-cluster.ts';

/** The limits of liveness allow for links with this latency, and are multiplied for slower ones. */
const LATENCY_MS_ALLOWED = 40;

const DEFAULTS: StoreClusterOptions = {
  seed: 1,
  nodes: 3,
  latency: { minMs: 0.1, meanMs: 0.5, spikes: 0, bandwidth: 100_000 },
  turnUs: 50,
  driftMax: 0,
  skewMsMax: 0,
  settings: {},
  // V8 counts unused capacity too, and collects garbage for each memtable of the default size.
  tree: { memtableBytes: 4 * 2 ** 20 },
};

/** The {@link Cluster} of simulated machines, with a scheduler of its own. It has no faults except those that a test causes. */
export class SimulatedCluster extends StoreCluster implements Cluster {
  readonly clock: TestClock;
  readonly coverage: Coverage;
  readonly slowdown: number;

  /** @param different the options that differ from three nodes with a fast network and exact clocks */
  constructor(different: Partial<StoreClusterOptions> = {}, coverage = new Coverage()) {
    const options = { ...DEFAULTS, ...different };
    const scheduler = new Scheduler();
    super(scheduler, options, coverage, (violation) => scheduler.fail(violation));
    this.clock = trueClock(scheduler);
    this.coverage = coverage;
    this.slowdown = Math.max(1, Math.ceil(options.latency.minMs / LATENCY_MS_ALLOWED));
  }

  startAll(): this {
    for (const server of this.servers) this.start(server);
    return this;
  }

  /** Ends all nodes, and starts them again after this time, which costs nothing to simulate. Not while time passes. */
  stopFor(ms: number, death: Death = 'kill'): void {
    for (const server of this.servers) this.kill(server, death);
    this.suspend(ms);
    this.startAll();
  }

  newClient(options: TestClientOptions = {}): DirectClient {
    const environment = this.addClientMachine(this.clientHosts.length);
    // By the end of a run, all founders can be lost or removed.
    const seeds = this.members.map(({ address }) => address);
    return new DirectClient({ ...environment, seeds, clusterId: CLUSTER_ID, ...options });
  }

  /** `HF_INTERNAL` is the response to a planted exception. A node reports any other exception by itself. */
  tolerates({ retryable, outcome, code }: HoldfastError): boolean {
    return retryable || outcome === 'unknown' || code === 'HF_CANCELLED' || code === 'HF_INTERNAL';
  }

  fail(error: unknown): void {
    this.scheduler.fail(error);
  }

  pass(ms: number, isDone?: () => boolean): Promise<void> {
    return this.scheduler.runUntil(this.scheduler.nowUs + ms * 1000, isDone);
  }

  settle<T>(work: Promise<T>, timeoutMs = SETTLE_MS_DEFAULT, what = 'what the test waits for'): Promise<T> {
    return settled(this.scheduler, work, what, timeoutMs);
  }

  async recover(timeoutMs: number): Promise<void> {
    this.startAll();
    const ranges = bootstrapRanges(this.servers).map(({ id }) => rangeId(id));
    const isLed = (range: (typeof ranges)[number]): boolean =>
      this.merged.has(range) || this.invariants.leader(range) !== undefined;
    await this.pass(timeoutMs, () => ranges.every(isLed));
    const leaderless = ranges.filter((range) => !isLed(range));
    if (leaderless.length > 0)
      throw new Violation(
        'liveness-leader',
        `no leader in ranges ${leaderless.join(', ')} ${timeoutMs} ms after the heal`,
      );
  }

  checkReplicas(): Promise<void> {
    return checkFinalState(this);
  }
}
