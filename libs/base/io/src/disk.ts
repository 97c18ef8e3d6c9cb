/**
 * Stable storage. After a power loss exactly this is left: the bytes of a file up to its last completed `sync`, and
 * directory entries (create, rename, link, remove) up to the last completed `syncDirectory` of that directory. Later
 * changes may be there, missing, or torn.
 */
export interface Disk {
  /**
   * Opens a file for reading and writing.
   * `create`: `never` fails with `ENOENT` when it is missing, `exclusive` fails with `EEXIST` when it exists.
   * `read-only` is like `never` and needs no permission to write; the caller must not write to the file.
   */
  open(path: string, create: 'never' | 'if-missing' | 'exclusive' | 'read-only'): Promise<DiskFile>;
  /** Names (not paths) in a directory, sorted by code unit. `ENOENT` when it is missing. */
  list(directory: string): Promise<readonly string[]>;
  /** Size in bytes, or undefined when there is no such file. */
  size(path: string): Promise<number | undefined>;
  /** Makes a directory and its missing parents; syncs the parent of each one made. */
  makeDirectory(path: string): Promise<void>;
  /** Replaces `to` if it exists, atomically. Durable after `syncDirectory` of both directories. */
  rename(from: string, to: string): Promise<void>;
  /** Adds a hard link: a second name for the same file. */
  link(existing: string, path: string): Promise<void>;
  remove(path: string): Promise<void>;
  syncDirectory(directory: string): Promise<void>;
  /** Size of the file system of a directory, and its free space, which other programs use as well. */
  space(directory: string): Promise<DiskSpace>;
  /** Takes the lock of a directory for this process. `ELOCKED` when another process has it. */
  lock(directory: string): Promise<DiskLock>;
}

export interface DiskSpace {
  readonly totalBytes: number;
  readonly freeBytes: number;
}

export interface DiskLock {
  release(): Promise<void>;
}

/** A file open for reading and writing at explicit offsets. No shared file position. */
export interface DiskFile {
  readonly path: string;
  /** Current size in bytes, without a call of the system. */
  readonly size: number;
  /**
   * Set where a write stores whole units of this size anew, including their bytes outside of the write: a multiple of 8,
   * at most 4,096. A log begins each append at a multiple of it, so that it never rewrites what it has synced.
   */
  readonly writeUnitBytes?: number;
  /** Fills `target` from `offset`; returns the bytes read, fewer only at the end of the file. */
  read(target: Uint8Array, offset: number): Promise<number>;
  /** {@link read} on the calling thread: about 1 us from the page cache, a device access otherwise. */
  readSync(target: Uint8Array, offset: number): number;
  /**
   * Writes the chunks one after the other from `offset`, and extends the file if necessary. The caller leaves the
   * chunks unchanged until the promise settles. With `sync`, also does what {@link sync} does, in the same trip to the
   * disk's thread, even without chunks.
   */
  write(chunks: readonly Uint8Array[], offset: number, sync: boolean): Promise<void>;
  /**
   * Writes the bytes on the calling thread: about 2 us. Afterwards the operating system has them, so they survive the
   * end of the process. Durable after the next {@link sync}, or synced `write`, that begins later.
   */
  writeSync(bytes: Uint8Array, offset: number): void;
  /** Makes bytes and size durable (`fdatasync`). After a failure the file must not be trusted any more. */
  sync(): Promise<void>;
  truncate(size: number): Promise<void>;
  /** Extends the file with zeros to at least `size` bytes, so that later writes change no metadata. */
  allocate(size: number): Promise<void>;
  /**
   * The bytes of the file as memory, read-only and valid until `close`; undefined where this is not possible. Only for
   * files that are no longer written.
   */
  map(): Uint8Array | undefined;
  /**
   * Whether `[start, end)` is in memory, so that neither the mapping nor {@link readSync} blocks the thread until the device
   * has read it. This is a prediction: the bytes are right in either case. False before the first call of {@link map}. A
   * file whose stored bytes differ from its content has no mapping, but can still know this.
   */
  isResident(start: number, end: number): boolean;
  close(): Promise<void>;
}

export type DiskErrorCode =
  | 'ENOENT'
  | 'EEXIST'
  | 'EIO'
  | 'ENOSPC'
  | 'EACCES'
  | 'EMFILE'
  | 'ELOCKED'
  | 'EINVAL'
  | 'ECLOSED';

/** Every failure of a {@link Disk}. `EIO` and unknown codes are fatal for the file that was written (ADR 0008). */
export class DiskError extends Error {
  override readonly name = 'DiskError';

  constructor(
    code: DiskErrorCode,
    operation: string,
    path: string,
    options?: { readonly cause?: unknown; readonly detail?: string },
  ) {
    super(`${code}: ${operation} ${path}${options?.detail === undefined ? '' : ` (${options.detail})`}`, {
      cause: options?.cause,
    });
    this.code = code;
    this.operation = operation;
    this.path = path;
  }

  readonly code: DiskErrorCode;
  readonly operation: string;
  readonly path: string;
}

/** Whether the disk was full: the only failure after which a retry can succeed. */
export function isDiskFull(error: unknown): error is DiskError {
  return error instanceof DiskError && error.code === 'ENOSPC';
}

/** Joins path parts with `/`. */
export function joinPath(...parts: readonly string[]): string {
  return parts.join('/');
}

/** The directory part of a path. */
export function parentDirectory(path: string): string {
  const slash = path.lastIndexOf('/');
  return slash <= 0 ? (slash === 0 ? '/' : '.') : path.slice(0, slash);
}

/** Reads a whole file. `ENOENT` when it is missing. */
export async function readWholeFile(disk: Disk, path: string): Promise<Uint8Array> {
  const file = await disk.open(path, 'never');
  try {
    const bytes = new Uint8Array(file.size);
    const read = await file.read(bytes, 0);
    return read === bytes.length ? bytes : bytes.slice(0, read);
  } finally {
    await file.close();
  }
}

/**
 * Replaces a file atomically: after a crash it has the old bytes or the new ones. Writes a file beside it, syncs,
 * renames, and syncs the directory.
 */
export async function replaceFile(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const temporary = `${path}.tmp`;
  const file = await disk.open(temporary, 'if-missing');
  try {
    try {
      await file.truncate(0);
      await file.write([bytes], 0, true);
    } finally {
      await file.close();
    }
  } catch (error) {
    // The incomplete file would keep the last free space.
    if (isDiskFull(error)) await disk.remove(temporary).catch(() => undefined);
    throw error;
  }
  await disk.rename(temporary, path);
  await disk.syncDirectory(parentDirectory(path));
}
