import type { Cell, ColumnType } from './column-types.ts';

const COMMA_NUMBER =
  /^-?(?:0|[1-9]\d*|[1-9]\d{0,2}(?:[. \u00a0\u202f]\d{3})+)(?:,\d+)?(?:[eE][+-]?\d{1,14})?$/;
const POINT_NUMBER = /^-?\d+\.\d+(?:[eE][+-]?\d+)?$/;
const UNIT = /^\p{Sc}\s?|\s?[%\p{Sc}]$/u;
/** Its separator could be for decimals or for thousands. */
const AMBIGUOUS = /^-?[1-9]\d{0,2}[.,]\d{3}$/;

/** Rewrites `1.234,5` as `1234.5`. Undefined if the text has a point that does not separate thousands. */
export function toDecimalPoint(text: string): string | undefined {
  const digits = COMMA_NUMBER.test(text) ? text.replaceAll(/[.\s]/g, '') : text;
  return digits.includes('.') ? undefined : digits.replace(',', '.');
}

/** How the numbers of a column are read. With `unknown`, `1.234` could be either number, and is not read as one. */
export type DecimalSeparator = ',' | 'unknown';

/** The decimal separator that a cell must have if it is a number, `either` for one like `1.234`, and otherwise undefined. */
function findSeparator(text: string): '.' | ',' | 'either' | undefined {
  const number = text.replace(UNIT, '');
  if (AMBIGUOUS.test(number)) return number.includes('.') ? 'either' : undefined;
  if (POINT_NUMBER.test(number)) return '.';
  return /[.,]/.test(number) && COMMA_NUMBER.test(number) ? ',' : undefined;
}

/**
 * Finds the decimal separator of each column. A cell with two readings is a number only if there is evidence for one of them: a cell
 * of its column that has one reading, or commas between the fields of a file that has no decimal comma.
 */
export class SeparatorInference {
  readonly #columns: readonly { readonly seen: Set<string | undefined>; fitsComma: boolean }[];
  readonly #seen = new Set<string | undefined>();
  readonly #delimiter: string;
  readonly #isCommaDelimited: boolean;

  constructor(columnCount: number, delimiter: string) {
    this.#columns = Array.from({ length: columnCount }, () => ({ seen: new Set(), fitsComma: true }));
    this.#delimiter = delimiter;
    // A file with one column has no delimiter; the comma is only the default of the parser.
    this.#isCommaDelimited = delimiter === ',' && columnCount > 1;
  }

  /** Examines a cell that is not null. */
  add(position: number, { text, isQuoted }: Cell): void {
    const column = this.#columns[position];
    const separator = findSeparator(text);
    column.fitsComma &&= COMMA_NUMBER.test(text) && (!isQuoted || text.includes(this.#delimiter));
    // A text such as `1.234.567` raises doubt about the file, but can also be an identifier.
    if (separator !== ',' || text.includes(',')) column.seen.add(separator);
    this.#seen.add(separator);
  }

  /**
   * @param types the types that the column has with a decimal point
   * @param given the separator that the user has chosen
   */
  decide(
    position: number,
    types: readonly ColumnType[],
    given: '.' | ',' | undefined,
  ): { readonly types: readonly ColumnType[]; readonly decimal?: DecimalSeparator } {
    const decimal = given ?? this.#infer(position);
    if (decimal === '.') return { types };
    const others = types.filter((type) => type !== 'number');
    const isNumber = decimal === ',' && this.#columns[position].fitsComma;
    return { types: isNumber ? ['number', ...others] : others, decimal };
  }

  #infer(position: number): '.' | DecimalSeparator {
    const { seen } = this.#columns[position];
    if (seen.has(',') && !this.#seen.has('.') && this.#delimiter !== ',') return ',';
    if ((seen.has('.') && !seen.has(',')) || !seen.has('either')) return '.';
    return this.#isCommaDelimited && !this.#seen.has(',') ? '.' : 'unknown';
  }
}
