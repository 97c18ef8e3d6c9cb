/** CSV whose records are documents. Each column has one type. */
import { quoteForShell } from '@holdfast/io';
import { JsonType, type Schema } from '@holdfast/schema';
import { type Blocks, mapRecords } from './blocks.ts';
import {
  type Cell,
  COLUMN_TYPES,
  ColumnInference,
  type ColumnType,
  convertCell,
  type DecimalSeparator,
  type Doubt,
  type Inferred,
  MISSING_WORD,
  normalizeNumber,
} from './column-types.ts';
import { formatTypeOption } from './csv-writer.ts';
import { InputError, type Unreadable } from './input.ts';
import type { JsonRecord } from './json-records.ts';
import { type CsvRecord, parseCsv } from './parse-csv.ts';
import { type CsvDialect, nameOption } from './csv-dialect.ts';

export interface CsvOptions extends CsvDialect {
  /** The decimal separator of all numbers. Without it, only numbers of JSON are read, except for those like `1.200`. */
  readonly decimal?: DecimalSeparator | undefined;
  /** The columns that have the key. */
  readonly key?: readonly string[] | undefined;
  /** The types that the user has chosen, by column. */
  readonly types?: ReadonlyMap<string, ColumnType> | undefined;
  /** All other columns are strings. */
  readonly strings?: boolean | undefined;
  /** The texts of a null. In a column of strings, quotes make them text. Default: the empty field. */
  readonly nullMarkers?: readonly string[] | undefined;
  /** That of the keyspace. */
  readonly schema?: Schema | undefined;
  /** Gets the cells of the {@link key} of each record, while the types are inferred. */
  readonly onKeyCells?: ((texts: readonly string[]) => void) | undefined;
}

export interface InferredColumn extends Inferred {
  readonly name: string;
}

export interface Column extends Omit<InferredColumn, 'types'> {
  readonly type: ColumnType;
  readonly source: 'option' | 'schema' | 'inferred';
  /** A null becomes a member. Otherwise the document lacks it. */
  readonly keepsNull: boolean;
}

const EMPTY_FIELD = [''];
const ALL_TYPES = Object.values(JsonType).reduce<number>((all, type) => all | type, 0);

/** Chooses the type of each column: that of the options, or one that the schema allows and all cells have. @throws InputError, also for a column in doubt */
export async function chooseColumns(
  input: AsyncIterable<string>,
  options: CsvOptions,
): Promise<readonly Column[]> {
  const columns = (await inferColumns(input, options)).map((column) => chooseColumn(column, options));
  const doubts = columns.flatMap(({ name, doubt }) => (doubt ? [advise(name, doubt, options)] : []));
  if (doubts.length > 0) throw new InputError(doubts.join('\n'));
  return columns;
}

function advise(name: string, doubt: Doubt, { decimal, nullMarkers = EMPTY_FIELD }: CsvOptions): string {
  const { kind, text = '', line = 0 } = doubt.outlier ?? {};
  // Text with digits, such as `(5.00)`, is a value that a null would discard.
  const isValue = kind === 'number' || (kind === 'word' && /\d/.test(text));
  const words = kind === undefined || isValue ? doubt.words : [...doubt.words, text];
  const markers = words.filter((word) => !nullMarkers.includes(word));
  let remedy = [
    ...(kind === 'heading' ? [`--skip-lines ${line - 1} if that line is the header, or`] : []),
    ...(doubt.hasQuotes || isValue ? [formatTypeOption(name, doubt.type)] : []),
    ...(doubt.hasSpaces ? ['--trim'] : []),
    ...(markers.length > 0 ? [...markers, ...nullMarkers] : []).map((one) => `--null ${quoteForShell(one)}`),
  ].join(' ');
  if (kind === 'number' && convertCell('number', normalizeNumber(text, decimal)) === undefined)
    remedy = 'the --decimal of the file, whose numbers must all have one decimal separator';
  return `the column ${JSON.stringify(name)} ${describeDoubt(doubt)}: add ${remedy}, or ${formatTypeOption(name, 'string')} if it is text`;
}

export function describeDoubt({ type, hasQuotes, hasSpaces, words, outlier }: Doubt): string {
  const causes = [hasQuotes && 'quotes', hasSpaces && 'spaces', ...words.map((word) => JSON.stringify(word))];
  if (outlier !== undefined) causes.push(`${JSON.stringify(outlier.text)} in line ${outlier.line}`);
  return `would be ${type}s but for ${causes.filter(Boolean).join(' and ')}`;
}

