import {
  type Expression,
  findCollation,
  findElementCollation,
  LikePattern,
  type Row,
  type Value,
} from '@holdfast/expression';
import { type Kernels, utf8 } from '@holdfast/io';

/** After this many rows, the filter is switched off if it needed more than one search per two rows. */
const TRIED_ROWS = 128;

/** Shortest range of one search in bytes. It doubles as long as rows are adjacent in memory. */
const WINDOW_BYTES_MIN = 8192;
const WINDOW_BYTES_MAX = 64 * 1024;
/** Largest distance to an adjacent row in bytes: the key of a row is between the two values. */
const NEIGHBOUR_BYTES_MAX = 4096;

/** Longest text to search, in bytes. The worst case of a search grows with its length, and any part of it is needed too. */
const SOUGHT_BYTES_MAX = 128;

const BACKSLASH = utf8('\\');

/**
 * Skips rows before their fields are read. A string that a condition requires is in the document byte for byte, unless
 * the document contains a backslash. One native search covers many rows that are adjacent in memory.
 *
 * Palkar, Abuzaid, Bailis, Zaharia: "Filter Before You Parse: Faster Analytics on Raw Data with Sparser", VLDB 2018.
 */
export class RawFilter {
  readonly #text: Occurrence;
  readonly #backslash: Occurrence;
  #rows = 0;
  #isOff = false;

  private constructor(text: Uint8Array, kernels: Pick<Kernels, 'indexOf'>) {
    this.#text = new Occurrence(text, kernels);
    this.#backslash = new Occurrence(BACKSLASH, kernels);
  }

  /** Undefined when the condition requires no string. */
  static of(where: Expression | undefined, kernels: Pick<Kernels, 'indexOf'>): RawFilter | undefined {
    const text = where === undefined ? '' : neededText(where);
    return text === '' ? undefined : new RawFilter(utf8(text).subarray(0, SOUGHT_BYTES_MAX), kernels);
  }

  /** False only when the condition is not true for the row. */
  mayMatch(row: Row): boolean {
    if (this.#isOff) return true;
    if (++this.#rows === TRIED_ROWS) {
      this.#isOff = 2 * (this.#text.searches + this.#backslash.searches) > this.#rows;
      this.#rows = 0;
      this.#text.searches = 0;
      this.#backslash.searches = 0;
    }
    return this.#text.isIn(row) || this.#backslash.isIn(row);
  }
}

/** The longest text that every matching document without a backslash contains. */
function neededText(condition: Expression): string {
  switch (condition.kind) {
    case 'and':
      return condition.operands.map(neededText).reduce((a, b) => (b.length > a.length ? b : a));
    case 'comparison': {
      const { operator, left, right } = condition;
      const [path, constant] = left.kind === 'path' ? [left, right] : [right, left];
      if (operator !== '=' || path.kind !== 'path' || constant.kind !== 'literal') return '';
      return findCollation(left, right) === 'binary' ? toSpelling(constant.value) : '';
    }
    case 'element': {
      const { operand, array } = condition;
      if (array.kind !== 'path' || operand.kind !== 'literal') return '';
      return findElementCollation(condition) === 'binary' ? toSpelling(operand.value) : '';
    }
    case 'like': {
      const { operand, pattern, escape } = condition;
      if (operand.kind !== 'path' || pattern.kind !== 'literal') return '';
      return typeof pattern.value === 'string' ? new LikePattern(pattern.value, escape).longestText : '';
    }
    default:
      return '';
  }
}

/** The JSON that all equal values have; empty if there is none. */
function toSpelling(value: Value): string {
  return typeof value === 'string' ? `"${value}"` : '';
}

/** The next occurrence of a byte string: no other one begins in `[from, at)`. */
class Occurrence {
  readonly #sought: Uint8Array;
  readonly #kernels: Pick<Kernels, 'indexOf'>;
  #bytes: Uint8Array | undefined;
  #epoch = 0;
  #from = 0;
  #at = 0;
  #isFound = false;
  #window = WINDOW_BYTES_MIN;
  searches = 0;

  constructor(sought: Uint8Array, kernels: Pick<Kernels, 'indexOf'>) {
    this.#sought = sought;
    this.#kernels = kernels;
  }

  /** Whether the value of the row contains the byte string. */
  isIn({ bytes, epoch, start, end }: Row): boolean {
    const last = end - this.#sought.length;
    const isSame = bytes === this.#bytes && epoch === this.#epoch && start >= this.#from;
    if (!isSame || (this.#isFound ? start > this.#at : last >= this.#at)) {
      const isNeighbour = isSame && start - this.#at <= NEIGHBOUR_BYTES_MAX;
      this.#window = isNeighbour ? Math.min(2 * this.#window, WINDOW_BYTES_MAX) : WINDOW_BYTES_MIN;
      this.#bytes = bytes;
      this.#epoch = epoch;
      this.#search(start, Math.min(bytes.length, Math.max(end, start + this.#window)), bytes);
    }
    return this.#isFound && this.#at <= last;
  }

  #search(start: number, end: number, bytes: Uint8Array): void {
    this.searches++;
    const at = this.#kernels.indexOf(bytes, this.#sought, start, end);
    this.#from = start;
    this.#isFound = at !== -1;
    this.#at = this.#isFound ? at : Math.max(start, end - this.#sought.length + 1);
  }
}
