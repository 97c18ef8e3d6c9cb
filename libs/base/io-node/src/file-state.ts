import type { DiskError } from '@holdfast/io';

/**
 * What all handles of one file share: its size, and whether a change waits for a sync.
 *
 * A newly opened file counts as changed: a process that was killed may have left unsynced bytes in the page cache, and
 * recovery relies on them.
 */
export class FileState {
  size: number;
  /** The first failed sync. Since then the page cache and the disk may differ. */
  failure: DiskError | undefined;
  #changes = 1;
  #changesInFlight = 0;
  #changesSynced = 0;

  constructor(size: number) {
    this.size = size;
  }

  /** True when a sync would have nothing to do. */
  get clean(): boolean {
    return this.#changes === this.#changesSynced;
  }

  beginChange(): void {
    this.#changes++;
    this.#changesInFlight++;
  }

  endChange(): void {
    this.#changesInFlight--;
  }

  /** Records a change that has ended, or may have happened in part. */
  changed(): void {
    this.#changes++;
  }

  grewTo(end: number): void {
    if (end > this.size) this.size = end;
  }

  /**
   * Call this when a sync begins, and the returned function when it has succeeded. Changes in flight at that time are
   * not covered.
   */
  beginSync(): () => void {
    const covered = this.#changesInFlight === 0 ? this.#changes : this.#changesSynced;
    return () => {
      if (covered > this.#changesSynced) this.#changesSynced = covered;
    };
  }
}

/** The states of the open files, by device and inode. */
export class FileStates {
  readonly #states = new Map<string, { readonly state: FileState; handles: number }>();

  /** The state of a file, and the function that its handle must call when it is closed. */
  acquire(key: string, size: number): { readonly state: FileState; readonly release: () => void } {
    let entry = this.#states.get(key);
    if (entry === undefined) {
      entry = { state: new FileState(size), handles: 0 };
      this.#states.set(key, entry);
    }
    entry.handles++;
    const { state } = entry;
    return {
      state,
      release: () => {
        if (--entry.handles === 0) this.#states.delete(key);
      },
    };
  }
}
