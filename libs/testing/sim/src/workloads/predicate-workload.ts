import { type Client, type HoldfastError, json } from '@holdfast/client';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { Violation } from '../checkers/violation.ts';
import { checkIndex } from './index-workload.ts';
import { persistently } from './persistently.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';

interface Booking {
  readonly key: string;
  readonly flight: number;
}

interface Row {
  readonly flight?: number;
  readonly seat?: number;
}

const INDEX = 'by-flight';
/** Each in another range of a new cluster. */
const PREFIXES = ['airline-', 'ferry-', 'plane-'];
const END = 'plb';
/** In the last range, which the statements do not ask. It decides the transactions that write there. */
const RECEIPT = 'yacht-receipt';
/** The workers move on to other flights, so that counting stays cheap. */
const FLIGHT_STEPS = 8;
const OLD_ROWS = 10;
const BURST_MAX = 3;
/** On a slow network, one attempt takes 400 ms. So a short deadline is only for every other step, and the rest have time for retries. */
const PATIENT_DEADLINE_MS = 4_000;
/** A snapshot can outlast the retention. */
const EXPECTED: ReadonlySet<string> = new Set(['HF_CONFLICT', 'HF_COMPACTED']);

/**
 * Transactions count the rows of a flight by an index, and take the next seat with a row in any range. Their keys never conflict, so only
 * the locks on the intervals of the index keep two of them from getting the same seat (write skew).
 */
export class PredicateWorkload extends RecordedWorkload<Booking, number | 'refused'> {
  readonly name = 'predicates';

  protected createWorker(world: WorkerWorld): Worker {
    return new PredicateWorker(world, this.history);
  }

  async setUp(client: Client): Promise<void> {
    await persistently(() =>
      client.indexes.create('default', INDEX, ['flight'], { deadlineMs: FINAL_READ_MS }),
    );
    await checkIndex(client, INDEX);
    // A range with hardly any rows would read them all, and lock their keys.
    const old = PREFIXES.flatMap((prefix) =>
      Array.from({ length: OLD_ROWS }, (_, i) => [`${prefix}old-${i}`, { flight: -1 - i }] as const),
    );
    await persistently(() =>
      client.keyspace('default', json<Row>()).setMany(old, { deadlineMs: FINAL_READ_MS }),
    );
  }

  async judge(client: Client): Promise<void> {
    const { operations } = this.history;
    const keys = operations.map(({ call }) => call.key);
    const rows = client.keyspace('default', json<Row>());
    const items = await rows.getMany(keys, { deadlineMs: FINAL_READ_MS });
    const taken = new Map<number, number[]>();
    for (const [i, { call, result, outcome }] of operations.entries()) {
      const seat = items[i]?.value.seat;
      if ((typeof result === 'number' && result !== seat) || (outcome === 'fail' && seat !== undefined))
        throw new Violation('predicates', `${JSON.stringify(operations[i])} has the seat ${seat}`);
      if (seat !== undefined) taken.set(call.flight, [...(taken.get(call.flight) ?? []), seat]);
    }
    for (const [flight, seats] of taken) {
      if (seats.sort((a, b) => a - b).some((seat, i) => seat !== i))
        throw new Violation('predicates', `flight ${flight} has the seats ${seats.join(', ')}`);
    }
  }
}

class PredicateWorker extends Worker<PredicateWorkload['history']> {
  readonly #rows = this.client.keyspace('default', json<Row>());

  protected async step(random: Random): Promise<void> {
    const burst = Array.from({ length: randomInteger(random, 1, BURST_MAX) }, (_, i) => {
      const key = `${randomPick(random, PREFIXES)}${this.process}-${this.steps}-${i}`;
      const booking = {
        key,
        flight: 2 * Math.floor(this.steps / FLIGHT_STEPS) + randomInteger(random, 0, 1),
      };
      const [isPatch, hasReceipt] = [randomChance(random, 0.5), randomChance(random, 0.5)];
      return this.record<Booking, number | 'refused'>(
        this.history.invoke(this.process, 'predicates', booking),
        false,
        () => this.#book(booking, isPatch, hasReceipt),
        ({ code }: HoldfastError) => (EXPECTED.has(code) ? 'refused' : undefined),
      );
    });
    await Promise.all(burst);
  }

  /** @param isPatch only the log knows the entry of the row */
  async #book({ key, flight }: Booking, isPatch: boolean, hasReceipt: boolean): Promise<number> {
    const options = { deadlineMs: Math.max(this.pace.deadlineMs, (this.steps % 2) * PATIENT_DEADLINE_MS) };
    if (isPatch) await this.#rows.set(key, {}, options);
    const taken = await this.client.transaction(async (tx) => {
      const count = 'SELECT COUNT(*) AS seat FROM default WHERE flight = $1 AND _key < $2';
      const [{ seat }] = await tx.query<{ seat: number }>(count, [flight, END]);
      if (isPatch) await tx.in(this.#rows).update(key, { flight, seat });
      else tx.in(this.#rows).set(key, { flight, seat });
      if (hasReceipt) tx.in(this.#rows).set(RECEIPT, {});
      return seat;
    }, options);
    this.writes++;
    return taken;
  }
}
