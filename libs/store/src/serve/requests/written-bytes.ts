import { equalBytes } from '@holdfast/io';
import {
  type DataRequestReader,
  isStatementStep,
  mayCreateKey,
  OpKind,
  readTransaction,
  readTransactionAnswer,
} from '@holdfast/wire';

/** The key prefix of each change feed and stream, by the id of its keyspace. */
export type FeedPrefixes = ReadonlyMap<number, readonly Uint8Array[]>;

/**
 * The bytes of keys and values that an applied write is charged for (ADR 0144). A feed stores each version twice: as the new value of
 * its event, and as the old value of the next one. Both copies are charged now, so a write need not read what it replaces, and a
 * deletion is free.
 *
 * @param answer of a transaction
 */
export function measureWrite(
  reader: DataRequestReader,
  op: number,
  answer: Uint8Array | undefined,
  feeds: FeedPrefixes,
): number {
  const kind = reader.kind(op);
  if (kind !== OpKind.transaction || answer === undefined) {
    if (!mayCreateKey(kind) && kind !== OpKind.changeSet) return 0;
    const bytes = reader.keyLength(op) + reader.valueLength(op);
    const prefixes = feeds.get(reader.keyspaceId(op));
    return prefixes === undefined ? bytes : bytes * countCopies(reader.key(op), prefixes);
  }
  const { success, failure } = readTransaction(reader.value(op));
  const { failedCheck, results } = readTransactionAnswer(answer);
  let sum = 0;
  for (const [i, step] of (failedCheck === undefined ? success : failure).entries()) {
    const { found, storedKiB = 0 } = results.at(i) ?? {};
    if (!mayCreateKey(step.kind) || (isStatementStep(step) && found === false)) continue;
    const bytes = step.key.length + Math.max(step.value.length, 1024 * storedKiB);
    sum += bytes * countCopies(step.key, feeds.get(step.keyspace));
  }
  return sum;
}

function countCopies(key: Uint8Array, prefixes: readonly Uint8Array[] = []): number {
  return 1 + 2 * prefixes.filter((prefix) => equalBytes(prefix, key.subarray(0, prefix.length))).length;
}
