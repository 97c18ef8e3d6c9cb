import { briefUtf8, copyBriefly, copyBytes, decodeUtf8, encodeUtf8 } from '@holdfast/io';
import { hasBigintJson, parseExactJson, stringifyExactJson } from '@holdfast/json';
import { HoldfastError } from '@holdfast/wire';
import { JSON_CODEC_CALL } from './arguments/generated/signatures.ts';
import { byteArray, check, string } from './arguments/rules.ts';
import { checkCall } from './arguments/signature.ts';

/** Converts the values of a keyspace to bytes and back. */
export interface Codec<T> {
  /** Stored with every value; at most CONTENT_TYPE_BYTES_MAX bytes of ASCII. */
  readonly contentType: string;
  /** @throws HoldfastError `HF_BAD_REQUEST` when the value cannot be encoded. */
  encode(value: T): Uint8Array;
  /**
   * @param bytes a view, valid during the call
   * @throws HoldfastError `HF_BAD_REQUEST` when the bytes cannot be decoded.
   */
  decode(bytes: Uint8Array): T;
}

/** Unchanged bytes. Values are copied when they are written and when they are read. */
export const bytes: Codec<Uint8Array> = {
  contentType: 'application/octet-stream',
  encode(value) {
    check('the value for the codec `bytes`', value, byteArray);
    return value;
  },
  decode: copyBytes,
};

/** UTF-8 text. Lone surrogates and invalid UTF-8 are rejected, so that no text changes. */
export const text: Codec<string> = {
  contentType: 'text/plain; charset=utf-8',
  encode(value) {
    check('the value for the codec `text`', value, string);
    return encodeUtf8(value) ?? refuse('the text holds a lone surrogate');
  },
  decode: (value) => decodeUtf8(value) ?? refuse('the value is not valid UTF-8'),
};

export interface JsonOptions {
  /**
   * Integers outside of the safe range are read as `bigint`, and `bigint` is written as an integer. A browser must be
   * of 2025 or later. Default false: values with such integers are rejected.
   */
  readonly bigint?: boolean | undefined;
}

/**
 * JSON. The type is declared by the application and not checked. Numbers are exact: a value with a number that is not
 * representable as a double, such as `106242075399214372653`, is rejected instead of rounded. So is a value that
 * `JSON.stringify` would lose, such as a `Map`, a typed array or a promise.
 *
 * @throws HoldfastError `HF_UNSUPPORTED` for `bigint` if the runtime does not support it.
 */
export function json<T>(options: JsonOptions = {}): Codec<T> {
  checkCall('json', JSON_CODEC_CALL, [options]);
  const { bigint = false } = options;
  if (bigint && !hasBigintJson) {
    throw new HoldfastError('HF_UNSUPPORTED', {
      detail: 'this runtime does not read and write bigint as JSON',
    });
  }
  return (bigint ? BIGINT_JSON_CODEC : JSON_CODEC) as Codec<T>;
}

const JSON_CODEC = jsonCodec(false);
const BIGINT_JSON_CODEC = jsonCodec(true);

function jsonCodec(bigint: boolean): Codec<unknown> {
  return {
    contentType: 'application/json',
    encode(value) {
      let encoded: string | undefined;
      try {
        encoded = stringifyExactJson(value, bigint);
      } catch (cause) {
        throw new HoldfastError('HF_BAD_REQUEST', { detail: describeReason(cause), cause });
      }
      if (encoded === undefined) return refuse('the value has no JSON form');
      // `JSON.stringify` escapes lone surrogates, so this is always exact.
      return briefUtf8(encoded);
    },
    decode(value) {
      const decoded = decodeUtf8(value) ?? refuse('the value is not valid UTF-8');
      try {
        return parseExactJson(decoded, bigint);
      } catch (cause) {
        const detail = cause instanceof RangeError ? cause.message : 'the value is not JSON';
        throw new HoldfastError('HF_BAD_REQUEST', { detail, cause });
      }
    },
  };
}

/** Whether it is a result of {@link json}. */
export function isPlainJson(codec: unknown): codec is Codec<unknown> {
  return codec === JSON_CODEC || codec === BIGINT_JSON_CODEC;
}

/** These return new bytes for each value. Any other codec can return a buffer that the application reuses. */
const ALLOCATING_CODECS: ReadonlySet<unknown> = new Set([text, JSON_CODEC, BIGINT_JSON_CODEC]);

/**
 * Returns bytes that the application does not own.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` also when a codec of the application returns something other than bytes.
 */
export function encodeValue<T>(codec: Codec<T>, value: T): Uint8Array {
  const encoded = codec.encode(value);
  check('the result of the codec', encoded, byteArray);
  return ALLOCATING_CODECS.has(codec) ? encoded : copyBriefly(encoded);
}

/** Why `JSON.stringify` failed: a cycle, a `bigint`, or an error thrown by a `toJSON` method. */
function describeReason(cause: unknown): string {
  return `the value has no JSON form: ${cause instanceof Error ? cause.message : String(cause)}`;
}

function refuse(detail: string): never {
  throw new HoldfastError('HF_BAD_REQUEST', { detail });
}