/** The first half of {@link chooseColumns}, which reads the whole input. The types and the schema do not change its result, nor does a valid key. @throws InputError */
export async function inferColumns(
  input: AsyncIterable<string>,
  options: CsvOptions,
): Promise<readonly InferredColumn[]> {
  let names: readonly string[] | undefined;
  let [inferences, keyColumns]: [readonly ColumnInference[], readonly number[]] = [[], []];
  let [headerLine, fitting, misfits, firstMisfit] = [0, 0, 0, ''];
  const firstLines: number[] = [];
  const add = ({ cells, line, delimiter }: CsvRecord): void => {
    if (names === undefined) {
      [names, headerLine] = [checkHeader(cells, options), line];
      inferences = names.map(() => new ColumnInference());
      keyColumns = (options.key ?? []).map((name) => cells.findIndex(({ text }) => text === name));
    } else if (findMisfit(cells, names) !== undefined) {
      if (misfits++ === 0) firstMisfit = `line ${line}: ${findMisfit(cells, names)}`;
    } else {
      if (!cells.every(isBlank)) fitting++;
      if (firstLines.length < 2) firstLines.push(cells.some(({ text }) => /[\r\n]/.test(text)) ? 0 : line);
      options.onKeyCells?.(keyColumns.map((i) => cells[i].text));
      for (let i = 0; i < cells.length; i++) {
        const cell = cells[i];
        if (isNull(cell, 'string', options)) continue;
        // A decimal separator that is also the delimiter requires the quotes.
        const needsQuotes = delimiter === options.decimal && cell.text.includes(delimiter);
        inferences[i].add(needsQuotes ? { ...cell, isQuoted: false } : cell, line);
      }
    }
  };
  for await (const records of readCells(input, options).blocks) records.forEach(add);
  if (misfits > fitting)
    throw new InputError(
      `${firstMisfit}. The header is ${JSON.stringify(names)} in line ${headerLine}. ${adviseOnHeader(options)}`,
    );
  const columns = (names ?? []).map((name, i) => ({ name, ...inferences[i].conclude(options.decimal) }));
  // Above columns of text, only the gap tells a title from a header. A column of the key shows that it is the header.
  const hasGap = misfits === 0 && firstLines[0] > headerLine + 1 && firstLines[1] === firstLines[0] + 1;
  const isSettled = options.skipLines !== undefined || (options.key?.length ?? 0) > 0;
  if (hasGap && !isSettled && columns.every(({ types, doubt }) => types[0] === 'string' && !doubt))
    throw new InputError(
      `line ${headerLine} stands apart, and may be a title: add ${nameOption(options, 'skip-lines', String(firstLines[0] - 1))}, or ${nameOption(options, 'skip-lines', '0')} if it is the header`,
    );
  return columns;
}

/** A spreadsheet exports columns that have neither a name nor values, and pandas writes its index first and without a name. */
function findMisfit(cells: readonly Cell[], names: readonly string[]): string | undefined {
  if (names.length > 1 && cells.length === names.length + 1)
    return `it has ${cells.length} fields, and the header has ${names.length}; if the first is a row name of R, add a name for it to the header`;
  if (cells.length !== names.length)
    return `it has ${cells.length} fields, and the header has ${names.length}`;
  if (names.length > 1 && cells.every(({ text }, i) => text.trim() === names[i]))
    return 'it repeats the header';
  for (let i = names.indexOf('', 1); i > 0; i = names.indexOf('', i + 1))
    if (cells[i].text !== '') return `its field ${i + 1} has no name in the header`;
  return undefined;
}

