import type { DiskFile } from '@holdfast/io';

/** What writing a table needs of a file, and what reading it needs. */
export type TableTarget = Pick<DiskFile, 'size' | 'read' | 'write' | 'sync'>;
export type TableSource = Pick<
  DiskFile,
  'path' | 'size' | 'read' | 'readSync' | 'map' | 'isResident' | 'close'
>;

/** A table in memory, on its way between two trees. */
export class MemoryFile implements TableTarget, TableSource {
  readonly path = 'a table in memory';
  #bytes: Uint8Array;
  #size: number;
  readonly #breathe: () => Promise<void>;

  /**
   * @param bytes the content, or memory for it
   * @param size of the content
   * @param breathe awaited with every asynchronous operation, so that other work has its turn
   */
  constructor(bytes: Uint8Array, size: number, breathe: () => Promise<void> = () => Promise.resolve()) {
    this.#bytes = bytes;
    this.#size = size;
    this.#breathe = breathe;
  }

  get size(): number {
    return this.#size;
  }

  /** The content: a view. */
  map(): Uint8Array {
    return this.#bytes.subarray(0, this.#size);
  }

  isResident(): boolean {
    return true;
  }

  readSync(target: Uint8Array, offset: number): number {
    const found = this.map().subarray(offset, offset + target.length);
    target.set(found);
    return found.length;
  }

  async read(target: Uint8Array, offset: number): Promise<number> {
    await this.#breathe();
    return this.readSync(target, offset);
  }

  async write(chunks: readonly Uint8Array[], offset: number): Promise<void> {
    let at = offset;
    for (const chunk of chunks) {
      const end = at + chunk.length;
      if (end > this.#bytes.length) {
        const grown = new Uint8Array(2 * end);
        grown.set(this.map());
        this.#bytes = grown;
      }
      this.#bytes.set(chunk, at);
      at = end;
    }
    this.#size = Math.max(this.#size, at);
    await this.#breathe();
  }

  sync(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}
