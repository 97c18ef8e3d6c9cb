import { assert, type Revision } from '@holdfast/io';
import { revisionOfWallMs, REVISIONS_PER_MS } from '@holdfast/wire';

/** The last revisions of each millisecond are those of a command with restored rows and their idempotency key. */
const RESTORED_REVISIONS = 2;

/** The time of a node, in milliseconds since 1970: see `NodeTime`. */
export interface TimeSource {
  nowMs(): number;
  /** Moves the time forward to one that a log has recorded. */
  observe(ms: number): void;
}

/**
 * Hybrid logical clock (Kulkarni et al. 2014) packed into 53 bits, one per node and shared by its ranges.
 *
 * Invariant: `stamp` never returns a revision at or below one that this node has stamped, served or received. Revisions
 * order events; they do not measure durations, and do not decide what has expired.
 */
export class HybridClock {
  /** What revisions follow as long as nothing has run ahead of it. */
  readonly time: TimeSource;
  #last = 0;

  constructor(time: TimeSource) {
    this.time = time;
  }

  /** High-water mark: at or above every revision this node has stamped, served or seen. */
  read(): number {
    return this.#last;
  }

  /**
   * Takes over a high-water mark from another node, from the log, from disk or from a backup. Never one that any client
   * may name.
   */
  observe(mark: number): void {
    assert(mark >= 0 && mark <= Number.MAX_SAFE_INTEGER, 'a revision has 53 bits');
    if (mark > this.#last) this.#last = mark;
  }

  /** Moves the mark to the node's own time, unless it is there, and gives it. */
  now(): Revision {
    this.observe(revisionOfWallMs(this.time.nowMs()));
    return this.#last as Revision;
  }

  /**
   * Reserves `count` consecutive revisions and returns the first.
   *
   * @param restoresRows such commands have revisions that no others get. A restore fills its staging keyspace while other leaders still
   * write to the one that it replaces, and two values of a key must not have the same revision (ADR 0004)
   */
  stamp(count: number, restoresRows = false): Revision {
    const boundary = REVISIONS_PER_MS - RESTORED_REVISIONS;
    const start = restoresRows ? boundary : 0;
    const end = restoresRows ? REVISIONS_PER_MS : boundary;
    assert(start + count <= end, 'the revisions of a command fit into one millisecond');
    const next = Math.max(revisionOfWallMs(this.time.nowMs()), this.#last + 1);
    const physical = Math.floor(next / REVISIONS_PER_MS) * REVISIONS_PER_MS;
    const logical = Math.max(next - physical, start);
    const first = physical + (logical + count <= end ? logical : REVISIONS_PER_MS + start);
    this.observe(first + count - 1);
    return first as Revision;
  }
}
