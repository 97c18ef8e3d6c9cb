import type { DirectClient } from '@holdfast/client/direct';
import { Prng } from '@holdfast/io';
import { expect } from 'vitest';
import type { StoreClusterOptions } from '../src/cluster/store-cluster.ts';
import { addWorkers } from '../src/workloads/mix.ts';
import { RegisterWorkload } from '../src/workloads/register-workload.ts';
import { CalmCluster } from './calm-cluster.ts';

/** A running cluster with a load of reads and writes, and a client that changes it. */
export class LoadedCluster extends CalmCluster {
  readonly admin: DirectClient;
  readonly workload: RegisterWorkload;

  constructor(options: Partial<StoreClusterOptions> & Pick<StoreClusterOptions, 'seed'>) {
    super(options);
    const { cluster } = this;
    this.admin = this.connect(0);
    this.workload = new RegisterWorkload(cluster.clock);
    const clients = [1, 2, 3].map((index) => this.connect(index));
    const pace = { thinkMs: 20, deadlineMs: 5_000 };
    addWorkers([this.workload], clients.length, clients, { cluster, random: new Prng(options.seed), pace });
    this.start();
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
    await this.workload.check(this.cluster, this.admin);
    await this.cluster.checkReplicas();
  }
}
