import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Unreadable } from '@holdfast/import';
import { equalJitterMs, Prng } from '@holdfast/io';
import type { ClientStore } from '../store/client-store.ts';
import { type Entry, hasExpired, PUT_MANY_MAX, type WriteFailure } from '../store/store.ts';
import { KeyspaceGuard } from './same-keyspace.ts';

/** Maximum size of the values in one batch, in bytes, unless a single value is larger. */
const BATCH_BYTES_MAX = 2 * 1024 * 1024;
/** Maximum number of concurrent batches. */
const BATCHES_MAX = 4;
/** The client library retries a write under one idempotency key until this deadline, which outlasts a failover. Milliseconds. */
export const IMPORT_DEADLINE_MS = 20_000;
const TRIES_MAX = 8;
const RETRY_MS = { base: 50, cap: 2000 };
const random = new Prng(randomInt(2 ** 32));

export interface Numbered {
  readonly entry: Entry;
  readonly line: number;
}

type Refusal = readonly [line: number, failure: Pick<WriteFailure, 'code' | 'message'>];

type RowRefused = (row: Counted, failure: WriteFailure) => void;

/** A row with its number among all records of the input, from 1. */
interface Counted extends Numbered {
  readonly number: number;
}

/** Makes an import resumable. */
export interface ImportJournal {
  /** The same in every run of the import; undefined after {@link giveUpKeys}. */
  idempotencyKey(row: number): string | undefined;
  /** The keyspace takes no idempotency keys. @throws when the import must not continue without them */
  giveUpKeys(): void;
  /** Called before the rows up to this number are sent. */
  sending(rows: number): void;
  /** The import has failed, and has certainly not written any row after this number. */
  writtenAtMost(rows: number): void;
}

export interface ImportCounts {
  readonly written: number;
  /** Rows that were skipped, because they had expired. */
  readonly expired: number;
}

export interface ImportOptions {
  readonly store: ClientStore;
  readonly keyspace: string;
  /** The id of the keyspace before the first row; undefined when it is unknown. */
  readonly keyspaceId: number | undefined;
  readonly journal?: ImportJournal | undefined;
  /** Number of rows to skip. */
  readonly skip: number;
  /** Maximum number of rows per second; undefined = no limit. */
  readonly rowsPerSecond: number | undefined;
  /** Called for each row that is unreadable or that the cluster rejects permanently, in the order of the input. */
  readonly onRefused: (...refusal: Refusal) => void;
  /** All rows up to this number are written or rejected. */
  readonly onProgress: (rows: number) => void;
  readonly stopped: () => boolean;
}

interface Run extends ImportOptions {
  /** The number of the last row that was or may have been written; 0 = none. */
  lastWritten: number;
}

/**
 * Writes rows in concurrent batches. A temporary failure is repeated only if the row was certainly not written: a new request can have
 * another idempotency key, so the first one could still arrive, and overwrite a later write. Rows
 * with the same key keep their order: the second one waits for the first. A row whose unique value is taken is repeated
 * after all earlier rows, because one of them may give the value up.
 *
 * @throws ClusterError when the cluster is no longer reachable, or the outcome of a row is unknown.
 * @throws UsageError when the keyspace is deleted or replaced before the end.
 */
