import type { Cell, ColumnType } from './column-types.ts';

const COMMA_NUMBER =
  /^-?(?:0|[1-9]\d*|[1-9]\d{0,2}(?:[. \u00a0\u202f]\d{3})+)(?:,\d+)?(?:[eE][+-]?\d{1,14})?$/;
/** Its separator could be for decimals or for thousands. */
const AMBIGUOUS = /^-?[1-9]\d{0,2}[.,]\d{3}$/;

/** Rewrites `1.234,5` as `1234.5`. Undefined if the text has a point that does not separate thousands. */
export function toDecimalPoint(text: string): string | undefined {
  const digits = COMMA_NUMBER.test(text) ? text.replaceAll(/[.\s]/g, '') : text;
  return digits.includes('.') ? undefined : digits.replace(',', '.');
}

/** What the cells of a column reveal about its decimal separator. */
export class SeparatorInference {
  #fitsComma = true;
  #hasClearComma = false;
  #hasPoint = false;

  /** @param cell not null */
  add({ text, isQuoted }: Cell, delimiter: string): void {
    this.#fitsComma &&= COMMA_NUMBER.test(text) && (!isQuoted || text.includes(delimiter));
    if (!this.#fitsComma) return;
    this.#hasClearComma ||= delimiter !== ',' && text.includes(',') && !AMBIGUOUS.test(text);
    this.#hasPoint ||= text.includes('.');
  }

  /** All cells are numbers, and one can only have a decimal comma. */
  get showsComma(): boolean {
    return this.#fitsComma && this.#hasClearComma;
  }

  /**
   * @param types those of the column with a decimal point
   * @param isInCommaFile another column shows a decimal comma, so `1.234` could be either number, and stays text
   */
  decide(
    types: readonly ColumnType[],
    given: '.' | ',' | undefined,
    isInCommaFile: boolean,
  ): { readonly types: readonly ColumnType[]; readonly hasDecimalComma?: true } {
    const others = types.filter((type) => type !== 'number');
    if (given === ',' || (given === undefined && this.showsComma))
      return { types: this.#fitsComma ? ['number', ...others] : others, hasDecimalComma: true };
    return {
      types: given === undefined && isInCommaFile && this.#fitsComma && this.#hasPoint ? others : types,
    };
  }
}
