import { asError, isDiskFull, type KeyInterval, type NodeId, overlaps, type RangeId } from '@holdfast/io';
import { ClosedError, CorruptionError, type DamagedSpan, type TreeEvent } from '@holdfast/lsm';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import { listSpans } from '../../base/tree-keys.ts';
import { nextRepairStep, REPAIR_RETRY_TICKS } from './repair-plan.ts';
import { unclaimed } from '../../base/key-spans.ts';

/** Provides undamaged copies. */
export interface SoundCopies {
  /** Requests a snapshot of the range from its leader. The request may be lost. */
  ask(range: RangeId, leader: NodeId): void;
}

type RepairedRanges = Pick<Ranges, 'due' | 'get' | 'values' | 'wake' | 'leaving' | 'listOwnedSpans'>;

/** The part of {@link NodeContext} that repairs need. */
export interface RepairsContext {
  readonly tree: Pick<NodeContext['tree'], 'damagedSpans' | 'quarantine' | 'excise'>;
  readonly life: Pick<NodeContext['life'], 'fail'>;
  readonly observer: NodeContext['observer'];
}

/**
 * Replaces damaged tables of this node by data from other replicas. The damaged table is removed from the tree. Every
 * range with keys in its span transfers its leadership, requests a snapshot from the new leader, and applies nothing
 * until it has installed it, even if it is not newer than its own state.
 *
 * A replica that an exception has stopped, or that has missed a merge, is replaced in the same way, if the range has a
 * healthy leader.
 *
 * A table stays in the tree while one of its ranges has no other voter, because most of it is still readable.
 */
export class Repairs implements Service {
  readonly #context: RepairsContext;
  readonly #ranges: RepairedRanges;
  readonly #copies: SoundCopies;
  /** Damaged tables that are still in the tree, by number. */
  readonly #damaged = new Map<number, DamagedSpan>();
  /** Ranges under repair, and the ticks since the last step of each. */
  readonly #waited = new Map<Replica, number>();
  /** Those of them that have not merely missed a merge. */
  readonly #faulty = new WeakSet<Replica>();
  #busy = false;
  /** Ticks until the next attempt after the disk was full. */
  #ticksPaused = 0;

  constructor(context: RepairsContext, ranges: RepairedRanges, copies: SoundCopies) {
    this.#context = context;
    this.#ranges = ranges;
    this.#copies = copies;
  }

  /** Deferred to the next tick, because the tree is in the middle of an operation. */
  treeEvent(event: TreeEvent): void {
    if (event.type === 'corruption' && event.table !== undefined) {
      this.#damaged.set(event.table.table, event.table);
    }
  }

  tick(): void {
    if (this.#ticksPaused > 0) this.#ticksPaused--;
    this.#takeOut();
    for (const replica of this.#waited.keys()) {
      // Deleted meanwhile, or taken over by another range.
      if (this.#ranges.get(replica.id) !== replica) this.#waited.delete(replica);
    }
    const spans = this.#context.tree.damagedSpans();
    const isHealthy = spans.length === 0 && this.#waited.size === 0;
    if (spans.length > 0 && this.#mayWork && this.#listUnclaimed().length > 0)
      this.#work(this.#context.tree.excise(() => this.#listUnclaimed()));
    for (const replica of isHealthy ? this.#ranges.due : this.#ranges.values()) {
      const { applier } = replica;
      const isDamaged = spans.length > 0 && touchesAny(replica, spans);
      if (isDamaged || applier.isStuck) {
        if (isDamaged || !applier.hasMissedMerge) this.#faulty.add(replica);
        this.#step(replica);
      } else if (this.#waited.delete(replica)) {
        applier.hold(false);
        if (this.#faulty.delete(replica) && !applier.isResumed) this.#context.observer.repaired?.(replica.id);
        this.#ranges.wake(replica);
      }
    }
  }

  #step(replica: Replica): void {
    const ticksWaited = (this.#waited.get(replica) ?? REPAIR_RETRY_TICKS) + 1;
    const { isLeader, leader } = replica;
    const step = nextRepairStep({ isLeader, leader, ticksWaited });
    this.#waited.set(replica, step.kind === 'wait' ? ticksWaited : 0);
    // A leader must apply entries: clients wait for it, and possibly no other node can lead.
    if (isLeader) replica.applier.hold(false);
    if (step.kind === 'hand-over') replica.raft.transferLeadership();
    if (step.kind === 'request') {
      replica.applier.hold(true);
      this.#copies.ask(replica.id, step.leader);
    }
    this.#ranges.wake(replica);
  }

  #takeOut(): void {
    if (this.#damaged.size === 0 || !this.#mayWork) return;
    for (const span of this.#damaged.values()) {
      const owners = [...this.#ranges.values()].filter((replica) => touchesAny(replica, [span]));
      // A replica that waits for its first snapshot knows no voters, and has nothing to lose.
      if (owners.some(({ descriptor, applier }) => descriptor.generation > 0 && !applier.hasOtherVoters))
        continue;
      this.#damaged.delete(span.table);
      this.#work(this.#context.tree.quarantine(span.table), () => this.#damaged.set(span.table, span));
      return;
    }
  }

  /** The damaged spans of ranges that this node does not have, or between two ranges. */
  #listUnclaimed(): readonly KeyInterval[] {
    // A replica whose deletion fails comes back, and its damage must still be known then.
    if (this.#ranges.leaving > 0) return [];
    return unclaimed(this.#context.tree.damagedSpans(), this.#ranges.listOwnedSpans());
  }

  get #mayWork(): boolean {
    return !this.#busy && this.#ticksPaused === 0;
  }

  /** @param undone called when nothing was done because the disk is full; the work must be repeated */
  #work(work: Promise<void>, undone: () => void = () => undefined): void {
    this.#busy = true;
    void work.then(
      () => (this.#busy = false),
      (error: unknown) => {
        this.#busy = false;
        // A neighbouring table that had to be read is damaged as well. Nothing has changed; it was reported and is
        // repaired next.
        if (error instanceof CorruptionError || error instanceof ClosedError) return;
        if (isDiskFull(error)) {
          this.#ticksPaused = REPAIR_RETRY_TICKS;
          undone();
          return;
        }
        this.#context.life.fail(asError(error));
      },
    );
  }
}

function touchesAny(replica: Replica, spans: readonly KeyInterval[]): boolean {
  return listSpans(replica.descriptor).some((keys) => spans.some((span) => overlaps(keys, span)));
}
