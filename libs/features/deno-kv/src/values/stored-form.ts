import { serialize } from 'node:v8';
import { copyBytes, decodeUtf8, equalBytes, utf8, toDataView } from '@holdfast/io';
import { findJsonProblem, mayHaveLongNumber, parseJson } from '@holdfast/json';
import { BIGINT_TYPE, isJsonType, readNumber, U64_TYPE, V8_TYPE, writeNumber } from '@holdfast/wire';
import { type KvValue, ValueEncoding } from '../messages.ts';
import { bigintOfV8, jsonOfV8, NODE_VERSION } from './v8-json.ts';
import { V8Writer } from './v8-writer.ts';

/** A value as Holdfast stores it. */
export interface StoredForm {
  readonly contentType: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * The content types of values from Deno KV. What JSON can represent is stored as JSON, so that other clients, queries and
 * indexes can read it, and so that Node.js reads what Deno has written: their versions of V8's format differ.
 */
const JSON_TYPE = utf8('application/json');
const BYTES_TYPE = utf8('application/octet-stream');

/** V8 itself converts documents up to this size, in bytes. That cannot pause, but is twice as fast as {@link V8Writer}. */
const SMALL_JSON_BYTES = 16 * 1024;

/** The form in which a value of Deno KV is stored. */
export function toStoredForm({ encoding, data }: KvValue): StoredForm {
  if (encoding === ValueEncoding.bytes) return { contentType: BYTES_TYPE, value: data };
  if (encoding === ValueEncoding.u64) {
    return writeNumber({ type: 'u64', value: toDataView(data).getBigUint64(0, true) });
  }
  const text = jsonOfV8(data);
  if (text !== undefined) return { contentType: JSON_TYPE, value: utf8(text) };
  const integer = bigintOfV8(data);
  if (integer !== undefined) return writeNumber({ type: 'bigint', value: integer });
  return { contentType: V8_TYPE, value: data };
}

/**
 * A stored value for Deno KV, whichever client has written it: JSON and text as what they represent, everything else as
 * bytes. A large document is converted in steps.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` for JSON with a number that JavaScript would change or that is too long; `HF_VALUE_TOO_LARGE` for JSON
 * with more members and elements than a client of Deno KV may write
 */
export function* kvValueSteps({ contentType, value }: StoredForm): Generator<undefined, KvValue, undefined> {
  if (equalBytes(contentType, JSON_TYPE)) return yield* kvJson(value);
  if (equalBytes(contentType, V8_TYPE)) return { encoding: ValueEncoding.v8, data: value };
  if (equalBytes(contentType, U64_TYPE) || equalBytes(contentType, BIGINT_TYPE)) {
    const number = readNumber(contentType, value);
    if (number?.type === 'u64') return kvU64(number.value);
    return number === undefined ? kvBytes(value) : kvObject(number.value);
  }
  const type = decodeUtf8(contentType) ?? '';
  if (isJsonType(type)) return yield* kvJson(value);
  if (/^text\//i.test(type) && !/;\s*charset=(?!"?(?:utf-?8|us-ascii)\b)/i.test(type)) {
    const words = decodeUtf8(value);
    if (words !== undefined) return kvObject(words);
  }
  return kvBytes(value);
}

/** The version of V8's format that Deno writes. */
const DENO_VERSION = 16;

/**
 * A value for Node.js, which refuses the newer format of Deno. Only the number of the version differs for everything that Deno
 * writes: see `docs/reference/deno-kv.md`.
 */
export function forNode(value: KvValue): KvValue {
  const { encoding, data } = value;
  if (encoding !== ValueEncoding.v8 || data[1] !== DENO_VERSION) return value;
  const older = copyBytes(data);
  older[1] = NODE_VERSION;
  return { encoding, data: older };
}

function* kvJson(value: Uint8Array): Generator<undefined, KvValue, undefined> {
  const text = value.length <= SMALL_JSON_BYTES ? decodeUtf8(value) : undefined;
  try {
    if (text !== undefined && !mayHaveLongNumber(text)) return kvObject(parseJson(text));
  } catch {
    return kvBytes(value);
  }
  // Another client has stored something else under this type.
  if (findJsonProblem(value) !== undefined) return kvBytes(value);
  // An error is not answered with bytes, because a document that is written back as bytes would lose its fields.
  return { encoding: ValueEncoding.v8, data: yield* new V8Writer(value).document() };
}

function kvObject(value: unknown): KvValue {
  return { encoding: ValueEncoding.v8, data: serialize(value) };
}

function kvU64(integer: bigint): KvValue {
  const data = new Uint8Array(8);
  toDataView(data).setBigUint64(0, integer, true);
  return { encoding: ValueEncoding.u64, data };
}

function kvBytes(data: Uint8Array): KvValue {
  return { encoding: ValueEncoding.bytes, data };
}
