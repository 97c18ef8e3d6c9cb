import { equalBytes } from '@holdfast/io';
import {
  type DataRequestReader,
  isStatementStep,
  mayCreateKey,
  OpKind,
  readTransactionAnswer,
  RowBlockReader,
} from '@holdfast/wire';
import { toTransaction } from '../../base/peers/to-transaction.ts';

/** The key prefix of each change feed and stream, by the id of its keyspace. */
export type FeedPrefixes = ReadonlyMap<number, readonly Uint8Array[]>;

/**
 * The bytes of keys and values that a write is charged for (ADR 0144). A feed stores each version twice: as the new value of
 * its event, and as the old value of the next one. Both copies are charged now, so a write need not read what it replaces, and a
 * deletion is free.
 *
 * @param answer of a transaction; undefined if its outcome is unknown
 */
export function measureWrite(
  reader: DataRequestReader,
  op: number,
  answer: Uint8Array | undefined,
  feeds: FeedPrefixes,
): number {
  const kind = reader.kind(op);
  if (kind === OpKind.putRows) {
    const isRefused = answer !== undefined && readTransactionAnswer(answer).failedCheck !== undefined;
    return isRefused ? 0 : measureBlock(reader.rowBlock(op).rows, feeds.get(reader.keyspaceId(op)));
  }
  if (kind !== OpKind.transaction) {
    if (!mayCreateKey(kind) && kind !== OpKind.changeSet) return 0;
    const bytes = reader.keyLength(op) + reader.valueLength(op);
    const prefixes = feeds.get(reader.keyspaceId(op));
    return prefixes === undefined ? bytes : bytes * countCopies(reader.key(op), prefixes);
  }
  const { success, failure } = toTransaction(reader, op) ?? { success: [], failure: [] };
  const { failedCheck, results } =
    answer === undefined ? { failedCheck: undefined, results: [] } : readTransactionAnswer(answer);
  let sum = 0;
  const steps = failedCheck === undefined ? success : failure;
  for (let i = 0; i < steps.length; i++) {
    const step = steps[i];
    const storedBytes = results.at(i)?.storedBytes;
    // A statement stores nothing for a row that it deletes or skips.
    if (!mayCreateKey(step.kind) || (isStatementStep(step) && storedBytes === undefined)) continue;
    const bytes = step.key.length + (storedBytes ?? step.value.length);
    sum += bytes * countCopies(step.key, feeds.get(step.keyspace));
  }
  return sum;
}

function measureBlock(block: Uint8Array, prefixes: readonly Uint8Array[] | undefined): number {
  let sum = 0;
  for (const rows = new RowBlockReader(block); rows.next();) {
    if (!rows.isValue) continue;
    const bytes = rows.keyBytes + rows.valueEnd - rows.contentStart;
    sum += prefixes === undefined ? bytes : bytes * countCopies(rows.key, prefixes);
  }
  return sum;
}

function countCopies(key: Uint8Array, prefixes: readonly Uint8Array[] | undefined): number {
  if (prefixes === undefined) return 1;
  return 1 + 2 * prefixes.filter((prefix) => equalBytes(prefix, key.subarray(0, prefix.length))).length;
}
