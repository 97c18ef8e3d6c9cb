import { asError } from '@holdfast/io';
import { isStorageError } from '@holdfast/lsm';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { DataCall } from '../../base/peers/data-call.ts';

/**
 * Turns a read of damaged blocks into an error, never into a wrong value. The leader of the range transfers it to a
 * replica whose copy may be undamaged, so that a retry can succeed; a follower redirects the client to the leader.
 */
export function refuseWhatFails(
  ranges: Pick<Ranges, 'wake'>,
  call: DataCall,
  op: number,
  replica: Replica,
  work: Promise<void>,
): void {
  work.catch((error: unknown) => {
    if (!isStorageError(error)) {
      call.onException(op, 'read', error, 'not_applied');
      return;
    }
    const { isLeader, leader } = replica;
    const detail = asError(error).message;
    if (!isLeader && leader !== 0) {
      call.refuse(op, 'HF_NOT_LEADER', { leaderHint: leader, detail });
      return;
    }
    call.refuse(op, 'HF_CORRUPTION', { detail });
    if (!isLeader) return;
    replica.raft.transferLeadership();
    ranges.wake(replica);
  });
}
