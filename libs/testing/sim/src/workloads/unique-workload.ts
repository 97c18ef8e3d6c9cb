import { type Client, json } from '@holdfast/client';
import { decodeUtf8, type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { Violation } from '../checkers/violation.ts';
import { checkIndex } from './index-workload.ts';
import { persistently } from './persistently.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';
import { asDirect } from '../rig/as-direct.ts';

interface UniqueCall {
  readonly kind: 'write' | 'look' | 'define';
}

interface Member {
  readonly handle?: string;
  readonly seen?: number;
}

const KEYSPACE = 'default';
const INDEX = 'by-handle';
/** In all ranges of a new cluster. */
const PREFIXES = ['apple-', 'flour-', 'lemon-', 'yeast-'];
const KEYS_EACH = 3;
const HANDLES = ['ada', 'bob', 'cyd', 'dan', 'eve'];
/** Expected errors when several clients change the index, or when a read of an old revision takes too long. */
const EXPECTED: ReadonlySet<string> = new Set([
  'HF_NOT_UNIQUE',
  'HF_CONFLICT',
  'HF_INDEX_NOT_FOUND',
  'HF_COMPACTED',
]);

/**
 * Clients race for a few values of a unique index, in every way of writing. At no revision do two rows have the same value,
 * and at the end every value can be had that no row has.
 */
export class UniqueWorkload extends RecordedWorkload<UniqueCall, true> {
  readonly name = 'unique';
  /** Writes begin when the index exists everywhere. */
  isReady = false;

  protected createWorker(world: WorkerWorld): Worker {
    return new UniqueWorker(world, this.history, this);
  }

  async judge(client: Client): Promise<void> {
    const options = { deadlineMs: FINAL_READ_MS };
    await persistently(() =>
      client.indexes.create(KEYSPACE, INDEX, ['handle'], { ...options, unique: true }),
    );
    await checkIndex(client, INDEX);
    await persistently(() => findTwins(client, FINAL_READ_MS));
    for (const handle of HANDLES) await persistently(() => tryHandle(client, handle));
  }
}

/** @throws Violation when several rows have the same value */
async function findTwins(client: Client, deadlineMs: number): Promise<void> {
  const text = `SELECT handle, COUNT(*) AS n FROM ${KEYSPACE} WHERE handle IS NOT NULL GROUP BY handle HAVING COUNT(*) > 1`;
  const { rows, revision } = await client.statements.page({ text, parameters: [], deadlineMs });
  if (rows.length > 0) throw new Violation('unique', `several rows at ${revision}: ${rows.join()}`);
}

/** A new row gets a value exactly if no row has it. */
async function tryHandle(client: Client, handle: string): Promise<void> {
  const options = { deadlineMs: FINAL_READ_MS };
  const members = client.keyspace(KEYSPACE, json<Member>());
  const text = `SELECT _key FROM ${KEYSPACE} WHERE handle = $1 AND _key <> 'newcomer'`;
  const found = await client.statements.page({ text, parameters: [JSON.stringify(handle)], ...options });
  const [owner] = found.rows.map((row) => (JSON.parse(row) as { _key: string })._key);
  try {
    await members.set('newcomer', { handle }, options);
    // It can have expired since the query.
    const row = owner === undefined ? undefined : await members.get(owner, options);
    if (row !== undefined) throw new Violation('unique', `${handle} belongs to ${owner} and to a new row`);
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code !== 'HF_NOT_UNIQUE') throw error;
    const named = decodeUtf8(error.conflict?.key ?? new Uint8Array(0));
    // No row gets the value meanwhile.
    if (owner !== named) throw new Violation('unique', `${handle} is refused for ${named}, ${owner} has it`);
  }
  await members.delete('newcomer', options);
}

class UniqueWorker extends Worker<UniqueWorkload['history']> {
  readonly #workload: UniqueWorkload;
  readonly #members = this.client.keyspace(KEYSPACE, json<Member>());

  constructor(world: WorkerWorld, history: UniqueWorkload['history'], workload: UniqueWorkload) {
    super(world, history);
    this.#workload = workload;
  }

  protected async step(random: Random): Promise<void> {
    const { deadlineMs } = this.pace;
    if (!this.#workload.isReady) {
      await this.#perform('define', () => this.#begin());
    } else if (randomInteger(random, 1, 40) === 1) {
      const { indexes } = this.client;
      const rebuild = (): Promise<unknown> => indexes.rebuild(KEYSPACE, INDEX, { deadlineMs });
      await this.#perform('define', () =>
        randomChance(random, 0.3) ? rebuild() : asDirect(this.client).indexes.settle({ deadlineMs }),
      );
    } else if (randomChance(random, 0.2)) {
      await this.#perform('look', () => findTwins(this.client, deadlineMs));
    } else if (await this.#perform('write', () => this.#write(random))) {
      this.writes++;
    }
  }

  async #begin(): Promise<void> {
    const { deadlineMs } = this.pace;
    await this.client.indexes.create(KEYSPACE, INDEX, ['handle'], { deadlineMs, unique: true });
    const { state } = await this.client.indexes.describe(KEYSPACE, INDEX, { deadlineMs });
    if (state === 'ready') this.#workload.isReady = true;
    this.writes++;
  }

  #write(random: Random): Promise<unknown> {
    const members = this.#members;
    const options = { deadlineMs: this.pace.deadlineMs };
    const [key, other] = [drawKey(random), drawKey(random)];
    const member = { handle: randomPick(random, HANDLES), seen: randomInteger(random, 0, 9) };
    switch (randomInteger(random, 0, 11)) {
      case 0:
      case 1:
        return members.delete(key, options);
      case 2:
        return members.deleteRange({ ...options, prefix: randomPick(random, PREFIXES) });
      case 3:
        return members.set(key, {}, options);
      case 4:
        return members.set(key, member, { ...options, ttlMs: randomInteger(random, 50, 1500) });
      case 5:
        return members.atomic().set(key, member).delete(other).commit(options);
      case 6:
        return members
          .atomic()
          .check(key, { exists: true })
          .set(other, member)
          .otherwise((steps) => steps.set(key, member))
          .commit(options);
      case 7:
        return this.#exchange(key, other);
      default:
        return members.set(key, member, options);
    }
  }

  #exchange(key: string, other: string): Promise<unknown> {
    return this.client.transaction(
      async (tx) => {
        const own = tx.in(this.#members);
        const [one, two] = [await own.get(key), await own.get(other)];
        own.set(key, two?.value ?? {});
        own.set(other, one?.value ?? {});
      },
      { deadlineMs: this.pace.deadlineMs },
    );
  }

  async #perform(kind: UniqueCall['kind'], perform: () => Promise<unknown>): Promise<boolean> {
    const operation = this.history.invoke(this.process, KEYSPACE, { kind });
    const expected = ({ code }: HoldfastError): true | undefined => EXPECTED.has(code) || undefined;
    const done = await this.record<UniqueCall, true>(
      operation,
      kind === 'look',
      () => perform().then(() => true),
      expected,
    );
    return done === true;
  }
}

function drawKey(random: Random): string {
  return `${randomPick(random, PREFIXES)}m${randomInteger(random, 1, KEYS_EACH)}`;
}
