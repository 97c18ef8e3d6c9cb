import { decodeSequencedKey } from '@holdfast/wire';
import { encodeRecordKey, encodeSessionKey, isDataKey } from '../../../base/tree-keys.ts';
import type { CommandReader } from '../../../log/commands/command-reader.ts';
import { ConditionKind, MutationKind } from '../../../log/commands/command.ts';
import type { RangeState } from '../range-state.ts';

/**
 * Reads the keys on which the ops of a command depend, in parallel. The ops are applied one after the other, so each would
 * otherwise wait for the disk alone. Never rejects, and affects only caches: an op reads its key again, and meets any error then.
 */
export async function prefetchKeys({ tree, range }: RangeState, command: CommandReader): Promise<void> {
  const reads: Promise<unknown>[] = [];
  const read = async (key: Uint8Array): Promise<unknown> => tree.latest(key);
  while (command.next()) {
    const { kind, key, conditionKind, returnsExisted } = command;
    const isBlind = kind === MutationKind.put && conditionKind === ConditionKind.none && !returnsExisted;
    if (kind === MutationKind.idempotencyKey) {
      const session = decodeSequencedKey(key)?.session;
      reads.push(
        read(session === undefined ? encodeRecordKey(range, key) : encodeSessionKey(range, session)),
      );
    } else if (!isBlind && isDataKey(key)) {
      reads.push(read(key));
    }
  }
  await Promise.allSettled(reads);
}
