import { Consistency } from '@holdfast/wire';
import type { DiskSpaceMonitor } from '../../control/space/disk-space-monitor.ts';
import { type WriteWaiter, WRITE_FAILURE } from '../../range/proposals.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import { proposeExpiry } from '../../control/expiry-sweep.ts';
import { type DataCall, OpWait } from '../../base/peers/data-call.ts';
import { RETRY_AFTER_MS } from './write-waiter.ts';

/** An expired version. */
export interface DueVersion {
  /** Tree key. */
  readonly key: Uint8Array;
  readonly dueMs: number;
  readonly revision: number;
}

/** Hides expired values from reads, so that none is visible again under a later leader. */
export class ExpiredValues {
  readonly #ranges: Pick<Ranges, 'wake'>;
  readonly #diskSpace: Pick<DiskSpaceMonitor, 'takesDeletions'>;

  constructor(ranges: Pick<Ranges, 'wake'>, diskSpace: Pick<DiskSpaceMonitor, 'takesDeletions'>) {
    this.#ranges = ranges;
    this.#diskSpace = diskSpace;
  }

  /**
   * Whether a read can hide the value immediately. An eventual read makes no promise for later reads, and a time in the
   * log is known to every later leader. On a full disk, nothing is recorded, and reads continue.
   */
  isHidden(replica: Replica, served: Consistency, dueMs: number): boolean {
    return served !== Consistency.strong || dueMs <= replica.timeMs || !this.#diskSpace.takesDeletions;
  }

  /**
   * Deletes an expired value, which also records the time in the log. So everything that has expired by then stays
   * hidden under every later leader. Usually a sweep has deleted the value before.
   *
   * @returns false when the operation was rejected instead
   */
  hide(call: DataCall, op: number, replica: Replica, due: DueVersion): Promise<boolean> {
    if (!replica.isLeader) {
      call.refuse(op, 'HF_NOT_LEADER', { leaderHint: replica.leader });
      return Promise.resolve(false);
    }
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const hidden = (): void => {
      call.awaits(op, OpWait.node);
      resolve(true);
    };
    const waiter: WriteWaiter = {
      applied: hidden,
      settled: hidden,
      failed: (_, failure, leaderHint) => {
        call.refuse(op, WRITE_FAILURE[failure], { leaderHint, retryAfterMs: RETRY_AFTER_MS });
        resolve(false);
      },
    };
    call.awaits(op, OpWait.quorum);
    proposeExpiry(this.#ranges, replica, call.tenant, due, waiter);
    return promise;
  }
}
