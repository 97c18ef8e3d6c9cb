import { assert, DiskError, type DiskFile } from '@holdfast/io';
import { freeMemory } from '@holdfast/io-node';
import type { FileHeader } from './file-header.ts';
import { SectorCipher } from './sector-cipher.ts';
import {
  CONTENT_BYTES,
  contentSize,
  COUNTER_BYTES,
  SECTOR_BYTES,
  findSector,
  sectorStart,
  storedSize,
} from './sector-layout.ts';

/** Memory for sectors that are in use only during a synchronous call. Larger calls allocate their own. */
const SCRATCH = new Uint8Array(2 * 1024 * 1024);
const ZEROS = new Uint8Array(SECTOR_BYTES);

/**
 * A file of an `EncryptedDisk`.
 *
 * A write encrypts whole sectors, and reads the rest of a sector that it covers in part. The asynchronous changes of a handle
 * therefore run one after the other, and not during its reads. Two handles must not change a file at the same time, and the
 * synchronous methods fail with `EINVAL` while a change of the same handle is in flight.
 */
export class EncryptedFile implements DiskFile {
  readonly writeUnitBytes = CONTENT_BYTES;
  readonly #file: DiskFile;
  readonly #cipher: SectorCipher;
  /** The header, until this handle has written it. */
  #header: Uint8Array | undefined;
  #mapping: Uint8Array | undefined;
  /** Resolves when the last change has ended. Undefined when none is in flight. */
  #changing: Promise<void> | undefined;
  readonly #reads = new Set<Promise<unknown>>();
  #closed = false;

  constructor(file: DiskFile, { bytes, dataKey }: FileHeader) {
    this.#file = file;
    this.#cipher = new SectorCipher(dataKey);
    this.#header = bytes;
  }

  get path(): string {
    return this.#file.path;
  }

