import { randomBytes } from 'node:crypto';
import {
  closeSync,
  fstatSync,
  ftruncateSync,
  linkSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  statSync,
  unlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { DiskError, type DiskLock, joinPath } from '@holdfast/io';
import { getErrorCode, diskError } from './disk-errors.ts';
import { loadLibc, type Libc } from './libc.ts';
import { PRIVATE_FILE_MODE } from './private-files.ts';
import { isAlive, ownIdentity } from './process-identity.ts';

/** The lock file of a directory. `Disk.list` returns it like any other file. */
export const LOCK_FILE_NAME = 'LOCK';

const LOCK_EX_NB = 2 | 4;

/** Directories that this thread has locked. A second lock is rejected without touching the file. */
const held = new Set<string>();

/**
 * Takes the lock of a directory for this process.
 *
 * With `node:ffi` it is the kernel's `flock` on `LOCK`, which ends with the process. Without `node:ffi` it is a `LOCK`
 * file with the identity (pid, start time, boot) of a running process. Both ways write the identity and respect one of
 * a running process, so they exclude each other.
 *
 * @param libc `null` forces the way without `node:ffi`.
 * @throws DiskError `ELOCKED`, with the pid of the holder.
 */
export function lockDirectory(directory: string, libc: Libc | null | undefined = loadLibc()): DiskLock {
  let key: string;
  try {
    key = realpathSync(directory);
  } catch (error) {
    throw diskError(error, 'lock', directory);
  }
  if (held.has(key)) throw new DiskError('ELOCKED', 'lock', directory, { detail: 'in use by this process' });
  const path = joinPath(key, LOCK_FILE_NAME);
  let unlock: () => void;
  try {
    unlock =
      libc === null || libc === undefined ? lockByFile(path, directory) : lockByKernel(path, directory, libc);
  } catch (error) {
    throw diskError(error, 'lock', directory);
  }
  held.add(key);
  let released = false;
  return {
    release(): Promise<void> {
      if (!released) {
        released = true;
        held.delete(key);
        unlock();
      }
      return Promise.resolve();
    },
  };
}

function lockByKernel(path: string, directory: string, libc: Libc): () => void {
  const fd = openSync(path, 'a+', PRIVATE_FILE_MODE);
  try {
    if (libc.flock(fd, LOCK_EX_NB) !== 0) throw refused(directory, readHolder(path));
    // No process with `node:ffi` has the lock. A process without it could have it, or could just have moved this file
    // away.
    const holder = readHolder(path);
    if (holder.endsWith(' file') && isAlive(holder)) throw refused(directory, holder);
    if (statSync(path, { throwIfNoEntry: false })?.ino !== fstatSync(fd).ino)
      throw refused(directory, holder);
    writeHolder(fd);
  } catch (error) {
    closeSync(fd);
    throw error;
  }
  // The file stays: if it were removed, two processes could lock two files with this name.
  return () => {
    ftruncateSync(fd, 0);
    closeSync(fd);
  };
}

/** A full disk leaves the file empty. The lock of the kernel holds without it, against all processes with `node:ffi`. */
function writeHolder(fd: number): void {
  ftruncateSync(fd, 0);
  try {
    // Not synced: only processes of this boot read it.
    writeSync(fd, `${ownIdentity()} kernel`);
  } catch (error) {
    if (getErrorCode(error) !== 'ENOSPC' && getErrorCode(error) !== 'EDQUOT') throw error;
  }
}

function lockByFile(path: string, directory: string): () => void {
  const identity = `${ownIdentity()} file`;
  const own = `${path}.${randomBytes(8).toString('hex')}`;
  writeFileSync(own, identity, { flag: 'wx', flush: true, mode: PRIVATE_FILE_MODE });
  try {
    // `link` fails atomically when the name exists, and the name appears with its content.
    if (!tryLink(own, path)) {
      const holder = readHolder(path);
      if (isAlive(holder)) throw refused(directory, holder);
      removeStale(path, `${own}.stale`, holder, directory);
      if (!tryLink(own, path)) throw refused(directory, readHolder(path));
    }
  } finally {
    unlinkSync(own);
  }
  return () => {
    if (readHolder(path) === identity) unlinkSync(path);
  };
}

/** Moves the lock of a dead process away. If another process has taken the lock in the meantime, it gets it back. */
function removeStale(path: string, aside: string, holder: string, directory: string): void {
  try {
    renameSync(path, aside);
  } catch (error) {
    if (getErrorCode(error) === 'ENOENT') return; // Another process was faster; `link` decides.
    throw error;
  }
  const moved = readHolder(aside);
  if (moved !== holder) {
    tryLink(aside, path);
    unlinkSync(aside);
    throw refused(directory, moved);
  }
  unlinkSync(aside);
}

function tryLink(existing: string, path: string): boolean {
  try {
    linkSync(existing, path);
    return true;
  } catch (error) {
    if (getErrorCode(error) === 'EEXIST') return false;
    throw error;
  }
}

function readHolder(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (getErrorCode(error) === 'ENOENT') return '';
    throw error;
  }
}

function refused(directory: string, holder: string): DiskError {
  const pid = holder.split(' ')[0];
  return new DiskError('ELOCKED', 'lock', directory, {
    detail: pid ? `in use by process ${pid}` : 'in use by another process',
  });
}
