import { EMPTY_BYTES, type RangeId } from '@holdfast/io';
import { MutationKind } from '../../log/commands/command.ts';
import type { DiskSpaceMonitor } from '../space/disk-space-monitor.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { Transactions } from '../transactions/transactions.ts';
import { ClaimBuild } from '../unique/claim-build.ts';
import { encodeIndexChange, type IndexChange } from '../../range/state/indexes/index-change.ts';
import { nextClear, nextFill } from './step-bounds.ts';
import { keyspaceRowBounds } from '../../range/state/indexes/row-bounds.ts';
import type { RangeIndex } from '../../range/state/indexes/range-index.ts';

/** A step delays the writes of its range. While there are none, it has this many times the rows, which saves rounds of replication. */
const IDLE_STEP_GROWTH = 4;

/**
 * Builds and removes indexes in the ranges that this node leads. Each step is one entry in the log of the range, and
 * waits for the previous one. It has no state of its own: a new leader continues at the state that the log has
 * recorded.
 */
export class IndexWork implements Service {
  readonly #context: Pick<NodeContext, 'clock' | 'time' | 'tree' | 'settings'>;
  readonly #ranges: Pick<Ranges, 'due' | 'wake'>;
  readonly #diskSpace: Pick<DiskSpaceMonitor, 'isShort'>;
  readonly #claims: ClaimBuild;
  readonly #busy = new Set<RangeId>();

  constructor(
    context: Pick<NodeContext, 'clock' | 'time' | 'tree' | 'settings'>,
    ranges: Pick<Ranges, 'due' | 'wake'>,
    diskSpace: Pick<DiskSpaceMonitor, 'isShort'>,
    transactions: Pick<Transactions, 'begin'>,
  ) {
    this.#claims = new ClaimBuild(context, transactions);
    this.#context = context;
    this.#ranges = ranges;
    this.#diskSpace = diskSpace;
  }

  tick(): void {
    for (const replica of this.#ranges.due) this.#advance(replica);
  }

  /** @param isIdle the range has applied nothing else during the previous step */
  #advance(replica: Replica, isIdle = false): void {
    const { tree } = this.#context;
    if (!replica.isLeader || this.#busy.has(replica.id) || tree.writable() !== undefined) return;
    // When the disk is nearly full, only removals continue.
    const { indexes, restoring } = replica.descriptor;
    const mayBuild = !this.#diskSpace.isShort;
    const index = indexes.find(
      ({ state }) =>
        state === 'dropping' ||
        (mayBuild && (state === 'building' || (state === 'claiming' && restoring === undefined))),
    );
    if (index === undefined) return;
    this.#busy.add(replica.id);
    // A damaged block or a closing tree: the next tick tries again.
    this.#step(replica, index, isIdle).catch(() => this.#busy.delete(replica.id));
  }

  async #step(replica: Replica, index: RangeIndex, isIdle: boolean): Promise<void> {
    const { tree, clock, settings } = this.#context;
    const { id, keyspace } = index;
    const appliedBefore = replica.applied.index;
    let change: IndexChange | undefined;
    if (index.state === 'claiming') {
      change = await this.#claims.step(replica, index);
    } else if (index.state === 'building') {
      const { end, count } = await nextFill(
        tree,
        keyspaceRowBounds(replica.descriptor, keyspace),
        index,
        settings.stepRows * (isIdle ? IDLE_STEP_GROWTH : 1),
        replica.admission.getCosts([index]),
      );
      change = { kind: 'fill', id, end, rows: count };
    } else {
      change = { kind: 'clear', id, end: (await nextClear(tree, replica.id, index)).end };
    }
    if (change === undefined) {
      this.#busy.delete(replica.id);
      return;
    }
    const ended = (isApplied: boolean): void => {
      this.#busy.delete(replica.id);
      // The replica updates its descriptor after the responses of an entry.
      if (isApplied) clock.defer(() => this.#advance(replica, replica.applied.index <= appliedBefore + 1));
    };
    const waiter: WriteWaiter = {
      applied: () => ended(true),
      settled: () => ended(true),
      failed: () => ended(false),
    };
    const command = replica.mutation(waiter, 0, 1, true);
    command.write(MutationKind.index, keyspace, EMPTY_BYTES, encodeIndexChange(change));
    this.#ranges.wake(replica);
  }
}
