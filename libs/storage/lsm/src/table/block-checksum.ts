import { type Kernels, toDataView, writeU53 } from '@holdfast/io';

/**
 * The checksum of a block: CRC-32 over its position (binding of the file and offset, 8 bytes each, little-endian), then
 * over its bytes. So a block in the wrong place, or an old one that was never overwritten, is not valid.
 */
export class BlockChecksum {
  readonly #kernels: Kernels;
  readonly #place = new Uint8Array(16);
  readonly #view: DataView = toDataView(this.#place);

  constructor(kernels: Kernels, binding: number) {
    this.#kernels = kernels;
    writeU53(this.#view, 0, binding);
  }

  of(bytes: Uint8Array, start: number, end: number, fileOffset: number): number {
    writeU53(this.#view, 8, fileOffset);
    return this.#kernels.crc32(bytes, start, end, this.#kernels.crc32(this.#place, 0, 16, 0));
  }
}
