import { assert } from '@holdfast/io';
import type { CommandReader } from '../../../log/commands/command-reader.ts';
import type { MutationSink } from '../writes/mutation-sink.ts';
import { APPLIED, refused } from '../writes/outcome.ts';
import { keyBehind } from '../writes/deletions.ts';
import type { RangeState } from '../range-state.ts';
import { decodeIndexChange, isRequested } from './index-change.ts';
import { clearEntries, fillEntries } from './index-steps.ts';
import { keyspaceRowBounds } from './row-bounds.ts';

/** Changes an index of the range. The descriptor has the new state of the index: see `effectOf`. */
export async function applyIndexChange(
  { tree, range, batch, rules, rows, descriptor }: RangeState,
  command: CommandReader,
  sink: MutationSink | undefined,
): Promise<void> {
  const change = decodeIndexChange(command.value);
  const { index: op, keyspace, revision } = command;
  assert(descriptor !== undefined, 'a state machine follows its range');
  if (rules.isOutdated && isRequested(change)) {
    // The client must send it to both halves.
    sink?.settled(op, refused('moved', 0));
    return;
  }
  const index = descriptor.indexes.find(({ id }) => id === change.id);
  if (change.kind === 'fill' && index?.state === 'building') {
    const bounds = keyspaceRowBounds(descriptor, keyspace);
    await fillEntries(tree, range, bounds, index, change.end, rows.entries.batch, rows.right);
    rows.entries.batch.finish(batch);
  } else if (change.kind === 'clear' && index?.state === 'dropping') {
    await clearEntries(tree, range, index, change.end, revision, batch);
  }
  sink?.settled(op, { ...APPLIED, revision, payload: keyBehind(keyspace, descriptor.end) });
}
