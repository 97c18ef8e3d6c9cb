/** Files of plain documents, in which a field has the key: `--key <field>`. */
import { Readable } from 'node:stream';
import { findJsonProblem } from '@holdfast/json';
import { isJsonType } from '@holdfast/wire';
import type { Row } from '../store/store.ts';
import { UsageError } from '../usage-error.ts';
import { isLiteral } from './document-writer.ts';
import type { Numbered, Unreadable } from './import-rows.ts';
import { listMembers, readJsonRecords } from './json-records.ts';
import { decodeText } from './json-row.ts';
import { type Format, parseCsv, validUtf8 } from './row-format.ts';

export interface DocumentOptions {
  /** The name of a member or a column; in JSON also a path such as `_id.$oid`. */
  readonly key: string;
  /** CSV: numbers and booleans are not recognized. */
  readonly strings?: boolean | undefined;
}

/**
 * The documents of a file as they are written there, and the records that are none.
 *
 * @throws UsageError for an error after which the next record cannot be found
 */
export async function* readDocuments(
  format: Format,
  input: Readable,
  options: DocumentOptions,
): AsyncGenerator<Numbered | Unreadable> {
  if (format === 'csv') return yield* readCsv(Readable.from(validUtf8(input)), options);
  for await (const record of readJsonRecords(validUtf8(input))) {
    if ('reason' in record) {
      yield record;
      continue;
    }
    const { text, line } = record;
    const bytes = Buffer.from(text.trim());
    const problem = findJsonProblem(bytes);
    if (problem !== undefined) yield { line, reason: `it is not valid JSON: ${problem}` };
    else yield toRow(line, toKey(findField(text.trim(), options.key)), bytes, options);
  }
}

function toRow(
  line: number,
  key: string | undefined,
  bytes: Buffer,
  options: DocumentOptions,
): Numbered | Unreadable {
  if (key?.isWellFormed() === false)
    return { line, reason: `its key in ${options.key} has a lone surrogate, which UTF-8 cannot represent` };
  if (key === undefined || key === '')
    return { line, reason: `it has no key: ${options.key} must be a number or a string that is not empty` };
  return { line, entry: { key: Buffer.from(key), bytes, contentType: 'application/json' } };
}

/** The JSON text of a field. A member with the whole name takes precedence over a path. */
function findField(json: string, field: string): string | undefined {
  const members = listMembers(json);
  const dot = field.indexOf('.');
  if (members === undefined || members.has(field) || dot < 0) return members?.get(field);
  const parent = members.get(field.slice(0, dot));
  return parent === undefined ? undefined : findField(parent, field.slice(dot + 1));
}

/** A string, or the digits of a number. */
function toKey(json = ''): string | undefined {
  if (json.startsWith('"')) return JSON.parse(json) as string;
  return /^[-\d]/.test(json) ? json : undefined;
}

interface Cell {
  readonly text: string;
  readonly isQuoted: boolean;
}

async function* readCsv(input: Readable, options: DocumentOptions): AsyncGenerator<Numbered | Unreadable> {
  let names: readonly string[] | undefined;
  const records = parseCsv<readonly Cell[]>(input, {
    relax_column_count: true,
    cast: (text, isQuoted): Cell => ({ text, isQuoted }),
  });
  for await (const { record: cells, line } of records) {
    if (names === undefined) {
      names = checkHeader(
        cells.map(({ text }) => text),
        options.key,
      );
    } else if (cells.length === names.length) {
      const members = names.flatMap((name, i) => {
        const { text, isQuoted } = cells[i];
        if (text === '' && !isQuoted) return [];
        const isBooleanKey = name === options.key && (text === 'true' || text === 'false');
        const isString = isQuoted || options.strings === true || !isLiteral(text) || isBooleanKey;
        return [`${JSON.stringify(name)}:${isString ? JSON.stringify(text) : text}`];
      });
      yield toRow(line, cells[names.indexOf(options.key)]?.text, Buffer.from(`{${members.join()}}`), options);
    } else {
      yield { line, reason: `it has ${cells.length} fields, and the header has ${names.length}` };
    }
  }
}

function checkHeader(names: readonly string[], key: string): readonly string[] {
  const seen = new Set<string>();
  for (const name of names) {
    if (seen.has(name)) throw new UsageError(`the header has the column ${JSON.stringify(name)} twice`);
    seen.add(name);
  }
  if (names.includes(key)) return names;
  throw new UsageError(
    `the header has no column ${JSON.stringify(key)}; its columns are ${JSON.stringify(names)}`,
  );
}

/** The document of a row, with its key in a field. @throws UsageError when an import would not give the same row */
export function toDocument(
  { key: keyBytes, bytes, contentType }: Row,
  field: string,
  format: Format,
): string {
  const key = decodeText(keyBytes);
  const isJson = isJsonType(contentType) && findJsonProblem(bytes) === undefined;
  const text = isJson ? bytes.toString().trim() : '';
  const name = JSON.stringify(keyBytes.toString());
  if (key === undefined || !text.startsWith('{'))
    throw new UsageError(`the row ${name} is not a JSON object with a key of text: export it without --key`);
  // CSV has no paths: an import looks for a column with the whole name.
  const isColumn = format === 'csv';
  const stored = isColumn ? listMembers(text)?.get(field) : findField(text, field);
  if (toKey(stored) === key) return text;
  const added =
    stored === undefined ? addField(text, isColumn ? [field] : field.split('.'), name) : undefined;
  if (added !== undefined) return added;
  throw new UsageError(`the row ${name} has another value in ${field}: name a field that is not in use`);
}

/** An object with a field that it has lacked; undefined when something else than an object is on the path. */
function addField(json: string, [name, ...rest]: readonly string[], value: string): string | undefined {
  const members = listMembers(json);
  if (members === undefined) return undefined;
  const parent = members.get(name);
  const inner = rest.length === 0 ? value : addField(parent ?? '{}', rest, value);
  if (inner === undefined) return undefined;
  if (parent === undefined)
    return `{${JSON.stringify(name)}:${inner}${members.size === 0 ? '' : ','}${json.slice(1)}`;
  const changed = new Map(members).set(name, inner);
  return `{${Array.from(changed, ([member, text]) => `${JSON.stringify(member)}:${text}`).join()}}`;
}
