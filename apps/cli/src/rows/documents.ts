/** Files of plain documents, in which a field has the key: `--key <field>`. */
import { isJsonType } from '@holdfast/client';
import {
  findField,
  type Format,
  type JsonRecord,
  type KeyRule,
  listMembers,
  mapRecords,
  toDocuments,
  toKey,
  type Unreadable,
} from '@holdfast/import';
import { decodeUtf8 } from '@holdfast/io';
import { findJsonProblem } from '@holdfast/json';
import { asBuffer, type Row } from '../store/store.ts';
import { UsageError } from '../usage-error.ts';
import type { Numbered } from './import-rows.ts';

/** The rows of records, and the records that are none. */
export function toRows(
  records: AsyncIterable<JsonRecord | Unreadable>,
  rule: KeyRule,
): AsyncIterable<Numbered | Unreadable> {
  return mapRecords(toDocuments(records, rule), (record) => {
    if ('reason' in record) return record;
    const { line, key, bytes } = record;
    return {
      line,
      entry: { key: Buffer.from(key), bytes: asBuffer(bytes), contentType: 'application/json' },
    };
  });
}

/** The document of a row, with its key in a field. @throws UsageError when an import would not give the same row */
export function toDocument(
  { key: keyBytes, bytes, contentType, expiresAtMs }: Row,
  field: string,
  format: Format,
): string {
  const key = decodeUtf8(keyBytes);
  const isJson = isJsonType(contentType) && findJsonProblem(bytes) === undefined;
  const text = isJson ? bytes.toString().trim() : '';
  const name = JSON.stringify(keyBytes.toString());
  if (key === undefined || !text.startsWith('{'))
    throw new UsageError(`the row ${name} is not a JSON object with a key of text: export it without --key`);
  if (expiresAtMs !== undefined)
    throw new UsageError(
      `the row ${name} expires, which a plain document cannot say: export it without --key, or use holdfast query --format`,
    );
  // An import takes these two names as `INSERT` does.
  if (field === '_key' && ['_key', '_value'].some((member) => listMembers(text)?.has(member)))
    return `{"_key":${name},"_value":${text}}`;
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