/** The JSON of each record, or why it has none. @param columns from {@link chooseColumns} for the same input */
export function readCsvRecords(
  input: AsyncIterable<string>,
  columns: readonly Column[],
  options: CsvOptions,
): AsyncIterable<JsonRecord | Unreadable> {
  const prefixes = columns.map(({ name }) => `${JSON.stringify(name)}:`);
  const names = columns.map(({ name }) => name);
  const keyPositions = names.map((name) => options.key?.indexOf(name) ?? -1);
  const toRecord = ({ cells, line }: CsvRecord): JsonRecord | Unreadable => {
    const misfit = findMisfit(cells, names);
    if (misfit !== undefined) return { line, reason: misfit };
    let members = '';
    const keyFields: string[] = [];
    for (let i = 0; i < columns.length; i++) {
      const { name, type, decimal, keepsNull } = columns[i];
      const { text, isQuoted } = cells[i];
      if (name === '' && text === '' && (!isQuoted || i > 0)) continue;
      const isMissing = isNull(cells[i], type, options);
      const json = isMissing
        ? 'null'
        : convertCell(type, type === 'number' ? normalizeNumber(text, decimal) : text);
      if (json === undefined) {
        let reason = `its field ${JSON.stringify(name)} is not of the type ${type}`;
        if (type === 'number' && decimal === undefined && /\d[.,]\d/.test(text))
          reason += `: choose the decimal separator with ${nameOption(options, 'decimal')}`;
        else if (MISSING_WORD.test(text)) reason += `: add ${nameOption(options, 'null', text)}`;
        return { line, reason };
      }
      if (isMissing && !keepsNull) continue;
      members += (members === '' ? '' : ',') + prefixes[i] + json;
      if (keyPositions[i] >= 0) keyFields[keyPositions[i]] = json;
    }
    return { line, text: `{${members}}`, keyFields };
  };
  let count = 0;
  return mapRecords(readCells(input, options), (record) => (count++ === 0 ? undefined : toRecord(record)));
}

/** The header and the records that are not blank. With one column, an empty line is a record: that is how `COPY` writes its null. */
function readCells(input: AsyncIterable<string>, dialect: CsvDialect): Blocks<CsvRecord> {
  let columns: number | undefined;
  return mapRecords(parseCsv(input, dialect), (record) => {
    if (columns !== 1 && record.cells.every(isBlank)) return undefined;
    columns ??= record.cells.length;
    return record;
  });
}

function isBlank({ text, isQuoted }: Cell): boolean {
  return (isQuoted ? text : text.trim()) === '';
}

function isNull(cell: Cell, type: ColumnType, { nullMarkers = EMPTY_FIELD }: CsvOptions): boolean {
  return (!cell.isQuoted || type !== 'string') && nullMarkers.includes(cell.text);
}

/** The second half of {@link chooseColumns}. */
export function chooseColumn({ types: inferred, ...rest }: InferredColumn, options: CsvOptions): Column {
  const { name } = rest;
  const { key = [], types, strings, nullMarkers, schema } = options;
  const allowed = schema?.findTypes([name]) ?? ALL_TYPES;
  const keepsNull = allowed === ALL_TYPES ? nullMarkers !== undefined : (allowed & JsonType.null) !== 0;
  const column = { ...rest, keepsNull, doubt: undefined };
  const chosen = types?.get(name) ?? (strings === true || name === '_key' ? 'string' : undefined);
  if (chosen !== undefined) return { ...column, type: chosen, source: 'option' };
  // A key is a string or a number.
  const usable = inferred.filter(
    (type) => !key.includes(name) || ['number', 'timestamp', 'string'].includes(type),
  );
  const fitting =
    schema && allowed !== ALL_TYPES ? COLUMN_TYPES.filter((one) => fits(one, schema, name)) : [];
  const doubt = key.includes(name) && rest.doubt?.type === 'boolean' ? undefined : rest.doubt;
  if (fitting.length === 0) return { ...column, type: usable[0], source: 'inferred', doubt };
  // If no type suits all cells, the records with the others are refused. An array type also takes JSON.
  const type = usable.find(
    (one) => fitting.includes(one) && (one !== 'json' || (allowed & JsonType.object) !== 0),
  );
  return { ...column, type: type ?? fitting.find((one) => one !== 'json') ?? 'json', source: 'schema' };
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

function adviseOnHeader(dialect: CsvDialect): string {
  return `If a title is above the header, omit its lines with ${nameOption(dialect, 'skip-lines')}; otherwise check the header and ${nameOption(dialect, 'delimiter')}`;
}

function checkHeader(cells: readonly Cell[], options: CsvOptions): readonly string[] {
  const { key = [], types = new Map() } = options;
  const names = new Set<string>();
  for (const { text, isQuoted } of cells) {
    if (!isQuoted && text !== text.trim())
      throw new InputError(
        `the header has spaces around the name ${JSON.stringify(text)}; remove those around all fields with ${nameOption(options, 'trim')}, or omit a title with ${nameOption(options, 'skip-lines')}`,
      );
    if (text !== '' && names.has(text))
      throw new InputError(`the header has the column ${JSON.stringify(text)} twice`);
    names.add(text);
  }
  const absent = [...key, ...types.keys()].find((name) => !names.has(name));
  if (absent === undefined) return cells.map(({ text }) => text);
  throw new InputError(
    `the header has no column ${JSON.stringify(absent)}; its columns are ${JSON.stringify([...names])}. ${adviseOnHeader(options)}`,
  );
}
