import { type Disk, DiskError, joinPath } from '@holdfast/io';

/** The subdirectory of a data directory for files of snapshot transfers. */
export const SCRATCH_DIRECTORY = 'snapshots';

/** Removes files of an earlier process. @throws DiskError */
export async function clearScratch(disk: Disk, directory: string): Promise<void> {
  const scratch = new ScratchDirectories(disk);
  await disk.makeDirectory(directory);
  for (const name of await disk.list(directory)) await scratch.discard(joinPath(directory, name));
}

/** Directories for temporary files, which are removed as soon as possible. */
export class ScratchDirectories {
  readonly #disk: Disk;
  readonly #discarding = new Map<string, Promise<void>>();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Creates or clears a directory for new files. */
  async take(directory: string): Promise<void> {
    await this.#discarding.get(directory);
    await this.#clear(directory);
  }

  /** Removes the files of the directory. Files that cannot be removed now are removed by the next `take`. */
  discard(directory: string): Promise<void> {
    const before = this.#discarding.get(directory) ?? Promise.resolve();
    const discarded = before
      .then(() => this.#clear(directory))
      .catch((error: unknown) => {
        if (!(error instanceof DiskError)) throw error;
      })
      .finally(() => {
        if (this.#discarding.get(directory) === discarded) this.#discarding.delete(directory);
      });
    this.#discarding.set(directory, discarded);
    return discarded;
  }

  /** Resolves when no removal is in progress. */
  async idle(): Promise<void> {
    await Promise.all(this.#discarding.values());
  }

  async #clear(directory: string): Promise<void> {
    await this.#disk.makeDirectory(directory);
    for (const name of await this.#disk.list(directory)) {
      try {
        await this.#disk.remove(joinPath(directory, name));
      } catch (error) {
        if (!(error instanceof DiskError) || error.code !== 'ENOENT') throw error;
      }
    }
  }
}
