import { EMPTY_BYTES } from '@holdfast/io';
import { isBinaryIndex, isPlainIndex } from '@holdfast/index';
import {
  COLLATIONS_VERSION,
  INDEX_MARKS_VERSION,
  DOCUMENTS_VERSION,
  GLOBAL_INDEXES_VERSION,
} from '../../base/format-version.ts';
import { MutationKind } from '../../log/commands/command.ts';
import type { PendingWrite, WriteProposer } from './write-proposer.ts';
import {
  encodeIndexChange,
  type IndexChange,
  requestedChange,
} from '../../range/state/indexes/index-change.ts';
import { RANGE_INDEXES_MAX } from '../../range/state/indexes/range-index.ts';

function requiredVersion(index: IndexChange & { readonly kind: 'define' }): number {
  if (index.isGlobal === true) return GLOBAL_INDEXES_VERSION;
  if (!isBinaryIndex(index)) return COLLATIONS_VERSION;
  return isPlainIndex(index) ? 0 : DOCUMENTS_VERSION;
}

/** Proposes to create or drop an index in one range, for a client. */
export function proposeIndexChange(writes: WriteProposer, write: PendingWrite): void {
  const { call, op, replica, waiter } = write;
  const { reader } = call;
  const change = requestedChange(reader.value(op));
  if (typeof change === 'string') {
    call.refuse(op, 'HF_INDEX_INVALID', { detail: change });
  } else if (
    change.kind === 'define' &&
    replica.proposals.version < INDEX_MARKS_VERSION &&
    replica.descriptor.indexes.length >= RANGE_INDEXES_MAX
  ) {
    // Replicas check the limits of later commands themselves.
    call.refuse(op, 'HF_INDEX_INVALID', { detail: `a range has at most ${RANGE_INDEXES_MAX} indexes` });
  } else if (change.kind === 'define' && replica.proposals.version < requiredVersion(change)) {
    // Not HF_INDEX_INVALID, which would fail the index for good: the range can be about to change its version.
    const detail = `such an index needs version ${requiredVersion(change)}, which a range does not have yet`;
    call.refuse(op, 'HF_UNSUPPORTED', { detail });
  } else {
    const command = replica.mutation(waiter, op, 1, true);
    command.write(MutationKind.index, reader.keyspaceId(op), EMPTY_BYTES, encodeIndexChange(change));
    writes.wake(replica);
  }
}
