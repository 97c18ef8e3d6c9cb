import { concatBytes, type KeyInterval, loadU32, loadU53, storeU32, storeU53 } from '@holdfast/io';
import { ProtocolError } from './holdfast-error.ts';
import { KEY_BYTES_MAX } from './limits.ts';

/**
 * Rows and index entries that the statements of one transaction can read together, because its commit reads them again. Each 2 KiB
 * of a row count as one more, and so does an expensive condition.
 */
export const TRANSACTION_READS_MAX = 250_000;

/** An interval of the keys of rows, or of the entries of an index. */
export interface ReadSpan extends KeyInterval {
  /** The id of the index; undefined for rows. */
  readonly index: number | undefined;
}

/**
 * What one page of a statement has seen in one range: the value of a check with `Condition.sameMatches`. The key of the check is
 * the first one that the statement can find there, and its revision is the one that was read.
 *
 * The check holds if the spans lead to `count` rows that match the filter, and none of them is newer than that revision. Those
 * rows have matched then, too, so they are the same ones. This needs no old versions (ADR 0129).
 *
 * ```
 * u32 keyspace | u32 count | u32 reads | u64 newest revision | end key | filter | span | span | …
 * span: u32 index + 1, or 0 for rows | start | end              each byte string follows its length, a u32
 * ```
 */
export interface SeenMatches {
  /** The id of the keyspace that was read. The check fails in any other one, because a restore can give its name to older rows. */
  readonly keyspace: number;
  /** A row counts once for each of its entries in the spans. */
  readonly count: number;
  /** The work of counting them, in the unit of {@link TRANSACTION_READS_MAX}. */
  readonly reads: number;
  /**
   * The highest revision of the matching rows; 0 without any. The check requires the same one, because a cluster that has lost its
   * latest writes can have as many rows, in older versions.
   */
  readonly newestRevision: number;
  /** After the last key that the statement can find in the range; empty = the end of the keyspace. */
  readonly endKey: Uint8Array;
  /** The statement whose condition the rows match, as `libs/documents/expression` encodes it; empty = all rows match. */
  readonly filter: Uint8Array;
  readonly spans: readonly ReadSpan[];
}

export function encodeSeenMatches({
  keyspace,
  count,
  reads,
  newestRevision,
  endKey,
  filter,
  spans,
}: SeenMatches): Uint8Array {
  const number = (value: number): Uint8Array => {
    const bytes = new Uint8Array(4);
    storeU32(bytes, 0, value);
    return bytes;
  };
  const sized = (bytes: Uint8Array): Uint8Array[] => [number(bytes.length), bytes];
  const revision = new Uint8Array(8);
  storeU53(revision, 0, newestRevision);
  return concatBytes([
    number(keyspace),
    number(count),
    number(reads),
    revision,
    ...sized(endKey),
    ...sized(filter),
    ...spans.flatMap(({ index = -1, start, end }) => [number(index + 1), ...sized(start), ...sized(end)]),
  ]);
}

/** Its byte fields are views. @throws ProtocolError */
export function readSeenMatches(bytes: Uint8Array): SeenMatches {
  let at = 0;
  const take = (length: number): number => {
    if (length > bytes.length - at) throw new ProtocolError('malformed', 'the matches of a check');
    at += length;
    return at - length;
  };
  const number = (): number => loadU32(bytes, take(4));
  const sized = (): Uint8Array => bytes.subarray(take(number()), at);
  const [keyspace, count, reads] = [number(), number(), number()];
  const [newestRevision, endKey, filter] = [loadU53(bytes, take(8)), sized(), sized()];
  if (endKey.length > KEY_BYTES_MAX + 1) throw new ProtocolError('malformed', 'the end of a check');
  const spans: ReadSpan[] = [];
  while (at < bytes.length) {
    const index = number();
    spans.push({ index: index === 0 ? undefined : index - 1, start: sized(), end: sized() });
  }
  return { keyspace, count, reads, newestRevision, endKey, filter, spans };
}
