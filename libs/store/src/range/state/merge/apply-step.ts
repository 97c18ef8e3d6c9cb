import { assert, EMPTY_BYTES, equalBytes, type RangeId, utf8 } from '@holdfast/io';
import type { CommandReader } from '../../../log/commands/command-reader.ts';
import { ClientSession } from '../writes/client-session.ts';
import { joinRecords } from '../writes/idempotency-record.ts';
import type { MutationSink } from '../writes/mutation-sink.ts';
import { APPLIED } from '../writes/outcome.ts';
import { readExpiry } from '../../../base/stored-value.ts';
import { ABSORBED_MARK } from '../applied-mark.ts';
import type { ClosedKeyspaces } from '../closed-keyspaces.ts';
import { decodeDescriptor } from '../descriptor.ts';
import { addMarks, replaceDescriptorMark } from '../descriptor-marks.ts';
import type { RangeState } from '../range-state.ts';
import { RangeTransactions } from '../transactions/range-transactions.ts';
import {
  ENTRY_PREFIX_BYTES,
  encodeEntryKey,
  encodeExpiryKey,
  encodeRecordKey,
  encodeSessionKey,
  indexOfEntryKey,
  isDataKey,
  isEntryKey,
  isExpiryKey,
  isIdempotencyKey,
  isLeftValueKey,
  isSessionKey,
  LOCAL_HEAD_BYTES,
  localKeys,
  readExpiryKey,
} from '../../../base/tree-keys.ts';
import { mergedBy } from './merged-by.ts';
import { decodeMergeStep } from '../../../log/commands/merging.ts';

/** Applies a step of a merge. The descriptor after it is part of the batch: see `effectOf`. */
export async function applyMergeStep(
  state: RangeState,
  command: CommandReader,
  sink: MutationSink | undefined,
): Promise<void> {
  const { descriptor, transactions } = state;
  const { index: op, revision } = command;
  const step = decodeMergeStep(command.value);
  assert(descriptor !== undefined, 'a state machine follows its range');
  const isLocked = transactions.locks.held.size > 0;
  if (step.kind === 'absorb' && mergedBy(descriptor, step, revision, isLocked) !== undefined) {
    const right = decodeDescriptor(utf8(step.right));
    assert(right !== undefined, 'a step names a range');
    await takeOver(state, right.id, descriptor.closed.union(right.closed), revision);
  }
  sink?.settled(op, { ...APPLIED, revision });
}

/**
 * Moves the local keys of the right neighbour into the space of this range. Its rows are in the tree already.
 *
 * All get the revision of the merge: this range can have had the same keys before, and their tombstones are newer than
 * the originals.
 */
async function takeOver(
  state: RangeState,
  right: RangeId,
  closed: ClosedKeyspaces,
  revision: number,
): Promise<void> {
  const { tree, range, batch, rows, transactions } = state;
  const { start, end } = localKeys(right);
  const cursor = tree.iterator({ start, end });
  try {
    while (cursor.next() || (await cursor.load())) {
      const { key } = cursor;
      if (isEntryKey(key)) {
        const entry = key.subarray(ENTRY_PREFIX_BYTES);
        batch.put(encodeEntryKey(range, indexOfEntryKey(key), entry), revision, cursor.value);
      } else if (isExpiryKey(key)) {
        const { dueMs, key: expiring } = readExpiryKey(key);
        // Those of idempotency records and sessions follow with the records.
        if (isDataKey(expiring)) batch.put(encodeExpiryKey(range, dueMs, expiring), revision, EMPTY_BYTES);
      } else if (isIdempotencyKey(key)) {
        const name = key.slice(LOCAL_HEAD_BYTES);
        const { revision: recordedAt } = cursor;
        await takeRecord(state, name, cursor.value.slice(), recordedAt, closed, revision);
      } else if (isSessionKey(key)) {
        await takeSession(state, key.slice(LOCAL_HEAD_BYTES), cursor.value.slice(), revision);
      } else if (isLeftValueKey(key)) {
        rows.entries.releasedValues.take(batch, key.subarray(LOCAL_HEAD_BYTES), revision);
      }
    }
  } finally {
    cursor.close();
  }
  const given = new RangeTransactions(right);
  await given.load(tree);
  transactions.absorb(given, batch, revision);
  batch.deleteRange(start, end, revision);
  addMarks(batch, replaceDescriptorMark(tree, right, ABSORBED_MARK));
  rows.expiry.lower(0);
}

/** Also with its own revision, so that a backup of an earlier revision has the record. */
async function takeRecord(
  state: RangeState,
  name: Uint8Array,
  record: Uint8Array,
  recordedAt: number,
  closed: ClosedKeyspaces,
  revision: number,
): Promise<void> {
  const { tree, range, batch } = state;
  const key = encodeRecordKey(range, name);
  const [own] = await tree.multiGet([key]);
  const joined = joinRecords(own === undefined ? [record] : [own.value, record], state.timeMs, closed);
  if (joined === undefined || (own !== undefined && equalBytes(joined, own.value))) return;
  batch.put(key, recordedAt, record);
  batch.put(key, revision, joined);
  const dueMs = readExpiry(joined);
  if (dueMs !== 0) batch.put(encodeExpiryKey(range, dueMs, key), revision, EMPTY_BYTES);
}

async function takeSession(
  { tree, range, batch, timeMs }: RangeState,
  session: Uint8Array,
  record: Uint8Array,
  revision: number,
): Promise<void> {
  const key = encodeSessionKey(range, session);
  const [own] = await tree.multiGet([key]);
  const joined = new ClientSession().include(own?.value, timeMs).include(record, timeMs).encode();
  if (joined === undefined) return;
  batch.put(key, revision, joined);
  batch.put(encodeExpiryKey(range, readExpiry(joined), key), revision, EMPTY_BYTES);
}
