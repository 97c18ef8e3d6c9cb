import { compareBytes, loadU16, loadU53, storeU16, storeU53 } from '@holdfast/io';
import { encodeFields, FieldReader } from './fields.ts';
import type { PlannedWrite } from '../writes/planned-write.ts';
import type { Lock } from './lock-table.ts';

/** What a range has promised to a transaction: it writes one of the two lists, or nothing, when that is decided. */
export interface PreparedPart extends Lock {
  /** Tree key in the range that decides. */
  readonly anchor: Uint8Array;
  /** The writes if all checks of the transaction hold. */
  readonly success: readonly PlannedWrite[];
  /** The writes otherwise. */
  readonly failure: readonly PlannedWrite[];
}

/** A decision that other ranges may not have carried out yet. */
export interface DecidedTransaction {
  readonly id: Uint8Array;
  /** Tree key of this range, by which the others find the decision. */
  readonly anchor: Uint8Array;
  readonly revision: number;
  /** Which of the two lists is written. */
  readonly succeeded: boolean;
  /** The keys that other ranges have to write. */
  readonly keys: readonly Uint8Array[];
}

/**
 * A {@link PreparedPart} in the tree, as fields (`fields.ts`):
 *
 * ```
 * u64 offer | u16 reads | u16 intervals | u16 success | u16 failure             16 bytes
 * id, anchor, key of each read, start and end of each interval, key and value of each write
 * ```
 *
 * The keys that are locked for writing are exactly those of the writes, so they are not stored again.
 */
export function encodePreparedPart(part: PreparedPart): Uint8Array {
  const { id, anchor, offer, reads, intervals, success, failure } = part;
  const head = new Uint8Array(16);
  storeU53(head, 0, offer);
  storeU16(head, 8, reads.length);
  storeU16(head, 10, intervals.length);
  storeU16(head, 12, success.length);
  storeU16(head, 14, failure.length);
  const fields: (Uint8Array | undefined)[] = [head, id, anchor];
  for (const key of reads) fields.push(key);
  for (const { start, end } of intervals) fields.push(start, end);
  for (const { key, value } of success) fields.push(key, value);
  for (const { key, value } of failure) fields.push(key, value);
  return encodeFields(fields);
}

/** @param bytes kept: the part has views of them */
export function decodePreparedPart(bytes: Uint8Array): PreparedPart {
  const fields = new FieldReader(bytes);
  const head = fields.next();
  const id = fields.next();
  const anchor = fields.next();
  const reads = fields.list(loadU16(head, 8), () => fields.next());
  const intervals = fields.list(loadU16(head, 10), () => ({ start: fields.next(), end: fields.next() }));
  const write = (): PlannedWrite => ({ key: fields.next(), value: fields.maybe() });
  const success = fields.list(loadU16(head, 12), write);
  const failure = fields.list(loadU16(head, 14), write);
  const writes = success.concat(failure).map(({ key }) => key);
  return { id, anchor, offer: loadU53(head, 0), reads, intervals, writes, success, failure };
}

/** The part with some of its keys; undefined when it has none. @param bounds of these keys */
export function restricted(
  part: PreparedPart,
  has: (key: Uint8Array) => boolean,
  { start, end }: { readonly start: Uint8Array | undefined; readonly end: Uint8Array | undefined },
): PreparedPart | undefined {
  const reads = part.reads.filter(has);
  const writes = part.writes.filter(has);
  const intervals = part.intervals
    .map((interval) => ({
      start: start !== undefined && compareBytes(start, interval.start) > 0 ? start : interval.start,
      end: end !== undefined && compareBytes(end, interval.end) < 0 ? end : interval.end,
    }))
    .filter((interval) => compareBytes(interval.start, interval.end) < 0);
  if (reads.length + writes.length + intervals.length === 0) return undefined;
  const success = part.success.filter(({ key }) => has(key));
  const failure = part.failure.filter(({ key }) => has(key));
  return { ...part, reads, intervals, writes, success, failure };
}

/** Two parts of one transaction. */
export function joined(left: PreparedPart, right: PreparedPart): PreparedPart {
  return {
    ...left,
    offer: Math.min(left.offer, right.offer),
    reads: [...left.reads, ...right.reads],
    intervals: [...left.intervals, ...right.intervals],
    writes: [...left.writes, ...right.writes],
    success: [...left.success, ...right.success],
    failure: [...left.failure, ...right.failure],
  };
}

/**
 * A {@link DecidedTransaction} in the tree, as fields: `u64 revision | u8 succeeded`, id, anchor, and the keys.
 */
export function encodeDecidedTransaction(decided: DecidedTransaction): Uint8Array {
  const head = new Uint8Array(9);
  storeU53(head, 0, decided.revision);
  head[8] = decided.succeeded ? 1 : 0;
  return encodeFields([head, decided.id, decided.anchor, ...decided.keys]);
}

/** @param bytes kept: the result has views of them */
export function decodeDecidedTransaction(bytes: Uint8Array): DecidedTransaction {
  const fields = new FieldReader(bytes);
  const head = fields.next();
  const id = fields.next();
  const anchor = fields.next();
  const keys: Uint8Array[] = [];
  while (!fields.isAtEnd) keys.push(fields.next());
  return { id, anchor, revision: loadU53(head, 0), succeeded: head[8] === 1, keys };
}
