import { EMPTY_BYTES } from '@holdfast/io';
import { MutationKind } from '../../log/commands/command.ts';
import type { PendingWrite, WriteProposer } from './write-proposer.ts';
import { encodeIndexChange, requestedChange } from '../../range/state/indexes/index-change.ts';

/** Proposes to create or drop an index in one range, for a client. */
export function proposeIndexChange(writes: WriteProposer, write: PendingWrite): void {
  const { call, op, replica, waiter } = write;
  const { reader } = call;
  const change = requestedChange(reader.value(op), replica.proposals.version);
  if (typeof change === 'string') {
    call.refuse(op, 'HF_INDEX_INVALID', { detail: change });
  } else {
    const command = replica.mutation(waiter, op, 1, true);
    command.write(MutationKind.index, reader.keyspaceId(op), EMPTY_BYTES, encodeIndexChange(change));
    writes.wake(replica);
  }
}
