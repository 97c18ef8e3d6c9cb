import { mayBreak } from '../../base/buggify.ts';
import type { Replica } from '../../range/replica.ts';
import type { DataCall } from '../../base/peers/data-call.ts';
import { READ_FAILURE } from '../../range/reads.ts';
import { refusesMoved } from './refuses-moved.ts';
import type { WriteProposer } from './write-proposer.ts';

/**
 * Responds to a split or merge that has nothing to do. That is a strong read of the bounds: after a restart or an election, a
 * leader can have those from before a split or merge that was already acknowledged. An exception ends the request.
 */
export function confirmBounds(
  writes: Pick<WriteProposer, 'wake' | 'buggify'>,
  call: DataCall,
  op: number,
  replica: Replica,
): void {
  replica.read({
    minIndex: 0,
    readable() {
      try {
        mayBreak(writes.buggify, 'read-breaks');
        if (call.waitsFor(op) && !refusesMoved(call, op, replica))
          call.written(op, replica.applied.revision, 0);
      } catch (error) {
        call.onException(op, 'read', error, 'not_applied');
      }
    },
    failed: (failure) =>
      call.refuse(op, READ_FAILURE[failure], { leaderHint: replica.leader, outcome: 'not_applied' }),
  });
  writes.wake(replica);
}