  get size(): number {
    return contentSize(this.#file.size);
  }

  async read(target: Uint8Array, offset: number): Promise<number> {
    this.#check('read', offset);
    while (this.#changing !== undefined) await this.#changing;
    const length = Math.min(target.length, this.size - offset);
    if (length <= 0) return 0;
    const start = sectorStart(findSector(offset));
    const sectors = Buffer.allocUnsafeSlow(sectorStart(findSector(offset + length - 1) + 1) - start);
    const reading = this.#file.read(sectors, start);
    this.#reads.add(reading);
    try {
      return this.#decrypt(sectors, await reading, target.subarray(0, length), offset);
    } finally {
      this.#reads.delete(reading);
    }
  }

  readSync(target: Uint8Array, offset: number): number {
    this.#checkIdle('read', offset);
    return this.#readNow(target, offset, SCRATCH);
  }

  async write(chunks: readonly Uint8Array[], offset: number, sync: boolean): Promise<void> {
    this.#check('write', offset);
    if (chunks.some(({ length }) => length > 0)) return this.#change(() => this.#write(chunks, offset, sync));
    if (this.#changing !== undefined) await this.#changing;
    return this.#file.write([], 0, sync);
  }

  writeSync(bytes: Uint8Array, offset: number): void {
    this.#checkIdle('write', offset);
    if (bytes.length === 0) return;
    this.#mapping = undefined;
    if (this.#header !== undefined) this.#file.writeSync(this.#header, 0);
    this.#header = undefined;
    const { at: start, stored } = this.#encrypt([bytes], offset);
    let at = start;
    for (const chunk of stored) {
      this.#file.writeSync(chunk, at);
      at += chunk.length;
    }
    freeMemory(stored[0]);
  }

  async sync(): Promise<void> {
    this.#check('sync', 0);
    if (this.#changing !== undefined) await this.#changing;
    return this.#file.sync();
  }

  async truncate(size: number): Promise<void> {
    this.#check('truncate', size);
    return this.#change(async () => {
      await this.#clearEnd(size);
      await this.#file.truncate(storedSize(size));
    });
  }

  async allocate(size: number): Promise<void> {
    this.#check('allocate', size);
    return this.#change(async () => {
      await this.#clearEnd(size);
      await this.#file.allocate(storedSize(size));
    });
  }

  /** Maps the stored bytes, for {@link isResident} and for reads without a system call. The content has no mapping. */
  map(): undefined {
    this.#check('map', 0);
    this.#mapping = this.#file.map();
    return undefined;
  }

  isResident(start: number, end: number): boolean {
    if (this.#mapping === undefined) return false;
    return this.#file.isResident(sectorStart(findSector(start)), sectorStart(findSector(end - 1) + 1));
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#mapping = undefined;
    while (this.#changing !== undefined) await this.#changing;
    await this.#file.close();
  }

  /** Runs `work` after the changes and reads that are in flight; at once when there are none. */
  #change(work: () => Promise<void>): Promise<void> {
    const run = async (): Promise<void> => {
      this.#mapping = undefined;
      // What was read can be in the page cache only, after a failed sync of an earlier process. No later sync would store it.
      if (this.#header !== undefined) await this.#file.write([this.#header], 0, false);
      this.#header = undefined;
      await work();
    };
    const earlier = this.#changing === undefined ? [...this.#reads] : [this.#changing];
    const result = earlier.length === 0 ? run() : Promise.allSettled(earlier).then(run);
    const end = (): void => {
      if (this.#changing === changing) this.#changing = undefined;
    };
    const changing = result.then(end, end);
    this.#changing = changing;
    return result;
  }

  async #write(chunks: readonly Uint8Array[], offset: number, sync: boolean): Promise<void> {
    const { at, stored } = this.#encrypt(chunks, offset);
    await this.#file.write(stored, at, sync);
    freeMemory(stored[0]);
  }

  /** Before the file grows to `size`: overwrites what a truncation or a crash can have left behind its end. */
  async #clearEnd(size: number): Promise<void> {
    const end = Math.min(size, (findSector(this.size) + 2) * CONTENT_BYTES);
    if (end > this.size) await this.#write([new Uint8Array(end - this.size)], this.size, false);
  }

  /** The bytes that a write stores, and their offset in the stored file. */
  #encrypt(
    chunks: readonly Uint8Array[],
    offset: number,
  ): { readonly at: number; readonly stored: readonly Uint8Array[] } {
    const { size } = this;
    let end = offset;
    for (const { length } of chunks) end += length;
    const first = findSector(Math.min(offset, size));
    const last = end > size ? findSector(end) : findSector(end - 1);
    const bytes = (last - first + 1) * SECTOR_BYTES;
    const sectors = bytes <= SCRATCH.length ? SCRATCH.subarray(0, bytes) : new Uint8Array(bytes);
    // The content is gathered without gaps, and then moved apart: that needs no view for each sector.
    const base = first * CONTENT_BYTES;
    this.#readAround(sectors.subarray(0, offset - base), base);
    this.#readAround(sectors.subarray(end - base, (last + 1) * CONTENT_BYTES - base), end);
    let at = offset - base;
    for (const chunk of chunks) {
      sectors.set(chunk, at);
      at += chunk.length;
    }
    for (let i = last - first; i >= 0; i--)
      sectors.copyWithin(i * SECTOR_BYTES + COUNTER_BYTES, i * CONTENT_BYTES, (i + 1) * CONTENT_BYTES);
    const encrypted = this.#cipher.encrypt(sectors);
    const rest = end > size ? end % CONTENT_BYTES : 0;
    return {
      at: sectorStart(first),
      stored: rest === 0 ? [encrypted] : [encrypted, ZEROS.subarray(0, rest)],
    };
  }

  /** Reads the content beside a write, with zeros behind the end of the file. */
  #readAround(target: Uint8Array, offset: number): void {
    target.fill(0, this.#readNow(target, offset, undefined));
  }

  #readNow(target: Uint8Array, offset: number, scratch: Uint8Array | undefined): number {
    const length = Math.min(target.length, this.size - offset);
    if (length <= 0) return 0;
    const start = sectorStart(findSector(offset));
    const bytes = sectorStart(findSector(offset + length - 1) + 1) - start;
    const wanted = length === target.length ? target : target.subarray(0, length);
    if (this.#mapping !== undefined && start + bytes <= this.#mapping.length)
      return this.#decrypt(this.#mapping.subarray(start, start + bytes), bytes, wanted, offset);
    const sectors =
      scratch !== undefined && bytes <= scratch.length ? scratch.subarray(0, bytes) : new Uint8Array(bytes);
    return this.#decrypt(sectors, this.#file.readSync(sectors, start), wanted, offset);
  }

  /** @param got bytes of `sectors` that were read: fewer when another process has cut the file. Returns the bytes of content. */
  #decrypt(sectors: Uint8Array, got: number, target: Uint8Array, offset: number): number {
    const skip = offset % CONTENT_BYTES;
    if (got === sectors.length) {
      this.#cipher.decrypt(sectors, skip, target);
      return target.length;
    }
    const whole = Math.floor(got / SECTOR_BYTES);
    const part = target.subarray(0, Math.max(0, whole * CONTENT_BYTES - skip));
    this.#cipher.decrypt(sectors.subarray(0, whole * SECTOR_BYTES), skip, part);
    return part.length;
  }

  #check(operation: string, offset: number): void {
    if (this.#closed) throw new DiskError('ECLOSED', operation, this.path);
    assert(Number.isSafeInteger(offset) && offset >= 0, 'an offset is a non-negative integer');
  }

  #checkIdle(operation: string, offset: number): void {
    this.#check(operation, offset);
    if (this.#changing !== undefined)
      throw new DiskError('EINVAL', operation, this.path, {
        detail: 'a change of the encrypted file is in flight',
      });
  }
}
