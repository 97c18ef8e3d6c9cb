import { type Client, HoldfastError } from '@holdfast/client';
import { type Random, randomPick } from '@holdfast/io';
import type { History } from '../checkers/history.ts';
import { Violation } from '../checkers/violation.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';

interface LeaseCall {
  readonly ttlMs: number;
}
/** The id of the lease. */
type LeaseHistory = History<LeaseCall, number>;

const TTLS_MS = [500, 1_000, 5_000];
/** A healthy cluster ends a lease within this time after its time to live. */
const REAPED_MS = 20_000;

/** Grants leases that nobody renews. Every one of them ends. */
export class LeaseWorkload extends RecordedWorkload<LeaseCall, number> {
  readonly name = 'lease';

  protected createWorker(world: WorkerWorld): Worker {
    return new LeaseWorker(world, this.history);
  }

  async judge({ coordination }: Client): Promise<void> {
    const options = { deadlineMs: FINAL_READ_MS };
    // One lease has never met a fault.
    const [ttlMs] = TTLS_MS;
    const last = this.history.invoke(-1, '', { ttlMs });
    this.history.ok(last, (await coordination.grantLease(ttlMs, options)).id);
    await this.clock.sleep(Math.max(...TTLS_MS) + REAPED_MS);
    const checks = this.history.operations.map(async ({ call, result: id, endUs }) => {
      if (id === undefined) return;
      try {
        await coordination.inspectLease(id, options);
      } catch (error) {
        if (error instanceof HoldfastError && error.code === 'HF_LEASE_NOT_FOUND') return;
        throw error;
      }
      const ageMs = Math.round(this.clock.nowMs() - endUs / 1000);
      throw new Violation('liveness-lease', `a lease of ${call.ttlMs} ms still exists after ${ageMs} ms`);
    });
    await Promise.all(checks);
  }
}

class LeaseWorker extends Worker<LeaseHistory> {
  protected async step(random: Random): Promise<void> {
    const ttlMs = randomPick(random, TTLS_MS);
    await this.record(this.history.invoke(this.process, '', { ttlMs }), false, async () => {
      const { id } = await this.client.coordination.grantLease(ttlMs, { deadlineMs: this.pace.deadlineMs });
      this.writes++;
      return id;
    });
  }
}
