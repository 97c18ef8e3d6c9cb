/** CSV whose records are documents. Each column has one type. */
import { JsonType, type Schema } from '@holdfast/schema';
import {
  type Cell,
  COLUMN_TYPES,
  ColumnInference,
  type ColumnType,
  convertCell,
  type DecimalSeparator,
  normalizeNumber,
} from './column-types.ts';
import { InputError, type Unreadable } from './input.ts';
import type { JsonRecord } from './json-records.ts';
import { type CsvRecord, parseCsv } from './parse-csv.ts';
import type { CsvDialect } from './csv-dialect.ts';

export interface CsvOptions extends CsvDialect {
  /** The decimal separator of all numbers. Without it, only numbers of JSON are read, except for those like `1.200`. */
  readonly decimal?: DecimalSeparator | undefined;
  /** The columns that have the key. */
  readonly key?: readonly string[] | undefined;
  /** The types that the user has chosen, by column. */
  readonly types?: ReadonlyMap<string, ColumnType> | undefined;
  /** All other columns are strings. */
  readonly strings?: boolean | undefined;
  /** The text of a null, unless it has quotes. Default: the empty field. */
  readonly nullMarker?: string | undefined;
  /** That of the keyspace. */
  readonly schema?: Schema | undefined;
}

export interface InferredColumn {
  readonly name: string;
  /** Those that all its cells have; the preferred one is first. */
  readonly types: readonly ColumnType[];
  /** Its cells would be numbers if the options had a decimal separator. */
  readonly needsDecimal: boolean;
}

export interface Column extends Omit<InferredColumn, 'types'> {
  readonly type: ColumnType;
  readonly source: 'option' | 'schema' | 'inferred';
  /** A null becomes a member. Otherwise the document lacks it. */
  readonly keepsNull: boolean;
}

const ALL_TYPES = Object.values(JsonType).reduce<number>((all, type) => all | type, 0);

/** Chooses the type of each column: that of the options, or one that the schema allows and all cells have. @throws InputError */
export async function chooseColumns(
  input: AsyncIterable<string>,
  options: CsvOptions,
): Promise<readonly Column[]> {
  return (await inferColumns(input, options)).map((column) => chooseColumn(column, options));
}

/** The first half of {@link chooseColumns}, which reads the whole input. The key, the types and the schema do not change its result. @throws InputError */
export async function inferColumns(
  input: AsyncIterable<string>,
  options: CsvOptions,
): Promise<readonly InferredColumn[]> {
  let names: readonly string[] | undefined;
  let inferences: readonly ColumnInference[] = [];
  for await (const { record: cells, delimiter } of readCells(input, options)) {
    if (names === undefined) {
      names = checkHeader(cells, options);
      inferences = names.map(() => new ColumnInference());
    } else if (cells.length === names.length) {
      for (const [i, cell] of cells.entries()) {
        if (isNull(cell, options)) continue;
        // Quotes mark a number as text, unless its decimal separator is also the delimiter and requires them.
        const needsQuotes = delimiter === options.decimal && cell.text.includes(delimiter);
        inferences[i].add(needsQuotes ? { ...cell, isQuoted: false } : cell);
      }
    }
  }
  return (names ?? []).map((name, i) => ({
    name,
    types: inferences[i].listTypes(options.decimal),
    needsDecimal: options.decimal === undefined && inferences[i].needsDecimal,
  }));
}

/** The JSON of each record, or why it has none. @param columns from {@link chooseColumns} for the same input */
export async function* readCsvRecords(
  input: AsyncIterable<string>,
  columns: readonly Column[],
  options: CsvOptions,
): AsyncGenerator<JsonRecord | Unreadable> {
  const prefixes = columns.map(({ name }) => `${JSON.stringify(name)}:`);
  const firstUnnamed = columns.findIndex(({ name }) => name === '');
  const toRecord = (cells: readonly Cell[], line: number): JsonRecord | Unreadable => {
    if (cells.length !== columns.length)
      return { line, reason: `it has ${cells.length} fields, and the header has ${columns.length}` };
    const members: string[] = [];
    for (const [i, { name, type, keepsNull }] of columns.entries()) {
      // A spreadsheet exports columns that have neither a name nor values, and pandas writes its index without a name.
      if (name === '' && cells[i].text === '' && (!cells[i].isQuoted || i !== firstUnnamed)) continue;
      if (name === '' && i !== firstUnnamed)
        return { line, reason: `its field ${i + 1} has no name in the header` };
      const isMissing = isNull(cells[i], options);
      const { text } = cells[i];
      const json = isMissing
        ? 'null'
        : convertCell(type, type === 'number' ? normalizeNumber(text, options.decimal) : text);
      if (json === undefined) {
        const hasSeparator = type === 'number' && options.decimal === undefined && /\d[.,]\d/.test(text);
        const hint = hasSeparator ? ': choose the decimal separator with --decimal' : '';
        return { line, reason: `its field ${JSON.stringify(name)} is not of the type ${type}${hint}` };
      }
      if (keepsNull || !isMissing) members.push(prefixes[i] + json);
    }
    return { line, text: `{${members.join()}}` };
  };
  let isHeader = true;
  for await (const { record, line } of readCells(input, options)) {
    // A spreadsheet exports its empty rows. With generated keys, they are kept as rows of nulls.
    const isBlank =
      (options.key?.length ?? 0) > 0 && record.length > 1 && record.every(({ text }) => text === '');
    if (!isHeader && !isBlank) yield toRecord(record, line);
    isHeader = false;
  }
}

