import type { CommandReader } from '../../../log/commands/command-reader.ts';
import type { MutationSink } from '../writes/mutation-sink.ts';
import { APPLIED } from '../writes/outcome.ts';
import type { RangeState } from '../range-state.ts';
import { FieldReader } from '../transactions/fields.ts';
import { encodeReleasedValueKey } from '../../../base/tree-keys.ts';

/** Removes the records of an op, except those that were written again since the leader has read them. */
export async function removeReleasedValues(
  { tree, range, batch }: RangeState,
  { value, index: op, revision, conditionRevision }: CommandReader,
  sink: MutationSink | undefined,
): Promise<void> {
  for (const fields = new FieldReader(value); !fields.isAtEnd;) {
    const key = encodeReleasedValueKey(range, fields.next());
    const record = await tree.get(key);
    if (record !== undefined && record.revision <= conditionRevision) batch.delete(key, revision);
  }
  sink?.settled(op, APPLIED);
}
