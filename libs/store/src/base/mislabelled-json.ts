/**
 * `curl -d` sends JSON with the media type of a form, `fetch` as plain text, and `curl -T` without a type. Such a value looks like a
 * document, but has no fields: it passes a unique index, and `WHERE email IS NULL` finds it.
 */
import { equalBytes, keyText, utf8 } from '@holdfast/io';
import { findJsonProblem } from '@holdfast/json';

export type TypedValue = Readonly<Record<'contentType' | 'value', Uint8Array>>;

const SUSPECT_TYPE =
  /^$|^(?:\*\/\*|[a-z]+\/(?:x-www-form-urlencoded|form-data|plain|x-json)|text\/json) *(?:;|$)/i;
const OPENING_BRACKETS: readonly (number | undefined)[] = [0x7b, 0x5b];
const JSON_TYPE = utf8('application/json');

/** Editors on Windows begin a file with a byte order mark. */
function withoutMark(value: Uint8Array): Uint8Array {
  return value[0] === 0xef && value[1] === 0xbb && value[2] === 0xbf ? value.subarray(3) : value;
}

/** Whether the value has one of these types, and begins like a JSON object or array. */
export function isSuspect({ contentType, value }: TypedValue): boolean {
  return (
    !equalBytes(contentType, JSON_TYPE) &&
    OPENING_BRACKETS.includes(withoutMark(value).find((byte) => byte > 0x20)) &&
    SUSPECT_TYPE.test(keyText(contentType))
  );
}

/** Whether it also is valid JSON, which takes a pass over the value. */
export function isMislabelled(typed: TypedValue): boolean {
  return isSuspect(typed) && findJsonProblem(withoutMark(typed.value)) === undefined;
}
