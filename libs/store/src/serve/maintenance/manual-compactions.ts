import { type Clock, type KeyInterval, LruMap } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';

/** Longest wait of a request for the end of a compaction, in milliseconds. */
const ANSWER_MS = 1000;
/** Maximum number of compactions whose result is kept, one for each range. */
const REMEMBERED_MAX = 4096;

/** Compactions that clients request by name. A repeated request returns the progress. */
export class ManualCompactions {
  readonly #tree: Pick<Tree, 'compactRange'>;
  readonly #clock: Pick<Clock, 'schedule'>;
  readonly #requested = new LruMap<string, Promise<void>>(REMEMBERED_MAX);

  constructor(tree: Pick<Tree, 'compactRange'>, clock: Pick<Clock, 'schedule'>) {
    this.#tree = tree;
    this.#clock = clock;
  }

  /**
   * Starts the compaction unless one with this name has started.
   *
   * @param spans are compacted one after the other
   * @returns whether it has ended. @throws its error; the next call starts it again
   */
  async run(name: string, spans: readonly KeyInterval[]): Promise<boolean> {
    let compaction = this.#requested.get(name);
    if (compaction === undefined) {
      compaction = this.#compact(spans);
      this.#requested.set(name, compaction);
      compaction.catch(() => this.#requested.delete(name));
    }
    const waited = Promise.withResolvers<false>();
    const cancel = this.#clock.schedule(ANSWER_MS, () => waited.resolve(false));
    try {
      return await Promise.race([compaction.then(() => true), waited.promise]);
    } finally {
      cancel();
    }
  }

  async #compact(spans: readonly KeyInterval[]): Promise<void> {
    for (const { start, end } of spans) await this.#tree.compactRange(start, end);
  }
}
