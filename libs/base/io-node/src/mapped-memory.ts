import { type Libc, loadLibc } from './libc.ts';

const PROT_READ = 1;
const MAP_SHARED = 1;
const POSIX_FADV_RANDOM = 1;

/**
 * For this long, in milliseconds, a page that was found in the page cache is assumed to stay there. Its caller has touched it,
 * and the kernel evicts recently used pages last.
 */
const RESIDENT_MS = 1000;
/** Pages that one `mincore` call examines for a sequential reader, and at most. */
const PAGES_PER_CALL = 32;
const pageStates = new Uint8Array(PAGES_PER_CALL);

/** Increases {@link RESIDENT_MS} after its first use, so that an idle process has no timer. */
let epoch = 1;
let isEpochUsed = false;

function useEpoch(): number {
  if (isEpochUsed) return epoch;
  isEpochUsed = true;
  setTimeout(() => {
    isEpochUsed = false;
    epoch++;
  }, RESIDENT_MS).unref();
  return epoch;
}

/**
 * A file that is mapped for reading.
 *
 * Use after `release` is safe: the ArrayBuffer is detached (`transfer(0)`) before the memory is unmapped, so every view
 * becomes empty. Reading it returns `undefined`, never other memory, and never causes a SIGSEGV.
 *
 * JavaScript cannot prevent one case: a page that the device cannot read, or that a truncation removed, ends the
 * process with SIGBUS. Therefore `DiskFile.map` is for finished files only.
 */
export class MappedMemory {
  readonly bytes: Uint8Array;
  readonly #libc: Libc;
  readonly #address: bigint;
  readonly #memory: ArrayBuffer;
  readonly #pageBytes: number;
  /** For each page, the epoch in which it was last found resident. */
  readonly #residentIn: Uint32Array;
  /** The page after those that the last call of `mincore` has examined. */
  #nextPage = -1;

  /** Maps the first `size` bytes of a file. Undefined where the C library is not available. */
  static of(fd: number, size: number): MappedMemory | undefined {
    const libc = loadLibc();
    if (libc === undefined) return undefined;
    const address = libc.mmap(0n, BigInt(size), PROT_READ, MAP_SHARED, fd, 0n);
    if (address === -1n) return undefined;
    // Positional reads of a mapped file fetch what is not resident, and decide themselves how far to read ahead.
    libc.posix_fadvise?.(fd, 0n, 0n, POSIX_FADV_RANDOM);
    return new MappedMemory(libc, address, size);
  }

  private constructor(libc: Libc, address: bigint, size: number) {
    this.#libc = libc;
    this.#address = address;
    this.#memory = libc.memoryAt(address, size);
    this.bytes = new Uint8Array(this.#memory);
    this.#pageBytes = libc.getpagesize();
    this.#residentIn = new Uint32Array(Math.ceil(size / this.#pageBytes));
  }

  /** See `DiskFile.isResident`. A negative answer is never remembered, because the caller is about to read the bytes. */
  isResident(start: number, end: number): boolean {
    const residentIn = this.#residentIn;
    const endPage = Math.ceil(end / this.#pageBytes);
    for (let page = Math.floor(start / this.#pageBytes); page < endPage; page++) {
      if (residentIn[page] !== epoch && !this.#examine(page, endPage)) return false;
    }
    return true;
  }

  /** Ends the mapping. All views of it then have length 0. */
  release(): void {
    const size = this.bytes.length;
    if (this.#memory.detached) return;
    this.#memory.transfer(0);
    this.#libc.munmap(this.#address, BigInt(size));
  }

  /** Asks the kernel about the pages from `first` on. Returns whether that one is resident. */
  #examine(first: number, endPage: number): boolean {
    const pageBytes = this.#pageBytes;
    const wantedEnd = first === this.#nextPage ? this.#residentIn.length : endPage;
    const count = Math.min(PAGES_PER_CALL, wantedEnd - first);
    const address = this.#address + BigInt(first * pageBytes);
    if (this.#libc.mincore(address, BigInt(count * pageBytes), pageStates) !== 0) return false;
    const now = useEpoch();
    for (let i = 0; i < count; i++) if ((pageStates[i] & 1) !== 0) this.#residentIn[first + i] = now;
    this.#nextPage = first + count;
    return (pageStates[0] & 1) !== 0;
  }
}
