import { equalJitterMs, Prng } from '@holdfast/io';
import { readBlocks } from './blocks.ts';
import type { Unreadable } from './input.ts';

/** The most attempts for a row while no row of the import is written. */
const ATTEMPTS_MAX = 8;
const RETRY_MS = { base: 100, cap: 2000 };

/** A row that was not written, as a line of the report of an import. */
export interface Refusal {
  readonly line: number;
  readonly code: string;
  readonly message: string;
}

/** Why the write of one row has failed. */
export interface WriteFailure {
  readonly code: string;
  readonly message: string;
  /** A retry may succeed, and the row was certainly not written. Otherwise a late copy could overwrite a later write. */
  readonly retryable: boolean;
  /** Ends the import, unless the row is retried. Without it, only this row is refused. */
  readonly fatal?: Error | undefined;
}

/** The result for one row. A skipped row counts neither as written nor as refused. */
export type WriteOutcome = 'written' | 'skipped' | WriteFailure;

interface SourceRow {
  readonly line: number;
}

/** A row with its number among all records of the input, from 1. */
export type Counted<Row> = Row & { readonly number: number };

export interface WriteRowsOptions<Row> {
  /** Sends rows with distinct keys, and returns the outcome of each, in order. An error ends the import. */
  readonly write: (rows: readonly Counted<Row>[]) => Promise<readonly WriteOutcome[]>;
  readonly keyOf: (row: Row) => string;
  /** The bytes that a row adds to a batch. */
  readonly sizeOf: (row: Row) => number;
  readonly batchRowsMax: number;
  /** A larger row is sent by itself. */
  readonly batchBytesMax: number;
  /** The most batches in flight. With 1, the input is read only between batches. */
  readonly concurrency: number;
  /**
   * Lets a row overtake nearby rows with other keys, so that a repeated key does not end a batch. With a unique index, the row can then
   * take a value that an earlier row needs.
   */
  readonly mayReorder: boolean;
  /** The number of records at the start of the input that are ignored. Defaults to 0. */
  readonly skip?: number;
  /** By default, there is no limit. */
  readonly rowsPerSecond?: number | undefined;
  /** Called for each row that is unreadable or that the cluster rejects permanently, in the order of the input. */
  readonly onRefused: (refusal: Refusal) => void;
  /** Called before the rows up to this number are sent. An error ends the import. */
  readonly onSending?: (rows: number) => void;
  /** Called when all rows up to this number have their final outcome. */
  readonly onProgress?: (rows: number) => void;
  /** Ends the input early. The rows that have been read are still written. */
  readonly stopped?: () => boolean;
}

export interface WriteCounts {
  written: number;
  skipped: number;
}

/**
 * Writes rows in concurrent batches, and retries temporary failures for as long as any row gets written. Rows with the same key keep their order: the second one waits for
 * the first. A row whose unique value is taken is retried after all earlier rows, because one of them may give the value up.
 *
 * @throws the error of the input, of a callback or of a fatal failure, once no batch is in flight
 */
export function writeRows<Row extends SourceRow>(
  rows: AsyncIterable<Row | Unreadable>,
  options: WriteRowsOptions<Row>,
): Promise<WriteCounts> {
  return new BatchWriter(options).run(rows);
}

/** Consecutive records of the input. Progress and refusals are reported for all of them together. */
class Chunk<Row> {
  /** The first row of each key, then the second one of each, and so on. */
  readonly batches = [new Map<string, Counted<Row>>()];
  readonly refusals: Refusal[] = [];
  bytes = 0;
  length = 0;

  add(key: string, row: Counted<Row>, bytes: number): void {
    const batch = this.batches.find((one) => !one.has(key));
    if (batch === undefined) this.batches.push(new Map([[key, row]]));
    else batch.set(key, row);
    this.bytes += bytes;
    this.length++;
  }

  addUnreadable({ line, reason }: Unreadable): void {
    this.refusals.push({ line, code: 'HF_BAD_REQUEST', message: reason });
    this.length++;
  }
}

type Failures<Row> = Map<Counted<Row>, WriteFailure>;

