import {
  type Counted,
  type Unreadable,
  type WriteOutcome,
  writeRows,
  type WriteRowsOptions,
} from '@holdfast/import';
import type { ClientStore } from '../store/client-store.ts';
import { type Entry, hasExpired } from '../store/store.ts';
import { valueMember } from './json-row.ts';
import { KeyspaceGuard } from './same-keyspace.ts';

/** Maximum size of the keys and values in one batch, in bytes, unless a single value is larger. With base64, its request stays below the 1 MB that proxies accept. */
const BATCH_BYTES_MAX = 512 * 1024;
/** Maximum number of rows in one batch. The record of its idempotency key must have room for their results. */
export const IMPORT_BATCH_ROWS_MAX = 1000;
/** Maximum number of concurrent batches. */
const BATCHES_MAX = 4;
/** The client library retries a write under one idempotency key until this deadline, which outlasts a failover. Milliseconds. */
export const IMPORT_DEADLINE_MS = 20_000;

export interface Numbered {
  readonly entry: Entry;
  readonly line: number;
}

/** Makes an import resumable. */
export interface ImportJournal {
  /** For one row, or for the first and the last of a batch. The same in every run of the import; undefined after {@link giveUpKeys}. */
  idempotencyKey(...rows: readonly number[]): string | undefined;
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

export interface ImportOptions extends Pick<
  WriteRowsOptions<Numbered>,
  'mayReorder' | 'skip' | 'rowsPerSecond' | 'onRefused' | 'onProgress' | 'stopped'
> {
  readonly store: ClientStore;
  readonly keyspace: string;
  /** The id of the keyspace before the first row; undefined when it is unknown. */
  readonly keyspaceId: number | undefined;
  /** Rows can replace the values of their keys. Otherwise such a row is refused, unless it equals that value. */
  readonly overwrite: boolean;
  readonly journal?: ImportJournal | undefined;
}

/**
 * Writes rows to a keyspace with {@link writeRows}, and keeps the journal of the import.
 *
 * @throws ClusterError when the cluster is no longer reachable, or the outcome of a row is unknown.
 * @throws UsageError when the keyspace is deleted or replaced before the end.
 */
export async function importRows(
  rows: AsyncIterable<Numbered | Unreadable>,
  { store, keyspace, keyspaceId, overwrite, journal, ...options }: ImportOptions,
): Promise<ImportCounts> {
  const guard = new KeyspaceGuard(store, keyspace, keyspaceId);
  // The number of the last row that was or may have been written, or 0.
  let lastWritten = 0;
  const markWritten = ({ number }: Counted<Numbered>): void =>
    void (lastWritten = Math.max(lastWritten, number));

  // A row has one of two idempotency keys, so a resumed run must take the same way: first the transaction, then the single puts.
  const separated = new WeakSet<Numbered>();
  const write = async (batch: readonly Counted<Numbered>[]): Promise<WriteOutcome[]> => {
    // A time to live is shorter in each run, so the transactions would differ.
    if (batch.length < 2 || batch.some((row) => separated.has(row) || Number.isFinite(row.entry.expiresAtMs)))
      return writeSeparately(batch);
    const idempotencyKey = journal?.idempotencyKey(batch[0].number, batch[batch.length - 1].number);
    const entries = batch.map(({ entry }) => entry);
    const outcome = await store
      .putTogether(keyspace, entries, { ifAbsent: !overwrite, idempotencyKey })
      .catch((error: unknown) => {
        batch.forEach(markWritten);
        throw error;
      });
    if (outcome === 'refused') return writeSeparately(batch);
    if (outcome === 'written') batch.forEach(markWritten);
    return batch.map(() => outcome);
  };

  const writeSeparately = async (batch: readonly Counted<Numbered>[]): Promise<WriteOutcome[]> => {
    for (const row of batch) separated.add(row);
    const live = batch.filter(({ entry }) => !hasExpired(entry));
    if (live.length === 0) return batch.map(() => 'skipped');
    const entries = live.map(({ entry, number }) => ({
      ...entry,
      idempotencyKey: journal?.idempotencyKey(number),
    }));
    const failures = await store.putMany(keyspace, entries, !overwrite).catch((error: unknown) => {
      live.forEach(markWritten);
      throw error;
    });
    const outcomes = new Map<Numbered, WriteOutcome>();
    const withoutKeys: Counted<Numbered>[] = [];
    for (const [i, failure] of failures.entries()) {
      // Only this row has the key. Through a gateway, its time to live is shorter in each run, so the requests differ.
      if (failure === undefined || failure.code === 'HF_IDEMPOTENCY_MISMATCH') {
        markWritten(live[i]);
        outcomes.set(live[i], 'written');
      } else if (failure.code === 'HF_UNSUPPORTED' && entries[i].idempotencyKey !== undefined) {
        journal?.giveUpKeys();
        withoutKeys.push(live[i]);
      } else outcomes.set(live[i], failure);
    }
    for (const [i, outcome] of (await writeSeparately(withoutKeys)).entries())
      outcomes.set(withoutKeys[i], outcome);
    const existing = live.filter((_, i) => failures[i]?.code === 'HF_PRECONDITION_FAILED');
    const stored = await store.getMany(
      keyspace,
      existing.map(({ entry }) => entry.key),
    );
    for (const [i, row] of existing.entries()) outcomes.set(row, compareRows(row.entry, stored[i]));
    return batch.map((row) => outcomes.get(row) ?? 'skipped');
  };

  const { written, skipped } = await writeRows<Numbered>(rows, {
    ...options,
    write,
    keyOf: ({ entry }) => entry.key.toString('latin1'),
    sizeOf: ({ entry }) => entry.bytes.length + 2 * (entry.key.length + keyspace.length),
    batchRowsMax: IMPORT_BATCH_ROWS_MAX,
    batchBytesMax: BATCH_BYTES_MAX,
    concurrency: BATCHES_MAX,
    onSending(lastRow) {
      guard.poll();
      journal?.sending(lastRow);
    },
  }).catch((error: unknown) => {
    journal?.writtenAtMost(lastWritten);
    throw error;
  });
  await guard.confirm();
  return { written, expired: skipped };
}

/** An export omits the white space of JSON, and through a gateway, an expiry is only kept approximately. */
function compareRows(imported: Entry, stored: Entry | undefined): WriteOutcome {
  const refuse = (difference: string): WriteOutcome => ({
    code: 'HF_PRECONDITION_FAILED',
    message: `its key has another ${difference}; --overwrite replaces it`,
    retryable: false,
  });
  const format = ({ bytes }: Entry): string => JSON.stringify(valueMember(bytes, imported.contentType));
  if (stored === undefined || format(imported) !== format(stored)) return refuse('value');
  if (imported.contentType !== stored.contentType) return refuse('content type');
  const { expiresAtMs = stored.expiresAtMs } = imported;
  return Number.isFinite(expiresAtMs) === Number.isFinite(stored.expiresAtMs) ? 'written' : refuse('expiry');
}
