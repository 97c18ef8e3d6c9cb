import type { ClientObserver } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import type { Coverage } from '../src/checkers/violation.ts';
import { SimulatedCluster } from '../src/cluster/simulated-cluster.ts';
import type { StoreClusterOptions } from '../src/cluster/store-cluster.ts';
import type { Scheduler } from '../src/world/scheduler.ts';

/** A fast network, and clocks without deviations. */
const CALM: StoreClusterOptions = {
  seed: 1,
  nodes: 3,
  latency: { minMs: 0.1, meanMs: 0.5, spikes: 0, bandwidth: 100_000 },
  turnUs: 50,
  driftMax: 0,
  skewMsMax: 0,
  settings: {},
};
const WAIT_MS_MAX = 30_000;

/** Real nodes on simulated machines, without faults except those of the test. */
export class CalmCluster {
  readonly scheduler: Scheduler;
  readonly coverage: Coverage;
  readonly cluster: SimulatedCluster;

  /** @param different options that differ from a calm cluster of three nodes */
  constructor(different: Partial<StoreClusterOptions> = {}) {
    this.cluster = new SimulatedCluster({ ...CALM, ...different });
    this.scheduler = this.cluster.scheduler;
    this.coverage = this.cluster.coverage;
  }

  start(): this {
    this.cluster.startAll();
    return this;
  }

  /** A client on its own machine. */
  connect(index: number, observer: ClientObserver = {}): DirectClient {
    return this.cluster.connect(index, observer);
  }

  pass(ms: number): Promise<void> {
    return this.cluster.pass(ms);
  }

  /** Lets time pass until the work has settled. @throws Violation when it does not */
  within<T>(work: Promise<T>, timeoutMs: number = WAIT_MS_MAX): Promise<T> {
    return this.cluster.settle(work, 'what the test waits for', timeoutMs);
  }
}
