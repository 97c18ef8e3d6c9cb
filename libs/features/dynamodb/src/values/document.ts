/**
 * An item is stored as a plain JSON document (docs/formats/dynamodb.md). The types that JSON lacks are objects with one member:
 *
 * | value | JSON |
 * | --- | --- |
 * | binary, up to 2,048 bytes | `{"$hex": "00ff"}`, whose text sorts like the bytes, so an index can have it |
 * | longer binary | `{"$base64": "…"}` |
 * | set | `{"$set": [1, 2]}` |
 * | attribute that is too long as JSON | `{"$packed": "…"}`: its JSON, as base64 of DEFLATE (RFC 1951) |
 * | map whose only member has one of these names, or with a member `$packed` | `{"$map": {"$set": 1}}` |
 *
 * Every other JSON object is a map, so each document has one meaning, whoever has written it.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { decodeUtf8 } from '@holdfast/io';
import { findSyntaxProblem, mayHaveLongNumber, parseJson, parseJsonNumbers } from '@holdfast/json';
import { HEX_MEMBER, PARTITION_KEY_BYTES_MAX } from '@holdfast/schema';
import { VALUE_BYTES_MAX } from '@holdfast/wire';
import { ITEM_BYTES_MAX } from '../limits.ts';
import {
  createItem,
  isBase64,
  isObject,
  isScalarType,
  isSetType,
  type Item,
  sizeOfValue,
  typeOf,
  type Value,
} from './attribute-value.ts';
import { readStoredNumber, toJsonNumber } from './number.ts';

const PACKED = '$packed';
const TAGS: ReadonlySet<string> = new Set([HEX_MEMBER, '$base64', '$set', '$map', PACKED]);
/** JSON needs at most this many bytes for a byte of an item. The worst case is a list of short binary values. */
const GROWTH = 16;
/** JSON text that is shorter than this times the size of its value is not worth compressing. Base64 has 1.33. */
const PACKED_GROWTH = 1.4;

