import { PER_OPERATION } from '@holdfast/access';
import { type KeySpan, type OpResult, readInterval, type ScanOperation } from '@holdfast/client';
import { forNode, type KvEntry, kvValueSteps, type ReadRange, encodeVersionstamp } from '@holdfast/deno-kv';
import { compareBytes, equalBytes } from '@holdfast/io';
import { Consistency, HoldfastError, OpKind } from '@holdfast/wire';
import type { RequestContext } from '../core/exchange/request-context.ts';
import { SMALL_BODY_BYTES } from '../core/exchange/held-bytes.ts';
import type { LongWork } from '../core/exchange/long-work.ts';
import type { GrantedKeys } from '../core/caller/granted-keys.ts';

/**
 * Keys of Deno KV are below this: the type of their first part is at most 0x27. Keys of text begin later, so that other
 * clients can use the same keyspace; Deno would fail to decode theirs.
 */
const KEYS_END = Uint8Array.of(0x28);

/**
 * Values in one response, in bytes: a page of the longest that Deno asks for.
 *
 * Clients take a shorter page for the end, so it cannot be cut.
 */
const PAGE_BYTES_MAX = 500 * 64 * 1024;
const PAGE_DETAIL = `a page has more than ${PAGE_BYTES_MAX} bytes of values: list with a smaller batchSize`;

/** The conversion of a value of this size takes at most 0.2 ms. */
const SMALL_VALUE_BYTES = 1024;

/** Ranges of entries at one revision. */
export interface Snapshot {
  /** 0: nothing was read. */
  readonly revision: number;
  readonly ranges: readonly (readonly KvEntry[])[];
}

export interface SnapshotOptions {
  readonly keyspace: string;
  readonly consistency: typeof Consistency.strong | typeof Consistency.eventual;
  readonly deadlineMs: number;
  /** The client is Deno, not Node.js. */
  readonly isDeno: boolean;
  /** Its memory has to hold the entries. */
  readonly exchange: RequestContext;
  /** Converts the values to the format of V8. */
  readonly longWork: LongWork;
}

/**
 * Reads several ranges, which all show the same revision. A list needs the right to read all of its range. For a single entry, keys
 * that the caller may not read seem to be absent, because a client that reads one key also requests all keys after it.
 *
 * A range of the cluster answers for its own clock. If they differ, everything is read again at the highest one, which
 * includes all writes that were complete before.
 */
export function readSnapshot(ranges: readonly ReadRange[], options: SnapshotOptions): Promise<Snapshot> {
  const { exchange, deadlineMs } = options;
  return exchange.readInParts(
    (reserve) => readRanges(ranges, new ResponseSize(reserve), options),
    deadlineMs,
  );
}

async function readRanges(
  ranges: readonly ReadRange[],
  size: ResponseSize,
  options: SnapshotOptions,
): Promise<Snapshot> {
  const { exchange, keyspace, consistency } = options;
  const granted = exchange.client.openReadable(keyspace);
  for (const range of ranges) {
    if (range.limit > 1 && !isCovered(range, granted.intervals))
      throw new HoldfastError('HF_FORBIDDEN', { detail: 'the token does not grant all keys of the list' });
  }
  const isStrong = consistency === Consistency.strong || ranges.length > 1;
  const readAt = (range: ReadRange, revision: number): Promise<RangeRead> =>
    readRange(range, granted, revision, isStrong, size, options);
  try {
    const reads = await Promise.all(ranges.map((range) => readAt(range, 0)));
    const revision = Math.max(0, ...reads.map((read) => read.revision));
    const late = async (read: RangeRead, i: number): Promise<RangeRead> => {
      if (read.revision === revision || read.revision === 0) return read;
      size.remove(read.bytes);
      return readAt(ranges[i], revision);
    };
    return { revision, ranges: (await Promise.all(reads.map(late))).map(({ entries }) => entries) };
  } finally {
    size.close();
  }
}

/** Counts the values of all ranges of one response, and reserves memory for them. */
class ResponseSize {
  readonly #reserve: (bytes: number) => void;
  #bytes = 0;
  /** A small response needs no reservation. */
  #reservedBytes = SMALL_BODY_BYTES;
  #isClosed = false;

  constructor(reserve: (bytes: number) => void) {
    this.#reserve = reserve;
  }

