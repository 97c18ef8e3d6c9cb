import { decodeUtf8, EMPTY_BYTES, encodeUtf8, equalBytes, utf8 } from '@holdfast/io';
import { findSyntaxProblem, RawJson } from '@holdfast/json';
import { CONTENT_TYPE_BYTES_MAX, HoldfastError, isJsonType, VALUE_BYTES_MAX } from '@holdfast/wire';
import { z } from 'zod';

/** A value in a JSON document: exactly one of three forms, and its type. */
export const jsonValueSchema = {
  value: z
    .instanceof(RawJson)
    .optional()
    .describe('Any JSON; it is stored as it is written here, as application/json.'),
  text: z.string().optional().describe('Text; stored as UTF-8, as text/plain.'),
  base64: z.base64().optional().describe('Bytes (RFC 4648, section 4); stored as application/octet-stream.'),
  content_type: z
    .string()
    .regex(/^[\u0020-\u007e]*$/)
    .max(CONTENT_TYPE_BYTES_MAX)
    .optional()
    .describe('In place of the one that the form stands for.'),
};

/** The members of a JSON document that keep their original text. */
export const RAW_MEMBERS: ReadonlySet<string> = new Set(['value', 'parameters']);

const [JSON_BYTES, TEXT_BYTES] = [utf8('application/json'), utf8('text/plain; charset=utf-8')];

interface JsonValue {
  readonly value?: RawJson | undefined;
  readonly text?: string | undefined;
  readonly base64?: string | undefined;
  readonly content_type?: string | undefined;
}

/** @throws HoldfastError HF_BAD_REQUEST unless there is exactly one value; HF_VALUE_TOO_LARGE. */
export function toStored(
  { value, text, base64, content_type: type }: JsonValue,
  bytesMax = VALUE_BYTES_MAX,
): {
  readonly value: Uint8Array;
  readonly contentType: Uint8Array;
} {
  const given = Number(value !== undefined) + Number(text !== undefined) + Number(base64 !== undefined);
  if (given !== 1) {
    throw new HoldfastError('HF_BAD_REQUEST', {
      detail: 'exactly one of value, text and base64 is required',
    });
  }
  const bytes = value
    ? Buffer.from(value.text)
    : text === undefined
      ? Buffer.from(base64 ?? '', 'base64')
      : encodeUtf8(text);
  const typeOfForm = value ? JSON_BYTES : text === undefined ? EMPTY_BYTES : TEXT_BYTES;
  if (bytes === undefined) throw new HoldfastError('HF_BAD_REQUEST', { detail: 'text has a lone surrogate' });
  if (bytes.length > bytesMax) throw new HoldfastError('HF_VALUE_TOO_LARGE');
  return { value: bytes, contentType: type === undefined ? typeOfForm : utf8(type) };
}

const TEXT_TYPE = /^text\/[^;]+(?:;\s*charset="?utf-8"?\s*)?$/i;

/** What a content type means for the form of a value. */
interface ValueType {
  readonly bytes: Uint8Array;
  /** The member `content_type` with its comma, if there is a type. */
  readonly member: string;
  readonly isJson: boolean;
  readonly isText: boolean;
}

/** Consecutive values usually have the same type. */
let lastType: ValueType | undefined;

export function describeType(contentType: Uint8Array): ValueType {
  if (lastType !== undefined && equalBytes(lastType.bytes, contentType)) return lastType;
  const bytes = Buffer.from(contentType);
  const type = bytes.toString('latin1');
  const member = type === '' ? '' : `"content_type":${JSON.stringify(type)},`;
  lastType = { bytes, member, isJson: isJsonType(type), isText: TEXT_TYPE.test(type) };
  return lastType;
}

/**
 * A stored value as members of a JSON object, without braces: `value` when its type is JSON, digit for digit as stored;
 * `text` when it is text; else `base64`. Has no line breaks.
 *
 * @param asBase64 use `base64` for every type, which is the only form that keeps the white space of JSON
 */
export function valueMembers(bytes: Uint8Array, contentType: Uint8Array, asBase64 = false): string {
  const { member: head, isJson, isText } = describeType(contentType);
  const text = !asBase64 && (isJson || isText) ? decodeUtf8(bytes) : undefined;
  if (text !== undefined && isJson && findSyntaxProblem(bytes) === undefined) {
    // In JSON, a line break can only stand between two tokens.
    return `${head}"value":${text.replaceAll(/[\r\n]/g, ' ')}`;
  }
  if (text !== undefined && !isJson) return `${head}"text":${JSON.stringify(text)}`;
  const { buffer, byteOffset, byteLength } = bytes;
  return `${head}"base64":"${Buffer.from(buffer, byteOffset, byteLength).toString('base64')}"`;
}
