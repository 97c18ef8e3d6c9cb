import { type Disk, DiskError, joinPath } from '@holdfast/io';

export const RESERVE_NAME = 'RESERVE';
/** Bytes that are filled and synced at a time. */
const PIECE_BYTES = 1024 * 1024;

/** Deletes the reserve of a tree that is not open. False when there is none. @throws DiskError */
export async function removeReserve(disk: Disk, directory: string): Promise<boolean> {
  try {
    await disk.remove(joinPath(directory, RESERVE_NAME));
    return true;
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return false;
    throw error;
  }
}

/**
 * A file of zeros that is deleted when the disk is full, so that a flush and a compaction can finish: the flush allows
 * log segments to be dropped, and the compaction turns deletions into free space. It is created again, completely or
 * not at all, when it leaves as much space as it takes.
 */
export class DiskReserve {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #path: string;
  readonly #wantedBytes: () => number;
  /** Of the complete file; 0 while there is none. */
  #bytes = 0;
  #busy: Promise<unknown> = Promise.resolve();
  #isFilling = false;
  #isClosed = false;

  /** @param wantedBytes 0: no reserve. The file grows with it. */
  constructor(disk: Disk, directory: string, wantedBytes: () => number) {
    this.#disk = disk;
    this.#directory = directory;
    this.#path = joinPath(directory, RESERVE_NAME);
    this.#wantedBytes = wantedBytes;
  }

  /** Creates the file in the background if it is missing or too small. */
  fill(): void {
    const bytes = this.#wantedBytes();
    if (bytes <= this.#bytes || this.#isFilling || this.#isClosed) return;
    this.#isFilling = true;
    this.#busy = this.#fill(bytes).finally(() => (this.#isFilling = false));
  }

  /** Deletes the file. False when there was none. */
  async release(): Promise<boolean> {
    await this.#busy;
    if (this.#bytes === 0) return false;
    this.#bytes = 0;
    await this.#disk.remove(this.#path);
    return true;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#busy;
  }

  /** After any failure there is no reserve. Other users of the disk get the error themselves. */
  async #fill(bytes: number): Promise<void> {
    try {
      // Otherwise it would take the space that its deletion has just made. One from an earlier process is kept.
      const hasSpace = await this.#disk.space(this.#directory).then(
        ({ freeBytes }) => freeBytes >= 2 * bytes,
        // Some file systems do not report their free space.
        () => true,
      );
      if (!hasSpace && this.#bytes > 0) return;
      const file = await this.#disk.open(this.#path, hasSpace ? 'if-missing' : 'never');
      try {
        for (let size = file.size; size < bytes && !this.#isClosed;) {
          size = Math.min(bytes, size + PIECE_BYTES);
          await file.allocate(size);
          await file.sync();
        }
        if (file.size >= bytes) this.#bytes = file.size;
      } finally {
        await file.close();
      }
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#bytes = 0;
      await this.#disk.remove(this.#path).catch(() => undefined);
    }
  }
}
