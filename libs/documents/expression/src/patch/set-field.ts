import { concatBriefly, decodeUtf8, utf8 } from '@holdfast/io';
import { FieldReader, formatPath, type JsonPath } from '@holdfast/index';
import { Char, skipSpace } from '@holdfast/json';
import { EMPTY_OBJECT, removeMember } from '../patch/json-text.ts';
import { FieldError } from '../value/field-error.ts';

/**
 * Sets a field of a document without changing any other byte: numbers keep their digits, and members their order.
 * Missing parents are created.
 *
 * @param json a valid document, unless the path is empty
 * @param value JSON text
 * @throws FieldError when a parent is not an object, or a position is outside of its array
 */
export function setField(json: Uint8Array, path: JsonPath, value: string): string {
  if (path.length === 0) return value;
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

/**
 * Has the result and the errors of {@link setField} for each of these members of the document in turn, but reads and copies it once.
 *
 * @param names all different
 * @param values JSON texts
 */
export function setMembers(
  json: Uint8Array,
  names: readonly string[],
  values: readonly string[],
): Uint8Array {
  const toMember = (i: number): string => `${JSON.stringify(names[i])}:${values[i]}`;
  if (json === EMPTY_OBJECT) return utf8(`{${names.map((_, i) => toMember(i)).join(',')}}`);
  const reader = new FieldReader([...names.map((name) => [name]), []]);
  if (!reader.read(json)) throw new FieldError('the value is not JSON');
  const [start, close] = [reader.start(names.length), reader.end(names.length) - 1];
  if (json[start] !== Char.openObject) throw new FieldError('the document is not an object');
  const [present, missing]: readonly number[][] = [[], []];
  for (let i = 0; i < names.length; i++) (reader.start(i) === -1 ? missing : present).push(i);
  const parts: Uint8Array[] = [];
  let at = 0;
  for (const i of present.sort((a, b) => reader.start(a) - reader.start(b))) {
    parts.push(json.subarray(at, reader.start(i)), utf8(values[i]));
    at = reader.end(i);
  }
  if (missing.length === 0) return concatBriefly([...parts, json.subarray(at)]);
  const comma = skipSpace(json, start + 1, json.length) === close ? '' : ',';
  const added = utf8(comma + missing.map(toMember).join(','));
  return concatBriefly([...parts, json.subarray(at, close), added, json.subarray(close)]);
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
 * @throws FieldError when the value is not JSON, or the path names a member of an array
 */
export function removeField(json: Uint8Array, path: JsonPath, refusesArrays = true): Uint8Array {
  const parentPath = path.slice(0, -1);
  const reader = new FieldReader([parentPath]);
  if (!reader.read(json)) throw new FieldError('the value is not JSON');
  const parent = reader.start(0);
  const steps =
    parent !== -1 && json[parent] === Char.openArray ? parentPath.length : reader.memberOfArray?.steps;
  if (refusesArrays && steps !== undefined) {
    const array = formatPath(path.slice(0, steps)) || 'the document';
    throw new FieldError(
      `${formatPath(path)} cannot be removed, because ${array} is an array: name the position of an element`,
    );
  }
  if (parent === -1 || json[parent] !== Char.openObject) return json;
  return removeMember(json, parent, utf8(String(path.at(-1))));
}
