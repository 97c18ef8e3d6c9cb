import {
  type Disk,
  DiskError,
  type DiskFile,
  type DiskLock,
  type DiskSpace,
  Prng,
  type Random,
  randomChance,
  randomInteger,
} from '@holdfast/io';
import { DiskImage, type FoundFile } from './disk-image.ts';
import {
  type CrashOptions,
  type DiskFaultName,
  type DiskFaults,
  type DiskOperation,
  isMutation,
  type MapMode,
  noDiskFaults,
  diskOperation,
  PowerLoss,
  type SimDiskOptions,
} from './disk-options.ts';
import type { Inode } from './disk-inode.ts';
import { SimDiskFile, type FileHost } from './sim-disk-file.ts';

/** An operation that has not completed yet. */
interface InFlight {
  /** Its change of the page cache; undefined when there is none. */
  readonly land: (() => void) | undefined;
}

/**
 * A disk in memory. After {@link SimDisk.crash} it has exactly what the contract of `Disk` guarantees, and a random
 * part of all other data. One object is for one process:
 *
 *     const disk = new SimDisk({ seed: 1, crashAfter: 17 });
 *     await expect(script(disk)).rejects.toThrow(PowerLoss);
 *     await recover(disk.crash());
 *
 * Without a timer every operation takes effect during the call. With a timer, effects and completions are delayed, and
 * concurrent operations can complete in any order, as in a thread pool.
 */
export class SimDisk implements FileHost, Disk {
  readonly #image: DiskImage;
  readonly #options: SimDiskOptions;
  readonly #random: Prng;
  readonly #inFlight = new Set<InFlight>();
  readonly #locks = new Map<string, DiskLock>();
  readonly faults: DiskFaults;
  #mutations = 0;
  #openFiles = 0;
  #crashed = false;

  constructor(options: SimDiskOptions, image: DiskImage = new DiskImage()) {
    this.#options = options;
    this.#image = image;
    this.#random = new Prng(options.seed);
    this.faults = options.faults ?? noDiskFaults();
  }

  /** Number of operations that changed something, for `crashAfter`. */
  get mutations(): number {
    return this.#mutations;
  }

  /** Number of open files. A test can assert 0 to find leaks. */
  get openFiles(): number {
    return this.#openFiles;
  }

  get usedBytes(): number {
    return this.#image.usedBytes;
  }

  get freeBytes(): number {
    return this.faults.capacityBytes - this.#image.usedBytes;
  }

  get crashed(): boolean {
    return this.#crashed;
  }

  /** All files in a directory and below (default: all), for damage of stored data (`inode.flipBit`) and for checks. */
  files(directory = ''): readonly FoundFile[] {
    return this.#image.files(directory);
  }

  /** A file directly in the directory with unsynced data. */
  unsyncedFile(directory: string, names = /./): FoundFile | undefined {
    return this.#image.unsyncedFile(directory, names);
  }

  /**
   * A power loss now. This disk never completes an operation again; the result is the disk for the next process. Can be
   * called several times with different seeds for other outcomes of the same crash.
   */
  crash(options: CrashOptions = {}): SimDisk {
    this.#stop(options.keep !== 'none');
    return this.ifCrashed(options);
  }

  /** The disk that a power loss now would leave. This one stays usable. */
  ifCrashed({ keep = 'random', seed, options }: CrashOptions = {}): SimDisk {
    const random = seed === undefined ? this.#random.fork() : new Prng(seed);
    return this.#next(this.#image.afterPowerLoss(random, keep), random, options);
  }

  /** `kill -9`: the process ends and the machine continues, so no written data are lost. */
  kill({ options }: Pick<CrashOptions, 'options'> = {}): SimDisk {
    this.#stop(true);
    for (const { inode } of this.#image.files()) inode.forgetSyncs();
    return this.#next(this.#image, this.#random.fork(), options);
  }

  /** An empty disk that replaces this one. This one never completes an operation again. */
  replaced(): SimDisk {
    this.#stop(false);
    return this.#next(new DiskImage(), this.#random.fork(), undefined);
  }

  #next(image: DiskImage, random: Prng, options: Partial<SimDiskOptions> | undefined): SimDisk {
    const { crashAfter: _, ...kept } = this.#options;
    return new SimDisk(
      { ...kept, faults: this.faults, ...options, seed: options?.seed ?? random.nextU32() },
      image,
    );
  }

