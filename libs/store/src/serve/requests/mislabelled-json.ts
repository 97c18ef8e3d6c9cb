/**
 * `curl -d` sends JSON with the media type of a form, and `fetch` as plain text. Such a value looks like a document, but has no fields:
 * it passes a unique index, and `WHERE email IS NULL` finds it.
 */
import { equalBytes, keyText, utf8 } from '@holdfast/io';
import { findJsonProblem } from '@holdfast/json';
import { type DataRequestReader, OpKind, type TransactionStep } from '@holdfast/wire';
import type { RangeDescriptor } from '../../range/state/descriptor.ts';
import type { Excess } from './keyspace-limits.ts';

type Put = Pick<TransactionStep, 'contentType' | 'value'>;

const SUSPECT_TYPE = /^(?:application\/x-www-form-urlencoded|text\/(?:plain|json)) *(?:;|$)/i;
const OPENING_BRACKETS: readonly (number | undefined)[] = [0x7b, 0x5b];
const JSON_TYPE = utf8('application/json');

/** Editors on Windows begin a file with a byte order mark. */
function withoutMark(value: Uint8Array): Uint8Array {
  return value[0] === 0xef && value[1] === 0xbb && value[2] === 0xbf ? value.subarray(3) : value;
}

/** Whether the value has one of these types, and begins like a JSON object or array. */
export function isSuspect({ contentType, value }: Put): boolean {
  return (
    !equalBytes(contentType, JSON_TYPE) &&
    OPENING_BRACKETS.includes(withoutMark(value).find((byte) => byte > 0x20)) &&
    SUSPECT_TYPE.test(keyText(contentType))
  );
}

/** The refusal of a value that {@link isSuspect}. Plain text is refused only in a keyspace with an index. */
export function refuseSuspect({ contentType, value }: Put, isIndexed: boolean): Excess | undefined {
  const isText = /^text/i.test(keyText(contentType));
  if ((isText && !isIndexed) || findJsonProblem(withoutMark(value)) !== undefined) return undefined;
  const type = isText ? 'a type of text in a keyspace with an index' : 'the media type of a form';
  const detail = `the value is JSON, but has ${type}, so queries and indexes would not see its fields. Send it as application/json (curl --json, or holdfast put --content-type application/json), or as application/octet-stream if it is not a document`;
  return { code: 'HF_BAD_REQUEST', detail };
}

/** The refusal of a put, if it needs one. @param range that of its key; undefined in a leaderless keyspace, which has no indexes */
export function findMislabelled(
  reader: DataRequestReader,
  op: number,
  range?: RangeDescriptor,
): Excess | undefined {
  if (reader.kind(op) !== OpKind.put) return undefined;
  const put = { contentType: reader.contentType(op), value: reader.value(op) };
  if (!isSuspect(put)) return undefined;
  return refuseSuspect(
    put,
    range?.indexes.some(({ keyspace }) => keyspace === reader.keyspaceId(op)) === true,
  );
}
