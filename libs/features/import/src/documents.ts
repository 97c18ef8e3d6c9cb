/** Files of plain documents, in which fields have the key. */
import { briefUtf8, quoteForShell, utf8 } from '@holdfast/io';
import { findJsonProblem } from '@holdfast/json';
import { mapRecords } from './blocks.ts';
import type { Unreadable } from './input.ts';
import { type JsonRecord, listMembers } from './json-records.ts';

/** Longest list of key fields that a refusal suggests, in characters. */
const SUGGESTION_CHARS_MAX = 200;

/** Where the key of a document comes from. */
export type KeyRule =
  /** Names of members or columns; in JSON also paths such as `user.id`. */
  | { readonly fields: readonly string[] }
  /** The key is this and the number of the record, in twelve hexadecimal digits. */
  | { readonly prefix: string };

export interface KeyedDocument extends JsonRecord {
  readonly key: string;
  /** `text` as UTF-8. It is valid JSON. */
  readonly bytes: Uint8Array;
}

/** The documents of records as they are written there, with their keys, and the records that are none. */
export function toDocuments(
  records: AsyncIterable<JsonRecord | Unreadable>,
  rule: KeyRule,
): AsyncIterable<KeyedDocument | Unreadable> {
  const isResult = 'fields' in rule && rule.fields.join() === '_key';
  let count = 0;
  return mapRecords(records, (record): KeyedDocument | Unreadable => {
    count++;
    if ('reason' in record) return record;
    const { line } = record;
    const text = record.text.trim();
    const bytes = briefUtf8(text);
    const problem = findJsonProblem(bytes);
    if (problem !== undefined) {
      return {
        line,
        reason: `it is not valid JSON: ${problem}${count === 1 && !text.startsWith('{') ? '; for CSV, give the file a name that ends with .csv, or use holdfast import --format csv' : ''}`,
      };
    }
    const key =
      'prefix' in rule
        ? rule.prefix + count.toString(16).padStart(12, '0')
        : composeKey(text, rule.fields, record.keyFields);
    if (typeof key !== 'string') return { line, ...key };
    return isResult ? toStored(line, key, text) : { line, key, text, bytes };
  });
}

/** As in `INSERT`, the column `_key` is not a member, and `_value` is the whole value. */
function toStored(line: number, key: string, row: string): KeyedDocument {
  const members = [...(listMembers(row) ?? [])].filter(([name]) => name !== '_key');
  const text =
    members.length === 1 && members[0][0] === '_value'
      ? members[0][1]
      : `{${members.map(([name, json]) => `${JSON.stringify(name)}:${json}`).join()}}`;
  return { line, key, text, bytes: utf8(text) };
}

/** Several fields are joined by slashes. Their own slashes are escaped as in a URL, so that different values give different keys. */
function composeKey(
  json: string,
  fields: readonly string[],
  known: JsonRecord['keyFields'],
): string | Pick<Unreadable, 'reason'> {
  const parts: string[] = [];
  for (const field of fields) {
    const value = known?.at(parts.length) ?? findField(json, field);
    const part = toKey(value);
    if (part === undefined || (part === '' && fields.length === 1))
      return { reason: `it has no key: ${describeKeyProblem(field, value)}` };
    if (!part.isWellFormed())
      return { reason: `its key in ${field} has a lone surrogate, which UTF-8 cannot represent` };
    parts.push(fields.length === 1 ? part : part.replaceAll('%', '%25').replaceAll('/', '%2F'));
  }
  return parts.join('/');
}

/** An object, such as a composite `_id` of MongoDB, cannot be a key, but its members can. */
function describeKeyProblem(field: string, value = ''): string {
  const members = value.startsWith('{') ? [...(listMembers(value)?.keys() ?? [])] : [];
  const paths = members.map((name) => `${field}.${name}`).join();
  return paths === '' || paths.length > SUGGESTION_CHARS_MAX
    ? `${field} must be a number or a string that is not empty`
    : `${field} is an object, so name its members as the fields of the key: holdfast import --key ${quoteForShell(paths)}`;
}

/** The JSON text of a field. A member with the whole name takes precedence over a path. */
export function findField(json: string, field: string): string | undefined {
  const whole = listMembers(json, field)?.get(field);
  const dot = field.indexOf('.');
  if (whole !== undefined || dot < 0) return whole;
  const parent = findField(json, field.slice(0, dot));
  return parent === undefined ? undefined : findField(parent, field.slice(dot + 1));
}

/** A string, or the digits of a number. */
export function toKey(json = ''): string | undefined {
  if (json.startsWith('"')) return json.includes('\\') ? (JSON.parse(json) as string) : json.slice(1, -1);
  return /^[-\d]/.test(json) ? json : undefined;
}

/** The first 24 characters of a UUID of version 7 (RFC 9562). The keys of one import share them, and end with the number of their record. */
export function createKeyPrefix(nowMs: number): string {
  const time = nowMs.toString(16).padStart(12, '0');
  const random = crypto.getRandomValues(new Uint32Array(1))[0].toString(16).padStart(8, '0').slice(2);
  return `${time.slice(0, 8)}-${time.slice(8)}-7${random.slice(0, 3)}-8${random.slice(3)}-`;
}
