import { HoldfastError } from '@holdfast/wire';

/** Most memory for the groups, and the rows being updated, of all statements that one gateway or client coordinates, in bytes. */
const ALL_GROUPS_BYTES_MAX = 96 * 1024 * 1024;
/** The groups of a statement may always have this many bytes, so that large statements cannot displace small ones. */
const SMALL_GROUPS_BYTES = 1024 * 1024;

/** Accounts for the groups of concurrent statements, and for the rows that they are updating. */
export class GroupMemory {
  readonly #bytesMax: number;
  readonly #held = new Map<object, number>();
  #bytes = 0;

  constructor(bytesMax: number = ALL_GROUPS_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  /** Records what a statement holds at present, unless that is at most `smallBytes`. @throws HoldfastError `HF_OVERLOADED` */
  resize(statement: object, bytes: number, smallBytes: number = SMALL_GROUPS_BYTES): void {
    this.release(statement);
    if (bytes <= smallBytes) return;
    if (this.#bytes + bytes > this.#bytesMax) {
      const detail = `the groups and updated rows of all running statements need more than ${this.#bytesMax} bytes: run fewer at once`;
      throw new HoldfastError('HF_OVERLOADED', { detail, retryAfterMs: 1000 });
    }
    this.#held.set(statement, bytes);
    this.#bytes += bytes;
  }

  release(statement: object): void {
    this.#bytes -= this.#held.get(statement) ?? 0;
    this.#held.delete(statement);
  }
}
