import { type Disk, isDiskFull, type DiskFile, joinPath, type Kernels } from '@holdfast/io';
import { ClosedError } from '../errors.ts';
import { encodeSegmentHeader, segmentName } from './log-format.ts';

/** Files that are kept for reuse. Writes into allocated space need no metadata change at the sync. */
const SPARES_MAX = 4;
/** Bytes of a spare that are filled and synced at a time. */
const PREPARE_BYTES = 512 * 1024;

/**
 * The files of a log: segments in use, and spares that become segments by a rename.
 *
 * A spare is complete (full size, on disk) before it is needed, so starting a segment costs one small write and one
 * directory sync.
 */
export class SegmentFiles {
  readonly #place: SegmentPlace;
  /** Complete spares, used in order. */
  readonly #spares: Spare[] = [];
  #sparesMax = SPARES_MAX;
  #nextSpare = 1;
  #firstSegment: number;
  #preparing: Promise<void> | undefined;
  #dropping: Promise<void> = Promise.resolve();
  /** The last attempt to make a spare failed because the disk was full. */
  #isShort = false;
  /** No segment may be dropped any more. */
  #isKept = false;
  #closed = false;

  static async open(place: SegmentPlace): Promise<SegmentFiles> {
    const { disk, directory } = place;
    // A spare from before a restart may be incomplete, so only its name is reused.
    for (const name of await disk.list(directory)) {
      if (spareNumber(name) !== undefined) await disk.remove(joinPath(directory, name));
    }
    return new SegmentFiles(place);
  }

  private constructor(place: SegmentPlace) {
    this.#place = place;
    this.#firstSegment = place.firstSegment;
  }

  /** The oldest segment on disk. */
  get firstSegment(): number {
    return this.#firstSegment;
  }

  /** Sizes of the next segments that are already on disk, in order. */
  get ready(): readonly number[] {
    return this.#spares.map(({ bytes }) => bytes);
  }

  /** Bytes of all files. */
  get spareBytes(): number {
    return this.#spares.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** There is no space for the segment after the current one, according to the last attempt. */
  get isShort(): boolean {
    return this.#isShort && this.#spares.length === 0;
  }

  /**
   * Allocates the next segment with at least this many bytes.
   * @throws DiskError
   */
  async reserve(bytes: number): Promise<void> {
    await this.#preparing;
    const [spare] = this.#spares;
    if (spare === undefined) await this.#prepare(bytes);
    else if (spare.bytes < bytes) await this.#extend(spare, bytes);
  }

  /** The file of segment `segment` with `bytes` of allocated space; durable when this resolves. */
  async begin(segment: number, bytes: number): Promise<DiskFile> {
    await this.reserve(bytes);
    const { disk, directory, kernels } = this.#place;
    const spare = joinPath(directory, this.#spares[0]!.name);
    const path = joinPath(directory, segmentName(segment));
    const draft = await disk.open(spare, 'never');
    try {
      await draft.write([encodeSegmentHeader(kernels, segment)], 0, true);
    } finally {
      await draft.close();
    }
    await disk.rename(spare, path);
    this.#spares.shift();
    await disk.syncDirectory(directory);
    const file = await disk.open(path, 'never');
    if (!this.#place.isGrowing) this.prepareNext();
    return file;
  }

  /** Drops every segment before `end`, oldest first, so that recovery never finds a gap. */
  dropBefore(end: number): Promise<void> {
    const dropped = this.#dropping.then(() => this.#dropBefore(end));
    this.#dropping = dropped.catch(() => undefined);
    return dropped;
  }

  /** Removes all spares but the next one. */
  releaseSpares(): void {
    if (this.#spares.length < 2 || this.#closed) return;
    const unused = this.#spares.splice(1);
    const { disk, directory } = this.#place;
    this.#dropping = this.#dropping
      .then(() => Promise.all(unused.map(({ name }) => disk.remove(joinPath(directory, name)))))
      // Remaining files are removed at the next opening.
      .then(ignored, ignored);
  }

  /** Removes all spares. Segments that are dropped from now on are removed as well. */
  async removeSpares(): Promise<void> {
    this.#sparesMax = 0;
    await this.#dropping;
    await this.#preparing;
    const { disk, directory } = this.#place;
    for (const { name } of this.#spares.splice(0)) await disk.remove(joinPath(directory, name));
  }

  /** Stops dropping segments: the log is broken, and its content may be the only copy. */
  keepAll(): void {
    this.#isKept = true;
  }

  async #dropBefore(end: number): Promise<void> {
    while (this.#firstSegment < end && !this.#isKept) await this.#retire(this.#firstSegment++);
  }

  /** The segment is no longer needed: its file becomes a spare or is removed. */
  async #retire(segment: number): Promise<void> {
    const { disk, directory, segmentBytes } = this.#place;
    const path = joinPath(directory, segmentName(segment));
    if (this.#spares.length >= this.#sparesMax || (await disk.size(path)) !== segmentBytes) {
      await disk.remove(path);
    } else {
      const spare = this.#spareName();
      await disk.rename(path, joinPath(directory, spare));
      this.#spares.push({ name: spare, bytes: segmentBytes });
    }
    await disk.syncDirectory(directory);
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#dropping;
    await this.#preparing;
  }

  /** Prepares the spare for the next segment in the background. */
  prepareNext(bytes = this.#place.segmentBytes): void {
    if (this.#closed || this.#spares.length > 0 || this.#preparing !== undefined) return;
    // An error is not lost: `begin` gets it again when it prepares the file itself.
    this.#preparing = this.#prepare(bytes).then(
      () => this.#prepared(undefined),
      (error: unknown) => this.#prepared(error),
    );
  }

  #prepared(error: unknown): void {
    this.#preparing = undefined;
    this.#isShort = isDiskFull(error);
  }

  async #prepare(bytes: number): Promise<void> {
    const { disk, directory } = this.#place;
    const spare = { name: this.#spareName(), bytes: 0 };
    const path = joinPath(directory, spare.name);
    const file = await disk.open(path, 'if-missing');
    await file.close();
    try {
      await this.#extend(spare, bytes);
    } catch (error) {
      // An incomplete file is useless and takes space from others.
      await disk.remove(path).catch(() => undefined);
      throw error;
    }
    this.#spares.push(spare);
  }

  async #extend(spare: Spare, bytes: number): Promise<void> {
    const { disk, directory } = this.#place;
    const file = await disk.open(joinPath(directory, spare.name), 'never');
    try {
      // In pieces: one sync of a whole segment would delay the syncs of the log.
      for (let size = spare.bytes; size < bytes;) {
        if (this.#closed) throw new ClosedError('the log');
        size = Math.min(bytes, size + PREPARE_BYTES);
        await file.allocate(size);
        await file.sync();
      }
    } finally {
      await file.close();
    }
    spare.bytes = bytes;
  }

  #spareName(): string {
    return `spare-${this.#nextSpare++}.log`;
  }
}

export interface SegmentPlace {
  readonly disk: Disk;
  readonly directory: string;
  readonly kernels: Kernels;
  readonly segmentBytes: number;
  /** The oldest segment on disk, or the first one that will exist. */
  readonly firstSegment: number;
  /** The owner calls {@link SegmentFiles.prepareNext} when it needs the next segment soon. */
  readonly isGrowing: boolean;
}

interface Spare {
  readonly name: string;
  bytes: number;
}

function ignored(): void {
  // Nothing depends on it.
}

function spareNumber(name: string): number | undefined {
  const match = /^spare-(\d+)\.log$/.exec(name);
  return match === null ? undefined : Number(match[1]);
}