  /** @throws HoldfastError HF_BATCH_TOO_LARGE, HF_OVERLOADED; HF_CANCELLED after {@link close}. */
  add(bytes: number): void {
    if (this.#isClosed) throw new HoldfastError('HF_CANCELLED', { outcome: 'not_applied' });
    this.#bytes += bytes;
    if (this.#bytes > PAGE_BYTES_MAX) throw new HoldfastError('HF_BATCH_TOO_LARGE', { detail: PAGE_DETAIL });
    if (this.#bytes <= this.#reservedBytes) return;
    this.#reserve(this.#bytes - this.#reservedBytes);
    this.#reservedBytes = this.#bytes;
  }

  remove(bytes: number): void {
    this.#bytes -= bytes;
  }

  /** Stops the ranges that are still being read after another one has failed. */
  close(): void {
    this.#isClosed = true;
  }
}

/**
 * The value of one key. Cheaper than a range, but without a revision of the snapshot.
 *
 * @returns undefined when it has none, or the caller may not read it
 */
export async function readKey(key: Uint8Array, options: SnapshotOptions): Promise<KvEntry | undefined> {
  const { keyspace, consistency, deadlineMs, exchange } = options;
  try {
    const get = { kind: OpKind.get, keyspace, key, consistency, deadlineMs };
    const result = await exchange.client.execute(get);
    exchange.holdLarge(result.value.length);
    if (!result.found) return undefined;
    const { contentType, value, revision } = result;
    return (await convert([{ key, contentType, value, revision }], options))[0];
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code !== 'HF_KEY_NOT_FOUND') throw error;
    exchange.noteRefusal(error);
    return undefined;
  }
}

type StoredRow = Pick<OpResult, 'contentType' | 'value' | 'revision'> & { readonly key: Uint8Array };

/** One change can wake thousands of watches in one turn, so only small values are converted without waiting in the queue. */
function convert(
  rows: readonly StoredRow[],
  { isDeno, longWork }: SnapshotOptions,
): Promise<readonly KvEntry[]> {
  const steps = convertRows(rows, isDeno);
  return rows.every(({ value }) => value.length <= SMALL_VALUE_BYTES)
    ? longWork.begin(steps)
    : longWork.run(steps);
}

function* convertRows(
  rows: readonly StoredRow[],
  isDeno: boolean,
): Generator<undefined, readonly KvEntry[], undefined> {
  const entries: KvEntry[] = [];
  for (const row of rows) {
    const value = yield* kvValueSteps(row);
    const versionstamp = encodeVersionstamp(row.revision);
    entries.push({ key: row.key, ...(isDeno ? value : forNode(value)), versionstamp });
    yield;
  }
  return entries;
}

interface RangeRead {
  /** 0: nothing was read. */
  readonly revision: number;
  readonly entries: readonly KvEntry[];
  /** The size of their values. */
  readonly bytes: number;
}

/** @param revision 0: the latest one */
async function readRange(
  { start, end, limit, reverse }: ReadRange,
  granted: GrantedKeys,
  revision: number,
  isStrong: boolean,
  size: ResponseSize,
  options: SnapshotOptions,
): Promise<RangeRead> {
  const { exchange, deadlineMs } = options;
  const rows: StoredRow[] = [];
  const common = {
    consistency: isStrong ? Consistency.strong : Consistency.eventual,
    deadlineMs,
  };
  let at = revision;
  // Later pages must not continue in a new keyspace of the same name.
  let keyspaceId = 0;
  let bytes = 0;
  const spans = grantedParts({ start, end }, granted.intervals);
  for (const [i, span] of (reverse ? spans.toReversed() : spans).entries()) {
    // The request has paid for one scan of each range.
    if (i > 0) exchange.spendOperations(1);
    const scan = async (page: Omit<ScanOperation, 'keyspace'>): Promise<OpResult> => {
      const result = await granted.execute({
        ...common,
        ...page,
        keyspaceId,
        revision: at,
        pinned: at === 0,
      });
      keyspaceId = result.keyspaceId ?? keyspaceId;
      if (at === 0) at = result.revision;
      exchange.spendOperations(result.rowCount / PER_OPERATION.returned);
      exchange.spendReads(result.reads ?? 0);
      exchange.throwIfEnded();
      return result;
    };
    exchange.caller.usage?.operation(OpKind.scan);
    await readInterval({ ...span, reverse, limit: limit - rows.length }, scan, (row) => {
      bytes += row.value.length;
      size.add(row.value.length);
      const { key, contentType, value } = row;
      rows.push({ key, contentType, value, revision: row.revision });
    });
    if (rows.length === limit) break;
  }
  return { revision: at, entries: await convert(rows, options), bytes };
}

/** The parts of an interval that are granted. @param granted in order and with gaps between them; undefined: all keys */
export function grantedParts(
  { start, end }: KeySpan,
  granted: readonly KeySpan[] | undefined,
): readonly KeySpan[] {
  const last = earlier(end, KEYS_END);
  return (granted ?? [{ start, end: last }])
    .map((span) => ({ start: later(start, span.start), end: earlier(last, span.end) }))
    .filter((part) => compareBytes(part.start, part.end) < 0);
}

function isCovered(range: KeySpan, granted: readonly KeySpan[] | undefined): boolean {
  const [whole] = grantedParts(range, undefined);
  const isWhole = ({ start, end }: KeySpan): boolean =>
    equalBytes(start, whole.start) && equalBytes(end, whole.end);
  return whole === undefined || grantedParts(range, granted).some(isWhole);
}

function later(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareBytes(a, b) >= 0 ? a : b;
}

function earlier(a: Uint8Array, b: Uint8Array): Uint8Array {
  return compareBytes(a, b) <= 0 ? a : b;
}

/** The key of a range that contains only one; undefined for others. */
export function findOnlyKey({ start, end }: ReadRange): Uint8Array | undefined {
  const { length } = start;
  const isOne = length > 0 && end.length === length + 1 && end[length] === 0;
  return isOne && equalBytes(end.subarray(0, length), start) ? start : undefined;
}

/** The range of one key. */
export function rangeOfKey(key: Uint8Array): ReadRange {
  const end = new Uint8Array(key.length + 1);
  end.set(key);
  return { start: key, end, limit: 1, reverse: false };
}
