import {
  isFenceStep,
  readRestoreRequest,
  RESTORE_STATES,
  RESTORED_ROWS_HEADER_BYTES,
  RestoreFlag,
  StoredRowsReader,
} from '@holdfast/wire';
import type { CommandOverlay } from '../writes/command-overlay.ts';
import type { CommandReader } from '../../../log/commands/command-reader.ts';
import type { MutationSink } from '../writes/mutation-sink.ts';
import { APPLIED, type MutationOutcome, refused } from '../writes/outcome.ts';
import { writeBlock } from '../writes/row-blocks.ts';
import type { AtomicMutation } from '../writes/atomic-mutation.ts';
import { type AppliedMark, appliedMarkId, encodeAppliedMark } from '../applied-mark.ts';
import type { RangeDescriptor } from '../descriptor.ts';
import { descriptorMarks } from '../descriptor-marks.ts';
import { keyBehind } from '../writes/deletions.ts';
import type { RangeState } from '../range-state.ts';
import { joinRecords } from '../writes/idempotency-record.ts';
import { decodeKeyspaceId, encodeRecordKey, localKeys } from '../../../base/tree-keys.ts';
import type { RestoredRows } from './restored-rows.ts';

/**
 * Begins or ends the restore of a range, or clears it. The only op of its command. Clearing leaves no tombstones, which
 * would hide older rows.
 */
export async function applyRestoreStep(
  state: RangeState,
  command: CommandReader,
  mark: AppliedMark,
  sink: MutationSink | undefined,
  descriptor: RangeDescriptor | undefined,
): Promise<void> {
  const { tree, range, batch, rules, rows, transactions } = state;
  const { revision, value, index: op } = command;
  const { step } = readRestoreRequest(value);
  const counter = RESTORE_STATES.indexOf(rules.restoring ?? 'none');
  if (descriptor !== undefined && step === 'clear') {
    const data = { start: descriptor.start, end: descriptor.end };
    state.announce(mark);
    await tree.ingest([], {
      marks: new Map([[appliedMarkId(range), encodeAppliedMark(mark)], ...descriptorMarks(tree, descriptor)]),
      replace: [data, localKeys(range)],
    });
    await transactions.load(tree);
  } else {
    if (descriptor !== undefined) state.describe(descriptor);
    const given = state.descriptor?.splitting;
    if (step === 'begin' && given !== undefined) {
      const copies = localKeys(given.right);
      batch.deleteRange(copies.start, copies.end, revision);
    }
    state.commit(mark);
  }
  if (descriptor !== undefined && step === 'end') {
    // The restored rows have older revisions, so reads and watches of earlier revisions would miss them.
    tree.setHorizon(revision);
    rows.listener?.replaced(mark.revision);
  }
  if (!isFenceStep(step)) sink?.settled(op, { ...APPLIED, revision, counter });
  else if (descriptor === undefined) sink?.settled(op, refused('moved', 0));
  else sink?.settled(op, { ...APPLIED, revision, payload: keyBehind(command.keyspace, descriptor.end) });
}

/** Writes rows of a backup. The only op of its command, so the tree has everything before it. */
export async function restoreRows(
  state: RangeState,
  restored: RestoredRows,
  { revision, success: [{ key: first, value }] }: AtomicMutation,
  overlay: CommandOverlay,
): Promise<MutationOutcome> {
  const flags = value[0];
  const onlyAbsent = (flags & RestoreFlag.onlyAbsent) !== 0;
  // The restore of a whole cluster replaces the schemas too, and validates the rows afterwards.
  if ((flags & RestoreFlag.keepRevisions) !== 0)
    return { ...APPLIED, revision, counter: await restored.write(state.batch, first, value) };
  const stored = value.subarray(RESTORED_ROWS_HEADER_BYTES);
  if (flags === RestoreFlag.records) return inheritRecords(state, stored, revision, overlay);
  return writeBlock(state, decodeKeyspaceId(first), stored, revision, onlyAbsent ? 'keep' : 'replace');
}

/** Adds records of idempotency keys to those of a range in use. */
async function inheritRecords(
  { range, timeMs, rules, rows }: RangeState,
  stored: Uint8Array,
  revision: number,
  overlay: CommandOverlay,
): Promise<MutationOutcome> {
  for (const row = new StoredRowsReader(stored, true); row.next();) {
    const { value } = await overlay.live(encodeRecordKey(range, row.key), timeMs);
    const joined = joinRecords(value === undefined ? [row.value] : [value, row.value], timeMs, rules.closed);
    if (joined !== undefined) rows.putRecord(row.key, joined, revision, overlay);
  }
  return { ...APPLIED, revision };
}
