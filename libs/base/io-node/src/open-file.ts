import { close, constants, ftruncate, open } from 'node:fs';
import { assert, DiskError, type DiskFile } from '@holdfast/io';
import { diskError, syncFailure } from './disk-errors.ts';
import type { FileState } from './file-state.ts';
import { MappedMemory } from './mapped-memory.ts';
import { readFully, readFullySync, syncData, writeFully, writeFullySync } from './positional-io.ts';
import type { SyncedWriter } from './synced-writer.ts';

/** Source of the zeros that {@link OpenFile.allocate} writes. */
const ZEROS = new Uint8Array(64 * 1024);

/**
 * A file of `FileDisk`.
 *
 * A synced write needs one trip to another thread instead of two (ADR 0014). The writer performs it, if there is one;
 * otherwise libuv's pool does, through a second descriptor opened with `O_DSYNC`. That descriptor makes only its own
 * bytes durable. So while any other change waits for a sync, the write is followed by `fdatasync` instead.
 */
export class OpenFile implements DiskFile {
  readonly path: string;
  readonly #fd: number;
  readonly #state: FileState;
  readonly #release: () => void;
  readonly #writer: SyncedWriter | undefined;
  #syncedFd: number | undefined;
  /** True when this platform cannot open a second descriptor of the same file. */
  #noSyncedFd = false;
  #operations = 0;
  #closed = false;
  #idle: (() => void) | undefined;
  #mapping: MappedMemory | undefined;

  /** @param release called when the file has been closed. */
  constructor(path: string, fd: number, state: FileState, release: () => void, writer?: SyncedWriter) {
    this.path = path;
    this.#fd = fd;
    this.#state = state;
    this.#release = release;
    this.#writer = writer;
  }

  get size(): number {
    return this.#state.size;
  }

  read(target: Uint8Array, offset: number): Promise<number> {
    return this.#run('read', offset, () => readFully(this.#fd, target, offset));
  }

  readSync(target: Uint8Array, offset: number): number {
    this.#check('read', offset);
    try {
      return readFullySync(this.#fd, target, offset);
    } catch (error) {
      throw diskError(error, 'read', this.path);
    }
  }

  write(chunks: readonly Uint8Array[], offset: number, sync: boolean): Promise<void> {
    return this.#run('write', offset, async () => {
      let end = offset;
      for (const chunk of chunks) end += chunk.length;
      if (sync && (await this.#writeSynced(chunks, end - offset, offset))) {
        this.#state.grewTo(end);
        return;
      }
      await this.#change(() => writeFully(this.#fd, chunks, offset));
      this.#state.grewTo(end);
      if (sync) await this.#sync();
    });
  }

