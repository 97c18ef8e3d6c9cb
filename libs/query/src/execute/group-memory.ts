import { HoldfastError } from '@holdfast/wire';

/** Most memory for the groups of all statements that one gateway or client coordinates, in bytes. */
const ALL_GROUPS_BYTES_MAX = 96 * 1024 * 1024;
/** The groups of a statement may always have this many bytes, so that large statements cannot displace small ones. */
const SMALL_GROUPS_BYTES = 1024 * 1024;

/** Accounts for the groups of concurrent statements. */
export class GroupMemory {
  readonly #bytesMax: number;
  readonly #held = new Map<object, number>();
  #bytes = 0;

  constructor(bytesMax: number = ALL_GROUPS_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  /** Records the present size of the groups of a statement. @throws HoldfastError `HF_OVERLOADED` */
  resize(statement: object, bytes: number): void {
    this.release(statement);
    if (bytes <= SMALL_GROUPS_BYTES) return;
    if (this.#bytes + bytes > this.#bytesMax) {
      const detail = `the groups of all running statements need more than ${this.#bytesMax} bytes: run fewer at once`;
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
