import { asError, compareBytes, type Disk, isDiskFull, joinPath } from '@holdfast/io';
import type { Table } from '../cache/table-cache.ts';
import { BrokenError, CompactionAbortedError, CorruptionError } from '../errors.ts';
import { tableFileName } from '../table/table-info.ts';
import type { TreeListener } from '../tree/events.ts';
import type { ResolvedOptions } from '../tree/options.ts';
import { mayHoldCovered, type RangeTombstone } from '../version/range-tombstones.ts';
import type { VersionEdit, VersionSet } from '../version/version-set.ts';
import { type CompactionJob, type Compactor, toTableBounds } from './compaction-job.ts';
import {
  type Choice,
  type MergeChoice,
  NONE,
  pickCompaction,
  type PickLimits,
  pickRange,
  totalBytes,
} from './pick-compaction.ts';
import { pickIngestion } from './pick-ingestion.ts';
import { pickSavings } from './pick-savings.ts';
import { findDeletions, pickDeletions } from './pick-deletions.ts';
import type { Horizon } from '../version/horizon.ts';
import { pickShadowing } from './pick-shadowing.ts';

export interface DriverWorld {
  readonly disk: Disk;
  readonly directory: string;
  readonly options: ResolvedOptions;
  readonly versions: VersionSet;
  readonly compactor: Compactor;
  readonly emit: TreeListener;
  readonly horizon: () => Horizon;
  /** Called in the turn in which the version changes. */
  readonly onInstalled: () => void;
  /** Called after each step. */
  readonly onProgress: () => void;
  /** A read table is damaged. */
  readonly onCorruption: (error: CorruptionError) => void;
  /** Deletes the reserve file for a full disk. False when there is none. */
  readonly releaseReserve: () => Promise<boolean>;
  /** The tree cannot continue. */
  readonly onBroken: (error: unknown) => void;
}

export interface CompactionTotals {
  compactions: number;
  moves: number;
  bytesRead: number;
  bytesWritten: number;
}

interface Request {
  readonly task: () => Promise<void>;
  readonly done: (error?: unknown) => void;
}

/** After this many aborts in a row the compactor counts as broken, and so does the tree: level 0 would only grow. */
const ABORTS_MAX = 3;

/** Runs the compactions that the picker chooses, one at a time, while there is work. */
export class CompactionDriver {
  readonly #world: DriverWorld;
  readonly limits: PickLimits;
  readonly #requests: Request[] = [];
  #running: Promise<void> | undefined;
  #stopped: { readonly error: unknown } | undefined;
  #isPoked = false;
  #savesSpace = false;
  #isDiskFull = false;
  #job: CompactionJob | undefined;
  #aborts = 0;
  readonly totals: CompactionTotals = { compactions: 0, moves: 0, bytesRead: 0, bytesWritten: 0 };

  constructor(world: DriverWorld) {
    this.#world = world;
    const { options } = world;
    const chooseCompression = (level: number): string => {
      const { compression } = options;
      return compression[Math.min(level, compression.length - 1)] ?? 'none';
    };
    this.limits = {
      level0CompactionTables: options.level0CompactionTables,
      levelBaseBytes: options.levelBaseBytes,
      levelRatio: options.levelRatio,
      canMove: (level, outputLevel) => chooseCompression(level) === chooseCompression(outputLevel),
    };
  }

