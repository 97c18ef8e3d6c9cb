import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';

/** Ticks between two polls: 5 seconds. */
const POLL_TICKS = 100;
/** Fewer bytes of writes between two polls do not count. */
const CALM_BYTES_MAX = 256 * 1024;
/** Number of polls without further writes after which the node is idle: half a minute. */
const IDLE_POLLS = 6;
/** A smaller memtable stays in memory. */
const FLUSH_BYTES_MIN = 1024 * 1024;

/**
 * A node that gets few writes for half a minute gives back memory and disk space: it flushes its memtable, after which
 * the log needs no entries and obsolete versions can be compacted.
 */
export class IdleReclaimer implements Service {
  readonly #tree: Pick<NodeContext['tree'], 'unflushedBytes' | 'releaseMemory'>;
  #ticks = 0;
  #unflushedBytes = 0;
  #idlePolls = 0;

  constructor({ tree }: Pick<NodeContext, 'tree'>) {
    this.#tree = tree;
  }

  get isIdle(): boolean {
    return this.#idlePolls >= IDLE_POLLS;
  }

  tick(): void {
    if (++this.#ticks % POLL_TICKS !== 0) return;
    const { unflushedBytes } = this.#tree;
    const writtenBytes = unflushedBytes - this.#unflushedBytes;
    this.#unflushedBytes = unflushedBytes;
    this.#idlePolls = writtenBytes > CALM_BYTES_MAX ? 0 : this.#idlePolls + 1;
    if (!this.isIdle || unflushedBytes < FLUSH_BYTES_MIN) return;
    // The tree reports a failure as an event.
    this.#tree.releaseMemory().catch(() => undefined);
  }
}
