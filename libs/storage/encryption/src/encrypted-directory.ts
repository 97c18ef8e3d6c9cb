import {
  asError,
  assert,
  type Clock,
  type Disk,
  DiskError,
  type DiskFile,
  type DiskLock,
  parentDirectory,
  Slots,
} from '@holdfast/io';
import { EncryptedDisk, type OpenMode } from './encrypted-disk.ts';
import { readHeader, rewrapHeader } from './file-header.ts';
import type { MasterKeys } from './master-keys.ts';
import { COPY_SUFFIX, type OutdatedFile, scanFiles } from './outdated-files.ts';
import { PlaintextFile } from './plaintext-file.ts';
import { CONTENT_BYTES, storedSize } from './sector-layout.ts';

/** Bytes that are copied at a time: whole sectors, and little enough not to delay the other work of the thread. */
const PIECE_BYTES = 512 * CONTENT_BYTES;
/** A copy is synced after this many pieces, because one large sync would delay those of the log. */
const PIECES_PER_SYNC = 16;
/** Wait before files that have failed are tried again, in milliseconds. */
const RETRY_MS = 10_000;

export interface EncryptedDirectoryOptions {
  readonly disk: Disk;
  readonly keys: MasterKeys;
  readonly clock: Pick<Clock, 'schedule'>;
  readonly directory: string;
  /** The files and directories in it that are encrypted, in the order of their conversion. All others are left alone. */
  readonly entries: readonly string[];
  /** Whether a file is never written again once it is complete, so that it can be converted while it is in use. */
  readonly isImmutable: (path: string) => boolean;
  /** Limit for the conversion in the background. 0: none. */
  readonly bytesPerSecond: number;
}

/** What is left to do until all files are encrypted under the active master key. */
export interface EncryptionStatus {
  /** Id of the active master key. */
  readonly activeKey: string;
  /** Ids of the other master keys that files still need. Keys that are not listed can be removed. */
  readonly oldKeys: readonly string[];
  /** Files whose data key is not wrapped by the active key yet. */
  readonly oldKeyFiles: number;
  readonly plaintextFiles: number;
  readonly plaintextBytes: number;
  /** The latest failure, while the files that have failed are tried again. */
  readonly error?: string;
}

/**
 * An {@link EncryptedDisk} that also converts the existing files of one directory: it replaces plaintext files by encrypted
 * copies, and wraps the data keys of the others with the active master key.
 *
 * `lock` of the directory first checks that the keys open every file, and then converts the files that can still change.
 * {@link EncryptedDirectory.convert} does the immutable ones while they are in use. Every step is atomic, and the next `lock`
 * finds what is left, so there is no record of the progress.
 *
 * Invariant: every outdated file has an entry in `#outdated`. New files are never outdated, whichever thread creates them, so
 * it is sufficient that all links, renames and removals of existing files pass through this object.
 */
export class EncryptedDirectory extends EncryptedDisk {
  readonly #options: EncryptedDirectoryOptions;
  #outdated = new Map<string, OutdatedFile>();
  readonly #handles = new Set<PlaintextFile>();
  /** Serializes the operations on the names of outdated files. */
  readonly #nameMutex = new Slots(1);
  #converting: Promise<void> | undefined;
  #isLocked = false;
  #endPause: (() => void) | undefined;
  #error: string | undefined;

  constructor(options: EncryptedDirectoryOptions) {
    super(options.disk, options.keys);
    this.#options = options;
  }

  /** Valid once the directory is locked. */
  get status(): EncryptionStatus {
    const activeKey = this.#options.keys.activeId;
    const oldKeys = new Set<string>();
    let [oldKeyFiles, plaintextFiles, plaintextBytes] = [0, 0, 0];
    for (const file of this.#outdated.values()) {
      if (file.kind === 'plaintext') {
        plaintextFiles++;
        plaintextBytes += file.bytes;
      } else {
        oldKeyFiles++;
        for (const id of file.keyIds) if (id !== activeKey) oldKeys.add(id);
      }
    }
    const error = this.#error === undefined ? {} : { error: this.#error };
    return { activeKey, oldKeys: [...oldKeys], oldKeyFiles, plaintextFiles, plaintextBytes, ...error };
  }

