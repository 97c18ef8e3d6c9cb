import { type Client, HoldfastError, text } from '@holdfast/client';
import { type Random, randomChance } from '@holdfast/io';
import type { History } from '../checkers/history.ts';
import { Violation } from '../checkers/violation.ts';
import type { Cluster } from '../rig/cluster.ts';
import { persistently } from './persistently.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { readTogether } from './transaction.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';

interface WideCall {
  readonly kind: 'write' | 'read';
}

const KEYSPACE = 'wide';
/** The concurrent transactions of the final check, which meet each other's locks. */
const FINAL_VALUES = ['first', 'second'];
/** It suffices to lock 40 ranges one after the other. A stalled transaction can still commit just before its deadline. */
const COMMIT_MS_MAX = 5_000;

/** Transactions that write the same value to one key in each of many ranges. On a healthy cluster, every one commits. */
export class WideTransactionWorkload extends RecordedWorkload<WideCall, true> {
  readonly name = 'wide transaction';
  readonly #keys: readonly string[];
  readonly #commitMsMax: number;

  constructor({ clock, slowdown }: Cluster, ranges: number) {
    super(clock);
    this.#commitMsMax = COMMIT_MS_MAX * slowdown;
    this.#keys = Array.from({ length: ranges }, (_, i) => `key-${String(i).padStart(3, '0')}`);
  }

  protected createWorker(world: WorkerWorld): Worker {
    return new WideWorker(world, this.history, this.#keys);
  }

  async setUp(client: Client): Promise<void> {
    const options = { deadlineMs: FINAL_READ_MS };
    await persistently(() => client.keyspaces.create(KEYSPACE, {}, options));
    for (const key of this.#keys) await persistently(() => client.cluster.split(KEYSPACE, key, options));
  }

  async judge(client: Client): Promise<void> {
    const startMs = this.clock.nowMs();
    const writes = FINAL_VALUES.map((value) => writeAll(client, this.#keys, value, FINAL_READ_MS));
    await Promise.all(writes).catch((error: unknown) => {
      if (!(error instanceof HoldfastError)) throw error;
      const detail = `a transaction over ${this.#keys.length} ranges does not commit: ${error.message}`;
      throw new Violation('liveness-transaction', detail);
    });
    const elapsedMs = Math.round(this.clock.nowMs() - startMs);
    if (elapsedMs > this.#commitMsMax)
      throw new Violation(
        'liveness-transaction',
        `transactions over ${this.#keys.length} ranges take ${elapsedMs} ms`,
      );
    await checkEqual(client, this.#keys, FINAL_READ_MS);
  }
}

class WideWorker extends Worker<History<WideCall, true>> {
  readonly #keys: readonly string[];

  constructor(world: WorkerWorld, history: History<WideCall, true>, keys: readonly string[]) {
    super(world, history);
    this.#keys = keys;
  }

  protected async step(random: Random): Promise<void> {
    const kind = randomChance(random, 0.2) ? 'read' : 'write';
    await this.record<WideCall, true>(
      this.history.invoke(this.process, KEYSPACE, { kind }),
      kind === 'read',
      async () => {
        if (kind === 'read') await checkEqual(this.client, this.#keys, FINAL_READ_MS);
        else await writeAll(this.client, this.#keys, `${this.process}-${this.steps}`, FINAL_READ_MS);
        this.writes += Number(kind === 'write');
        return true;
      },
    );
  }
}

function writeAll(
  client: Client,
  keys: readonly string[],
  value: string,
  deadlineMs: number,
): Promise<unknown> {
  const transaction = client.keyspace(KEYSPACE, text).atomic();
  for (const key of keys) transaction.set(key, value);
  return transaction.commit({ deadlineMs });
}

async function checkEqual(client: Client, keys: readonly string[], deadlineMs: number): Promise<void> {
  const items = await readTogether(client.keyspace(KEYSPACE, text), keys, deadlineMs);
  const values = new Set(Array.from(items.values(), (item) => item?.value));
  if (values.size > 1)
    throw new Violation('atomicity', `the keys of one transaction have ${[...values].join(', ')}`);
}
