import { EMPTY_BYTES } from '@holdfast/io';
import type { CommandOverlay } from './command-overlay.ts';
import type { CommandReader } from '../../../log/commands/command-reader.ts';
import { findInRange } from './delete-range.ts';
import type { MutationSink } from './mutation-sink.ts';
import { APPLIED, type MutationOutcome } from './outcome.ts';
import type { AtomicMutation } from './atomic-mutation.ts';
import { compareDataKey, decodeKeyspaceId, decodeUserKey } from '../../../base/tree-keys.ts';
import type { RangeState } from '../range-state.ts';

/** The interval of a deletion: `end` is after the last tree key. */
export interface Deletion {
  readonly end: Uint8Array;
  readonly limit: number;
  readonly goesOn: boolean;
}

export function readDeletion(command: CommandReader): Deletion {
  return { end: command.deleteEnd, limit: command.deleteLimit, goesOn: command.deleteGoesOn };
}

/** Deletes an interval. The only op of its command, so the tree has everything before it. */
export async function deleteInterval(
  state: RangeState,
  { revision, success: [{ key: start }] }: AtomicMutation,
  { end, limit, goesOn }: Deletion,
  overlay: CommandOverlay,
): Promise<MutationOutcome> {
  const found = await findInRange(state.tree, start, end, limit, state.timeMs);
  for (const key of found.keys) state.rows.write(key, undefined, revision, overlay);
  const { live: counter, resumeKey } = found;
  const isWhole = resumeKey.length === 0;
  if (isWhole) state.emptied = { start, end, revision, keys: found.keys.length };
  const payload = isWhole && goesOn ? decodeUserKey(end).slice() : resumeKey;
  return { ...APPLIED, revision, counter, payload };
}

/**
 * Deletes a part of a keyspace for good. This entry closes the keyspace, so the removed keys have no readers or
 * watches.
 */
export function dropKeyspace(
  state: RangeState,
  { op, revision, success: [{ key: start }] }: AtomicMutation,
  { end, limit, goesOn }: Deletion,
  sink: MutationSink | undefined,
): Promise<void> | undefined {
  const keyspace = decodeKeyspaceId(start);
  state.rows.listener?.closed(keyspace);
  const nextRange = keyBehind(keyspace, end);
  const settle = (counter: number, resumeKey: Uint8Array): void =>
    sink?.settled(op, { ...APPLIED, revision, counter, payload: resumeKey });
  if (limit === 0) {
    settle(0, nextRange);
    return undefined;
  }
  return findInRange(state.tree, start, end, limit, state.timeMs).then((found) => {
    for (const key of found.keys) state.batch.delete(key, revision);
    const next = goesOn ? decodeUserKey(end).slice() : nextRange;
    settle(found.live, found.resumeKey.length === 0 ? next : found.resumeKey);
  });
}

/** The user key at which a keyspace continues after `end`; empty: it ends before. */
export function keyBehind(keyspace: number, end: Uint8Array): Uint8Array {
  return compareDataKey(keyspace + 1, EMPTY_BYTES, end) > 0 ? decodeUserKey(end) : EMPTY_BYTES;
}