  /**
   * Releasing the lock of the directory ends {@link convert}.
   * @throws EncryptionKeyError when a file needs another key, and DiskError `ENOSPC` when the files that are converted at once
   * do not fit: no file has been changed then
   */
  override async lock(directory: string): Promise<DiskLock> {
    const lock = await super.lock(directory);
    if (directory !== this.#options.directory) return lock;
    const release = async (): Promise<void> => {
      this.#isLocked = false;
      this.#endPause?.();
      await this.#converting;
      await lock.release();
    };
    this.#isLocked = true;
    try {
      await this.#prepare();
    } catch (error) {
      await release();
      throw error;
    }
    return { release };
  }

  /** Converts the remaining files. Resolves when none is left, or when the lock is released. Never rejects. */
  convert(): Promise<void> {
    assert(this.#isLocked, 'a directory is converted under its lock');
    this.#converting ??= this.#convertAll();
    return this.#converting;
  }

  override open(path: string, create: OpenMode): Promise<DiskFile> {
    if (!this.#outdated.has(path)) return super.open(path, create);
    return this.#nameMutex.run(async () => {
      const file = await super.open(path, create);
      if (file instanceof PlaintextFile) {
        this.#handles.add(file);
        file.onClose = () => this.#handles.delete(file);
      }
      return file;
    });
  }

  override link(existing: string, path: string): Promise<void> {
    if (!this.#outdated.has(existing)) return super.link(existing, path);
    return this.#nameMutex.run(async () => {
      const file = this.#outdated.get(existing);
      await super.link(existing, path);
      if (file !== undefined) this.#outdated.set(path, { ...file });
    });
  }

  override rename(from: string, to: string): Promise<void> {
    if (!this.#outdated.has(from) && !this.#outdated.has(to)) return super.rename(from, to);
    const detail = 'an immutable file keeps its name until it is converted';
    return Promise.reject(new DiskError('EINVAL', 'rename', from, { detail }));
  }

  override remove(path: string): Promise<void> {
    if (!this.#outdated.has(path)) return super.remove(path);
    return this.#nameMutex.run(async () => {
      await super.remove(path);
      // Their content stays that of the removed file, also when another one gets its name.
      for (const handle of this.#handles) if (handle.path === path) this.#handles.delete(handle);
      // The file counts until a power loss cannot bring it back.
      await this.syncDirectory(parentDirectory(path));
      this.#outdated.delete(path);
    });
  }

  async #prepare(): Promise<void> {
    const { disk, keys, directory, entries, isImmutable } = this.#options;
    const { outdated, copies, directories } = await scanFiles(disk, keys, directory, entries);
    for (const path of copies) await disk.remove(path);
    // An outdated file that the previous process has removed or replaced must not return after a power loss.
    for (const path of directories) await disk.syncDirectory(path);
    this.#outdated = outdated;
    const mutable = [...outdated].filter(([path]) => !isImmutable(path));
    await this.#demandSpace(mutable.flatMap(([, file]) => (file.kind === 'plaintext' ? [file.bytes] : [])));
    for (const [path, file] of mutable) await this.#convert(path, file, 0);
  }