/** The header and the records. An empty line is a record only if there is one column: that is how `COPY` writes its null. */
async function* readCells(
  input: AsyncIterable<string>,
  { delimiter }: CsvDialect,
): AsyncGenerator<CsvRecord<readonly Cell[]>> {
  const records = parseCsv<readonly Cell[]>(input, {
    delimiter,
    relax_column_count: true,
    skip_empty_lines: false,
    cast: (text, isQuoted): Cell => ({ text, isQuoted }),
  });
  let columns: number | undefined;
  for await (const found of records) {
    const { record } = found;
    if (columns !== 1 && record.length === 1 && record[0].text === '' && !record[0].isQuoted) continue;
    columns ??= record.length;
    yield found;
  }
}

function isNull({ text, isQuoted }: Cell, { nullMarker = '' }: CsvOptions): boolean {
  return text === nullMarker && !isQuoted;
}

/** The second half of {@link chooseColumns}. */
export function chooseColumn({ types: inferred, ...column }: InferredColumn, options: CsvOptions): Column {
  const { name } = column;
  const { key = [], types, strings, nullMarker, schema } = options;
  const allowed = schema?.findTypes([name]) ?? ALL_TYPES;
  const keepsNull = allowed === ALL_TYPES ? nullMarker !== undefined : (allowed & JsonType.null) !== 0;
  const chosen = types?.get(name) ?? (strings === true ? 'string' : undefined);
  if (chosen !== undefined) return { ...column, type: chosen, source: 'option', keepsNull };
  // A key is a string or a number.
  const usable = inferred.filter(
    (type) => !key.includes(name) || ['number', 'timestamp', 'string'].includes(type),
  );
  const fitting =
    schema === undefined || allowed === ALL_TYPES
      ? []
      : COLUMN_TYPES.filter((type) => fits(type, schema, name));
  if (fitting.length === 0) return { ...column, type: usable[0], source: 'inferred', keepsNull };
  // If no type suits all cells, the records with the others are refused. An array type also takes JSON.
  const type = usable.find(
    (one) => fitting.includes(one) && (one !== 'json' || (allowed & JsonType.object) !== 0),
  );
  return {
    ...column,
    type: type ?? fitting.find((one) => one !== 'json') ?? 'json',
    source: 'schema',
    keepsNull,
  };
}

/** Whether the schema allows a member of this type. A string is only rewritten as a timestamp if the schema demands one. */
function fits(type: ColumnType, schema: Schema, name: string): boolean {
  const path: readonly (string | true)[] = type.endsWith('[]') ? [name, true] : [name];
  const allowed = schema.findTypes(path);
  const isTimestamp = (allowed & ~schema.findTypes(path, 'date-time') & JsonType.string) !== 0;
  if (type.startsWith('timestamp')) return isTimestamp;
  if (type.startsWith('string')) return !isTimestamp && (allowed & JsonType.string) !== 0;
  if (type === 'json') return (allowed & (JsonType.object | JsonType.array)) !== 0;
  return (allowed & (type.startsWith('number') ? JsonType.number : JsonType.boolean)) !== 0;
}

function checkHeader(cells: readonly Cell[], { key = [], types = new Map() }: CsvOptions): readonly string[] {
  const names = new Set<string>();
  for (const { text } of cells) {
    if (text !== '' && names.has(text))
      throw new InputError(`the header has the column ${JSON.stringify(text)} twice`);
    names.add(text);
  }
  const absent = [...key, ...types.keys()].find((name) => !names.has(name));
  if (absent === undefined) return cells.map(({ text }) => text);
  throw new InputError(
    `the header has no column ${JSON.stringify(absent)}; its columns are ${JSON.stringify([...names])}`,
  );
}
