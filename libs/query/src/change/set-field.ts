import { concatBytes, decodeUtf8, equalBytes, utf8 } from '@holdfast/io';
import { FieldReader, formatPath, type JsonPath } from '@holdfast/index';
import { Char, skipColon, skipComma, skipSpace, skipString, skipValue, unescapeString } from '@holdfast/json';

/** A field that cannot be set. The message names the obstacle. */
export class FieldError extends Error {
  override readonly name = 'FieldError';
}

/**
 * Sets a field of a document without changing any other byte: numbers keep their digits, and members their order.
 * Missing parents are created.
 *
 * @param json a valid document
 * @param value JSON text
 * @throws FieldError when a parent is not an object, or a position is outside of its array
 */
export function setField(json: Uint8Array, path: JsonPath, value: string): string {
  const text = (start: number, end?: number): string => decodeUtf8(json.subarray(start, end)) ?? '';
  const reader = new FieldReader([...path.map((_, length) => path.slice(0, length)), path]);
  reader.read(json);
  for (let length = path.length; length >= 0; length--) {
    const [start, end] = [reader.start(length), reader.end(length)];
    if (start === -1) continue;
    if (length === path.length) return text(0, start) + value + text(end);
    const [step, ...deeper] = path.slice(length);
    const parent = length === 0 ? 'the document' : formatPath(path.slice(0, length));
    if (typeof step === 'number') throw new FieldError(`${parent} has no element ${step}`);
    if (json[start] !== Char.openObject) throw new FieldError(`${parent} is not an object`);
    const isEmpty = json[skipSpace(json, start + 1, json.length)] === Char.closeObject;
    const member = `${isEmpty ? '' : ','}${JSON.stringify(step)}:${nested(deeper, value, parent)}`;
    return text(0, end - 1) + member + text(end - 1);
  }
  throw new FieldError('the value is not JSON');
}

function nested(path: JsonPath, value: string, parent: string): string {
  if (path.length === 0) return value;
  const [step, ...deeper] = path;
  if (typeof step === 'number') throw new FieldError(`${parent} has no array for the element ${step}`);
  return `{${JSON.stringify(step)}:${nested(deeper, value, parent)}}`;
}

/**
 * Removes a member of an object, with all repetitions of its name, and changes no other member. A missing one is no error.
 *
 * @param path ends with a name
 * @throws FieldError when the value is not JSON
 */
export function removeField(json: Uint8Array, path: JsonPath): Uint8Array {
  const reader = new FieldReader([path.slice(0, -1)]);
  if (!reader.read(json)) throw new FieldError('the value is not JSON');
  const parent = reader.start(0);
  if (parent === -1 || json[parent] !== Char.openObject) return json;
  const name = utf8(String(path.at(-1)));
  const kept: Uint8Array[] = [];
  /** Where the bytes begin that are not in `kept` yet. */
  let from = 0;
  /** The end of the last member that stays; that of the brace if there is none. */
  let keptEnd = parent + 1;
  for (let at = skipSpace(json, parent + 1, json.length); json[at] !== Char.closeObject;) {
    const nameEnd = skipString(json, at, json.length);
    const end = skipValue(json, skipColon(json, nameEnd, json.length), json.length, 0);
    const next = skipComma(json, end);
    const isRemoved =
      nameEnd - at - 2 >= name.length && equalBytes(unescapeString(json.subarray(at + 1, nameEnd - 1)), name);
    if (!isRemoved) {
      keptEnd = end;
    } else if (keptEnd === parent + 1) {
      // Before the first member that stays, the comma after a member goes with it. Later, the one before it does.
      if (from < at) kept.push(json.subarray(from, at));
      from = json[next] === Char.closeObject ? end : next;
    } else {
      if (from < keptEnd) kept.push(json.subarray(from, keptEnd));
      from = end;
    }
    at = next;
  }
  return concatBytes([...kept, json.subarray(from)]);
}
