import { compareBytes, type KeyInterval, keySuccessor, maxKey, minKey } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { isInSegment, AnswerFlag, COUNT_ROWS_MAX, type ScanRowsBuilder } from '@holdfast/wire';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import {
  isMarkedPlainJson,
  readExpiry,
  readLease,
  readStoredValue,
  STORED_HEAD_BYTES,
} from '../../base/stored-value.ts';
import { DATA_KEY_PREFIX_BYTES, dataKey, decodeUserKey } from '../../base/tree-keys.ts';
import { hasNext } from '../../base/cursor.ts';
import type { DataCall } from '../../base/peers/data-call.ts';
import type { DueVersion } from './expired-values.ts';
import type { ReadView } from './read-view.ts';

const NO_BYTES = new Uint8Array(0);
/** A response ends after it has passed over so many bytes of the rows of other segments. */
const SKIPPED_BYTES = 8 * 1024 * 1024;

/** Limits of one response, which apply in addition to those of the request. */
export interface PageLimits {
  readonly rows: number;
  readonly bytes: number;
  /** Number of versions that are read. */
  readonly reads: number;
}

/** The handling of values that have expired when a read arrives. */
export interface Hiding {
  /** Values that expired up to this time are hidden immediately: milliseconds since 1970, at most the time of the read. */
  readonly hiddenMs: number;
  /** Hides the given value, and thereby all other expired ones. False when the operation was rejected. */
  hides(due: DueVersion): Promise<boolean>;
}

/**
 * Executes one scan in one range. It returns rows of `[start, end)` inside the range, up to a limit of the request or
 * of the protocol. `more` with a resume key means that the interval continues, here or in the next range.
 *
 * @param rows empty; the caller must not read it afterwards
 */
export async function scanRange(
  tree: Tree,
  range: Pick<RangeDescriptor, 'start' | 'end'>,
  call: DataCall,
  op: number,
  view: ReadView,
  rows: ScanRowsBuilder,
  limits: PageLimits,
  hiding: Hiding,
): Promise<void> {
  const { reader } = call;
  const keyspace = reader.keyspaceId(op);
  const reverse = reader.reverse(op);
  const endKey = reader.endKey(op);
  const wanted = {
    start: dataKey(keyspace, reader.key(op)),
    end: endKey.length === 0 ? dataKey(keyspace + 1, NO_BYTES) : dataKey(keyspace, endKey),
  };
  const start = maxKey(wanted.start, range.start);
  const end = minKey(wanted.end, range.end);
  const rowsMax = toLimit(reader.limit(op), limits.rows);
  const bytesMax = toLimit(reader.limitBytes(op), limits.bytes);
  const keysOnly = reader.keysOnly(op);
  const { revision, nowMs } = view;
  const countOnly = reader.countOnly(op);
  const countMax = Math.min(reader.limit(op) === 0 ? COUNT_ROWS_MAX : reader.limit(op), COUNT_ROWS_MAX);

  let isSettled = false;
  const segment = reader.segment(op);
  let skippedBytes = 0;
  let count = 0;
  let resumeKey: Uint8Array | undefined;
  let isExhausted = false;
  const cursor = tree.iterator({
    start,
    end,
    reverse,
    readsMax: limits.reads,
    expiry: { now: hiding.hiddenMs, findEnd: readExpiry },
    ...(revision === 0 ? {} : { revision }),
  });
  try {
    while (resumeKey === undefined) {
      const more = hasNext(cursor);
      // An unnecessary await would cost a turn of the microtask queue per row.
      if (!(typeof more === 'boolean' ? more : await more)) break;
      const { entry } = cursor;
      if (segment !== undefined) {
        const { key } = cursor;
        if (!isInSegment(decodeUserKey(key), segment)) {
          if (skippedBytes >= SKIPPED_BYTES) resumeKey = toResumeKey(key, reverse);
          skippedBytes += key.length + entry.valueEnd - entry.valueStart;
          continue;
        }
      }
      const expiresAtMs = readExpiry(entry.value, entry.valueStart);
      if (expiresAtMs !== 0 && expiresAtMs <= nowMs) {
        if (isSettled) continue;
        const due = { key: cursor.key, dueMs: expiresAtMs, revision: cursor.revision };
        if (!(await hiding.hides(due))) return;
        // The time in the log is now after that of this read.
        isSettled = true;
        continue;
      }
      const full = countOnly
        ? count === countMax
        : rows.count >= rowsMax || (rows.count > 0 && rows.byteLength >= bytesMax);
      if (full) {
        resumeKey = toResumeKey(cursor.key, reverse);
      } else if (countOnly) {
        count++;
      } else if (expiresAtMs === 0 && readLease(entry.value, entry.valueStart) === undefined) {
        const contentTypeLength = entry.value[entry.valueStart + 1];
        const isPlainJson = isMarkedPlainJson(entry.value, entry.valueStart);
        rows.addSpan(
          entry,
          DATA_KEY_PREFIX_BYTES,
          STORED_HEAD_BYTES,
          contentTypeLength,
          keysOnly,
          isPlainJson,
        );
      } else {
        const { value, contentType, lease } = readStoredValue(cursor.value);
        rows.add(
          decodeUserKey(cursor.key),
          keysOnly ? NO_BYTES : value,
          cursor.revision,
          contentType,
          expiresAtMs,
          lease,
        );
      }
    }
    if (cursor.stoppedAt !== undefined) {
      resumeKey = toResumeKey(cursor.stoppedAt, reverse);
      isExhausted = true;
    }
  } finally {
    cursor.close();
  }
  resumeKey ??= behindRange(range, wanted, reverse);
  const response = {
    served: view.served,
    stalenessMs: view.stalenessMs,
    revision,
    flags:
      view.flags | (resumeKey === undefined ? 0 : AnswerFlag.more) | (isExhausted ? AnswerFlag.exhausted : 0),
    resumeKey: resumeKey ?? NO_BYTES,
  };
  if (countOnly) call.counted(op, count, response);
  else call.rows(op, rows, response);
}

/** The key from which the interval continues after this range; undefined when the range contains the rest of it. */
function behindRange(
  range: Pick<RangeDescriptor, 'start' | 'end'>,
  wanted: KeyInterval,
  reverse: boolean,
): Uint8Array | undefined {
  if (reverse)
    return compareBytes(wanted.start, range.start) < 0 ? decodeUserKey(range.start).slice() : undefined;
  return compareBytes(range.end, wanted.end) < 0 ? decodeUserKey(range.end).slice() : undefined;
}

/** @param key tree key of the next row */
function toResumeKey(key: Uint8Array, reverse: boolean): Uint8Array {
  const userKey = decodeUserKey(key);
  return reverse ? keySuccessor(userKey) : userKey.slice();
}

function toLimit(requested: number, most: number): number {
  return requested === 0 ? most : Math.min(requested, most);
}
