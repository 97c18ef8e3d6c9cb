import { type Clock, isDiskFull } from '@holdfast/io';
import type { Tree, TreeEvent } from '@holdfast/lsm';

/** Interval between attempts to flush to a full disk. */
const RETRY_MS = 1000;

/**
 * Retries a flush or a compaction that failed because the disk was full. Writes wait for both, so while they wait for a
 * compaction, no new flush would start it.
 */
export class FlushRetry {
  readonly #clock: Clock;
  readonly #tree: Tree;
  #dueMs = Number.POSITIVE_INFINITY;
  #isDiskFull = false;

  constructor(clock: Clock, tree: Tree) {
    this.#clock = clock;
    this.#tree = tree;
  }

  /** The last flush failed because the disk was full. */
  get isDiskFull(): boolean {
    return this.#isDiskFull;
  }

  heard(event: TreeEvent): void {
    if (event.type === 'disk-full') this.#isDiskFull = true;
    if (event.type === 'flush-end') this.#isDiskFull = false;
    if (event.type === 'disk-full' || isCompactionOutOfSpace(event))
      this.#dueMs = this.#clock.monotonicMs() + RETRY_MS;
  }

  tick(): void {
    if (this.#clock.monotonicMs() < this.#dueMs) return;
    this.#dueMs = Number.POSITIVE_INFINITY;
    // The tree reports failures as events.
    this.#tree.flush().catch(() => undefined);
  }
}

function isCompactionOutOfSpace(event: TreeEvent): boolean {
  if (event.type !== 'compaction-failed') return false;
  return isDiskFull(event.error);
}
