import { equalBytes } from '@holdfast/io';
import type { SelectPage } from './result-page.ts';

/** The most characters of rows that a statement holds for its next batch. `GroupMemory` does not count so few. */
const CHARS_MAX = 512 * 1024;

/** The rows of a batch, which were read while the batch before it was committed. Their commit checks that they are unchanged. */
export class NextBatch {
  readonly #after: Uint8Array;
  #page: SelectPage | undefined;

  constructor(after: Uint8Array, page: SelectPage) {
    this.#after = after;
    this.#page = isSmall(page) ? page : undefined;
  }

  /** The rows, if the batch begins after this key. It has them only once, so that a retry reads the latest state. */
  take(after: Uint8Array | undefined): SelectPage | undefined {
    const page = this.#page;
    this.#page = undefined;
    return after !== undefined && equalBytes(after, this.#after) ? page : undefined;
  }
}

/** Whether a batch like this one can be read ahead. */
export function isSmall({ rows }: SelectPage): boolean {
  return countChars(rows) <= CHARS_MAX;
}

export function countChars(texts: readonly string[]): number {
  return texts.reduce((sum, { length }) => sum + length, 0);
}
