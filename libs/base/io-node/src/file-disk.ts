import { closeSync, constants, fstatSync, fsync, open as openFd } from 'node:fs';
import { link, mkdir, readdir, rename, stat, statfs, unlink } from 'node:fs/promises';
import { promisify } from 'node:util';
import {
  type Disk,
  DiskError,
  type DiskFile,
  type DiskLock,
  type DiskSpace,
  parentDirectory,
} from '@holdfast/io';
import { lockDirectory } from './directory-lock.ts';
import { getErrorCode, diskError, translated } from './disk-errors.ts';
import { FileStates } from './file-state.ts';
import { OpenFile } from './open-file.ts';
import { PRIVATE_DIRECTORY_MODE, PRIVATE_FILE_MODE } from './private-files.ts';
import type { SyncedWriter } from './synced-writer.ts';

const openDescriptor = promisify(openFd);
const syncDescriptor = promisify(fsync);

const FLAGS = {
  'read-only': constants.O_RDONLY,
  never: constants.O_RDWR,
  'if-missing': constants.O_RDWR | constants.O_CREAT,
  exclusive: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
} as const;

/**
 * The file system of the machine. Relative paths start at the working directory. Files and directories are readable for
 * the user of the process only; missing parents get the usual mode. A file that is being written belongs to one
 * `FileDisk`, and so to one thread.
 */
export class FileDisk implements Disk {
  readonly #states = new FileStates();
  readonly #writer: SyncedWriter | undefined;

  /**
   * @param writer performs every `write(.., sync = true)`, if given: log records, hard states and manifest edits.
   * Tables are written without `sync` and synced by libuv's pool.
   */
  constructor(writer?: SyncedWriter) {
    this.#writer = writer;
  }

  async open(path: string, create: 'never' | 'if-missing' | 'exclusive' | 'read-only'): Promise<DiskFile> {
    const fd = await translated('open', path, openDescriptor(path, FLAGS[create], PRIVATE_FILE_MODE));
    try {
      // The inode of an open file is in memory, so this needs no trip to another thread.
      const stats = fstatSync(fd);
      if (!stats.isFile()) throw new DiskError('EINVAL', 'open', path, { detail: 'not a regular file' });
      const { state, release } = this.#states.acquire(`${stats.dev}:${stats.ino}`, stats.size);
      return new OpenFile(path, fd, state, release, this.#writer);
    } catch (error) {
      closeSync(fd);
      throw diskError(error, 'open', path);
    }
  }

  async list(directory: string): Promise<readonly string[]> {
    return (await translated('list', directory, readdir(directory))).sort();
  }

  async size(path: string): Promise<number | undefined> {
    try {
      return (await stat(path)).size;
    } catch (error) {
      if (getErrorCode(error) === 'ENOENT') return undefined;
      throw diskError(error, 'size', path);
    }
  }

  makeDirectory(path: string): Promise<void> {
    return this.#makeDirectory(path, PRIVATE_DIRECTORY_MODE);
  }

  /** @param hasParent some file systems, such as `/proc`, report `ENOENT` for an existing parent */
  async #makeDirectory(path: string, mode: number, hasParent = false): Promise<void> {
    try {
      await mkdir(path, mode);
    } catch (error) {
      if (getErrorCode(error) === 'EEXIST' && (await isDirectory(path))) return;
      const parent = parentDirectory(path);
      if (getErrorCode(error) !== 'ENOENT' || parent === path || hasParent)
        throw diskError(error, 'make-directory', path);
      await this.#makeDirectory(parent, 0o777);
      return this.#makeDirectory(path, mode, true);
    }
    await this.syncDirectory(parentDirectory(path));
  }

  rename(from: string, to: string): Promise<void> {
    return translated('rename', from, rename(from, to));
  }

  link(existing: string, path: string): Promise<void> {
    return translated('link', path, link(existing, path));
  }

  remove(path: string): Promise<void> {
    return translated('remove', path, unlink(path));
  }

  async syncDirectory(directory: string): Promise<void> {
    const flags = constants.O_RDONLY | constants.O_DIRECTORY;
    const fd = await translated('sync-directory', directory, openDescriptor(directory, flags));
    try {
      await translated('sync-directory', directory, syncDescriptor(fd));
    } finally {
      // Closing a directory writes nothing.
      closeSync(fd);
    }
  }

  async space(directory: string): Promise<DiskSpace> {
    const { bsize, blocks, bavail } = await translated('space', directory, statfs(directory));
    // Some user-space file systems do not report their size.
    if (blocks === 0) return { totalBytes: Number.MAX_SAFE_INTEGER, freeBytes: Number.MAX_SAFE_INTEGER };
    return { totalBytes: blocks * bsize, freeBytes: bavail * bsize };
  }

  async lock(directory: string): Promise<DiskLock> {
    return lockDirectory(directory);
  }
}

async function isDirectory(path: string): Promise<boolean> {
  return (await translated('make-directory', path, stat(path))).isDirectory();
}
