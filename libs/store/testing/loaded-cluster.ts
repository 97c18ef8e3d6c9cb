import type { DirectClient } from '@holdfast/client/direct';
import { Prng } from '@holdfast/io';
import { addWorkers, RegisterWorkload, SimulatedCluster, type StoreClusterOptions } from '@holdfast/sim';
import { expect } from 'vitest';

/** A running cluster with a load of reads and writes, and a client that changes it. */
export class LoadedCluster extends SimulatedCluster {
  readonly admin: DirectClient;
  readonly workload: RegisterWorkload;

  constructor(options: Partial<StoreClusterOptions> & Pick<StoreClusterOptions, 'seed'>) {
    super(options);
    this.admin = this.connect(0);
    this.workload = new RegisterWorkload(this.clock);
    const clients = [1, 2, 3].map((index) => this.connect(index));
    const pace = { thinkMs: 20, deadlineMs: 5_000 };
    addWorkers([this.workload], clients.length, clients, {
      cluster: this,
      random: new Prng(options.seed),
      pace,
    });
    this.startAll();
    for (const worker of this.workload.workers) worker.start();
  }

  get writes(): number {
    return this.workload.writes;
  }

  /** Writes go on, none was lost, and all members have the same data. */
  async judge(): Promise<void> {
    const before = this.writes;
    await this.pass(2_000);
    expect(this.writes).toBeGreaterThan(before);
    for (const worker of this.workload.workers) worker.stop();
    await this.pass(6_000);
    await this.workload.check(this, this.admin);
    await this.checkReplicas();
  }
}
