/**
 * The key of a row of a table follows from its document (docs/formats/dynamodb.md): the partition key, and with a sort key a slash and
 * that. So the rows of a partition are adjacent and in the order of their sort keys, and grants for prefixes apply to them.
 */
import { base64Url, decodeUtf8, equalBytes, pureKernels, utf8 } from '@holdfast/io';
import {
  Char,
  findEnd,
  formatDecimal,
  isDigit,
  listMembers,
  parseDecimal,
  readDecimal,
  skipSpace,
} from '@holdfast/json';
import { ITEM_STEPS, readBytes, toSegment } from './json-text.ts';
import type { Meter } from './meter.ts';

export interface KeyAttribute {
  readonly name: string;
  /** A string, a number, or binary as `{"$hex": "00ff"}`. */
  readonly type: 'S' | 'N' | 'B';
}

/** The partition key, and possibly the sort key. */
export type KeySchema = readonly KeyAttribute[];

/** The value of a key attribute: the string, the JSON of the number, or the hexadecimal digits. */
export interface KeyValue {
  readonly type: KeyAttribute['type'];
  readonly text: string;
}

export const HEX_MEMBER = '$hex';
/** The value of a partition key of a table, in bytes. */
export const PARTITION_KEY_BYTES_MAX = 2048;
/** The value of a sort key of a table, in bytes. */
export const SORT_KEY_BYTES_MAX = 1024;
/** A longer partition key is cut, and ends with its digest. Then the keys of 100 items fit into a transaction. In bytes. */
const PARTITION_TEXT_BYTES = 256;
const KEPT_CHARS = 64;
const HASH_STEPS_PER_BYTE = 4;
const TYPE_NAMES = { S: 'a string', N: 'a number of DynamoDB', B: `{"${HEX_MEMBER}": …}` };

/** The beginning of the keys of all rows with this partition key. It has no slash. */
export function formatPartitionKey({ type, text: content }: KeyValue): string {
  const text =
    type === 'N'
      ? formatDecimal(parseDecimal(content))
      : content.replaceAll('%', '%25').replaceAll('/', '%2F');
  if (text.length <= PARTITION_TEXT_BYTES / 3 || utf8(text).length <= PARTITION_TEXT_BYTES) return text;
  return `${text.slice(0, KEPT_CHARS).toWellFormed()}%#${base64Url(pureKernels.sha256(utf8(text)))}`;
}

/**
 * Keeps the order, and for strings and binary values also prefixes. A negative number has its exponent and its digits complemented,
 * and `~` sorts it after those with further digits.
 */
export function formatSortKey({ type, text }: KeyValue): string {
  if (type !== 'N') return text;
  const { sign, digits, exponent } = parseDecimal(text);
  const power = digits.length + exponent - 1;
  if (sign >= 0) return sign === 0 ? 'o' : `p${500 + power}.${digits}`;
  return `n${500 - power}.${digits.replaceAll(/\d/g, (digit) => String(9 - Number(digit)))}~`;
}

export function formatRowKey([partition, sort]: readonly KeyValue[]): string {
  return sort === undefined
    ? formatPartitionKey(partition)
    : `${formatPartitionKey(partition)}/${formatSortKey(sort)}`;
}

/** @param json valid, without repeated names @returns the key of the document, or where and why it has none */
export function findRowKey(
  schema: KeySchema,
  json: Uint8Array,
  meter?: Meter,
): string | { readonly pointer: string; readonly message: string } {
  const start = skipSpace(json, 0, json.length);
  if (json[start] !== Char.openObject)
    return { pointer: '', message: 'an item of a table must be an object' };
  const members = listMembers(json, start);
  meter?.charge(json.length + ITEM_STEPS * members.length);
  const values: KeyValue[] = [];
  for (const [position, { name, type }] of schema.entries()) {
    const wanted = utf8(name);
    const at = members.find(({ nameAt }) => equalBytes(readBytes(json, nameAt), wanted))?.at;
    const bytesMax = position === 0 ? PARTITION_KEY_BYTES_MAX : SORT_KEY_BYTES_MAX;
    const text = at === undefined ? undefined : readKeyText(json, at, type, bytesMax);
    if (text === undefined)
      return {
        pointer: toSegment(name),
        message: `a key attribute of the table must be ${TYPE_NAMES[type]} of 1 to ${bytesMax} bytes`,
      };
    meter?.charge(HASH_STEPS_PER_BYTE * text.length);
    values.push({ type, text });
  }
  return formatRowKey(values);
}

function readKeyText(
  json: Uint8Array,
  at: number,
  type: KeyAttribute['type'],
  bytesMax: number,
): string | undefined {
  if (type === 'N') {
    if (json[at] !== Char.minus && !isDigit(json[at])) return undefined;
    const { sign, digits, exponent } = readDecimal(json, at, findEnd(json, at));
    const power = digits.length + exponent - 1;
    if (sign === 0) return '0';
    return digits.length <= 38 && power >= -130 && power <= 125
      ? `${sign < 0 ? '-' : ''}${digits}e${exponent}`
      : undefined;
  }
  if (type === 'S') {
    const bytes = json[at] === Char.quote ? readBytes(json, at) : undefined;
    return bytes === undefined || bytes.length === 0 || bytes.length > bytesMax
      ? undefined
      : decodeUtf8(bytes);
  }
  const members = json[at] === Char.openObject ? listMembers(json, at) : [];
  if (members.length !== 1 || decodeUtf8(readBytes(json, members[0].nameAt)) !== HEX_MEMBER) return undefined;
  const hex = readKeyText(json, members[0].at, 'S', 2 * bytesMax);
  return hex !== undefined && /^(?:[0-9a-f]{2})+$/.test(hex) ? hex : undefined;
}
