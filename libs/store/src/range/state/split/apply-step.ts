import { assert } from '@holdfast/io';
import { WriteBatch } from '@holdfast/lsm';
import type { CommandReader } from '../../../log/commands/command-reader.ts';
import type { MutationSink } from '../writes/mutation-sink.ts';
import { APPLIED, refused } from '../writes/outcome.ts';
import type { RangeState } from '../range-state.ts';
import { endOfEntryKeys, localKeys } from '../../../base/tree-keys.ts';
import { splitBy } from './halves.ts';
import { copyLocalKeys, trimLocalKeys } from './local-steps.ts';
import { decodeSplitStep } from '../../../log/commands/splitting.ts';

/** Applies a step of a split. The descriptor after it is part of the batch: see `effectOf`. */
export async function applySplitStep(
  state: RangeState,
  command: CommandReader,
  sink: MutationSink | undefined,
): Promise<void> {
  const { tree, range, batch, descriptor, transactions } = state;
  const { index: op, key, revision } = command;
  const step = decodeSplitStep(command.value);
  assert(descriptor !== undefined, 'a state machine follows its range');
  if (splitBy(descriptor, key, step) === undefined) {
    sink?.settled(op, refused('moved', 0));
    return;
  }
  if (step.kind === 'trim') {
    const end = step.end.length === 0 ? endOfEntryKeys(range) : step.end;
    // Replicas can find different entries: the right half removes some when it resolves a transaction from before the split,
    // on the nodes that have it and in its own time. The result is the same, so this is not part of the command's batch.
    const trimmed = new WriteBatch();
    await trimLocalKeys(tree, descriptor, descriptor.foreignFrom ?? end, end, revision, trimmed);
    tree.apply(trimmed);
  } else {
    const { start, end } = localKeys(range);
    const splitting = descriptor.splitting ?? { right: step.right, key, copied: start };
    await copyLocalKeys(tree, descriptor, splitting, step.kind === 'copy' ? step.end : end, batch);
    if (step.kind === 'divide') {
      const given = transactions.divide(key, step.right, batch, revision);
      state.given = given;
    }
  }
  sink?.settled(op, { ...APPLIED, revision });
}
