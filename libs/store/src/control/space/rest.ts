import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';

/** Ticks between two looks: 5 seconds. */
const LOOK_TICKS = 100;
/** Fewer bytes of writes between two looks do not count. */
const CALM_BYTES_MAX = 256 * 1024;
/** Looks without more writes after which the node rests: half a minute. */
const CALM_LOOKS = 6;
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
  #calmLooks = 0;

  constructor({ tree }: Pick<NodeContext, 'tree'>) {
    this.#tree = tree;
  }

  get isResting(): boolean {
    return this.#calmLooks >= CALM_LOOKS;
  }

  tick(): void {
    if (++this.#ticks % LOOK_TICKS !== 0) return;
    const { unflushedBytes } = this.#tree;
    const writtenBytes = unflushedBytes - this.#unflushedBytes;
    this.#unflushedBytes = unflushedBytes;
    this.#calmLooks = writtenBytes > CALM_BYTES_MAX ? 0 : this.#calmLooks + 1;
    if (!this.isResting || unflushedBytes < FLUSH_BYTES_MIN) return;
    // The tree reports a failure as an event.
    this.#tree.releaseMemory().catch(() => undefined);
  }
}