/** A number of a document that a double may not represent. */
class LongNumber {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** The JSON text of a value. */
export function formatValue(value: Value): string {
  if (value.S !== undefined) return JSON.stringify(value.S);
  if (value.N !== undefined) return toJsonNumber(value.N);
  if (value.B !== undefined) {
    if (sizeOfValue(value) > PARTITION_KEY_BYTES_MAX) return `{"$base64":"${value.B}"}`;
    return `{"${HEX_MEMBER}":"${Buffer.from(value.B, 'base64').toString('hex')}"}`;
  }
  if (value.L !== undefined) return `[${value.L.map(formatValue).join(',')}]`;
  if (value.M !== undefined) {
    const names = Object.keys(value.M);
    const text = formatMembers(value.M, names);
    return (names.length === 1 && TAGS.has(names[0])) || names.includes(PACKED) ? `{"$map":${text}}` : text;
  }
  const type = typeOf(value);
  if (!isSetType(type)) return String(value.BOOL ?? null);
  return `{"$set":[${value[type]?.map((text) => formatValue({ [type[0]]: text })).join(',')}]}`;
}

function formatMembers(item: Item, names: readonly string[]): string {
  return `{${names.map((name) => `${JSON.stringify(name)}:${formatValue(item[name])}`).join(',')}}`;
}

/**
 * The document of an item. A valid item can be too large as JSON, for example with 400 KB of control characters. The values of the
 * attributes that grow most are then packed. No value that can be a key is, so indexes have all items.
 *
 * @param bytesMax the result is longer only if packing does not help
 */
export function encodeItem(item: Item, bytesMax = VALUE_BYTES_MAX): Uint8Array {
  const texts = new Map(Object.keys(item).map((name) => [name, formatValue(item[name])]));
  const join = (): Buffer =>
    Buffer.from(`{${[...texts].map(([name, text]) => `${JSON.stringify(name)}:${text}`).join(',')}}`);
  const plain = join();
  if (plain.length <= bytesMax) return plain;
  const candidates = [...texts]
    .map(([name, text]) => ({ name, text, size: sizeOfValue(item[name]), bytes: Buffer.byteLength(text) }))
    .filter(({ size, bytes }) => size > PARTITION_KEY_BYTES_MAX && bytes > PACKED_GROWTH * size)
    .sort((a, b) => b.bytes - b.size - (a.bytes - a.size));
  let excess = plain.length - bytesMax;
  for (const { name, text, bytes } of candidates) {
    if (excess <= 0) break;
    const packed = `{"${PACKED}":"${deflateRawSync(text, { level: 1 }).toString('base64')}"}`;
    if (packed.length < bytes) texts.set(name, packed);
    excess -= Math.max(0, bytes - packed.length);
  }
  return join();
}

/** The inverse of {@link encodeItem}. Undefined unless it is a JSON object. @param document any bytes, or the valid JSON of a statement */
export function decodeItem(document: Uint8Array | string): Item | undefined {
  const json = typeof document === 'string' ? parseValid(document) : parseDocument(document);
  if (!isMap(json)) return undefined;
  const item = createItem();
  let bytesLeft = GROWTH * ITEM_BYTES_MAX;
  for (const name in json) {
    const member = json[name];
    const isPacked = isMap(member) && typeof member[PACKED] === 'string';
    const inflated = isPacked ? inflate(member[PACKED] as string, bytesLeft) : undefined;
    // After a failure, no further work is spent.
    if (isPacked) bytesLeft -= inflated?.length ?? bytesLeft;
    const unpacked = inflated && parseDocument(inflated);
    if (unpacked === undefined) item[name] = toValue(member);
    else {
      const { [PACKED]: _, ...added } = member as Readonly<Record<string, unknown>>;
      item[name] =
        Object.keys(added).length === 0
          ? toValue(unpacked)
          : overlay(toValue(unpacked), { M: toItem(added) });
    }
  }
  return item;
}

/** A patch of another protocol puts the members that it sets beside the packed ones. */
function overlay(packed: Value | undefined, added: Value): Value {
  if (packed?.M === undefined || added.M === undefined) return added;
  const members = createItem(packed.M);
  for (const name in added.M) members[name] = overlay(members[name], added.M[name]);
  return { M: members };
}

function inflate(base64: string, maxOutputLength: number): Uint8Array | undefined {
  try {
    return maxOutputLength === 0
      ? undefined
      : inflateRawSync(Buffer.from(base64, 'base64'), { maxOutputLength });
  } catch {
    // Another protocol has written it, so it is a map.
    return undefined;
  }
}

function parseDocument(bytes: Uint8Array): unknown {
  const text = decodeUtf8(bytes);
  return text === undefined || findSyntaxProblem(bytes) !== undefined ? undefined : parseValid(text);
}

function parseValid(text: string): unknown {
  return mayHaveLongNumber(text)
    ? parseJsonNumbers(text, (source) => new LongNumber(source))
    : parseJson(text);
}

function isMap(json: unknown): json is Readonly<Record<string, unknown>> {
  return isObject(json) && !(json instanceof LongNumber);
}

function toItem(json: Readonly<Record<string, unknown>>): Record<string, Value> {
  const item = createItem();
  for (const name in json) item[name] = toValue(json[name]);
  return item;
}

function toValue(json: unknown): Value {
  if (typeof json === 'string') return { S: json };
  if (typeof json === 'number')
    return { N: Number.isSafeInteger(json) ? String(json) : readStoredNumber(String(json)) };
  if (typeof json === 'boolean') return { BOOL: json };
  if (json instanceof LongNumber) return { N: readStoredNumber(json.text) };
  if (Array.isArray(json)) return { L: json.map(toValue) };
  if (!isMap(json)) return { NULL: true };
  const names = Object.keys(json);
  const name = names[0];
  if (names.length !== 1 || !TAGS.has(name)) return { M: toItem(json) };
  const content = json[name];
  if (name === '$map' && isMap(content)) return { M: toItem(content) };
  const inner = toValue(content);
  return readTagged(name, inner) ?? { M: createItem({ [name]: inner }) };
}

/** Decodes a binary value or a set; undefined unless it has exactly the form that {@link formatValue} writes. */
function readTagged(tag: string, { S: text, L: elements }: Value): Value | undefined {
  if (tag === HEX_MEMBER && text !== undefined && text.length <= 2 * PARTITION_KEY_BYTES_MAX)
    return /^(?:[0-9a-f]{2})*$/.test(text) ? { B: Buffer.from(text, 'hex').toString('base64') } : undefined;
  if (tag === '$base64' && text !== undefined)
    return isBase64(text) && sizeOfValue({ B: text }) > PARTITION_KEY_BYTES_MAX ? { B: text } : undefined;
  if (tag !== '$set' || elements === undefined || elements.length === 0) return undefined;
  const type = typeOf(elements[0]);
  if (!isScalarType(type)) return undefined;
  const texts = elements.map((element) => element[type]);
  return texts.includes(undefined) || new Set(texts).size < texts.length
    ? undefined
    : { [`${type}S`]: texts };
}
