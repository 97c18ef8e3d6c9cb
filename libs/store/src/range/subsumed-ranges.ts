import type { RangeId } from '@holdfast/io';
import type { NodeLog } from '../log/node-log.ts';
import type { NodeContext } from '../base/node-context.ts';
import type { Service } from '../base/service.ts';
import { descriptorMarkId, isAbsorbedMark } from './state/applied-mark.ts';
import type { Ranges } from './ranges.ts';
import type { Replica } from './replica.ts';

/** Ticks after which a replica that waits for the end of its neighbour gets a snapshot instead. */
const END_TICKS_MAX = 60;
/** Ticks between two flushes that make merges durable, so that the logs of their right ranges can go. */
const FLUSH_TICKS = 40;

/**
 * The replicas of ranges that others take over. Each is first applied to its end. Its log stays until the merge is durable
 * in the tree: after a crash before that, both ranges are still there, and the merge is applied again.
 */
export class SubsumedRanges implements Service {
  /** Replicas whose keys are being replaced by the snapshot of a later range. No merge may take them over meanwhile. */
  readonly superseded = new Set<Replica>();
  readonly #context: Pick<NodeContext, 'tree' | 'observer' | 'life'>;
  readonly #ranges: Ranges;
  readonly #log: Pick<NodeLog, 'forget' | 'commit'>;
  /** Left ranges that wait for the end of the right one, and for how many ticks. */
  readonly #waiting = new Map<Replica, number>();
  /** Replicas whose log is still here. */
  readonly #ended = new Set<Replica>();
  #ticks = 0;

  constructor(
    context: Pick<NodeContext, 'tree' | 'observer' | 'life'>,
    ranges: Ranges,
    log: Pick<NodeLog, 'forget' | 'commit'>,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#log = log;
  }

  /**
   * Whether `left` can take over the range: everything up to this position is applied here, and nothing more will be. The
   * other members have no log of it any more, so the position also proves what is committed.
   */
  findEnd(left: Replica, range: RangeId, index: number, term: number): 'reached' | 'ahead' | 'unreachable' {
    const right = this.#ranges.get(range);
    const isIdle = right !== undefined && !right.applier.applying && !this.superseded.has(right);
    if (isIdle && right.applied.index >= index) {
      this.#waiting.delete(left);
      right.applier.hold(true);
      return 'reached';
    }
    const ticks = this.#waiting.get(left) ?? 0;
    if (right === undefined || ticks > END_TICKS_MAX || !right.raft.learnCommit(index, term)) {
      this.#waiting.delete(left);
      return 'unreachable';
    }
    this.#waiting.set(left, ticks);
    this.#ranges.wake(right);
    return 'ahead';
  }

  /** Another range has taken over this one, in the tree of this node. @param isComplete see `Replica.end` */
  ended(range: RangeId, isComplete: boolean): void {
    const replica = this.#ranges.get(range);
    if (replica === undefined) return;
    this.#ranges.retire(replica, isComplete);
    this.#ended.add(replica);
  }

  tick(): void {
    for (const [left, ticks] of this.#waiting) {
      this.#waiting.set(left, ticks + 1);
      this.#ranges.wake(left);
    }
    if (this.#ended.size === 0) return;
    const { tree } = this.#context;
    let isFlushDue = ++this.#ticks % FLUSH_TICKS === 0;
    for (const replica of this.#ended) {
      if (isAbsorbedMark(tree.durableMark(descriptorMarkId(replica.id)))) this.#forget(replica);
      else if (isFlushDue) {
        isFlushDue = false;
        // After a full disk, `FlushRetry` tries again.
        tree.flush().catch(() => undefined);
      }
    }
  }

  #forget(replica: Replica): void {
    const { raft, id } = replica;
    if (raft.hasReady() || raft.stable !== raft.last) {
      this.#ranges.wake(replica);
      return;
    }
    this.#ended.delete(replica);
    this.#context.observer.removed?.(id);
    this.#log.forget(id);
    this.#log.commit((error) => {
      if (error === undefined) this.#ranges.forgotten(id);
      else this.#context.life.fail(error);
    });
  }
}