  /** After the first conversion, the directory needs its key. One that cannot be completed must therefore not begin. */
  async #demandSpace(plaintextSizes: readonly number[]): Promise<void> {
    if (plaintextSizes.length === 0) return;
    const { disk, directory } = this.#options;
    // All files grow, and one at a time exists twice.
    const growth = plaintextSizes.reduce((sum, bytes) => sum + storedSize(bytes) - bytes, 0);
    const needed = growth + plaintextSizes.reduce((x, y) => Math.max(x, y));
    const { freeBytes } = await disk.space(directory);
    if (freeBytes >= needed) return;
    const detail = `encrypting the log needs ${needed} free bytes, and there are ${freeBytes}`;
    throw new DiskError('ENOSPC', 'encrypt', directory, { detail });
  }

  async #convertAll(): Promise<void> {
    while (this.#outdated.size > 0 && this.#isLocked) {
      let hasFailed = false;
      for (const [path, file] of this.#outdated) {
        if (!this.#isLocked) return;
        try {
          await this.#convert(path, file, this.#options.bytesPerSecond);
        } catch (error) {
          // A file that was removed meanwhile needs nothing.
          if (!(await this.#nameMutex.run(() => Promise.resolve(this.#outdated.has(path))))) continue;
          this.#error = asError(error).message;
          hasFailed = true;
        }
      }
      if (hasFailed) await this.#pause(RETRY_MS);
    }
    if (this.#outdated.size === 0) this.#error = undefined;
  }

  #convert(path: string, file: OutdatedFile, bytesPerSecond: number): Promise<void> {
    return file.kind === 'header'
      ? this.#nameMutex.run(() => this.#rewrap(path))
      : this.#encrypt(path, file, bytesPerSecond);
  }

  async #rewrap(path: string): Promise<void> {
    const { disk, keys } = this.#options;
    if (!this.#outdated.has(path)) return;
    const file = await disk.open(path, 'never');
    try {
      const header = await readHeader(file, keys);
      if (header === undefined) throw new DiskError('EIO', 'read', path, { detail: 'the header is damaged' });
      await rewrapHeader(file, keys, header);
    } finally {
      await file.close();
    }
    this.#outdated.delete(path);
  }

  async #encrypt(path: string, file: OutdatedFile, bytesPerSecond: number): Promise<void> {
    const copy = path + COPY_SUFFIX;
    try {
      if (await this.#copy(path, copy, bytesPerSecond))
        await this.#nameMutex.run(() => this.#replace(path, file, copy));
    } finally {
      // It is missing after a success. If it stays, the next attempt overwrites it.
      await super.remove(copy).catch(() => undefined);
    }
  }

  /** Writes a durable, encrypted copy. False when that is no longer wanted. */
  async #copy(path: string, copyPath: string, bytesPerSecond: number): Promise<boolean> {
    const original = await super.open(path, 'read-only');
    try {
      const copy = await super.open(copyPath, 'if-missing');
      try {
        await copy.truncate(0);
        const piece = new Uint8Array(Math.min(PIECE_BYTES, original.size));
        for (let count = 1; copy.size < original.size; count++) {
          if (!this.#isLocked || !this.#outdated.has(path)) return false;
          const bytes = await original.read(piece, copy.size);
          if (bytes === 0) throw new DiskError('EIO', 'read', path, { detail: 'the file is cut off' });
          await copy.write([piece.subarray(0, bytes)], copy.size, false);
          if (count % PIECES_PER_SYNC === 0) await copy.sync();
          if (bytesPerSecond > 0) await this.#pause((1000 * bytes) / bytesPerSecond);
        }
        await copy.sync();
        return true;
      } finally {
        await copy.close();
      }
    } finally {
      await original.close();
    }
  }

  async #replace(path: string, file: OutdatedFile, copy: string): Promise<void> {
    // The file can have been removed, and its name can belong to another one by now.
    if (this.#outdated.get(path) !== file) return;
    await super.rename(copy, path);
    await this.syncDirectory(parentDirectory(path));
    for (const handle of this.#handles) {
      if (handle.path !== path) continue;
      await handle.switchTo(await super.open(path, 'read-only'));
      this.#handles.delete(handle);
    }
    this.#outdated.delete(path);
  }

  #pause(delayMs: number): Promise<void> {
    if (!this.#isLocked) return Promise.resolve();
    return new Promise((resolve) => {
      const cancel = this.#options.clock.schedule(delayMs, resolve);
      this.#endPause = () => {
        cancel();
        resolve();
      };
    });
  }
}