  #stop(landSome: boolean): void {
    this.#crashed = true;
    for (const { land } of this.#inFlight)
      if (landSome && land !== undefined && randomChance(this.#random, 0.5)) land();
    this.#inFlight.clear();
    for (const directory of this.#locks.keys()) this.#image.locks.delete(directory);
    this.#locks.clear();
  }

  open(path: string, create: 'never' | 'if-missing' | 'exclusive' | 'read-only'): Promise<DiskFile> {
    return this.run(diskOperation('open', path, 0, 0, create), () => {
      let inode = this.#image.find(path);
      if (this.#image.isDirectory(path))
        throw new DiskError('EINVAL', 'open', path, { detail: 'a directory' });
      if (inode === undefined && (create === 'never' || create === 'read-only'))
        throw new DiskError('ENOENT', 'open', path);
      if (inode !== undefined && create === 'exclusive') throw new DiskError('EEXIST', 'open', path);
      if (this.#openFiles >= (this.#options.openFilesMax ?? Number.MAX_SAFE_INTEGER)) {
        throw new DiskError('EMFILE', 'open', path);
      }
      if (inode === undefined && this.#image.usedBytes >= this.faults.capacityBytes)
        this.noSpace('open', path);
      inode ??= this.#image.create(path, 'open');
      this.#openFiles++;
      return new SimDiskFile(this, path, inode);
    });
  }

  list(directory: string): Promise<readonly string[]> {
    return this.run(diskOperation('list', directory), () => this.#image.list(directory));
  }

  size(path: string): Promise<number | undefined> {
    return this.run(diskOperation('size', path), () => this.#image.find(path)?.size);
  }

  makeDirectory(path: string): Promise<void> {
    return this.run(diskOperation('make-directory', path), () => this.#image.makeDirectory(path), 'lands');
  }

  rename(from: string, to: string): Promise<void> {
    return this.run(diskOperation('rename', from, 0, 0, to), () => this.#image.rename(from, to), 'lands');
  }

  link(existing: string, path: string): Promise<void> {
    return this.run(
      diskOperation('link', existing, 0, 0, path),
      () => this.#image.link(existing, path),
      'lands',
    );
  }

  remove(path: string): Promise<void> {
    return this.run(diskOperation('remove', path), () => this.#image.remove(path), 'lands');
  }

  syncDirectory(directory: string): Promise<void> {
    let complete: (() => void) | undefined;
    return this.run(
      diskOperation('sync-directory', directory),
      () => {
        complete ??= this.#image.beginSyncDirectory(directory);
        if (this.fires('sync-error', this.faults.syncErrors, directory)) {
          throw new DiskError('EIO', 'sync-directory', directory, { detail: 'injected' });
        }
        complete();
      },
      undefined,
      () => (complete = this.#image.beginSyncDirectory(directory)),
    );
  }

  space(directory: string): Promise<DiskSpace> {
    return this.run(diskOperation('space', directory), () => {
      if (!this.#image.isDirectory(directory)) throw new DiskError('ENOENT', 'space', directory);
      return { totalBytes: this.faults.capacityBytes, freeBytes: Math.max(0, this.freeBytes) };
    });
  }

  lock(directory: string): Promise<DiskLock> {
    return this.run(diskOperation('lock', directory), () => {
      if (this.#image.locks.has(directory)) throw new DiskError('ELOCKED', 'lock', directory);
      this.#image.locks.add(directory);
      const lock: DiskLock = { release: () => this.#unlock(directory, lock) };
      this.#locks.set(directory, lock);
      return lock;
    });
  }

  #unlock(directory: string, lock: DiskLock): Promise<void> {
    if (this.#locks.get(directory) === lock && !this.#crashed) {
      this.#locks.delete(directory);
      this.#image.locks.delete(directory);
    }
    return Promise.resolve();
  }

  run<T>(
    operation: DiskOperation,
    effect: () => T,
    lands?: 'lands' | (() => void),
    begin?: () => void,
  ): Promise<T> {
    this.#options.onOperation?.(operation);
    if (this.#crashed) return this.#noAnswer(operation);
    const land = lands === 'lands' ? () => ignoreDiskError(effect) : lands;
    if (isMutation(operation) && this.#mutations++ === this.#options.crashAfter) {
      this.#inFlight.add({ land });
      this.#stop(true);
      return this.#noAnswer(operation);
    }
    const { timer, delayMs } = this.#options;
    if (timer === undefined) {
      try {
        return Promise.resolve(effect());
      } catch (error) {
        return Promise.reject(error);
      }
    }
    try {
      begin?.();
    } catch (error) {
      return Promise.reject(error);
    }
    const inFlight: InFlight = { land };
    this.#inFlight.add(inFlight);
    const usualMs = delayMs === undefined ? 0 : delayMs(operation, this.#random);
    const { slowdown } = this.faults;
    const delay = slowdown === 1 ? usualMs : Math.min(usualMs * slowdown, SLOW_MS_MAX);
    return new Promise<T>((resolve, reject) => {
      const finish = (): void => {
        if (this.faults.stalledSyncs && (operation.kind === 'sync' || operation.detail === 'sync')) {
          timer.schedule(STALL_POLL_MS, finish);
          return;
        }
        if (!this.#inFlight.delete(inFlight)) return; // The process has ended in the meantime.
        try {
          resolve(effect());
        } catch (error) {
          reject(error);
        }
      };
      timer.schedule(delay, finish);
    });
  }

  runNow(operation: DiskOperation, effect: () => void, land: () => void): void {
    this.#options.onOperation?.(operation);
    if (!this.#crashed && isMutation(operation) && this.#mutations++ === this.#options.crashAfter) {
      this.#inFlight.add({ land });
      this.#stop(true);
    }
    if (this.#crashed) throw new PowerLoss(operation);
    effect();
  }

  #noAnswer<T>(operation: DiskOperation): Promise<T> {
    const hang = this.#options.afterCrash === 'hang';
    return hang ? new Promise<T>(() => undefined) : Promise.reject(new PowerLoss(operation));
  }

  get random(): Random {
    return this.#random;
  }

  get mapMode(): MapMode {
    return this.#options.map ?? 'copy';
  }

  fires(fault: DiskFaultName, rate: number, path: string): boolean {
    if (rate === 0 || !randomChance(this.#random, rate)) return false;
    this.#options.onFault?.(fault, path);
    return true;
  }

  noSpace(operation: string, path: string): never {
    this.#options.onFault?.('no-space', path);
    throw new DiskError('ENOSPC', operation, path);
  }

  reserve(bytesMore: number, operation: string, path: string): void {
    if (bytesMore > 0 && bytesMore > this.freeBytes) this.noSpace(operation, path);
  }

  resized(inode: Inode, sizeBefore: number): void {
    this.#image.resized(inode, inode.size - sizeBefore);
  }

  fileClosed(): void {
    this.#openFiles--;
  }
}

/** Longest delay of a slow disk, in milliseconds. */
const SLOW_MS_MAX = 5_000;
/** How often a stalled sync checks whether the fault has ended, in milliseconds. */
const STALL_POLL_MS = 100;

/** Typical delays of a local SSD, in milliseconds. */
export function ssdDelayMs(operation: DiskOperation, random: Random): number {
  const unit = randomInteger(random, 50, 200) / 1000;
  switch (operation.kind) {
    case 'sync':
    case 'sync-directory':
    case 'make-directory':
      return unit * (randomChance(random, 0.02) ? 40 : 2);
    case 'write':
      return operation.detail === 'sync' ? unit * (randomChance(random, 0.02) ? 40 : 2) : unit / 2;
    default:
      return unit / 2;
  }
}

function ignoreDiskError(effect: () => unknown): void {
  try {
    effect();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}