export async function importRows(
  rows: AsyncIterable<Numbered | Unreadable>,
  options: ImportOptions,
): Promise<ImportCounts> {
  const { journal, skip, rowsPerSecond, onRefused, onProgress, stopped } = options;
  const run: Run = { ...options, lastWritten: 0 };
  const guard = new KeyspaceGuard(options.store, options.keyspace, options.keyspaceId);
  const underWay: {
    readonly work: Promise<number>;
    readonly rows: number;
    /** Complete when the work has ended. */
    readonly refusals: Refusal[];
    /** Rows whose unique values were taken; likewise. */
    readonly taken: ReadonlySet<Counted>;
    readonly readable: readonly Counted[];
    readonly keys: ReadonlySet<string>;
  }[] = [];
  const startedMs = performance.now();
  let batch: (Counted | Unreadable)[] = [];
  let keys = new Set<string>();
  let bytes = 0;
  let seen = 0;
  let sent = 0;
  let settled = skip;
  let written = 0;
  let refused = 0;

  const settleFirst = async (): Promise<void> => {
    const first = underWay.shift();
    if (first === undefined) return;
    written += await first.work;
    const taken = first.readable.filter((row) => first.taken.has(row));
    written += await writeInOrder(run, taken, ({ line }, failure) => first.refusals.push([line, failure]));
    for (const refusal of first.refusals.sort(([a], [b]) => a - b)) onRefused(...refusal);
    refused += first.refusals.length;
    settled += first.rows;
    onProgress(settled);
  };
  const send = async (): Promise<void> => {
    if (batch.length === 0) return;
    const conflict = (): boolean => underWay.some((other) => [...keys].some((key) => other.keys.has(key)));
    while (underWay.length >= BATCHES_MAX || conflict()) await settleFirst();
    if (rowsPerSecond !== undefined) {
      const dueMs = startedMs + (sent / rowsPerSecond) * 1000;
      await sleep(Math.max(0, dueMs - performance.now()));
    }
    guard.poll();
    sent += batch.length;
    journal?.sending(skip + sent);
    const refusals = batch
      .filter((row) => 'reason' in row)
      .map(({ line, reason }): Refusal => [line, { code: 'HF_BAD_REQUEST', message: reason }]);
    const readable = batch.filter((row) => 'entry' in row);
    const taken = new Set<Counted>();
    const work = writeBatch(run, readable, (row, failure) => {
      if (failure.code === 'HF_NOT_UNIQUE') taken.add(row);
      else refusals.push([row.line, failure]);
    });
    // Errors are handled when the batch is due.
    work.catch(() => undefined);
    underWay.push({ work, rows: batch.length, refusals, taken, readable, keys });
    batch = [];
    keys = new Set();
    bytes = 0;
  };

  const batchMax = Math.max(
    1,
    Math.min(PUT_MANY_MAX, Math.ceil((rowsPerSecond ?? Number.POSITIVE_INFINITY) / 4)),
  );
  try {
    for await (const row of rows) {
      seen += 1;
      if (seen <= skip) continue;
      if (stopped()) break;
      if ('reason' in row) {
        if (batch.length >= batchMax) await send();
        batch.push(row);
        continue;
      }
      const name = row.entry.key.toString('base64');
      const size = row.entry.bytes.length;
      if (batch.length >= batchMax || (bytes > 0 && bytes + size > BATCH_BYTES_MAX) || keys.has(name))
        await send();
      batch.push({ ...row, number: seen });
      keys.add(name);
      bytes += size;
    }
    await send();
    while (underWay.length > 0) await settleFirst();
  } catch (error) {
    await Promise.allSettled(underWay.map(({ work }) => work));
    journal?.writtenAtMost(run.lastWritten);
    throw error;
  }
  await guard.confirm();
  return { written, expired: sent - written - refused };
}

/** Writes rows that can depend on each other's unique values. @returns the number of written rows. */
async function writeInOrder(run: Run, rows: readonly Counted[], onRefused: RowRefused): Promise<number> {
  // Usually they are all duplicates, which one batch shows.
  const failures = new Map<Counted, WriteFailure>();
  let written = await writeBatch(run, rows, (row, failure) => failures.set(row, failure));
  for (const row of rows) {
    const failure = failures.get(row);
    if (failure === undefined) continue;
    if (written === 0) onRefused(row, failure);
    else written += await writeBatch(run, [row], onRefused);
  }
  return written;
}

/** @returns the number of written rows. */
async function writeBatch(run: Run, batch: readonly Counted[], onRefused: RowRefused): Promise<number> {
  const { store, keyspace, journal } = run;
  const markWritten = ({ number }: Counted): void =>
    void (run.lastWritten = Math.max(run.lastWritten, number));
  let left = batch;
  let written = 0;
  for (let tries = 1; ; tries++) {
    const again: Counted[] = [];
    // Rows that have expired since are skipped.
    left = left.filter(({ entry }) => !hasExpired(entry));
    if (left.length === 0) return written;
    const entries = left.map(({ entry, number }) => ({
      ...entry,
      idempotencyKey: journal?.idempotencyKey(number),
    }));
    const results = await store.putMany(keyspace, entries).catch((error: unknown) => {
      left.forEach(markWritten);
      throw error;
    });
    let fatal: Error | undefined;
    for (const [i, failure] of results.entries()) {
      const row = left[i];
      // Only this row has the key. Through a gateway, its time to live is shorter in each run, so the requests differ.
      if (failure === undefined || failure.code === 'HF_IDEMPOTENCY_MISMATCH') {
        written += 1;
        markWritten(row);
      } else if (failure.code === 'HF_UNSUPPORTED' && entries[i].idempotencyKey !== undefined) {
        journal?.giveUpKeys();
        again.push(row);
      } else if (failure.retryable && tries < TRIES_MAX) again.push(row);
      else if (failure.connectionError === undefined) onRefused(row, failure);
      else fatal ??= failure.connectionError;
    }
    if (fatal !== undefined) throw fatal;
    if (again.length === 0) return written;
    left = again;
    await sleep(equalJitterMs(RETRY_MS, tries - 1, random));
  }
}
