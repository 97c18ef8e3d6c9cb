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

/** What the cells of a column reveal about its decimal separator. */
export class SeparatorInference {
  #fitsComma = true;
  #hasClearComma = false;
  #hasClearPoint = false;
  #hasGroupingPoints = false;
  #hasAmbiguousPoint = false;
  #isCommaDelimited = false;

  /** What all columns of a file reveal together. */
  static combine(columns: readonly SeparatorInference[]): FileEvidence {
    return {
      hasComma: columns.some((column) => column.#hasClearComma || column.#hasGroupingPoints),
      hasPoint: columns.some((column) => column.#hasClearPoint),
    };
  }

  /** @param cell not null */
  add({ text, isQuoted }: Cell, delimiter: string): void {
    this.#fitsComma &&= COMMA_NUMBER.test(text) && (!isQuoted || text.includes(delimiter));
    this.#isCommaDelimited = delimiter === ',';
    const number = text.replace(UNIT, '');
    if (AMBIGUOUS.test(number)) this.#hasAmbiguousPoint ||= number.includes('.');
    else if (POINT_NUMBER.test(number)) this.#hasClearPoint = true;
    else if (COMMA_NUMBER.test(number)) {
      this.#hasClearComma ||= number.includes(',');
      this.#hasGroupingPoints ||= number.includes('.');
    }
  }

  /** @param types those of the column with a decimal point */
  decide(
    types: readonly ColumnType[],
    given: '.' | ',' | undefined,
    { hasComma, hasPoint }: FileEvidence,
  ): { readonly types: readonly ColumnType[]; readonly decimal?: DecimalSeparator } {
    if (given === '.') return { types };
    const others = types.filter((type) => type !== 'number');
    // Beside decimal points, `1,2` is more likely a list.
    if (given === ',' || (this.#hasClearComma && !hasPoint && !this.#isCommaDelimited))
      return { types: this.#fitsComma ? ['number', ...others] : others, decimal: ',' };
    // Other columns can only raise doubt, never remove it: `10.2026` can be a month.
    const mayGroupDigits = hasComma || !this.#isCommaDelimited;
    return mayGroupDigits && this.#hasAmbiguousPoint && !this.#hasClearPoint
      ? { types: others, decimal: 'unknown' }
      : { types };
  }
}

/** Whether any cell of a file can only have a decimal comma, or only a decimal point. */
interface FileEvidence {
  readonly hasComma: boolean;
  readonly hasPoint: boolean;
}
