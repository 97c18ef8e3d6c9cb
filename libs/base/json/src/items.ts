/**
 * Walks the items of valid JSON in UTF-8: the members of an object, or the elements of an array. A value is identified by the position of
 * its first byte.
 *
 * A walk begins at {@link firstItem}, and advances with {@link nextItem} or {@link skipComma} until it reaches the closing bracket. These
 * steps allocate nothing, so hot paths call them directly.
 */
import { Char, skipColon, skipSpace, skipString, skipValue } from './scanner.ts';

export interface Member {
  /** The position of its name. */
  readonly nameAt: number;
  /** The position of its value. */
  readonly at: number;
}

/** The position of the first item of an object or an array, or of its closing bracket. */
export function firstItem(json: Uint8Array, container: number): number {
  return skipSpace(json, container + 1, json.length);
}

/** The position of the item that follows a value, or of the closing bracket. */
export function nextItem(json: Uint8Array, value: number): number {
  return skipComma(json, findEnd(json, value));
}

/** As {@link nextItem}, from the position after a value. */
export function skipComma(json: Uint8Array, at: number): number {
  const next = skipSpace(json, at, json.length);
  return json[next] === Char.comma ? skipSpace(json, next + 1, json.length) : next;
}

/** The position after a value. */
export function findEnd(json: Uint8Array, value: number): number {
  return skipValue(json, value, json.length, 0);
}

/**
 * Visits the items of an object or an array, and returns its end. The visitor finds the end of each value, so one that descends into
 * values reads the text only once.
 *
 * @param visit gets the start of the value, and `[name, nameEnd)` with the quotes, or -1 in an array. It returns the end of the value
 */
export function visitItems(
  json: Uint8Array,
  container: number,
  visit: (value: number, name: number, nameEnd: number, position: number) => number,
): number {
  const isObject = json[container] === Char.openObject;
  const close = isObject ? Char.closeObject : Char.closeArray;
  let at = firstItem(json, container);
  for (let position = 0; json[at] !== close; position++) {
    const nameEnd = isObject ? skipString(json, at, json.length) : -1;
    const value = isObject ? skipColon(json, nameEnd, json.length) : at;
    at = skipComma(json, visit(value, isObject ? at : -1, nameEnd, position));
  }
  return at + 1;
}

/** The positions of the elements of an array. */
export function listElements(json: Uint8Array, array: number): number[] {
  const elements: number[] = [];
  for (let at = firstItem(json, array); json[at] !== Char.closeArray; at = nextItem(json, at))
    elements.push(at);
  return elements;
}

/** The members of an object in their order, including those with a repeated name. */
export function listMembers(json: Uint8Array, object: number): Member[] {
  const members: Member[] = [];
  for (let nameAt = firstItem(json, object); json[nameAt] !== Char.closeObject;) {
    const at = skipColon(json, skipString(json, nameAt, json.length), json.length);
    members.push({ nameAt, at });
    nameAt = nextItem(json, at);
  }
  return members;
}