class BatchWriter<Row extends SourceRow> {
  readonly #options: WriteRowsOptions<Row>;
  /** In the order of the input. No two of them have a key in common. */
  readonly #inFlight: {
    readonly chunk: Chunk<Row>;
    readonly batch: ReadonlyMap<string, Counted<Row>>;
    readonly lastRow: number;
    readonly failures: Promise<Failures<Row>>;
  }[] = [];
  readonly #counts: WriteCounts = { written: 0, skipped: 0 };
  readonly #random = new Prng(Math.floor(Math.random() * 2 ** 32));
  readonly #startedMs = performance.now();
  #sent = 0;

  constructor(options: WriteRowsOptions<Row>) {
    this.#options = options;
  }

  async run(rows: AsyncIterable<Row | Unreadable>): Promise<WriteCounts> {
    const {
      keyOf,
      sizeOf,
      batchRowsMax,
      batchBytesMax,
      mayReorder,
      skip = 0,
      rowsPerSecond = Number.POSITIVE_INFINITY,
      stopped,
    } = this.#options;
    // Four batches per second keep a limited rate even.
    const rowsMax = Math.max(1, Math.min(batchRowsMax, Math.ceil(rowsPerSecond / 4)));
    let chunk = new Chunk<Row>();
    const flush = async (): Promise<void> => {
      if (chunk.length > 0) await this.#send(chunk);
      chunk = new Chunk();
    };
    let number = 0;
    try {
      reading: for await (const block of readBlocks(rows)) {
        for (const row of block) {
          if (++number <= skip) continue;
          if (stopped?.() === true) break reading;
          if (chunk.length >= rowsMax) await flush();
          if ('reason' in row) {
            chunk.addUnreadable(row);
            continue;
          }
          const key = keyOf(row);
          const size = sizeOf(row);
          const isFull = chunk.bytes > 0 && chunk.bytes + size > batchBytesMax;
          if (isFull || (!mayReorder && chunk.batches[0].has(key))) await flush();
          chunk.add(key, Object.assign(row, { number }), size);
        }
      }
      await flush();
      while (this.#inFlight.length > 0) await this.#settleOldest();
      return this.#counts;
    } finally {
      await Promise.allSettled(this.#inFlight.map(({ failures }) => failures));
    }
  }

  async #send(chunk: Chunk<Row>): Promise<void> {
    const { concurrency, skip = 0, rowsPerSecond, onSending } = this.#options;
    const sent = this.#sent;
    this.#sent += chunk.length;
    const lastRow = skip + this.#sent;
    for (const batch of chunk.batches) {
      const keys = [...batch.keys()];
      const sharesKey = (): boolean =>
        this.#inFlight.some((other) => keys.some((key) => other.batch.has(key)));
      while (this.#inFlight.length >= concurrency || sharesKey()) await this.#settleOldest();
      if (rowsPerSecond !== undefined)
        await sleep(this.#startedMs + (sent / rowsPerSecond) * 1000 - performance.now());
      onSending?.(lastRow);
      const failures = this.#write([...batch.values()]);
      // Its error is thrown when the batch is settled.
      failures.catch(() => undefined);
      this.#inFlight.push({ chunk, batch, lastRow, failures });
      if (concurrency === 1) await this.#settleOldest();
    }
  }

  async #settleOldest(): Promise<void> {
    const [oldest] = this.#inFlight.splice(0, 1);
    const { chunk, batch, lastRow } = oldest;
    const failures = await oldest.failures;
    const taken = [...batch.values()].filter((row) => failures.get(row)?.code === 'HF_NOT_UNIQUE');
    for (const row of taken) failures.delete(row);
    const refusals = [...failures, ...(await this.#writeInOrder(taken))].map(
      ([{ line }, { code, message }]) => ({ line, code, message }),
    );
    chunk.refusals.push(...refusals);
    if (batch !== chunk.batches.at(-1)) return;
    for (const refusal of chunk.refusals.toSorted((a, b) => a.line - b.line))
      this.#options.onRefused(refusal);
    this.#options.onProgress?.(lastRow);
  }

  /** Writes rows that can depend on each other's unique values. */
  async #writeInOrder(rows: readonly Counted<Row>[]): Promise<Failures<Row>> {
    // Usually they are all duplicates, which one batch shows.
    const failures = await this.#write(rows);
    if (failures.size === rows.length) return failures;
    for (const row of rows) {
      if (!failures.delete(row)) continue;
      const failure = (await this.#write([row])).get(row);
      if (failure !== undefined) failures.set(row, failure);
    }
    return failures;
  }

  /** @returns the failures that retries have not resolved */
  async #write(rows: readonly Counted<Row>[]): Promise<Failures<Row>> {
    const failures: Failures<Row> = new Map();
    let { written } = this.#counts;
    for (let [pending, attempt] = [rows, 1]; pending.length > 0; attempt++) {
      const retried: Counted<Row>[] = [];
      const outcomes = await this.#options.write(pending);
      // A cluster that takes some rows is only busy.
      if (this.#counts.written > written || outcomes.includes('written')) attempt = 1;
      for (const [i, outcome] of outcomes.entries()) {
        if (typeof outcome === 'string') this.#counts[outcome]++;
        else if (outcome.retryable && attempt < ATTEMPTS_MAX) retried.push(pending[i]);
        else if (outcome.fatal === undefined) failures.set(pending[i], outcome);
        else throw outcome.fatal;
      }
      pending = retried;
      ({ written } = this.#counts);
      if (pending.length > 0) await sleep(equalJitterMs(RETRY_MS, attempt - 1, this.#random));
    }
    return failures;
  }
}

function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, Math.max(0, delayMs)));
}
