import { isUtf8 } from 'node:buffer';
import { encodeUtf8, decodeUtf8, formatKey, utf8 } from '@holdfast/io';
import {
  Char,
  findJsonProblem,
  skipColon,
  skipPlain,
  skipSpace,
  skipString,
  skipValue,
} from '@holdfast/json';
import {
  badRequest,
  describeRow,
  type ErrorCode,
  HoldfastError,
  KEY_BYTES_MAX,
  ROW_BLOCK_ROWS_MAX,
  RowBlockBuilder,
  VALUE_BYTES_MAX,
} from '@holdfast/wire';

const JSON_TYPE = utf8('application/json');

/**
 * Reads a JSON object as a row for each member, and yields after each. The body is scanned once.
 *
 * @throws HoldfastError HF_BAD_REQUEST, HF_KEY_INVALID, HF_KEY_TOO_LARGE, HF_VALUE_TOO_LARGE, HF_BATCH_TOO_LARGE.
 */
export function* readValueObject(body: Uint8Array): Generator<undefined, RowBlockBuilder, undefined> {
  const end = body.length;
  const rows = new RowBlockBuilder(2 * end);
  let at = skipSpace(body, 0, end);
  if (body[at] !== Char.openObject || !isUtf8(body)) throw explainSyntax(body);
  do {
    const nameAt = skipSpace(body, at + 1, end);
    const nameEnd = body[nameAt] === Char.quote ? skipString(body, nameAt, end) : -1;
    const valueAt = nameEnd < 0 ? -1 : skipColon(body, nameEnd, end);
    const valueEnd = valueAt < 0 ? -1 : skipValue(body, valueAt, end, 0);
    if (valueEnd < 0) throw explainSyntax(body);
    if (rows.count === ROW_BLOCK_ROWS_MAX)
      throw new HoldfastError('HF_BATCH_TOO_LARGE', {
        detail: `a request has at most ${ROW_BLOCK_ROWS_MAX} keys`,
      });
    const key = readName(body, nameAt, nameEnd, rows.count + 1);
    if (valueEnd - valueAt > VALUE_BYTES_MAX)
      throw new HoldfastError('HF_VALUE_TOO_LARGE', {
        detail: `${nameRow(key)} has ${valueEnd - valueAt} bytes, and the limit is ${VALUE_BYTES_MAX}`,
      });
    rows.add(key, JSON_TYPE, body.subarray(valueAt, valueEnd));
    at = skipSpace(body, valueEnd, end);
    yield;
  } while (body[at] === Char.comma);
  if (body[at] !== Char.closeObject || skipSpace(body, at + 1, end) < end) throw explainSyntax(body);
  return rows;
}

export function nameRow(key: Uint8Array): string {
  return describeRow(formatKey(key));
}

/** The key that `[at, end)` has as a JSON string. @param position among the keys of the body, from 1 */
function readName(body: Uint8Array, at: number, end: number, position: number): Uint8Array {
  const key =
    skipPlain(body, at + 1, end) === end - 1
      ? body.subarray(at + 1, end - 1)
      : encodeUtf8(JSON.parse(decodeUtf8(body.subarray(at, end)) ?? '') as string);
  if (key === undefined) throw refuseKey('HF_KEY_INVALID', position, 'is not valid Unicode');
  if (key.length === 0) throw refuseKey('HF_KEY_INVALID', position, 'is empty');
  if (key.length > KEY_BYTES_MAX)
    throw refuseKey(
      'HF_KEY_TOO_LARGE',
      position,
      `has ${key.length} bytes, and the limit is ${KEY_BYTES_MAX}`,
    );
  return key;
}

function refuseKey(code: ErrorCode, position: number, fault: string): HoldfastError {
  return new HoldfastError(code, { detail: `key ${position} of the body ${fault}` });
}

function explainSyntax(body: Uint8Array): HoldfastError {
  const problem = findJsonProblem(body);
  return badRequest(
    problem === undefined
      ? 'the body must be an object with at least one key and its value'
      : `the body is not valid JSON: ${problem}`,
  );
}
