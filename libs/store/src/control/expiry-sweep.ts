import { EMPTY_BYTES, equalBytes, type RangeId } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { UNAPPLIED_INDEX_STEPS_MAX } from '../range/index-admission.ts';
import type { DiskSpaceMonitor } from './space/disk-space-monitor.ts';
import type { NodeContext } from '../base/node-context.ts';
import type { Service } from '../base/service.ts';
import { endOfExpiryKeys, encodeExpiryKey, readExpiryKey } from '../base/tree-keys.ts';
import type { Ranges } from '../range/ranges.ts';
import type { Replica } from '../range/replica.ts';
import type { WriteWaiter } from '../range/proposals.ts';

/** Most keys that one sweep removes from one range. The next sweep removes more. */
export const SWEEP_KEYS_MAX = 500;
/**
 * While keys are overdue for longer than this many milliseconds, sweeps do not wait for a tick: one per tick removes fewer
 * keys than a range can write.
 */
const OVERDUE_MS = 10_000;

/** Expired versions, and the time of the next expiry. */
export interface DueKeys {
  readonly due: readonly { readonly expiryKey: Uint8Array; readonly revision: number }[];
  /** Milliseconds since 1970; at or before `nowMs` if there are more to remove; infinite if no other key expires. */
  readonly nextDueMs: number;
}

/** Starts at `fromMs`, to skip the tombstones of entries that earlier sweeps removed. */
export async function findDue(tree: Tree, range: RangeId, fromMs: number, nowMs: number): Promise<DueKeys> {
  const due: { expiryKey: Uint8Array; revision: number }[] = [];
  const start = encodeExpiryKey(range, fromMs, EMPTY_BYTES);
  const cursor = tree.iterator({ start, end: endOfExpiryKeys(range) });
  try {
    while (cursor.next() || (await cursor.load())) {
      const { dueMs } = readExpiryKey(cursor.key);
      if (dueMs > nowMs || due.length === SWEEP_KEYS_MAX) return { due, nextDueMs: dueMs };
      due.push({ expiryKey: cursor.key.slice(), revision: cursor.revision });
    }
  } finally {
    cursor.close();
  }
  return { due, nextDueMs: Number.POSITIVE_INFINITY };
}

/**
 * Removes expired keys from the ranges that this node leads. Reads hide them immediately; a sweep frees the space and
 * notifies watches. Costs nothing in ranges without keys that expire.
 */
export class ExpirySweeper implements Service {
  readonly #context: Pick<NodeContext, 'tree' | 'time' | 'clock' | 'life'>;
  readonly #ranges: Ranges;
  readonly #diskSpace: Pick<DiskSpaceMonitor, 'takesDeletions'>;
  readonly #sweeping = new Set<Replica>();

  constructor(
    context: Pick<NodeContext, 'tree' | 'time' | 'clock' | 'life'>,
    ranges: Ranges,
    diskSpace: Pick<DiskSpaceMonitor, 'takesDeletions'>,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#diskSpace = diskSpace;
  }

  tick(): void {
    for (const replica of this.#ranges.due) this.#poll(replica);
  }

  /** @param before the first key of the sweep that this one follows at once */
  #poll(replica: Replica, before?: Uint8Array): void {
    const { tree, time, life } = this.#context;
    if (!replica.isLeader || replica.expiry.earliestMs === Number.POSITIVE_INFINITY) return;
    if (life.isOver || this.#sweeping.has(replica) || !this.#diskSpace.takesDeletions) return;
    const nowMs = time.nowMs();
    if (replica.expiry.earliestMs > nowMs || tree.writable() !== undefined) return;
    this.#sweeping.add(replica);
    // A damaged block or a closing tree: nothing was removed, and the next sweep tries again.
    this.#sweep(replica, nowMs, before).catch(() => this.#sweeping.delete(replica));
  }

  async #sweep(replica: Replica, nowMs: number, before: Uint8Array | undefined): Promise<void> {
    const { expiry } = replica;
    const fromMs = expiry.earliestMs;
    // Later writes lower it again.
    expiry.earliestMs = Number.POSITIVE_INFINITY;
    let found: DueKeys;
    try {
      found = await findDue(this.#context.tree, replica.id, fromMs, nowMs);
    } catch (error) {
      expiry.lower(fromMs);
      throw error;
    }
    let { due, nextDueMs } = found;
    const done = (removed: boolean): void => {
      expiry.lower(removed ? nextDueMs : fromMs);
      this.#sweeping.delete(replica);
      if (!removed || nowMs - nextDueMs <= OVERDUE_MS || replica.descriptor.restoring !== undefined) return;
      // Locked keys stay, and would be found again and again.
      const first = due[0].expiryKey;
      if (before !== undefined && equalBytes(before, first)) return;
      // Not at once: the entry is still being applied.
      this.#context.clock.defer(() => this.#poll(replica, first));
    };
    if (due.length === 0) {
      done(true);
      return;
    }
    const propose = (): void => {
      this.#ranges.wake(replica);
      if (!replica.isLeader) return done(false);
      const waiter = new SweepWaiter(due.length, done);
      for (const [op, { expiryKey, revision }] of due.entries()) {
        replica.mutation(waiter, op).expire(expiryKey, revision);
      }
    };
    const rows = due.map(({ expiryKey }) => readExpiryKey(expiryKey));
    if (!rows.some(({ key }) => replica.admission.costs.concerns(key))) return propose();
    replica.admission.add(this, {
      estimate: async (costs) => {
        let steps = 0;
        for (const [i, { key, dueMs }] of rows.entries()) {
          if (steps >= UNAPPLIED_INDEX_STEPS_MAX) {
            // The next sweep removes the rest.
            [due, nextDueMs] = [due.slice(0, i), dueMs];
            break;
          }
          steps += await costs.ofWrites([{ key, value: undefined }]);
        }
        return steps;
      },
      start: propose,
    });
  }
}

/**
 * Proposes the removal of one expired version, after the earlier index work of the tenant if the row has any.
 */
export function proposeExpiry(
  ranges: Pick<Ranges, 'wake'>,
  replica: Replica,
  tenant: unknown,
  { key, dueMs, revision }: { readonly key: Uint8Array; readonly dueMs: number; readonly revision: number },
  waiter: WriteWaiter,
): void {
  const expiryKey = encodeExpiryKey(replica.id, dueMs, key);
  const start = (): void => {
    if (replica.isLeader) replica.mutation(waiter, 0).expire(expiryKey, revision);
    else waiter.failed(0, 'not-leader', replica.likelyLeader);
    ranges.wake(replica);
  };
  if (!replica.admission.costs.concerns(key)) return start();
  const removal = { key: key.slice(), value: undefined };
  replica.admission.add(tenant, { estimate: (costs) => costs.ofWrites([removal]), start });
}

class SweepWaiter implements WriteWaiter {
  readonly #done: (removed: boolean) => void;
  #left: number;
  #failed = false;

  constructor(ops: number, done: (removed: boolean) => void) {
    this.#left = ops;
    this.#done = done;
  }

  applied(): void {
    this.#end();
  }

  settled(): void {
    this.#end();
  }

  failed(): void {
    this.#failed = true;
    this.#end();
  }

  #end(): void {
    if (--this.#left === 0) this.#done(!this.#failed);
  }
}
