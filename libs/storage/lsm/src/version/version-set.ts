import { assert, type Disk, isDiskFull, joinPath, type Kernels } from '@holdfast/io';
import { Table, type TableCache } from '../cache/table-cache.ts';
import { LEVEL_COUNT } from '../limits.ts';
import { tableFileName, type TableMeta } from '../table/table-info.ts';
import { type ManifestState, writeManifest } from './manifest.ts';
import type { LogPosition } from '../log/log-recovery.ts';
import type { DamagedSpan } from './damaged-spans.ts';
import type { RangeTombstone } from './range-tombstones.ts';
import { Version } from './version.ts';
import { higherHorizon, type Horizon, NO_HORIZON } from './horizon.ts';

/** A table that an edit adds. In level 0, it is newer than all tables before it, unless it is a part of one. */
export interface AddedTable {
  readonly level: number;
  readonly meta: TableMeta;
  /** The number of the removed table of the same level that this one was rewritten from, and whose position it takes. */
  readonly partOf?: number;
}

/** A change of a tree, applied completely or not at all. */
export interface VersionEdit {
  readonly added?: readonly AddedTable[];
  /** Numbers of removed tables. */
  readonly removed?: readonly number[];
  /** An empty mark removes the mark of its group. */
  readonly marks?: ReadonlyMap<number, Uint8Array>;
  readonly addedTombstones?: readonly RangeTombstone[];
  readonly removedTombstones?: readonly RangeTombstone[];
  readonly walFirst?: LogPosition;
  /** Replaces all damaged spans. */
  readonly damagedSpans?: readonly DamagedSpan[];
  /** The horizon with which the added tables were written: they may lack versions that only older readers see. */
  readonly horizon?: Horizon;
}

/**
 * The current version and its manifest. Changes are installed one at a time: first the manifest, then the memory. A
 * table that is in no version any more is closed, and its file is removed.
 */
export class VersionSet {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #kernels: Kernels;
  readonly #tables: TableCache;
  readonly #onDeleted: (number: number) => void;
  readonly #treeId: number;
  #state: ManifestState;
  #current: Version;
  #nextFileNumber: number;
  #tail: Promise<unknown> = Promise.resolve();
  readonly #deletions = new Set<Promise<void>>();
  #keepsFiles = false;
  #isHealthy = true;

  constructor(
    world: {
      readonly disk: Disk;
      readonly directory: string;
      readonly kernels: Kernels;
      readonly tables: TableCache;
    },
    state: ManifestState,
    onDeleted: (number: number) => void,
  ) {
    this.#disk = world.disk;
    this.#directory = world.directory;
    this.#kernels = world.kernels;
    this.#tables = world.tables;
    this.#onDeleted = onDeleted;
    this.#state = state;
    this.#treeId = state.treeId;
    this.#nextFileNumber = state.nextFileNumber;
    const levels = state.levels.map((level) => level.map((meta) => new Table(meta)));
    this.#current = this.#newVersion(levels, state.rangeTombstones, state.damagedSpans).acquire();
  }

  get current(): Version {
    return this.#current;
  }

  /** False after a failed change that leaves the manifest on disk unknown. */
  get isHealthy(): boolean {
    return this.#isHealthy;
  }

  /** The durable state. */
  get state(): ManifestState {
    return this.#state;
  }

  /** Returns `count` consecutive numbers for new files. They are never returned again, even after a crash. */
  nextNumber(count = 1): number {
    const number = this.#nextFileNumber;
    this.#nextFileNumber += count;
    return number;
  }

  getBinding(number: number): number {
    return this.#treeId * 2 ** 32 + (number % 2 ** 32);
  }