  /** Checks for work: after a flush or an ingestion. */
  poke(): void {
    if (this.#stopped !== undefined) return;
    this.#isPoked = true;
    this.#isDiskFull = false;
    this.#running ??= this.#runWhilePoked();
  }

  /** While space is short, compacts everything that frees some. Every call checks again. */
  saveSpace(isShort: boolean): void {
    this.#savesSpace = isShort;
    if (isShort) this.poke();
  }

  /** The horizon has increased: checks whether that, or the scans since the last call, have created work. */
  horizonRose(): void {
    // Deletions wait for space like everything else: the next flush checks again.
    if (this.#isDiskFull) return;
    const { current } = this.#world.versions;
    const hasWork =
      current.rangeTombstones.length > 0 ||
      findDeletions(current, this.#world.horizon()) !== undefined ||
      pickShadowing(current, this.limits).kind !== 'none';
    if (hasWork) this.poke();
  }

  /** Compacts everything that overlaps the range into the bottom level. */
  compactRange(start: Uint8Array | undefined, end: Uint8Array | undefined): Promise<void> {
    return this.exclusively(async () => {
      const { current } = this.#world.versions;
      const choice = pickRange(current, start, end);
      // A compaction never includes a damaged table.
      const damaged = [...current.tables()].find((table) => isHit(table, start, end));
      if (choice.kind === 'none' && damaged?.damage !== undefined) throw damaged.damage;
      await this.#perform(choice);
    });
  }

  /** Runs `task` while no compaction runs. None starts before it ends. */
  exclusively(task: () => Promise<void>): Promise<void> {
    if (this.#stopped !== undefined) return Promise.reject(asError(this.#stopped.error));
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#requests.push({ task, done: (error) => (error === undefined ? resolve() : reject(error)) });
    this.poke();
    return promise;
  }

  /** Resolves when no compaction is running or due. */
  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  /** Cancels the running compaction and waits for its end. If it succeeds, its result is installed. */
  async stop(error: unknown): Promise<void> {
    this.#refuse(error);
    if (this.#job !== undefined) this.#world.compactor.cancel?.(this.#job);
    await this.#running;
  }

  /** Stops for good and rejects all waiting requests. */
  #refuse(error: unknown): void {
    this.#stopped ??= { error };
    for (const request of this.#requests.splice(0)) request.done(error);
  }

  async #runWhilePoked(): Promise<void> {
    // Not in the caller's turn. From here on, a poke finds `#running` set or starts again.
    await Promise.resolve();
    while (this.#isPoked && this.#stopped === undefined) {
      this.#isPoked = false;
      await this.#run();
    }
    this.#running = undefined;
  }

  async #run(): Promise<void> {
    while (this.#stopped === undefined) {
      const request = this.#requests[0];
      try {
        await this.#retireTombstones();
        if (request !== undefined) {
          await request.task();
          this.#requests.shift();
          request.done();
          continue;
        }
        if (this.#world.options.manualCompaction) return;
        const choice = this.#pick();
        if (choice.kind === 'none') return;
        await this.#perform(choice);
      } catch (error) {
        if (request !== undefined) this.#requests.shift();
        request?.done(error);
        // Damaged inputs stay marked and are not picked again. After a full disk the next poke tries again.
        if (error instanceof CorruptionError) continue;
        // After `stop` the loop ends; otherwise a new thread can succeed.
        if (error instanceof CompactionAbortedError && ++this.#aborts < ABORTS_MAX) continue;
        if (isDiskFull(error) && this.#world.versions.isHealthy) {
          // Other waiting requests get their own result.
          if ((await this.#world.releaseReserve()) || request !== undefined) continue;
          this.#isDiskFull = true;
          return;
        }
        this.#refuse(new BrokenError('the tree', error));
        this.#world.onBroken(error);
        return;
      } finally {
        this.#world.onProgress();
      }
    }
  }

  #pick(): Choice<Table> {
    const { versions, horizon } = this.#world;
    const { current } = versions;
    const limits = this.#savesSpace ? { ...this.limits, level0CompactionTables: 1 } : this.limits;
    const choice = pickCompaction(current, limits);
    // An ingestion can need space, and frees none.
    const ingestion = choice.kind === 'drop' || this.#savesSpace ? NONE : pickIngestion(current);
    if (ingestion.kind !== 'none') return ingestion;
    if (choice.kind !== 'none') return choice;
    if (this.#savesSpace) return pickSavings(current, horizon());
    const deletions = pickDeletions(current, limits, horizon());
    return deletions.kind === 'none' ? pickShadowing(current, limits) : deletions;
  }

  async #perform(choice: Choice<Table>): Promise<void> {
    const { emit } = this.#world;
    switch (choice.kind) {
      case 'none':
        return;
      case 'drop':
        await this.#install({ removed: choice.tables.map(({ meta }) => meta.number) });
        return;
      case 'move': {
        const { level, outputLevel, tables } = choice;
        await this.#install({
          removed: tables.map(({ meta }) => meta.number),
          added: tables.map(({ meta }) => ({ level: outputLevel, meta })),
        });
        this.totals.moves += tables.length;
        emit({ type: 'trivial-move', level, outputLevel, bytes: totalBytes(tables) });
        return;
      }
      default:
        await this.#merge(choice);
    }
  }

  async #merge(choice: MergeChoice<Table>): Promise<void> {
    const { disk, directory, compactor, emit } = this.#world;
    const { level, outputLevel } = choice;
    const inputs = choice.runs.flat();
    const bytesRead = totalBytes(inputs);
    emit({ type: 'compaction-begin', level, outputLevel, tables: inputs.length, bytes: bytesRead });
    for (const table of inputs) table.isCompacting = true;
    // The reference to the version keeps the inputs until they have been read.
    const version = this.#world.versions.current.acquire();
    const job = this.#jobFor(choice, bytesRead);
    this.#job = job;
    let installing = false;
    try {
      const result = await compactor.run(job);
      this.#aborts = 0;
      if (result.tables.length > 0) await disk.syncDirectory(directory);
      installing = true;
      await this.#install({
        removed: inputs.map(({ meta }) => meta.number),
        added: result.tables.map((meta) => ({ level: outputLevel, meta })),
        horizon: job,
      });
      const bytesWritten = result.tables.reduce((sum, { fileBytes }) => sum + fileBytes, 0);
      this.totals.compactions++;
      this.totals.bytesRead += bytesRead;
      this.totals.bytesWritten += bytesWritten;
      const entriesDropped = result.entriesRead - result.entriesWritten;
      const tables = result.tables.length;
      emit({ type: 'compaction-end', level, outputLevel, bytesRead, bytesWritten, tables, entriesDropped });
    } catch (error) {
      if (error instanceof CorruptionError) this.#world.onCorruption(error);
      for (const table of inputs) table.isCompacting = table.damage !== undefined;
      // After a failed change, the manifest on disk may name the outputs, which are then the only copy of the data.
      if (!installing || this.#world.versions.isHealthy) await this.#removeOutputs(job);
      emit({ type: 'compaction-failed', level, outputLevel, error });
      throw error;
    } finally {
      this.#job = undefined;
      version.release();
    }
  }

  #jobFor(choice: MergeChoice<Table>, bytes: number): CompactionJob {
    const { directory, options, versions } = this.#world;
    const { current } = versions;
    const { compression } = options;
    const numberCount = Math.ceil(bytes / options.tableBytes) * 4 + choice.runs.flat().length * 2 + 16;
    return {
      directory,
      runs: choice.runs.map((run) => run.map(({ meta }) => meta)),
      ...this.#world.horizon(),
      rangeTombstones: current.rangeTombstones,
      deeper: current.levels.slice(choice.outputLevel + 1).map(toTableBounds),
      tableBytes: options.tableBytes,
      cutKey: choice.cutKey,
      blockBytes: options.blockBytes,
      restartInterval: options.restartInterval,
      bloomBitsPerKey: options.bloomBitsPerKey,
      compression: compression[Math.min(choice.outputLevel, compression.length - 1)] ?? 'none',
      numberFirst: versions.nextNumber(numberCount),
      numberCount,
      bindingBase: versions.getBinding(0),
      bytesPerSecond: isPressing(current.levels[0]!, options) ? 0 : options.compactionBytesPerSecond,
    };
  }

  /** Best effort: remaining files are orphans, which the next opening removes. */
  async #removeOutputs({ numberFirst, numberCount }: CompactionJob): Promise<void> {
    const { disk, directory } = this.#world;
    try {
      for (const name of await disk.list(directory)) {
        const number = Number.parseInt(name, 10);
        const isOutput =
          number >= numberFirst && number < numberFirst + numberCount && name === tableFileName(number);
        if (isOutput) await disk.remove(joinPath(directory, name));
      }
    } catch {
      return;
    }
  }