  writeSync(bytes: Uint8Array, offset: number): void {
    this.#check('write', offset);
    // A failed write may have changed a part.
    this.#state.changed();
    try {
      writeFullySync(this.#fd, bytes, 0, bytes.length, offset);
    } catch (error) {
      throw diskError(error, 'write', this.path);
    }
    this.#state.grewTo(offset + bytes.length);
  }

  sync(): Promise<void> {
    return this.#run('sync', 0, () => this.#sync());
  }

  truncate(size: number): Promise<void> {
    return this.#run('truncate', size, async () => {
      await this.#change(() => called((done) => ftruncate(this.#fd, size, done)));
      this.#state.size = size;
    });
  }

  allocate(size: number): Promise<void> {
    return this.#run('allocate', size, async () => {
      while (this.#state.size < size) {
        const offset = this.#state.size;
        const zeros = ZEROS.subarray(0, Math.min(ZEROS.length, size - offset));
        await this.#change(() => writeFully(this.#fd, [zeros], offset));
        this.#state.grewTo(offset + zeros.length);
      }
    });
  }

  map(): Uint8Array | undefined {
    this.#check('map', 0);
    if (this.size === 0) return undefined;
    this.#mapping ??= MappedMemory.of(this.#fd, this.size);
    return this.#mapping?.bytes;
  }

  isResident(start: number, end: number): boolean {
    return !this.#closed && this.#mapping?.isResident(start, end) === true;
  }

  /** Waits for operations in flight. A second call does nothing. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#operations > 0) await new Promise<void>((resolve) => (this.#idle = resolve));
    this.#mapping?.release();
    this.#release();
    const fds = this.#syncedFd === undefined ? [this.#fd] : [this.#fd, this.#syncedFd];
    const results = await Promise.allSettled(fds.map((fd) => called((done) => close(fd, done))));
    for (const result of results)
      if (result.status === 'rejected') throw diskError(result.reason, 'close', this.path);
  }

  /** Writes and syncs in one trip. False when that is not possible now. */
  async #writeSynced(chunks: readonly Uint8Array[], bytes: number, offset: number): Promise<boolean> {
    if (this.#writer !== undefined) {
      await this.#writeByWriter(this.#writer, chunks, offset);
      return true;
    }
    if (bytes === 0 || !this.#state.clean) return false;
    const fd = this.#noSyncedFd ? undefined : (this.#syncedFd ?? (await this.#openSynced()));
    // Another call may have changed the file while the descriptor was opened.
    if (fd === undefined || !this.#state.clean) return false;
    try {
      await writeFully(fd, chunks, offset);
      return true;
    } catch (error) {
      const failure = diskError(error, 'write', this.path);
      // A part may be in the page cache only, so the next synced write must cover it.
      this.#state.changed();
      if (failure.code !== 'ENOSPC') this.#state.failure ??= failure;
      throw failure;
    }
  }

  /** The writer syncs the whole file, which covers every change that had ended when it began. */
  async #writeByWriter(writer: SyncedWriter, chunks: readonly Uint8Array[], offset: number): Promise<void> {
    const synced = this.#state.beginSync();
    this.#state.beginChange();
    try {
      await writer.write(this.#fd, chunks, offset);
      synced();
    } catch (error) {
      const failure = isFailedSync(error)
        ? syncFailure(error, this.path)
        : diskError(error, 'write', this.path);
      if (failure.code !== 'ENOSPC') this.#state.failure ??= failure;
      throw failure;
    } finally {
      this.#state.endChange();
    }
  }

  /** A second descriptor of the same file, even after a rename. Linux has a path for that. */
  async #openSynced(): Promise<number | undefined> {
    const flags = constants.O_RDWR | constants.O_DSYNC;
    const fd = await called<number>((done) => open(`/proc/self/fd/${this.#fd}`, flags, done)).catch(
      () => undefined,
    );
    if (fd === undefined) this.#noSyncedFd = true;
    else if (this.#syncedFd === undefined) this.#syncedFd = fd;
    else await called((done) => close(fd, done)); // Two first writes at the same time: one descriptor is enough.
    return this.#syncedFd;
  }

  /** Changes the file through the first descriptor. The next sync must cover the change. */
  async #change(work: () => Promise<void>): Promise<void> {
    this.#state.beginChange();
    try {
      await work();
    } finally {
      this.#state.endChange();
    }
  }

  async #sync(): Promise<void> {
    const synced = this.#state.beginSync();
    try {
      await syncData(this.#fd);
    } catch (error) {
      this.#state.failure ??= syncFailure(error, this.path);
      throw this.#state.failure;
    }
    synced();
  }

  #check(operation: string, offset: number): void {
    if (this.#closed) throw new DiskError('ECLOSED', operation, this.path);
    assert(Number.isSafeInteger(offset) && offset >= 0, 'an offset is a non-negative integer');
    if (this.#state.failure !== undefined && operation !== 'read') throw this.#state.failure;
  }

  async #run<T>(operation: string, offset: number, work: () => Promise<T>): Promise<T> {
    this.#check(operation, offset);
    this.#operations++;
    try {
      return await work();
    } catch (error) {
      throw diskError(error, operation, this.path);
    } finally {
      this.#operations--;
      if (this.#operations === 0) this.#idle?.();
    }
  }
}

function isFailedSync(error: unknown): boolean {
  return error instanceof Error && 'syscall' in error && error.syscall === 'fdatasync';
}

/** A call of `node:fs` with a callback, as a promise. */
function called<T = void>(call: (done: (error: Error | null, value?: T) => void) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    call((error, value) => (error === null ? resolve(value as T) : reject(error)));
  });
}
