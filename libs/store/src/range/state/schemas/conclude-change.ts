import { assert, isWithin } from '@holdfast/io';
import type { CommandReader } from '../../../log/commands/command-reader.ts';
import type { RangeState } from '../range-state.ts';
import { isFenced } from '../write-fence.ts';
import { keyBehind } from '../writes/deletions.ts';
import { APPLIED, type MutationOutcome, refused } from '../writes/outcome.ts';

/** The outcome of a change of a schema. It names the key at which the next range begins, so that none is missed during splits. */
export function concludeSchemaChange(
  { descriptor }: RangeState,
  { key, keyspace, revision }: CommandReader,
): MutationOutcome {
  assert(descriptor !== undefined, 'a state machine follows its range');
  if (!isWithin(descriptor, key)) return refused('moved', 0);
  // A restore has copied the schema to the keyspace that is about to replace this one.
  if (isFenced(descriptor.fences, keyspace)) return refused('restoring', 0);
  return { ...APPLIED, revision, payload: keyBehind(keyspace, descriptor.end) };
}