  /** Activates range tombstones that the horizon has passed, and removes those that cover nothing any more. */
  async #retireTombstones(): Promise<void> {
    const { versions } = this.#world;
    const { rangeTombstones } = versions.current;
    if (rangeTombstones.length === 0) return;
    const horizon = this.#world.horizon();
    const tables = [...versions.current.tables()];
    const removedTombstones: RangeTombstone[] = [];
    const addedTombstones: RangeTombstone[] = [];
    for (const tombstone of rangeTombstones) {
      const isDue = tombstone.appliedFrom === undefined && tombstone.revision <= horizon.horizon;
      const isApplied = tombstone.appliedFrom !== undefined || isDue;
      const isUseless = isApplied && !tables.some(({ meta }) => mayHoldCovered(tombstone, meta));
      if (isDue || isUseless) removedTombstones.push(tombstone);
      if (isDue && !isUseless) addedTombstones.push({ ...tombstone, appliedFrom: versions.nextNumber() });
    }
    if (removedTombstones.length > 0) await this.#install({ removedTombstones, addedTombstones, horizon });
  }

  #install(edit: VersionEdit): Promise<void> {
    return this.#world.versions.install(edit, this.#world.onInstalled);
  }
}

function isHit({ meta, damage }: Table, start: Uint8Array | undefined, end: Uint8Array | undefined): boolean {
  if (damage === undefined) return false;
  if (start !== undefined && compareBytes(meta.largestKey, start) < 0) return false;
  return end === undefined || compareBytes(meta.smallestKey, end) < 0;
}

/** Writes may stall soon, so compactions run without a limit. */
function isPressing(level0: readonly Table[], { level0SlowdownTables }: ResolvedOptions): boolean {
  return level0.length * 2 > level0SlowdownTables;
}
