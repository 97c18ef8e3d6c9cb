import { asError, copyBytes, isDiskFull, joinPath, type KeyInterval } from '@holdfast/io';
import { REVISION_MAX, Tree, type TreeEvent, type WriteBatch } from '@holdfast/lsm';
import { Pacer, type Pacing } from '@holdfast/expression';
import type { NodeContext } from '../../base/node-context.ts';
import type { NodeOptions } from '../../base/node-options.ts';
import { level0Limits, treeOptions } from '../../base/settings.ts';
import { partsBetween } from './spans.ts';

const DIRECTORY = 'leaderless';
/** Smaller than that of the ranges, because both exist at the same time. */
const MEMTABLE_BYTES_MAX = 16 * 1024 * 1024;

type TreeContext = Pick<
  NodeContext,
  'disk' | 'directory' | 'kernels' | 'random' | 'clock' | 'life' | 'observer' | 'settings'
>;

/**
 * The tree of this node for leaderless keyspaces, with a log of its own: a write is durable here without a decision of
 * others. Opened when the first such keyspace exists.
 */
export class LeaderlessTree {
  /** Divides long work on the versions of all keyspaces into turns of the event loop. */
  readonly pacing: Pacing;
  readonly #context: TreeContext;
  readonly #options: NodeOptions['tree'];
  readonly #recover: () => Promise<void>;
  #tree: Tree | undefined;
  #opening: Promise<void> | undefined;
  /** Damaged tables that are still in the tree, by number, with their keys. */
  readonly #damaged = new Map<number, KeyInterval>();
  readonly #writing = new Set<Promise<void>>();
  /** Writes wait for it while damaged parts are removed. */
  #removing: Promise<void> | undefined;

  /** @param recover called with the open tree before anything else uses it */
  constructor(context: TreeContext, options: NodeOptions['tree'], recover: () => Promise<void>) {
    this.#context = context;
    this.pacing = Pacer.on(context.clock);
    this.#recover = recover;
    this.#options = options;
  }

  /** Undefined until it is open. */
  get tree(): Tree | undefined {
    return this.#tree;
  }

  /** A node that cannot read its disk ends. @throws DiskError with code `ENOSPC`: to be tried again */
  open(): Promise<void> {
    this.#opening ??= this.#open().catch((error: unknown) => {
      if (!isDiskFull(error)) {
        this.#context.life.fail(asError(error));
        return;
      }
      this.#opening = undefined;
      throw error;
    });
    return this.#opening;
  }

  /** The latest version of a key, as a copy: what the tree returns is valid only until the next read. */
  async read(
    key: Uint8Array,
  ): Promise<{ readonly revision: number; readonly value: Uint8Array } | undefined> {
    const found = this.#tree?.get(key);
    if (found === undefined || found instanceof Promise) return found;
    return { revision: found.revision, value: copyBytes(found.value) };
  }

  /** Resolves when the batch is on disk and visible. @throws DiskError with code `ENOSPC`, BrokenError, ClosedError */
  async write(batch: WriteBatch): Promise<void> {
    if (this.#removing !== undefined) await this.#removing;
    const written = this.#tree?.write(batch, { sync: true });
    if (written === undefined) return;
    this.#writing.add(written);
    try {
      await written;
    } finally {
      this.#writing.delete(written);
    }
  }

  /** Whether a damaged table can have keys between these. */
  isDamaged(between: KeyInterval): boolean {
    const spans = [...this.#damaged.values(), ...(this.#tree?.damagedSpans() ?? [])];
    return spans.length > 0 && partsBetween(spans, between).length > 0;
  }

  /**
   * Takes damaged tables out of the tree. No key in their spans can be read then.
   * @throws DiskError, BrokenError, ClosedError
   */
  async isolateDamaged(): Promise<void> {
    for (const table of this.#damaged.keys()) {
      await this.#tree?.quarantine(table);
      this.#damaged.delete(table);
    }
  }

  /**
   * Removes what is left in damaged spans, between two keys. Writes wait meanwhile.
   *
   * @param before called with these spans when no write is on its way. When it fails, nothing is removed
   * @throws CorruptionError when a neighbouring table is damaged as well; DiskError, BrokenError, ClosedError
   */
  async removeDamaged(
    between: KeyInterval,
    before?: (spans: readonly KeyInterval[]) => Promise<void>,
  ): Promise<void> {
    const removing = this.#removeDamaged(between, before);
    this.#removing = removing.then(
      () => undefined,
      () => undefined,
    );
    try {
      await removing;
    } finally {
      this.#removing = undefined;
    }
  }

  async #removeDamaged(
    between: KeyInterval,
    before: ((spans: readonly KeyInterval[]) => Promise<void>) | undefined,
  ): Promise<void> {
    const tree = this.#tree;
    if (tree === undefined) return;
    const spans = partsBetween(tree.damagedSpans(), between);
    if (spans.length === 0) return;
    await Promise.allSettled(this.#writing);
    await before?.(spans);
    await tree.ingest([], { replace: spans });
  }

  async close(): Promise<void> {
    await this.#opening;
    await this.#tree?.close();
  }

  async #open(): Promise<void> {
    const { disk, directory, kernels, random, clock, settings } = this.#context;
    const { totalBytes } = await disk.space(directory);
    const sizes = treeOptions(random, totalBytes, settings.memoryBytes);
    const tree = await Tree.open({
      ...this.#options,
      disk,
      directory: joinPath(directory, DIRECTORY),
      kernels,
      clock,
      wal: true,
      onEvent: (event) => this.#onEvent(event),
      options: {
        ...sizes,
        // Its memtables hardly depend on the memory.
        ...level0Limits(),
        // Nothing throttles the writers of this tree.
        level0StallTables: level0Limits().level0SlowdownTables,
        ...this.#options?.options,
        memtableBytes:
          settings.memtableBytes ?? Math.min(sizes.memtableBytes ?? MEMTABLE_BYTES_MAX, MEMTABLE_BYTES_MAX),
        reserveBytes: 0,
        treeId: 1,
      },
    });
    // Only the newest version of a key counts. What was deleted is a version, too, until all replicas have it.
    tree.setHorizon(REVISION_MAX);
    this.#tree = tree;
    await this.#recover();
  }

  #onEvent(event: TreeEvent): void {
    this.#context.observer.tree?.(event);
    if (event.type === 'corruption' && event.table !== undefined)
      this.#damaged.set(event.table.table, event.table);
    if (event.type === 'broken') this.#context.life.fail(asError(event.error));
  }
}
