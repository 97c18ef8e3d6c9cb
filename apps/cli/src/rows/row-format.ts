import { Readable } from 'node:stream';
import { parseVerbatimJson } from '@holdfast/json';
import { CsvError, type Options, parse } from 'csv-parse';
import { stringify } from 'csv-stringify/sync';
import type { Entry, Row } from '../store/store.ts';
import { UsageError } from '../usage-error.ts';
import type { Numbered, Unreadable } from './import-rows.ts';
import { readJsonRecords } from './json-records.ts';
import { toEntry, type JsonRow, jsonRow, decodeBase64, decodeText, RowError } from './json-row.ts';

export const FORMATS = ['ndjson', 'json', 'csv'] as const;
export type Format = (typeof FORMATS)[number];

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
const LINE_FEED = 0x0a;
/** Longest record of CSV in an imported file, in bytes. A longer one stops the import. */
const CSV_RECORD_BYTES_MAX = 4 * 1024 * 1024;

/** The format for the extension of a file, also before `.gz`; default: NDJSON. */
export function detectFormat(path: string): Format {
  return FORMATS.find((format) => path.toLowerCase().replace(/\.gz$/, '').endsWith(`.${format}`)) ?? 'ndjson';
}

/** The text before the first row. */
export function formatHead(format: Format): string {
  return format === 'csv' ? `${CSV_COLUMNS.join(',')}\n` : '';
}

/** Formats a row with its line end. @param exact encode all values as base64. */
export function formatLine(format: Format, row: Row, exact: boolean): string {
  if (format !== 'csv') return `${JSON.stringify(jsonRow(row, exact))}\n`;
  const key = decodeText(row.key);
  // An import takes text without a content type for plain text.
  const value = exact || row.contentType === '' ? undefined : decodeText(row.bytes);
  const cells =
    key === undefined || value === undefined
      ? [row.key.toString('base64'), row.bytes.toString('base64'), row.contentType, 'base64']
      : [key, value, row.contentType, ''];
  const { expiresAtMs } = row;
  return stringify([[...cells, expiresAtMs === undefined ? '' : new Date(expiresAtMs).toISOString()]]);
}

/** Parses the rows of a stream, each with its position in the input. A record of JSON that is too long is unreadable. @throws UsageError with the position. */
export async function* readEntries(format: Format, input: Readable): AsyncGenerator<Numbered | Unreadable> {
  if (format === 'csv') yield* readCsv(Readable.from(validUtf8(input)));
  else yield* readLines(validUtf8(input));
}

/** Passes on the chunks of valid UTF-8. The parsers would replace invalid bytes, and so merge different keys. */
export async function* validUtf8(input: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let line = 1;
  const check = (bytes?: Uint8Array): void => {
    try {
      decoder.decode(bytes, { stream: bytes !== undefined });
    } catch {
      throw new UsageError(`line ${line} is not valid UTF-8`);
    }
  };
  for await (const chunk of input) {
    for (let start = 0; start < chunk.length;) {
      const next = chunk.indexOf(LINE_FEED, start) + 1;
      check(chunk.subarray(start, next || chunk.length));
      if (next === 0) break;
      line += 1;
      start = next;
    }
    yield chunk;
  }
  check();
}

/** @throws UsageError for a name that would be ignored, such as `ttl`. */
function checkNames(names: readonly string[], known: readonly string[], place: string): void {
  const wrong = names.find((name, i) => !known.includes(name) || names.indexOf(name) !== i);
  if (wrong !== undefined)
    throw new UsageError(
      `${place} ${JSON.stringify(wrong)} is unknown or repeated; the names are ${known.join(', ')}. ${DOCUMENTS_HINT}`,
    );
}

async function* readLines(input: AsyncIterable<Uint8Array>) {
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

async function* readCsv(input: Readable) {
  const columns = (names: string[]): string[] => {
    checkNames(names, CSV_COLUMNS, 'the column');
    return names;
  };
  for await (const { record, line } of parseCsv<CsvRow>(input, { columns })) {
    yield { entry: atLine(line, entryOfCsv, record), line };
  }
}

interface CsvOptions extends Pick<Options, 'columns' | 'relax_column_count' | 'skip_empty_lines'> {
  readonly cast?: (text: string, isQuoted: boolean) => unknown;
}

/**
 * The records of CSV, each with its last line. Their type follows from the options. Any line can end with CRLF, LF or CR.
 *
 * @throws UsageError
 */
export async function* parseCsv<T>(
  input: Readable,
  { cast = (text) => text, ...options }: CsvOptions,
): AsyncGenerator<{ readonly record: T; readonly line: number }> {
  // Inside of quotes, the parser counts CRLF as two lines.
  let surplusLines = 0;
  /** The lines up to the end of the last record or the header, without the empty ones between records. */
  let recordLines = options.columns === undefined ? 0 : 1;
  const parser = input.pipe(
    parse({
      skip_empty_lines: true,
      ...options,
      bom: true,
      max_record_size: CSV_RECORD_BYTES_MAX,
      // By default, the first line end is the only one, and any other becomes a part of a field.
      record_delimiter: ['\r\n', '\n', '\r'],
      cast(text, { quoting }) {
        if (quoting) surplusLines += text.split('\r\n').length - 1;
        return cast(text, quoting);
      },
      on_record(record, { lines, empty_lines: emptyLines }) {
        recordLines = lines - surplusLines - emptyLines;
        return { record, line: lines - surplusLines } as never;
      },
    }),
  );
  input.once('error', (error) => parser.destroy(error));
  try {
    yield* parser as AsyncIterable<{ readonly record: T; readonly line: number }>;
  } catch (error) {
    if (error instanceof UsageError) throw error;
    if (error instanceof CsvError && error.code === 'CSV_MAX_RECORD_SIZE') {
      const line = recordLines + parser.info.empty_lines + 1;
      const limit = CSV_RECORD_BYTES_MAX.toLocaleString('en-US');
      throw new UsageError(`line ${line}: the record has more than ${limit} bytes, or a quote is not closed`);
    }
    const message = error instanceof Error ? error.message : String(error);
    throw new UsageError(message.replace(/(?<= line )\d+/, (line) => String(Number(line) - surplusLines)));
  }
}

function entryOfCsv(row: CsvRow): Entry {
  const { key, value, content_type: type = '', encoding = '', expires_at: expiresAt = '' } = row;
  if (key === undefined || value === undefined) throw new RowError('it needs the columns key and value');
  const expiry = expiresAt === '' ? {} : { expires_at: expiresAt };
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
