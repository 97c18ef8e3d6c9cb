/** Files of plain documents, in which a field has the key: `--key <field>`. */
import { findJsonProblem } from '@holdfast/json';
import { isJsonType } from '@holdfast/wire';
import type { Row } from '../store/store.ts';
import { UsageError } from '../usage-error.ts';
import type { Numbered, Unreadable } from './import-rows.ts';
import { type JsonRecord, listMembers } from './json-records.ts';
import { decodeText } from './json-row.ts';
import type { Format } from './row-format.ts';

/** Where the key of a document comes from. */
export type KeyRule =
  /** Names of members or columns; in JSON also paths such as `_id.$oid`. */
  | { readonly fields: readonly string[] }
  /** The key is this and the number of the record, in twelve hexadecimal digits. */
  | { readonly prefix: string };

/** The documents of records as they are written there, with their keys, and the records that are none. */
export async function* toRows(
  records: AsyncIterable<JsonRecord | Unreadable>,
  rule: KeyRule,
): AsyncGenerator<Numbered | Unreadable> {
  let count = 0;
  for await (const record of records) {
    count++;
    if ('reason' in record) {
      yield record;
      continue;
    }
    const [{ line }, text] = [record, record.text.trim()];
    const bytes = Buffer.from(text);
    const problem = findJsonProblem(bytes);
    if (problem !== undefined) {
      yield { line, reason: `it is not valid JSON: ${problem}` };
      continue;
    }
    const key =
      'prefix' in rule ? rule.prefix + count.toString(16).padStart(12, '0') : composeKey(text, rule.fields);
    yield typeof key === 'string'
      ? { line, entry: { key: Buffer.from(key), bytes, contentType: 'application/json' } }
      : { line, ...key };
  }
}

/** Several fields are joined by slashes. Their own slashes are escaped as in a URL, so that different values give different keys. */
function composeKey(json: string, fields: readonly string[]): string | Pick<Unreadable, 'reason'> {
  const parts: string[] = [];
  for (const field of fields) {
    const part = toKey(findField(json, field));
    if (part === undefined || (part === '' && fields.length === 1))
      return { reason: `it has no key: ${field} must be a number or a string that is not empty` };
    if (!part.isWellFormed())
      return { reason: `its key in ${field} has a lone surrogate, which UTF-8 cannot represent` };
    parts.push(fields.length === 1 ? part : part.replaceAll('%', '%25').replaceAll('/', '%2F'));
  }
  return parts.join('/');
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