  /**
   * Makes the edit durable and current. `onInstalled` is called in the turn in which the version changes.
   * @throws DiskError: the manifest on disk is then unknown, so no further edit may be installed.
   */
  install(edit: VersionEdit, onInstalled: () => void = () => undefined): Promise<void> {
    const installed = this.#tail.then(() => this.#install(edit, onInstalled));
    // A failed edit fails all later ones, because the manifest on disk is unknown. Except when the disk was full and
    // nothing was changed.
    this.#tail = installed.catch((error: unknown) => {
      if (isBeforeRename(error)) return;
      this.#isHealthy = false;
      throw error;
    });
    this.#tail.catch(() => undefined);
    return installed;
  }

  async #install(edit: VersionEdit, onInstalled: () => void): Promise<void> {
    const removed = new Set(edit.removed);
    const extended = this.#current.levels.map((level) => [...level]);
    // The order of level 0 decides between two writes with the same key and revision.
    for (const { level, meta, partOf } of edit.added ?? []) {
      const tables = extended[level]!;
      const at = partOf === undefined ? 0 : tables.findIndex((one) => one.meta.number === partOf);
      assert(at >= 0, 'a rewritten table stays in its level');
      tables.splice(at, 0, this.table(meta.number) ?? new Table(meta));
    }
    // A moved table is removed once, from the upper of its two levels.
    const levels = extended.map((level) => level.filter(({ meta }) => !removed.delete(meta.number)));
    assert(removed.size === 0, 'an edit removes tables that exist');
    sortLevels(levels);
    const removedTombstones = new Set(edit.removedTombstones);
    const rangeTombstones = [
      ...this.#current.rangeTombstones.filter((tombstone) => !removedTombstones.has(tombstone)),
      ...(edit.addedTombstones ?? []),
    ];
    const marks = new Map(this.#state.marks);
    for (const [group, mark] of edit.marks ?? []) {
      if (mark.length === 0) marks.delete(group);
      else marks.set(group, mark);
    }
    const damagedSpans = edit.damagedSpans ?? this.#state.damagedSpans;
    const version = this.#newVersion(levels, rangeTombstones, damagedSpans);
    const state: ManifestState = {
      treeId: this.#treeId,
      nextFileNumber: this.#nextFileNumber,
      walSegmentFirst: edit.walFirst?.segment ?? this.#state.walSegmentFirst,
      walOffsetFirst: edit.walFirst?.offset ?? this.#state.walOffsetFirst,
      levels: levels.map((level) => level.map(({ meta }) => meta)),
      marks,
      rangeTombstones,
      damagedSpans,
      ...higherHorizon(this.#state, edit.horizon ?? NO_HORIZON),
    };
    await writeManifest(this.#disk, this.#directory, state, this.#kernels);
    this.#state = state;
    const before = this.#current;
    this.#current = version.acquire();
    onInstalled();
    before.release();
  }

  /** Waits for running edits and deletions. Files that are no longer used after this call stay. */
  async close(): Promise<void> {
    await this.#tail.catch(() => undefined);
    this.#keepsFiles = true;
    await Promise.all(this.#deletions);
  }

  /** After a failure nothing may be deleted: the manifest on disk may be older than the one in memory. */
  keepFiles(): void {
    this.#keepsFiles = true;
  }

  /** The table with this number in the current version. */
  table(number: number): Table | undefined {
    for (const table of this.#current.tables()) if (table.meta.number === number) return table;
    return undefined;
  }

  #newVersion(
    levels: readonly (readonly Table[])[],
    rangeTombstones: readonly RangeTombstone[],
    damagedSpans: readonly DamagedSpan[],
  ): Version {
    assert(levels.length === LEVEL_COUNT, 'a version has all levels');
    return new Version(levels, rangeTombstones, damagedSpans, (table) => this.#drop(table));
  }

  #drop(table: Table): void {
    if (this.#keepsFiles) return;
    const deletion = this.#delete(table).finally(() => this.#deletions.delete(deletion));
    this.#deletions.add(deletion);
  }

  /** If the removal fails, the file is an orphan, which the next opening removes. */
  async #delete(table: Table): Promise<void> {
    try {
      await this.#tables.close(table);
      await this.#disk.remove(joinPath(this.#directory, tableFileName(table.meta.number)));
      this.#onDeleted(table.meta.number);
    } catch {
      return;
    }
  }
}

/** Whether the disk was full before the new manifest could replace the old one. */
function isBeforeRename(error: unknown): boolean {
  return isDiskFull(error) && error.operation !== 'sync-directory' && error.path.endsWith('.tmp');
}

function sortLevels(levels: Table[][]): void {
  for (const level of levels.slice(1)) {
    level.sort((a, b) => {
      const x = a.meta.smallestKey;
      const y = b.meta.smallestKey;
      for (let i = 0; i < x.length && i < y.length; i++) if (x[i] !== y[i]) return x[i]! - y[i]!;
      return x.length - y.length;
    });
  }
}
