/** The types of columns of CSV, and their texts as PostgreSQL's `COPY` and most other programs write them. */
import { utf8 } from '@holdfast/io';
import { findSyntaxProblem } from '@holdfast/json';
import { parseTime } from './parse-time.ts';

/** In the order in which inference prefers them. Every text is a string. */
export const COLUMN_TYPES = [
  'number',
  'boolean',
  'timestamp',
  'json',
  'number[]',
  'boolean[]',
  'timestamp[]',
  'string[]',
  'string',
] as const;
export type ColumnType = (typeof COLUMN_TYPES)[number];

export type DecimalSeparator = '.' | ',';

export interface Cell {
  readonly text: string;
  readonly isQuoted: boolean;
}

/** As in JSON. So `01067` and `+4930123456` are not inferred to be numbers. */
export const PLAIN_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d{1,14})?$/;
const INTEGER = /^-?[1-9]\d*$/;
const ANY_NUMBER = /^(?:\+|(-))?(?=\.?\d)(\d*)(?:\.(\d*))?([eE][+-]?\d{1,14})?$/;
/** Its point could separate decimals or thousands. */
const AMBIGUOUS_NUMBER = /^[+-]?(?!0\.)\d{1,3}\.\d{3}$/;
/** Numbers with thousands separators, by their decimal separator. */
const GROUPED_NUMBER = {
  '.': /^-?[1-9]\d{0,2}(?:[,'’]\d{3})+(?:\.\d+)?$/,
  ',': /^-?[1-9]\d{0,2}(?:[. \u00a0\u202f]\d{3})+(?:,\d+)?$/,
};
/** A number in any notation, but neither `01067` nor `+4930123456`. */
const NUMBER_LIKE =
  /^(?!0\d|\+(?:[\s.]?\d){7})[+-]?(?=[.,]?\d)(?:\d*(?:[.,]\d+)?|\d{1,3}(?:(?:[.\s]\d{3})+(?:,\d+)?|(?:[,'’]\d{3})+(?:\.\d+)?))(?:[eE][+-]?\d+)?$/;
/** Such as a postal code or a telephone number, which shows that the digits in its column are text. */
const CODE = /^0\d|^(?=.*\d)(?=.*[A-Z]|(?:\D*\d){7})[\dA-Z+ ()./-]{4,}$/;
/** A column with various words, and so many more of them than numbers, is text whatever follows. */
const WORDS_AHEAD_MAX = 1000;
/** What R, pandas, spreadsheets, databases and people write for a missing value. */
export const MISSING_WORD =
  /^(?:|#?n\/?a|[nk]\.a\.|#nv|#[a-z/0]+[!?]|-?inf|nan|null|none|nil|\\N|[-–—.?]|--)$/i;
export const PLAIN_BOOLEAN = /^(?:t|f|[tT]rue|[fF]alse|TRUE|FALSE)$/;
const TIMESTAMP = /^(\d{4}-\d\d-\d\d)([ T])(\d\d:\d\d:\d\d)(\.\d+)?(Z|[+-]\d\d(?::?[0-5]\d){0,2})?$/;
/** A bracket or a comma, an element in quotes, or one without. */
const ARRAY_TOKEN = /[{},]|"((?:[^"\\]|\\.)*)"|[^{},"\\\s]+/sy;
/** Tells an array from one word in braces, such as a GUID or a placeholder. */
const ARRAY_SYNTAX = /[,"]|\{(?:NULL)?\}/;

/** The JSON text of a cell; undefined if it is not of the type. */
export function convertCell(type: ColumnType, text: string): string | undefined {
  switch (type) {
    case 'string':
      return JSON.stringify(text);
    case 'number':
      return toNumber(text);
    case 'boolean':
      if (/^(?:t|true|y|yes|1)$/i.test(text)) return 'true';
      return /^(?:f|false|n|no|0)$/i.test(text) ? 'false' : undefined;
    case 'timestamp':
      return toTimestamp(text);
    case 'json':
      return findSyntaxProblem(utf8(text)) === undefined ? text.trim() : undefined;
    case 'number[]':
    case 'boolean[]':
    case 'timestamp[]':
    case 'string[]':
      return text.startsWith('[')
        ? convertCell('json', text)
        : toArray(text, (cell) => convertCell(getElementType(type), cell.text));
  }
}

/**
 * Rewrites a number with a decimal point and without thousands separators. The result is not a number if the text is none with this
 * decimal separator, or if no separator is given and the text has two readings, like `1.200`.
 */
export function normalizeNumber(text: string, decimal: DecimalSeparator | undefined): string {
  if (text.startsWith('−')) return normalizeNumber(`-${text.slice(1)}`, decimal);
  if (decimal === undefined) return AMBIGUOUS_NUMBER.test(text) ? '' : text;
  if (GROUPED_NUMBER[decimal].test(text))
    return text.replaceAll(/[^\d-]/g, (separator) => (separator === decimal ? '.' : ''));
  return decimal === ',' && text.includes('.') ? '' : text.replace(decimal, '.');
}

/** A number in another notation, or a word among numbers, which is a `heading` if it precedes them. */
type Outlier = Readonly<{ kind: 'number' | 'word' | 'heading'; text: string; line: number }>;

/** What keeps a column from being numbers or booleans, which only the user can tell from text. */
export interface Doubt {
  readonly type: ColumnType;
  readonly hasQuotes: boolean;
  readonly hasSpaces: boolean;
  /** Those that usually stand for a missing value. */
  readonly words: readonly string[];
  readonly outlier: Outlier | undefined;
}

export interface Inferred {
  /** Those that all cells have; the preferred one is first. */
  readonly types: readonly ColumnType[];
  /** That of the options, or the point if a cell such as `8.3` shows what it means in `9.185`. */
  readonly decimal: DecimalSeparator | undefined;
  /** The cells would be numbers if the options had a decimal separator. */
  readonly needsDecimal: boolean;
  readonly doubt: Doubt | undefined;
}

/** The types that all cells of a column have so far. */
export class ColumnInference {
  #types: readonly ColumnType[] = COLUMN_TYPES.filter((type) => type !== 'number');
  /** For each value of the option `decimal`, the first cell that is no number, apart from quotes, spaces and missing values. */
  readonly #outliers = new Map<DecimalSeparator | undefined, Outlier>();
  #word: Outlier | undefined;
  /** How many more cells look like numbers than like words; minus infinity once the column is certainly text. */
  #majority = 0;
  #hasBooleans = true;
  #hasValue = false;
  #hasInteger = false;
  #hasQuotes = false;
  #hasSpaces = false;
  #hasAmbiguousPoint = false;
  #hasDecimalPoint = false;
  #hasStructure = false;
  #hasArraySyntax = false;
  readonly #words = new Set<string>();

  /** @param cell not null */
  add(cell: Cell, line = 0): void {
    if (!cell.isQuoted && this.#majority !== -Infinity && INTEGER.test(cell.text)) {
      // Only the first integer can rule out a type.
      if (this.#hasInteger) return void this.#majority++;
      this.#hasInteger = true;
    }
    if (this.#types.length > 1) {
      this.#hasStructure ||= cell.text.startsWith('{') || cell.text.startsWith('[');
      this.#hasArraySyntax ||= ARRAY_SYNTAX.test(cell.text);
      this.#types = this.#types.filter((type) => looksLike(type, cell));
    }
    if (this.#majority === -Infinity && !this.#hasBooleans) return;
    const text = cell.isQuoted ? cell.text : cell.text.trim();
    this.#hasSpaces ||= text !== cell.text;
    this.#hasQuotes ||= cell.isQuoted;
    if (MISSING_WORD.test(text)) return void this.#words.add(text);
    const digits = text.startsWith('−') ? `-${text.slice(1)}` : text;
    if (NUMBER_LIKE.test(digits)) this.#majority++;
    else {
      this.#word ??= { kind: this.#hasValue ? 'word' : 'heading', text, line };
      const isText = CODE.test(text) || (text !== this.#word.text && this.#majority < -WORDS_AHEAD_MAX);
      this.#majority -= isText ? Infinity : 1;
    }
    this.#hasValue = true;
    this.#hasBooleans &&= PLAIN_BOOLEAN.test(text);
    if (INTEGER.test(digits)) return;
    if (AMBIGUOUS_NUMBER.test(digits)) this.#hasAmbiguousPoint = true;
    else this.#hasDecimalPoint ||= text.includes('.');
    for (const one of [undefined, '.', ','] as const)
      if (!this.#outliers.has(one) && !PLAIN_NUMBER.test(one ? normalizeNumber(digits, one) : digits))
        this.#outliers.set(one, { kind: 'number', text, line });
  }

  conclude(given: DecimalSeparator | undefined): Inferred {
    const [hasQuotes, hasSpaces, words] = [this.#hasQuotes, this.#hasSpaces, [...this.#words]];
    const decimal = given ?? (this.#hasDecimalPoint && !this.#outliers.has(undefined) ? '.' : undefined);
    const isNumber = !this.#outliers.has(decimal) && (decimal !== undefined || !this.#hasAmbiguousPoint);
    const isClean = !hasQuotes && !hasSpaces && words.length === 0;
    // Digits in quotes are JSON too, but a column of them is text.
    let types = this.#types.filter((type) => type !== 'json' || this.#hasStructure);
    if (!this.#hasValue) types = ['string'];
    else if (isNumber && isClean) types = ['number', ...types];
    else if (types[0] === 'string[]' && !this.#hasArraySyntax) types = ['string', 'string[]'];
    const needsDecimal = given === undefined && !isNumber && this.#outliers.size < 3;
    const hasOutlier = types[0] === 'string' && !needsDecimal && this.#majority >= 0;
    const outlier = hasOutlier ? (this.#word ?? this.#outliers.get(given)) : undefined;
    const type = this.#hasBooleans ? 'boolean' : 'number';
    const isDoubtful =
      outlier !== undefined || (this.#hasValue && !isClean && (isNumber || this.#hasBooleans));
    const doubt: Doubt = { type, hasQuotes, hasSpaces, words, outlier };
    return { types, decimal, needsDecimal, doubt: isDoubtful ? doubt : undefined };
  }
}

/** Stricter than {@link convertCell}. A number or a boolean in quotes could be text. */
function looksLike(type: ColumnType, { text, isQuoted }: Cell): boolean {
  if (type === 'number') return !isQuoted && PLAIN_NUMBER.test(text);
  if (type === 'boolean') return !isQuoted && PLAIN_BOOLEAN.test(text);
  if (!type.endsWith('[]')) return convertCell(type, text) !== undefined;
  return toArray(text, (cell) => (looksLike(getElementType(type), cell) ? '0' : undefined)) !== undefined;
}

function getElementType(type: ColumnType): ColumnType {
  return type.slice(0, -'[]'.length) as ColumnType;
}

/** The digits are kept, however many there are. */
function toNumber(text: string): string | undefined {
  if (INTEGER.test(text)) return text;
  const parts = ANY_NUMBER.exec(text);
  if (parts === null) return undefined;
  const [, sign = '', whole, fraction = '', exponent = ''] = parts;
  return sign + (whole.replace(/^0+/, '') || '0') + (fraction && `.${fraction}`) + exponent;
}

/**
 * RFC 3339. A time that has this form is kept, and any other with an offset becomes UTC, unless its year would then not have four
 * digits. A time without a zone gets none.
 */
function toTimestamp(text: string): string | undefined {
  const [, date, separator, time, fraction = '', zone = ''] = TIMESTAMP.exec(text) ?? [];
  const localMs = parseTime(`${date}T${time}Z`);
  const [hours = 0, minutes = 0, seconds = 0] = zone.match(/\d\d/g)?.map(Number) ?? [];
  if (Number.isNaN(localMs) || hours > 23) return undefined;
  if (zone === '' || (separator === 'T' && /^(?:Z|...:..)$/.test(zone)))
    return `"${date}T${time}${fraction}${zone}"`;
  const offsetMs = (zone.startsWith('-') ? -1000 : 1000) * (3600 * hours + 60 * minutes + seconds);
  const utc = new Date(localMs - offsetMs).toISOString();
  if (/^\d/.test(utc)) return `"${utc.slice(0, -'.000Z'.length)}${fraction}Z"`;
  // An offset of RFC 3339 has no seconds.
  if (seconds !== 0) return undefined;
  return `"${date}T${time}${fraction}${zone.slice(0, 3)}:${String(minutes).padStart(2, '0')}"`;
}

/** Converts an array of PostgreSQL, such as `{a,"b c",NULL}`, with any number of dimensions. */
function toArray(text: string, convert: (element: Cell) => string | undefined): string | undefined {
  if (!text.startsWith('{')) return undefined;
  const parts: string[] = [];
  for (ARRAY_TOKEN.lastIndex = 0; ARRAY_TOKEN.lastIndex < text.length;) {
    const found = ARRAY_TOKEN.exec(text);
    if (found === null) return undefined;
    const [token, quoted] = [found[0], found.at(1)];
    const bracket = token === '{' ? '[' : token === '}' ? ']' : token === ',' ? ',' : undefined;
    const cell = { text: quoted?.replaceAll(/\\(.)/gs, '$1') ?? token, isQuoted: quoted !== undefined };
    const part = bracket ?? (token === 'NULL' ? 'null' : convert(cell));
    // Two elements without a comma must not become one number.
    if (part === undefined || (bracket === undefined && !'[,'.includes(parts.at(-1) ?? ''))) return undefined;
    parts.push(part);
  }
  return convertCell('json', parts.join(''));
}
