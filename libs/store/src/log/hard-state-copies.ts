import {
  assert,
  type Disk,
  type DiskFile,
  isDiskFull,
  joinPath,
  type Kernels,
  type RangeId,
  readWholeFile,
} from '@holdfast/io';
import { BrokenError } from '@holdfast/lsm';
import {
  type CopyNumber,
  decodeHardStates,
  encodeHardStates,
  type HardStateCopy,
  type Promised,
} from './hard-state-format.ts';

const NUMBERS: readonly [CopyNumber, CopyNumber] = [1, 2];
const NOTHING: Promised = { term: 0, vote: 0 };

/**
 * `absent`: the directory is new, or from a version without copies. `readable`: at least one copy is intact, and has
 * every vote that was ever sent. `unreadable`: none is.
 */
type CopiesState = 'absent' | 'readable' | 'unreadable';

/**
 * A second copy of the terms and votes of all groups, outside of the log: two files with equal content, written one
 * after the other when a term or vote changes.
 *
 * A vote is sent only after both files are synced, and a file is not written before the other one is complete. A crash
 * therefore damages at most one of them, and the other has every vote that any node has received, even if the end of
 * the log is lost.
 */
export class HardStateCopies {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #kernels: Kernels;
  readonly state: CopiesState;
  readonly #groups: Map<RangeId, Promised>;
  #sequence: number;
  /** The copy that may be damaged or older is written first. */
  #order: readonly CopyNumber[];
  #files: ReadonlyMap<CopyNumber, DiskFile> = new Map();
  /** There are changes that no write has included yet. */
  #dirty = false;
  #waiting: ((error: Error | undefined) => void)[] = [];
  #writing: Promise<void> | undefined;
  #failure: Error | undefined;
  /** Continues a write that waits for disk space. File systems with copy-on-write need some for every write. */
  #retry: (() => void) | undefined;
  #closed = false;

  /** Reads the files and changes nothing. */
  static async read(disk: Disk, directory: string, kernels: Kernels): Promise<HardStateCopies> {
    await disk.makeDirectory(directory);
    const found: (HardStateCopy | undefined)[] = [];
    let files = 0;
    for (const copy of NUMBERS) {
      const path = joinPath(directory, fileName(copy));
      const exists = (await disk.size(path)) !== undefined;
      if (exists) files++;
      found.push(exists ? decodeHardStates(kernels, copy, await readWholeFile(disk, path)) : undefined);
    }
    return new HardStateCopies(disk, directory, kernels, found, files > 0);
  }

  private constructor(
    disk: Disk,
    directory: string,
    kernels: Kernels,
    [first, second]: readonly (HardStateCopy | undefined)[],
    exist: boolean,
  ) {
    this.#disk = disk;
    this.#directory = directory;
    this.#kernels = kernels;
    const firstIsNewer = (first?.sequence ?? -1) > (second?.sequence ?? -1);
    const newest = firstIsNewer ? first : second;
    this.#order = firstIsNewer ? [2, 1] : NUMBERS;
    this.#groups = new Map(newest?.groups);
    this.#sequence = newest?.sequence ?? 0;
    this.state = newest !== undefined ? 'readable' : exist ? 'unreadable' : 'absent';
  }

  /** Terms and votes according to the copies. */
  get groups(): ReadonlyMap<RangeId, Promised> {
    return this.#groups;
  }

  /** A write waits for disk space. */
  get isShort(): boolean {
    return this.#retry !== undefined;
  }

  /** Retries a write that waits for disk space. */
  makeRoom(): void {
    this.#retry?.();
  }

  /** All changes are durable. */
  get settled(): boolean {
    return !this.#dirty && this.#writing === undefined && this.#failure === undefined;
  }

  /**
   * Writes both copies again, including all changes since they were read. Afterwards both are intact on the disk and
   * not only in the page cache. Called once, before the first `commit`.
   */
  async rewrite(): Promise<void> {
    assert(this.#files.size === 0, 'copies are rewritten once');
    const files = new Map<CopyNumber, DiskFile>();
    this.#files = files;
    for (const copy of NUMBERS) {
      files.set(copy, await this.#disk.open(joinPath(this.#directory, fileName(copy)), 'if-missing'));
    }
    await this.#disk.syncDirectory(this.#directory);
    await this.#write((file, bytes) => file.write([bytes], 0, true));
    this.#order = NUMBERS;
  }

  /** Records the term and vote of a group; durable with the next `commit`. */
  note(group: RangeId, { term, vote }: Promised): void {
    const known = this.#groups.get(group) ?? NOTHING;
    if (known.term === term && known.vote === vote) return;
    assert(term > known.term || (term === known.term && known.vote === 0), 'a promise is never taken back');
    this.#groups.set(group, { term, vote });
    this.#dirty = true;
  }

  /** Calls back when all recorded changes are durable in both copies. A failure is final (ADR 0008). */
  commit(done: (error: Error | undefined) => void): void {
    if (this.#failure !== undefined || this.settled) {
      done(this.#failure);
      return;
    }
    this.#waiting.push(done);
    // Deferred, to include further changes of this turn.
    this.#writing ??= Promise.resolve().then(() => this.#serve());
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#retry?.();
    await this.#writing;
    for (const file of this.#files.values()) await file.close();
  }

  async #serve(): Promise<void> {
    try {
      while (this.#waiting.length > 0) {
        const served = this.#waiting;
        this.#waiting = [];
        try {
          if (this.#dirty) await this.#write((file, bytes) => this.#writeWithSpace(file, bytes));
        } catch (error) {
          this.#waiting.unshift(...served);
          throw error;
        }
        for (const done of served) done(undefined);
      }
    } catch (error) {
      this.#failure = new BrokenError('the copy of the hard states', error);
      for (const done of this.#waiting.splice(0)) done(this.#failure);
    }
    this.#writing = undefined;
  }

  async #write(write: (file: DiskFile, bytes: Uint8Array) => Promise<void>): Promise<void> {
    this.#dirty = false;
    const content = { sequence: ++this.#sequence, groups: new Map(this.#groups) };
    for (const copy of this.#order) {
      const file = this.#files.get(copy);
      assert(file !== undefined, 'copies are rewritten before they are committed to');
      await write(file, encodeHardStates(this.#kernels, copy, content));
    }
  }

  async #writeWithSpace(file: DiskFile, bytes: Uint8Array): Promise<void> {
    for (;;) {
      try {
        await file.write([bytes], 0, true);
        return;
      } catch (error) {
        if (!isDiskFull(error) || this.#closed) throw error;
        await new Promise<void>((resolve) => (this.#retry = resolve));
        this.#retry = undefined;
      }
    }
  }
}

/** The later of two states of a group: terms increase, and each has at most one vote. */
export function laterPromise(a: Promised, b: Promised): Promised {
  if (a.term !== b.term) return a.term > b.term ? a : b;
  assert(a.vote === 0 || b.vote === 0 || a.vote === b.vote, 'one vote in a term');
  return a.vote === 0 ? b : a;
}

function fileName(copy: CopyNumber): string {
  return `${copy}.votes`;
}
