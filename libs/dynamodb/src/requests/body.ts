import { decodeUtf8 } from '@holdfast/io';
import { Char, parseJson, skipString } from '@holdfast/json';
import { invalid, malformed } from '../errors.ts';
import { REQUEST_TOKENS_MAX } from '../limits.ts';

/** An empty body counts as `{}`. @throws DynamoDbError */
export function parseBody(body: Uint8Array): unknown {
  if (body.length > REQUEST_TOKENS_MAX && countTokens(body) > REQUEST_TOKENS_MAX)
    throw invalid(`The request has more than ${REQUEST_TOKENS_MAX} objects, arrays and commas`);
  try {
    return body.length === 0 ? {} : parseJson(decodeUtf8(body) ?? '');
  } catch {
    throw malformed('The body is not JSON in UTF-8');
  }
}

function countTokens(body: Uint8Array): number {
  let count = 0;
  for (let at = 0; at >= 0 && at < body.length;) {
    const byte = body[at];
    if (byte === Char.comma || byte === Char.openArray || byte === Char.openObject) count++;
    at = byte === Char.quote ? skipString(body, at, body.length) : at + 1;
  }
  return count;
}
