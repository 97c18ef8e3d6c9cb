import { decodeUtf8 } from '@holdfast/io';
import { HoldfastError, KEY_BYTES_MAX, KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { isPlainAscii, percentDecoded } from '../../core/percent-encoding.ts';

/** The pattern of the route for one key. */
export const KEY_ROUTE = '/v1/keyspaces/:keyspace/keys/*';

export interface KeyTarget {
  readonly keyspace: string;
  /** The exact bytes of the key: 1 to KEY_BYTES_MAX, and valid UTF-8 unless given as base64url. */
  readonly key: Uint8Array;
}

/** `/v1/keyspaces/{keyspace}/keys/` has five slashes. The keyspace is after the third, the key after the fifth. */
const SLASHES_BEFORE_KEYSPACE = 3;
const SLASHES_BEFORE_KEY = 5;

const SLASH = 0x2f;
const HASH = 0x23;
const QUESTION_MARK = 0x3f;

/**
 * Parses keyspace and key from the original request target. No router, URL class or normalization changes it, so `.`,
 * `..`, `//`, `%2F` and all other bytes reach the store unchanged. Different keys stay different: a key that is not
 * valid UTF-8 after percent-decoding is rejected, and must be sent as base64url.
 *
 * @param target a target that the route has accepted, so it has the five slashes.
 * @param encoding `base64url` when the key part is the unpadded base64url of the key (RFC 4648, section 5); `form` when
 * `+` means a space, as in forms.
 * @param suffix text after the key in the path, if any.
 * @throws HoldfastError HF_KEY_INVALID, HF_KEY_TOO_LARGE, HF_KEYSPACE_NOT_FOUND, HF_BAD_REQUEST.
 */
export function readKeyTarget(target: string, encoding: string | undefined, suffix = ''): KeyTarget {
  const start = pathStart(target);
  const end = pathEnd(target, start) - suffix.length;
  const keyspaceStart = afterSlash(target, start, SLASHES_BEFORE_KEYSPACE);
  const keyStart = afterSlash(target, keyspaceStart, SLASHES_BEFORE_KEY - SLASHES_BEFORE_KEYSPACE);
  return {
    keyspace: readKeyspace(target, keyspaceStart, target.indexOf('/', keyspaceStart)),
    key: readKey(target, keyStart, end, encoding),
  };
}

/**
 * The keyspace of a target under `/v1/keyspaces/{keyspace}/`.
 *
 * @throws HoldfastError HF_KEYSPACE_NOT_FOUND for an invalid name.
 */
export function parseKeyspaceName(target: string): string {
  const start = afterSlash(target, pathStart(target), SLASHES_BEFORE_KEYSPACE);
  return readKeyspace(target, start, target.indexOf('/', start));
}

/** Whether the path of a target ends with the suffix. */
export function pathEndsWith(target: string, suffix: string): boolean {
  return target.endsWith(suffix, pathEnd(target, pathStart(target)));
}

function readKeyspace(target: string, start: number, end: number): string {
  if (end - start <= KEYSPACE_NAME_BYTES_MAX && isPlainAscii(target, start, end))
    return target.slice(start, end);
  const bytes = percentDecoded(target, start, end, KEYSPACE_NAME_BYTES_MAX);
  const name = typeof bytes === 'string' ? undefined : decodeUtf8(bytes);
  // No keyspace has an invalid name.
  if (name === undefined) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
  return name;
}

function readKey(target: string, start: number, end: number, encoding: string | undefined): Uint8Array {
  if (start >= end) throw new HoldfastError('HF_KEY_INVALID', { detail: 'the key is empty' });
  if (encoding === 'base64url') return readBase64Key(target.slice(start, end));
  if (encoding !== undefined && encoding !== 'form') {
    throw new HoldfastError('HF_BAD_REQUEST', { detail: 'key_encoding must be base64url or form' });
  }
  const bytes =
    encoding === 'form'
      ? percentDecoded(target.slice(start, end).replaceAll('+', ' '), 0, end - start, KEY_BYTES_MAX)
      : percentDecoded(target, start, end, KEY_BYTES_MAX);
  if (bytes === 'too large') throw new HoldfastError('HF_KEY_TOO_LARGE');
  if (bytes === 'malformed') {
    throw new HoldfastError('HF_KEY_INVALID', { detail: '% must be followed by two hexadecimal digits' });
  }
  if (!isPlainAscii(target, start, end) && decodeUtf8(bytes) === undefined) {
    throw new HoldfastError('HF_KEY_INVALID', { detail: 'the key is not valid UTF-8' });
  }
  return bytes;
}

/**
 * Decodes a key from base64url without padding.
 *
 * @throws HoldfastError HF_KEY_INVALID, HF_KEY_TOO_LARGE.
 */
export function readBase64Key(text: string): Uint8Array {
  if (text.length > Math.ceil((KEY_BYTES_MAX * 4) / 3)) throw new HoldfastError('HF_KEY_TOO_LARGE');
  const bytes = Buffer.from(text, 'base64url');
  // The decoder is lenient. Without this check, several texts would mean the same key.
  if (bytes.toString('base64url') !== text) {
    throw new HoldfastError('HF_KEY_INVALID', { detail: 'not base64url without padding' });
  }
  return bytes;
}

/** Start of the path. A target can be an absolute URL (RFC 9112, section 3.2.2), whose path begins after the authority. */
function pathStart(target: string): number {
  return target.charCodeAt(0) === SLASH ? 0 : target.indexOf('/', target.indexOf('://') + 3);
}

function pathEnd(target: string, start: number): number {
  for (let i = start; i < target.length; i++) {
    const code = target.charCodeAt(i);
    if (code === QUESTION_MARK) {
      // The unencoded key `what?` would otherwise be read as `what`.
      if (i < target.length - 1) return i;
      throw new HoldfastError('HF_KEY_INVALID', { detail: '? in a key must be written as %3F' });
    }
    if (code === HASH)
      throw new HoldfastError('HF_KEY_INVALID', { detail: '# in a path must be written as %23' });
  }
  return target.length;
}

/** The position after the `count`-th slash at or after `from`. */
function afterSlash(target: string, from: number, count: number): number {
  let position = from;
  for (let i = 0; i < count; i++) position = target.indexOf('/', position) + 1;
  return position;
}
