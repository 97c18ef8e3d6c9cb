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
const PLAIN_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d{1,14})?$/;
const ANY_NUMBER = /^(?:\+|(-))?(?=\.?\d)(\d*)(?:\.(\d*))?([eE][+-]?\d{1,14})?$/;
/** Its point could separate decimals or thousands. */
const AMBIGUOUS_NUMBER = /^[+-]?(?!0\.)\d{1,3}\.\d{3}$/;
/** Numbers with thousands separators, by their decimal separator. */
const GROUPED_NUMBER = {
  '.': /^-?[1-9]\d{0,2}(?:,\d{3})+(?:\.\d+)?$/,
  ',': /^-?[1-9]\d{0,2}(?:[. \u00a0\u202f]\d{3})+(?:,\d+)?$/,
};
const PLAIN_BOOLEAN = /^(?:t|f|[tT]rue|[fF]alse|TRUE|FALSE)$/;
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
      return /^(?:t|true|y|yes|1)$/i.test(text)
        ? 'true'
        : /^(?:f|false|n|no|0)$/i.test(text)
          ? 'false'
          : undefined;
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
  if (decimal === undefined) return AMBIGUOUS_NUMBER.test(text) ? '' : text;
  if (GROUPED_NUMBER[decimal].test(text))
    return text.replaceAll(/[^\d-]/g, (separator) => (separator === decimal ? '.' : ''));
  return decimal === ',' && text.includes('.') ? '' : text.replace(decimal, '.');
}

/** The types that all cells of a column have so far. */
export class ColumnInference {
  #types: readonly ColumnType[] = COLUMN_TYPES.filter((type) => type !== 'number');
  /** The values of the option `decimal` with which all cells are numbers. */
  #decimals: readonly (DecimalSeparator | undefined)[] = [undefined, '.', ','];
  #isEmpty = true;
  #hasStructure = false;
  #hasArraySyntax = false;

  /** @param cell not null */
  add(cell: Cell): void {
    this.#isEmpty = false;
    this.#hasStructure ||= cell.text.startsWith('{') || cell.text.startsWith('[');
    this.#hasArraySyntax ||= ARRAY_SYNTAX.test(cell.text);
    if (this.#types.length > 1) this.#types = this.#types.filter((type) => looksLike(type, cell));
    this.#decimals = this.#decimals.filter((decimal) =>
      looksLike('number', { text: normalizeNumber(cell.text, decimal), isQuoted: cell.isQuoted }),
    );
  }

  /** Whether the cells are numbers only if a decimal separator is given. */
  get needsDecimal(): boolean {
    return this.#decimals.length > 0 && !this.#decimals.includes(undefined);
  }

  /** The preferred one is first. */
  listTypes(decimal: DecimalSeparator | undefined): readonly ColumnType[] {
    if (this.#isEmpty) return ['string'];
    // Digits in quotes are JSON too, but a column of them is text.
    const types = this.#types.filter((type) => type !== 'json' || this.#hasStructure);
    if (this.#decimals.includes(decimal)) return ['number', ...types];
    return types[0] === 'string[]' && !this.#hasArraySyntax ? ['string', 'string[]'] : types;
  }
}

/** Stricter than {@link convertCell}. Quotes mark a number or a boolean as text, as in an export. */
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
