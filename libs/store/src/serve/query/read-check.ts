import { compareBytes, type KeyInterval, overlaps } from '@holdfast/io';
import { CostError, encodeRowFilter } from '@holdfast/expression';
import { deriveRowKeys, type ReadCheck, type SentStatement } from '@holdfast/query';
import {
  encodeSeenMatches,
  KEY_BYTES_MAX,
  keyBehind,
  type ReadSpan,
  TRANSACTION_READS_MAX,
} from '@holdfast/wire';
import { toTreeInterval } from '../../range/state/indexes/row-bounds.ts';
import { type CountedRows, countMatches } from '../../range/state/writes/count-matches.ts';

/** Keys are never empty, so this is the first possible one. */
const FIRST_KEY = Uint8Array.of(0);
/** After every key. */
const NO_END = new Uint8Array(KEY_BYTES_MAX + 1).fill(0xff);

/** A page of a statement inside a transaction, as a range has read it. */
export interface ReadPage {
  readonly statement: SentStatement;

  readonly keyspace: number;
  /** The user keys of the request. An empty end is that of the keyspace. */
  readonly requested: KeyInterval;
  readonly spans: readonly ReadSpan[];
}

/**
 * The check that holds as long as the page would have the same result. Undefined if it has that result in any state.
 *
 * @throws CostError
 */
export async function buildReadCheck(
  rows: CountedRows,
  { statement: { plan, keys }, keyspace, requested, spans }: ReadPage,
): Promise<ReadCheck | undefined> {
  const interval = narrow(requested, deriveRowKeys(plan, keys));
  if (interval === undefined || spans.length === 0) return undefined;
  const { start: key, end: endKey } = interval;
  const filter = encodeRowFilter({ where: plan.where, keys });
  const limits = { revisionMax: Number.POSITIVE_INFINITY, readsMax: TRANSACTION_READS_MAX };
  const counted = await countMatches(rows, toTreeInterval(keyspace, key, endKey), { spans, filter }, limits);
  if (counted === undefined)
    throw new CostError(
      `the statements of a transaction read at most ${TRANSACTION_READS_MAX} rows and entries`,
    );
  return { key, value: encodeSeenMatches({ ...counted, endKey, filter, spans }) };
}

/**
 * The part of the requested keys from the first possible one to the last, with bounds that are limited like keys. The commit locks
 * no others, and the caller has the right to read its start.
 */
function narrow(requested: KeyInterval, possible: readonly KeyInterval[]): KeyInterval | undefined {
  const whole = { start: requested.start, end: requested.end.length === 0 ? NO_END : requested.end };
  const inside = possible.filter((span) => overlaps(span, whole));
  const last = inside.at(-1)?.end;
  if (last === undefined) return undefined;
  const start = [FIRST_KEY, whole.start, inside[0].start.subarray(0, KEY_BYTES_MAX)].reduce((a, b) =>
    compareBytes(a, b) >= 0 ? a : b,
  );
  const limited = last.length > KEY_BYTES_MAX ? keyBehind(last.subarray(0, KEY_BYTES_MAX)) : last;
  const end = limited === undefined || compareBytes(limited, whole.end) >= 0 ? requested.end : limited;
  return end.length === 0 || compareBytes(start, end) < 0 ? { start, end } : undefined;
}
