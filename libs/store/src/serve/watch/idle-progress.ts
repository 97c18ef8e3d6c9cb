import type { NodeContext } from '../../base/node-context.ts';
import { isComplete } from '../../range/batched-read-index.ts';
import type { ClosedRevisions } from '../../range/closed-revisions.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { RangeFeed } from './range-feed.ts';

/** Interval at which watched ranges advance while the whole node has no writes, in milliseconds. */
const IDLE_MS = 1000;

export interface WatchedRange {
  readonly replica: Replica;
  readonly feed: RangeFeed;
}

/**
 * Advances the progress of watched ranges that have no writes, without waking them. A round of `ClosedRevisions` closes a revision
 * for all of them, but only in memory. A client resumes after its last progress, so no write may get a lower revision even if all
 * nodes restart with earlier clocks. The revision must therefore also be in the log of one range with the same voters: a majority of
 * them then has it in its clock after a restart. Any write does that; otherwise one of the ranges gets an entry.
 */
export class IdleProgress {
  readonly #context: Pick<NodeContext, 'clock' | 'hybridClock'>;
  readonly #ranges: Pick<Ranges, 'due' | 'wake'>;
  readonly #closedRevisions: Pick<ClosedRevisions, 'close'>;
  /** For each set of voters: the highest revision that one of its ranges has applied. */
  readonly #logged = new Map<string, number>();
  readonly #names = new WeakMap<object, string>();
  /** The last entry that was proposed for each set of voters, or for a range that needs its own. */
  readonly #proposed = new Map<string | Replica, { readonly revision: number; readonly atMs: number }>();
  #isClosing = false;

  constructor(
    context: Pick<NodeContext, 'clock' | 'hybridClock'>,
    ranges: Pick<Ranges, 'due' | 'wake'>,
    closedRevisions: Pick<ClosedRevisions, 'close'>,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#closedRevisions = closedRevisions;
  }

  /** No write of the range will ever get this revision or a lower one. */
  readProgress(replica: Replica): number {
    return Math.min(replica.closedRevision, this.#logged.get(this.#nameVoters(replica)) ?? 0);
  }

  /**
   * Call this every tick while there are watches.
   *
   * @returns a round, after which {@link readProgress} can be higher; undefined if none has begun
   */
  tick(watched: Iterable<WatchedRange>): Promise<unknown> | undefined {
    const { clock, hybridClock } = this.#context;
    const nowMs = clock.monotonicMs();
    for (const replica of this.#ranges.due) {
      const voters = this.#nameVoters(replica);
      this.#logged.set(voters, Math.max(this.#logged.get(voters) ?? 0, replica.applied.revision));
    }
    for (const [owner, { atMs }] of this.#proposed) if (nowMs - atMs >= IDLE_MS) this.#proposed.delete(owner);
    const unclosed: Replica[] = [];
    let revision = hybridClock.read();
    for (const { replica, feed } of watched) {
      const { head, movedMs } = feed;
      if (revision <= head && nowMs - movedMs < IDLE_MS) continue;
      if (feed.watchers === 0 || nowMs - movedMs < feed.progressMsMin()) continue;
      if (revision <= head) revision = hybridClock.stamp(1);
      const voters = this.#nameVoters(replica);
      // A round confirms no range that is changing its members or has locks. Such a range is awake anyway.
      const owner = isComplete(replica) ? voters : replica;
      const logged = owner === voters ? (this.#logged.get(voters) ?? 0) : 0;
      if (logged <= head && (this.#proposed.get(owner)?.revision ?? 0) <= head) {
        this.#proposed.set(owner, { revision, atMs: nowMs });
        replica.closeRevision(revision);
        this.#ranges.wake(replica);
      } else if (owner === voters && replica.closedRevision <= head) unclosed.push(replica);
    }
    if (unclosed.length === 0 || this.#isClosing) return undefined;
    this.#isClosing = true;
    return this.#closedRevisions.close(unclosed, revision).finally(() => (this.#isClosing = false));
  }

  #nameVoters({ descriptor: { conf } }: Replica): string {
    let name = this.#names.get(conf);
    if (name === undefined) {
      name = `${conf.voters.toSorted((a, b) => a - b).join()} ${conf.votersOutgoing.join()}`;
      this.#names.set(conf, name);
    }
    return name;
  }
}
