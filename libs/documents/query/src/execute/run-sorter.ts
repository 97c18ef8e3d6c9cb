import { assert } from '@holdfast/io';
import { compareOrders, type Pacing } from '@holdfast/expression';
import { RESULT_CHARS_ENOUGH } from './result-size.ts';
import { type ResultRow, sizeOfRow } from './top-rows.ts';

/** The memory of a row besides its text and its order key, in bytes. */
const ROW_OVERHEAD_BYTES = 200;
/** Steps to compare two rows, besides those for the bytes of their order keys. */
const COMPARISON_STEPS = 10;
/** Comparisons are charged when they add up to this many steps. */
const CHARGED_STEPS = 4096;
/** The share of its memory that a full run keeps, so that the next rows do not fill it again at once. */
const KEPT_SHARE = 3 / 4;

/** The memory and the time that a page may use for the rows of later pages. */
export interface ReadAhead {
  /** Replaces the reservation of this page. @returns the bytes that it has got, which can be fewer */
  reserve(bytes: number): number;
  /** Whether the rest of the deadline is needed for the page itself. */
  isLate(): boolean;
}

/** The approximate memory of a row, in bytes. */
export function measureRow({ order, text }: ResultRow): number {
  return ROW_OVERHEAD_BYTES + order.length + 2 * text.length;
}

/**
 * A merge sort that pauses, and drops the last rows of the order when its memory is used up. It always has all added rows up to
 * {@link cutoff}, and those fill at least one page.
 */
export class RunSorter {
  /** The order key of the last row that was kept, once rows have been dropped. */
  cutoff: Uint8Array | undefined;
  readonly #pageRows: number;
  readonly #rowsMax: number;
  readonly #ahead: ReadAhead;
  readonly #pacing: Pacing;
  /** Each is sorted, and more than twice as long as the next. */
  #parts: (readonly ResultRow[])[] = [];
  #bytes = 0;

  /** @param rowsMax what is left of the limit of the statement; at least `pageRows` */
  constructor(pageRows: number, rowsMax: number, ahead: ReadAhead, pacing: Pacing) {
    this.#pageRows = pageRows;
    this.#rowsMax = rowsMax;
    this.#ahead = ahead;
    this.#pacing = pacing;
  }

  /** Calls must not overlap. @param rows of one page, which are usually sorted already @throws CostError */
  async add(rows: readonly ResultRow[]): Promise<void> {
    const { cutoff } = this;
    const kept = rows.filter(({ order }) => cutoff === undefined || compareOrders(order, cutoff) < 0);
    if (kept.length === 0) return;
    for (const row of kept) this.#bytes += measureRow(row);
    const granted = this.#ahead.reserve(this.#bytes);
    this.#parts.push(kept.sort((a, b) => compareOrders(a.order, b.order)));
    await this.#mergeParts(2);
    if (granted < this.#bytes) await this.#truncate(KEPT_SHARE * granted);
    else if (this.#parts[0].length > this.#rowsMax) await this.#truncate(granted);
  }

  async sorted(): Promise<readonly ResultRow[]> {
    await this.#mergeParts(Number.POSITIVE_INFINITY);
    return this.#parts.at(0)?.slice(0, this.#rowsMax) ?? [];
  }

  async #truncate(bytesEnough: number): Promise<void> {
    const rows = await this.sorted();
    let [count, chars, bytes] = [0, 0, 0];
    for (const row of rows) {
      if (bytes >= bytesEnough && (count >= this.#pageRows || chars >= RESULT_CHARS_ENOUGH)) break;
      count++;
      chars += sizeOfRow(row);
      bytes += measureRow(row);
    }
    assert(this.#parts.length === 1, 'no rows are added during a merge');
    if (count < this.#parts[0].length) this.cutoff = rows[count - 1].order;
    this.#parts = [rows.slice(0, count)];
    this.#bytes = bytes;
  }

  /** Merges the last part into the one before it, until that is more than `ratio` times as long. */
  async #mergeParts(ratio: number): Promise<void> {
    const parts = this.#parts;
    for (let i = parts.length - 1; i > 0 && parts[i - 1].length <= ratio * parts[i].length; i--)
      parts.splice(i - 1, 2, await merge(parts[i - 1], parts[i], this.#pacing));
  }
}

async function merge(
  a: readonly ResultRow[],
  b: readonly ResultRow[],
  pacing: Pacing,
): Promise<readonly ResultRow[]> {
  const merged: ResultRow[] = [];
  let [i, j] = [0, 0];
  while (i < a.length && j < b.length) {
    let steps = 0;
    while (i < a.length && j < b.length && steps < CHARGED_STEPS) {
      const row = compareOrders(a[i].order, b[j].order) < 0 ? a[i++] : b[j++];
      merged.push(row);
      steps += COMPARISON_STEPS + (row.order.length >>> 2);
    }
    pacing.charge(steps);
    if (pacing.isOver) await pacing.wait();
  }
  return merged.concat(a.slice(i), b.slice(j));
}
