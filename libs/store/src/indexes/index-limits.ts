import { Char, elementBytesMax } from '@holdfast/index';
import { OpKind, type Transaction, type TransactionStep } from '@holdfast/wire';
import { isMaintained, type RangeIndex } from './range-index.ts';

// The work of a row in one index is bounded (see `EntryMaker`), but a log entry has many rows and a keyspace many indexes.
// A deletion of a few bytes removes all entries of its row. So the leader limits the product before it proposes an entry.

/** Most rows times indexes in a log entry that the leader can divide: a batch, a range deletion or a sweep of expired keys. */
const ROW_INDEXES_MAX = 1024;

/** Most work of one transaction in indexes, in bytes: see {@link indexBytesOf}. */
export const TRANSACTION_INDEX_BYTES_MAX = 64 * 1024 * 1024;
/** The least that a write counts in each index, because the size of the row that it replaces is unknown. */
const WRITE_BYTES_MIN = 8 * 1024;

/** The number of maintained indexes by keyspace. */
const counts = new WeakMap<readonly RangeIndex[], ReadonlyMap<number, number>>();

function countsOf(indexes: readonly RangeIndex[]): ReadonlyMap<number, number> {
  const known = counts.get(indexes);
  if (known !== undefined) return known;
  const found = new Map<number, number>();
  for (const { keyspace } of indexes.filter(isMaintained))
    found.set(keyspace, (found.get(keyspace) ?? 0) + 1);
  counts.set(indexes, found);
  return found;
}

/**
 * The most rows that one divisible log entry may write or delete; Infinity without indexes.
 *
 * @param keyspace of the rows; default: any of the range
 */
export function entryRowsMax(indexes: readonly RangeIndex[], keyspace?: number): number {
  if (indexes.length === 0) return Number.POSITIVE_INFINITY;
  const all = countsOf(indexes);
  const count = keyspace === undefined ? Math.max(0, ...all.values()) : (all.get(keyspace) ?? 0);
  return Math.ceil(ROW_INDEXES_MAX / count);
}

/** The estimate for the more expensive list of steps of a transaction, in a range with these indexes. */
export function transactionIndexBytes(
  indexes: readonly RangeIndex[],
  { success, failure }: Transaction,
): number {
  if (indexes.length === 0) return 0;
  const bytesOf = (steps: readonly TransactionStep[]): number =>
    indexBytesOf(
      indexes,
      steps.filter(({ kind }) => kind !== OpKind.get),
    );
  return Math.max(bytesOf(success), bytesOf(failure));
}

/** An estimate of the bytes that indexes read and write for the steps of a transaction. It parses no value. */
export function indexBytesOf(
  indexes: readonly RangeIndex[],
  writes: readonly Pick<TransactionStep, 'keyspace' | 'key' | 'value'>[],
): number {
  const all = countsOf(indexes);
  return writes.reduce((sum, { keyspace, key, value }) => {
    const rowBytes = key.length + value.length;
    const bytes = rowBytes + (value.includes(Char.openArray) ? elementBytesMax(rowBytes) : 0);
    return sum + (all.get(keyspace) ?? 0) * Math.max(WRITE_BYTES_MIN, bytes);
  }, 0);
}
