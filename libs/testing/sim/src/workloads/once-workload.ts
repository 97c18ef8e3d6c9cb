import { type Client, type Counted, json } from '@holdfast/client';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import type { History } from '../checkers/history.ts';
import { Violation } from '../checkers/violation.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';

interface OnceCall {
  readonly amount: number;
  /** Another counter that a transaction increments, too. */
  readonly other: string | undefined;
  /** Idempotency key. */
  readonly name: string;
}

interface OnceResult {
  readonly value: number;
}

type OnceHistory = History<OnceCall, OnceResult>;

const KEYS = ['bread', 'flour', 'salt', 'yeast'];

/**
 * Increments with idempotency keys, of one counter or of two in different ranges. Some are sent twice. At the end every unknown outcome is looked up, and
 * the counters equal the sum of acknowledged and looked-up increments exactly.
 */
export class OnceWorkload extends RecordedWorkload<OnceCall, OnceResult> {
  readonly name = 'once';

  protected createWorker(world: WorkerWorld): Worker {
    return new OnceWorker(world, this.history);
  }

  async judge(client: Client): Promise<void> {
    const sums = new Map<string, number>();
    const { operations } = this.history;
    const records = await Promise.all(
      operations.map(({ call }) => client.operation(call.name, { deadlineMs: FINAL_READ_MS })),
    );
    for (const [i, { key, call, outcome }] of operations.entries()) {
      const record = records[i];
      if (outcome === 'ok' && record === undefined)
        throw new Violation('once', `${call.name} was acknowledged and has no record`);
      if (outcome === 'fail' && record !== undefined)
        throw new Violation('once', `${call.name} was reported as not applied, and has a record`);
      if (record === undefined || record.refusal !== undefined) continue;
      for (const counter of [key, call.other]) {
        if (counter !== undefined) sums.set(counter, (sums.get(counter) ?? 0) + call.amount);
      }
    }
    const counters = client.keyspace('default', json<number>());
    for (const key of KEYS) {
      const final = (await counters.get(key, { deadlineMs: FINAL_READ_MS }))?.value ?? 0;
      const sum = sums.get(key) ?? 0;
      if (final !== sum)
        throw new Violation('once', `${key} is ${final}, acknowledged and resolved are ${sum}`);
    }
  }
}

class OnceWorker extends Worker<OnceHistory> {
  readonly #counters = this.client.keyspace('default', json<number>());
  #serial = 0;

  protected async step(random: Random): Promise<void> {
    const key = randomPick(random, KEYS);
    const amount = randomInteger(random, 1, 9);
    const name = `once-${this.process}-${++this.#serial}`;
    const twice = randomChance(random, 0.3);
    const options = { idempotencyKey: name, deadlineMs: this.pace.deadlineMs };
    const other = randomChance(random, 0.5) ? KEYS.find((one) => one !== key) : undefined;
    const increment = async (): Promise<Counted> => {
      if (other === undefined) return this.#counters.increment(key, amount, options);
      const both = this.#counters.atomic().increment(key, amount).increment(other, amount);
      const { results, replayed } = await both.commit(options);
      return { ...(results[0] as Counted), replayed };
    };
    const call = this.history.invoke(this.process, key, { amount, name, other });
    const first = await this.record(call, false, async () => {
      const { value } = await increment();
      this.writes++;
      return { value };
    });
    if (first === undefined || !twice) return;
    try {
      const again = await increment();
      if (!again.replayed || again.value !== first.value)
        throw new Violation('once', `${name} was ${first.value} first and ${again.value} then`);
    } catch (error) {
      // The outcome is known, so only another result would matter.
      if (error instanceof Violation) throw error;
    }
  }
}
