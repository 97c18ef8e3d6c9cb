/** CSV for spreadsheets and imports (RFC 4180, with LF). */
import { quoteForShell } from '@holdfast/io';
import {
  type Cell,
  ColumnInference,
  type ColumnType,
  convertCell,
  PLAIN_BOOLEAN,
  PLAIN_NUMBER,
} from './column-types.ts';

/**
 * Text that a spreadsheet could run (OWASP, "CSV Injection"), also with the full-width signs. It can have apostrophes already, so that
 * the removal of one is exact.
 */
const FORMULA = /^'*\s*[=+\-@＝＋－＠]/;
const NEEDS_QUOTES = /[",;|\t\r\n]|^\s|\s$|^$|^sep=/i;

export function unescapeFormula(text: string): string {
  return text.startsWith("'") && FORMULA.test(text) ? text.slice(1) : text;
}

export function formatTypeOption(name: string, type: ColumnType): string {
  return `--type ${quoteForShell(`${name}=${type}`)}`;
}

/** Formats the lines of one file, and keeps track of what an import needs in order to read the same values. */
export class CsvWriter {
  readonly #isRaw: boolean;
  readonly #columns;
  /** Those that an import needs for the text of fields. */
  readonly #options = new Set<string>();
  #hasNull = false;
  #hasMissing = false;
  #emptyRows = 0;

  /** @param isRaw omit the byte order mark, without which Excel misreads accents, and the apostrophes before formulas */
  constructor(names: readonly string[], isRaw = false) {
    this.#isRaw = isRaw;
    this.#columns = names.map((name) => ({
      name,
      types: new Set<ColumnType>(),
      inference: new ColumnInference(),
      hasExactTimes: true,
    }));
  }

  formatHeader(): string {
    return (this.#isRaw ? '' : '\uFEFF') + this.formatTexts(this.#columns.map(({ name }) => name));
  }

  /** A line of fields without types. */
  formatTexts(texts: readonly string[]): string {
    return `${texts.map((text) => text && this.#format({ text, isQuoted: NEEDS_QUOTES.test(text) })).join()}\n`;
  }

  /** @param values the JSON text for each column; undefined for a missing member */
  formatValues(values: readonly (string | undefined)[]): string {
    const fields = this.#columns.map((column, i) => {
      const json = values[i];
      this.#hasMissing ||= json === undefined;
      this.#hasNull ||= json === 'null';
      if (json === undefined || json === 'null') return '';
      const literal = json === 'true' || json === 'false' ? 'boolean' : 'number';
      const type = json.startsWith('"') ? 'string' : /^[[{]/.test(json) ? 'json' : literal;
      const text = type === 'string' ? (JSON.parse(json) as string) : json;
      const isLiteral = type === literal;
      const cell = {
        text,
        isQuoted:
          !isLiteral && (NEEDS_QUOTES.test(text) || PLAIN_NUMBER.test(text) || PLAIN_BOOLEAN.test(text)),
      };
      column.types.add(type);
      column.inference.add(cell);
      column.hasExactTimes &&= convertCell('timestamp', text) === json;
      return isLiteral ? text : this.#format(cell);
    });
    if (fields.every((field) => field === '' || (field === '""' && fields.length > 1))) this.#emptyRows++;
    // Readers skip an empty line.
    return `${fields.join() || '""'}\n`;
  }

  /** Sentences about the lines so far: what CSV could not carry, and the options with which an import reads the rest. @param hasOtherLosses the caller reports some too */
  listRemarks(hasOtherLosses = false): readonly string[] {
    const losses = this.#emptyRows > 0 ? [`rows without any value (${this.#emptyRows})`] : [];
    const options = [...this.#options];
    if (this.#hasNull && this.#hasMissing) losses.push('the difference between null and a missing member');
    else if (this.#hasNull) options.push("--null ''");
    const needsPoint = this.#columns.some(
      ({ types, inference }) => types.has('number') && inference.conclude(undefined).needsDecimal,
    );
    if (needsPoint) options.push('--decimal .');
    for (const { name, types, inference, hasExactTimes } of this.#columns) {
      const { types: candidates, doubt } = inference.conclude(needsPoint ? '.' : undefined);
      const [inferred] = candidates;
      const type = types.has('string') ? 'string' : types.size > 1 ? 'json' : ([...types].at(0) ?? inferred);
      if (name === '' || name.includes('\0')) losses.push(`the column name ${JSON.stringify(name)}`);
      else if (type === 'string' && types.size > 1) losses.push(`the mixed types of ${JSON.stringify(name)}`);
      if (doubt !== undefined || (type !== inferred && !hasExactTimes))
        options.push(formatTypeOption(name, type));
    }
    const remarks = losses.length > 0 ? [`CSV cannot carry ${losses.join(', or ')}. JSON can.`] : [];
    const what = hasOtherLosses || losses.length > 0 ? 'the rest' : 'the same values';
    if (options.length > 0) remarks.push(`To get ${what} back, import the file with ${options.join(' ')}`);
    return remarks;
  }

  #format({ text, isQuoted }: Cell): string {
    const isEscaped = !this.#isRaw && FORMULA.test(text) && !PLAIN_NUMBER.test(text);
    if (isEscaped) this.#options.add('--unescape-formulas');
    if (this.#columns.length === 1 && /[\r\n]/.test(text)) this.#options.add('--quotes csv');
    const safe = isEscaped ? `'${text}` : text;
    return isQuoted ? `"${safe.replaceAll('"', '""')}"` : safe;
  }
}
