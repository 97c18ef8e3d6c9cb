import { type KeyInterval, loadU16, loadU32, loadU53, storeU16, storeU32, storeU53 } from '@holdfast/io';
import { GrowableBytes } from './growable-bytes.ts';
import { ProtocolError } from './holdfast-error.ts';
import { KEY_BYTES_MAX } from './limits.ts';

/** Most intervals in one message. */
const INTERVALS_MAX = 1024;

/** Keys `[start, end)` of a leaderless keyspace, and the sum over their versions at the sender. An empty end: to the last. */
interface SummedInterval extends KeyInterval {
  readonly sum: { readonly low: number; readonly high: number; readonly keys: number };
}

/** Asks another replica whether it has the same versions. */
export interface Comparison {
  /** Versions that were dead by this revision do not count. */
  readonly horizon: number;
  /** The sender determines whether every replica has all versions up to this revision; 0: it does not. */
  readonly upTo: number;
  /** `placesGiven` of the keyspace as the sender knows it: replicas settle nothing while they know different ones. */
  readonly places: number;
  readonly intervals: readonly SummedInterval[];
}

/**
 * ```
 * u64 horizon | u64 up to | u16 places | u16 intervals
 * per interval: u16 bytes of the start | u16 bytes of the end | u32 low | u32 high | u32 keys | start | end
 * ```
 */
const HEAD_BYTES = 20;
const INTERVAL_BYTES = 16;

export function encodeComparison({ horizon, upTo, places, intervals }: Comparison): Uint8Array {
  const out = new GrowableBytes(1024);
  const head = out.reserve(HEAD_BYTES);
  storeU53(out.bytes, head, horizon);
  storeU53(out.bytes, head + 8, upTo);
  storeU16(out.bytes, head + 16, places);
  storeU16(out.bytes, head + 18, intervals.length);
  for (const { start, end, sum } of intervals) {
    const at = out.reserve(INTERVAL_BYTES);
    storeU16(out.bytes, at, start.length);
    storeU16(out.bytes, at + 2, end.length);
    storeU32(out.bytes, at + 4, sum.low);
    storeU32(out.bytes, at + 8, sum.high);
    storeU32(out.bytes, at + 12, sum.keys);
    out.append(start);
    out.append(end);
  }
  return out.bytes.subarray(0, out.length);
}

/** @throws ProtocolError */
export function decodeComparison(bytes: Uint8Array): Comparison {
  check(bytes.length >= HEAD_BYTES);
  const horizon = loadU53(bytes, 0);
  const upTo = loadU53(bytes, 8);
  const places = loadU16(bytes, 16);
  const count = loadU16(bytes, 18);
  check(!Number.isNaN(horizon + upTo) && count <= INTERVALS_MAX);
  const intervals: SummedInterval[] = [];
  let at = HEAD_BYTES;
  for (let i = 0; i < count; i++) {
    check(at + INTERVAL_BYTES <= bytes.length);
    const startAt = at + INTERVAL_BYTES;
    const endAt = startAt + loadU16(bytes, at);
    const next = endAt + loadU16(bytes, at + 2);
    check(next <= bytes.length && endAt - startAt <= KEY_BYTES_MAX && next - endAt <= KEY_BYTES_MAX);
    const sum = { low: loadU32(bytes, at + 4), high: loadU32(bytes, at + 8), keys: loadU32(bytes, at + 12) };
    intervals.push({ start: bytes.subarray(startAt, endAt), end: bytes.subarray(endAt, next), sum });
    at = next;
  }
  return { horizon, upTo, places, intervals };
}

/** The answer to a {@link Comparison}. */
export interface ComparisonVerdict {
  /** Of the replica that answers: at or above that of the question. */
  readonly horizon: number;
  /** Positions of the intervals that differ. */
  readonly differing: readonly number[];
}

/** `u64 horizon | u16 position of each interval that differs` */
export function encodeVerdict({ horizon, differing }: ComparisonVerdict): Uint8Array {
  const bytes = new Uint8Array(8 + 2 * differing.length);
  storeU53(bytes, 0, horizon);
  differing.forEach((position, i) => storeU16(bytes, 8 + 2 * i, position));
  return bytes;
}

/** @throws ProtocolError */
export function decodeVerdict(bytes: Uint8Array): ComparisonVerdict {
  check(bytes.length >= 8 && bytes.length % 2 === 0 && !Number.isNaN(loadU53(bytes, 0)));
  const differing = Array.from({ length: bytes.length / 2 - 4 }, (_, i) => loadU16(bytes, 8 + 2 * i));
  return { horizon: loadU53(bytes, 0), differing };
}

/**
 * Versions between two keys, as stored rows in key order. As an answer, `end` is the key from which the interval has to be
 * asked again; empty: it is complete.
 */
export interface VersionExchange {
  /** Of the sender. Replicas exchange versions only while they have removed the same. */
  readonly horizon: number;
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly rows: Uint8Array;
}

const EXCHANGE_HEAD_BYTES = 12;

/** `u64 horizon | u16 bytes of the start | u16 bytes of the end | start | end | stored rows` */
export function encodeExchange({ horizon, start, end, rows }: VersionExchange): Uint8Array {
  const endAt = EXCHANGE_HEAD_BYTES + start.length;
  const rowsAt = endAt + end.length;
  const bytes = new Uint8Array(rowsAt + rows.length);
  storeU53(bytes, 0, horizon);
  storeU16(bytes, 8, start.length);
  storeU16(bytes, 10, end.length);
  bytes.set(start, EXCHANGE_HEAD_BYTES);
  bytes.set(end, endAt);
  bytes.set(rows, rowsAt);
  return bytes;
}

/** @throws ProtocolError */
export function decodeExchange(bytes: Uint8Array): VersionExchange {
  check(bytes.length >= EXCHANGE_HEAD_BYTES);
  const horizon = loadU53(bytes, 0);
  const endAt = EXCHANGE_HEAD_BYTES + loadU16(bytes, 8);
  const rowsAt = endAt + loadU16(bytes, 10);
  check(!Number.isNaN(horizon) && rowsAt <= bytes.length);
  return {
    horizon,
    start: bytes.subarray(EXCHANGE_HEAD_BYTES, endAt),
    end: bytes.subarray(endAt, rowsAt),
    rows: bytes.subarray(rowsAt),
  };
}

function check(condition: boolean): void {
  if (!condition) throw new ProtocolError('malformed', 'a message between replicas of a leaderless keyspace');
}
