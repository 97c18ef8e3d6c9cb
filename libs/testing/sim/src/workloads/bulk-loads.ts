import {
  BatchWriteError,
  type Client,
  combinePuts,
  HoldfastError,
  type Keyspace,
  type Written,
} from '@holdfast/client';
import { type Random, randomChance, randomInteger, randomPick, utf8 } from '@holdfast/io';
import { Condition } from '@holdfast/wire';
import { Violation } from '../checkers/violation.ts';

export const BULK_INDEX = 'by-batch';
/** The first characters of the keys, which are in different ranges. */
const PLACES = ['a', 'd', 'f', 'n', 't', 'z'];
/** The number of keys that calls of `setMany` compete for. So many rows become a block. */
const SHARED_ROWS = 72;
const SHARED_ROWS_MIN = 64;
const IMPORTED_ROWS = 24;

interface Row {
  readonly batch: number;
}

interface Call {
  readonly deadlineMs: number;
}

/** The revision of a row that was written, or why it has none. */
type Fate = number | 'not_applied' | 'unknown';

interface Batch {
  readonly isImport: boolean;
  readonly fates: Map<string, Fate>;
}

/**
 * Loads rows as `setMany` and `holdfast import` do, into a keyspace with {@link BULK_INDEX}. A row is written once, at the revision that
 * its batch reports, and has its index entry. The batch of an import is written completely or not at all.
 */
export class BulkLoads {
  readonly #keyspace: string;
  readonly #batches: Batch[] = [];

  constructor(keyspace: string) {
    this.#keyspace = keyspace;
  }

  /** Sends one batch. @throws HoldfastError if that fails; Violation */
  load(client: Client, random: Random, call: Call): Promise<void> {
    return randomChance(random, 0.5)
      ? this.#setMany(client.keyspace<Row>(this.#keyspace), random, call)
      : this.#import(client, random, call);
  }

  /** Reads all rows after the last batch. @throws Violation; HoldfastError if it has to be repeated */
  async check(client: Client, call: Call): Promise<void> {
    const keys = [...new Set(this.#batches.flatMap(({ fates }) => [...fates.keys()]))];
    const items = await client.keyspace<Row>(this.#keyspace).getMany(keys, call);
    const stored = new Map(keys.map((key, i) => [key, items[i]]));
    for (const [batch, { isImport, fates }] of this.#batches.entries()) {
      for (const [key, fate] of fates) {
        const { value, revision = 0 } = stored.get(key) ?? {};
        const isPossible =
          value?.batch === batch
            ? fate === 'unknown' || fate === revision
            : typeof fate !== 'number' || fate < revision;
        if (!isPossible)
          throw new Violation(
            'batch-once',
            `batch ${batch} gave ${fate} for ${key}, which has ${value?.batch} at ${revision}`,
          );
      }
      if (isImport && new Set(fates.keys().map((key) => stored.get(key)?.revision)).size > 1)
        throw new Violation('batch-once', `the rows of batch ${batch} were not written together`);
    }
    const { missing, foreign } = await client.indexes.verify(this.#keyspace, BULK_INDEX, call);
    if (missing.length + foreign.length > 0)
      throw new Violation(
        'index',
        `${BULK_INDEX} disagrees with its rows: ${JSON.stringify({ missing, foreign })}`,
      );
  }

  #begin(keys: readonly string[], isImport: boolean): Batch & Row {
    const fates = new Map(keys.map((key): [string, Fate] => [key, 'unknown']));
    return { batch: this.#batches.push({ isImport, fates }) - 1, isImport, fates };
  }

  async #setMany(rows: Keyspace<Row>, random: Random, call: Call): Promise<void> {
    const places = drawPlaces(random);
    const shared = Array.from({ length: SHARED_ROWS }, (_, i) => `${places[i % places.length]}~loaded/${i}`);
    const keys = shared.slice(randomInteger(random, 0, SHARED_ROWS - SHARED_ROWS_MIN));
    const { batch, fates } = this.#begin(keys, false);
    const record = (results: readonly (Written | HoldfastError)[]): void => {
      for (const [i, result] of results.entries()) fates.set(keys[i], toFate(result));
    };
    const written = await rows
      .setMany(
        keys.map((key) => [key, { batch }] as const),
        call,
      )
      .catch((error: unknown) => {
        if (error instanceof BatchWriteError) record(error.results);
        throw error;
      });
    record(written);
    // After a lost response, the client sees only the second application. The first one is the version before it.
    const i = keys.indexOf(randomPick(random, keys));
    const before = await rows
      .get(keys[i], { revision: written[i].revision - 1, ...call })
      .catch(ignoreFailure);
    if (before?.value.batch === batch)
      throw new Violation(
        'batch-once',
        `batch ${batch} wrote ${keys[i]} at ${before.revision} and at ${written[i].revision}`,
      );
  }

  async #import(client: Client, random: Random, call: Call): Promise<void> {
    const places = drawPlaces(random);
    // The rows of one place fill a quarter of the smallest memtable, and so are ingested.
    const keys = Array.from(
      { length: IMPORTED_ROWS },
      (_, i) => `${places[i % places.length]}~imported/${this.#batches.length}/${i}`,
    );
    const { batch, fates } = this.#begin(keys, true);
    const send = async (): Promise<Fate> => {
      const row = { value: utf8(JSON.stringify({ batch })), contentType: utf8('application/json') };
      const { succeeded: committed, revision } = await client.execute(
        combinePuts(
          keys.map((key) => ({ key: utf8(key), ...row })),
          {
            keyspace: this.#keyspace,
            condition: Condition.absent,
            idempotencyKey: utf8(`import-${batch}`),
            ...call,
          },
        ),
      );
      if (!committed) throw new Violation('batch-once', `batch ${batch} has found its own rows`);
      return revision;
    };
    const settle = (fate: Fate): void => keys.forEach((key) => fates.set(key, fate));
    const first = await send().catch((error: unknown) => {
      if (error instanceof HoldfastError) settle(toFate(error));
      throw error;
    });
    settle(first);
    // A resumed import repeats its last batches.
    const again = randomChance(random, 0.5) ? await send().catch(ignoreFailure) : undefined;
    if (again !== undefined && again !== first)
      throw new Violation('batch-once', `batch ${batch} was written at ${first} and at ${again}`);
  }
}

/** A block enters the log as it is only if one range has all its keys. */
function drawPlaces(random: Random): readonly string[] {
  return randomChance(random, 0.5)
    ? [randomPick(random, PLACES)]
    : PLACES.slice(randomInteger(random, 0, PLACES.length - 2));
}

function toFate(result: Written | HoldfastError): Fate {
  if (!(result instanceof HoldfastError)) return result.revision;
  return result.outcome === 'not_applied' ? 'not_applied' : 'unknown';
}

/** The outcome of the batch is known, so only a response could contradict it. */
function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof HoldfastError)) throw error;
}
