import {
  type CsvDialect,
  CsvWriter,
  type Format,
  parseCsv,
  readJsonRecords,
  type Unreadable,
} from '@holdfast/import';
import { decodeUtf8 } from '@holdfast/io';
import { parseVerbatimJson } from '@holdfast/json';
import type { Entry, Row } from '../store/store.ts';
import { UsageError } from '../usage-error.ts';
import type { Numbered } from './import-rows.ts';
import { toEntry, type JsonRow, formatJsonRow, decodeBase64, RowError } from './json-row.ts';

/** `key` and `value` are text unless `encoding` is `base64`. The default content type is plain text. */
const CSV_COLUMNS = ['key', 'value', 'content_type', 'encoding', 'expires_at'] as const;
type CsvRow = Readonly<Partial<Record<(typeof CSV_COLUMNS)[number], string>>>;
const JSON_MEMBERS: readonly (keyof JsonRow)[] = [
  'key',
  'key_base64url',
  'revision',
  'expires_at',
  'lease',
  'content_type',
  'value',
  'text',
  'base64',
];
const DOCUMENTS_HINT =
  'To import plain documents, name the field of their keys with --key; for other formats, see --format';

export function createRowCsvWriter(isRaw: boolean): CsvWriter {
  return new CsvWriter(CSV_COLUMNS, isRaw);
}

/** Formats a row with its line end: as JSON, or with a writer as CSV. @param exact encode all values as base64. */
export function formatLine(row: Row, exact: boolean, csv?: CsvWriter): string {
  if (csv === undefined) return `${formatJsonRow(row, exact)}\n`;
  const key = decodeUtf8(row.key);
  // An import takes text without a content type for plain text.
  const value = exact || row.contentType === '' ? undefined : decodeUtf8(row.bytes);
  const cells =
    key === undefined || value === undefined
      ? [row.key.toString('base64'), row.bytes.toString('base64'), row.contentType, 'base64']
      : [key, value, row.contentType, ''];
  const { expiresAtMs } = row;
  return csv.formatTexts([...cells, expiresAtMs === undefined ? '' : new Date(expiresAtMs).toISOString()]);
}

/** Parses the rows of a stream, each with its position in the input. A record of JSON that is too long is unreadable. @throws UsageError with the position. */
export async function* readEntries(
  format: Format,
  input: AsyncIterable<string>,
  dialect: CsvDialect = {},
): AsyncGenerator<Numbered | Unreadable> {
  if (format === 'csv') yield* readCsv(input, dialect);
  else yield* readLines(input);
}

/** @throws UsageError for a name that would be ignored, such as `ttl`. */
function checkNames(names: readonly string[], known: readonly string[], place: string): void {
  const wrong = names.find((name, i) => !known.includes(name) || names.indexOf(name) !== i);
  if (wrong !== undefined)
    throw new UsageError(
      `${place} ${JSON.stringify(wrong)} is unknown or repeated; the names are ${known.join(', ')}. ${DOCUMENTS_HINT}`,
    );
}

async function* readLines(input: AsyncIterable<string>) {
  for await (const record of readJsonRecords(input)) {
    if ('reason' in record) {
      yield record;
      continue;
    }
    const { text, line } = record;
    const row = atLine(line, parseObject, text);
    checkNames(Object.keys(row), JSON_MEMBERS, `line ${line}: the member`);
    yield { entry: atLine(line, toEntry, row), line };
  }
}

function parseObject(text: string): JsonRow {
  let row: unknown;
  try {
    row = parseVerbatimJson(text);
  } catch {
    throw new RowError('it is not valid JSON');
  }
  if (text.trimStart().startsWith('{')) return row as JsonRow;
  throw new RowError('it is not a JSON object');
}

async function* readCsv(input: AsyncIterable<string>, dialect: CsvDialect) {
  let names: readonly string[] | undefined;
  for await (const { cells, line } of parseCsv(input, dialect)) {
    if (cells.length === 1 && cells[0].text === '' && !cells[0].isQuoted) continue;
    const texts = cells.map(({ text }) => text);
    if (names === undefined) checkNames((names = texts), CSV_COLUMNS, 'the column');
    else if (texts.length !== names.length)
      throw new UsageError(`line ${line} has ${texts.length} fields, and the header has ${names.length}`);
    else
      yield {
        entry: atLine(line, entryOfCsv, Object.fromEntries(names.map((name, i) => [name, texts[i]]))),
        line,
      };
  }
}

function entryOfCsv(row: CsvRow): Entry {
  const { key, value, content_type: type = '', encoding = '', expires_at: expiresAt } = row;
  if (key === undefined || value === undefined) throw new RowError('it needs the columns key and value');
  const expiry = expiresAt === undefined ? {} : { expires_at: expiresAt || null };
  if (encoding === '')
    return toEntry({ key, text: value, content_type: type || 'text/plain; charset=utf-8', ...expiry });
  if (encoding !== 'base64') throw new RowError('encoding is neither empty nor base64');
  const keyBase64 = decodeBase64('key', key).toString('base64url');
  return toEntry({ key_base64url: keyBase64, base64: value, content_type: type, ...expiry });
}

/** Converts a record. @throws UsageError with the line and the reason */
function atLine<R, T>(line: number, convert: (record: R) => T, record: R): T {
  try {
    return convert(record);
  } catch (error) {
    throw error instanceof RowError ? new UsageError(`line ${line} is no row: ${error.message}`) : error;
  }
}
