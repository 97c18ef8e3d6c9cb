import {
  compareBytes,
  EMPTY_BYTES,
  equalBytes,
  type KeyInterval,
  type KeyspaceId,
  prefixEnd,
  utf8,
} from '@holdfast/io';
import type { AbortSignalLike, Change, ChangeRecord, Transport, WatchHandle } from '@holdfast/transport';
import type { HoldfastError } from '@holdfast/wire';
import { wait } from '../rows/wait.ts';

/** The keys with a prefix. An empty `end` is the end of the keyspace. */
export function toInterval(prefix: string): KeyInterval {
  const start = utf8(prefix);
  return { start, end: prefixEnd(start) ?? EMPTY_BYTES };
}

/**
 * The changes of a watch that have not been processed. The credit of the watch limits them.
 *
 * They are in the order of revisions and then keys, and a key has one change for each revision. That order is the same whether a node
 * has them from memory or from its tree, so a revision and a key are a position.
 */
export class ChangeBuffer {
  /** All changes up to this revision are here or have been dropped. */
  closed: number;
  readonly #transport: Transport;
  readonly #watch: WatchHandle;
  #changes: Change[] = [];
  /** The changes above `closed`, in the order of their arrival. */
  #open: Change[] = [];
  #error: HoldfastError | undefined;
  #wake: (() => void) | undefined;

  constructor(transport: Transport, keyspace: KeyspaceId, prefix: string, after: number) {
    this.closed = after;
    this.#transport = transport;
    this.#watch = transport.watch(
      { keyspace, ...toInterval(prefix), after },
      {
        change: (change) => void this.#open.push(change),
        progress: (revision) => this.#advance(revision),
        ended: (error) => {
          this.#error = error;
          this.#wake?.();
        },
      },
    );
  }

  get length(): number {
    return this.#changes.length;
  }

  peek(count: number): readonly ChangeRecord[] {
    return this.#changes.slice(0, count).map(({ record }) => record);
  }

  /** Removes the first changes, so that the nodes send further ones. */
  drop(count: number): void {
    for (const change of this.#changes.splice(0, count)) this.#watch.taken(change);
  }

  /** Resolves when `closed` has risen, or after the time. @throws HoldfastError that has ended the watch; `HF_CANCELLED` */
  async wait(waitMs: number, signal: AbortSignalLike | undefined): Promise<void> {
    if (this.#error !== undefined) throw this.#error;
    await wait(this.#transport.clock, waitMs, signal, (wake) => {
      this.#wake = wake;
      return () => (this.#wake = undefined);
    });
  }

  close(): void {
    this.#watch.cancel();
    [this.#changes, this.#open] = [[], []];
  }

  #advance(revision: number): void {
    // The sort is stable, so the last write of a transaction to a key stays the last.
    const sorted = this.#open.sort(
      ({ record: a }, { record: b }) => a.revision - b.revision || compareBytes(a.key, b.key),
    );
    this.#open = [];
    for (const [i, change] of sorted.entries()) {
      const [{ record }, next] = [change, sorted.at(i + 1)?.record];
      if (record.revision > revision) this.#open.push(change);
      else if (next?.revision === record.revision && equalBytes(next.key, record.key))
        this.#watch.taken(change);
      else this.#changes.push(change);
    }
    this.closed = revision;
    this.#wake?.();
  }
}
