import { briefBytes, equalBytes, utf8 } from '@holdfast/io';
import { Char, findEnd, skipComma, skipSpace, unescapeString, visitItems } from '@holdfast/json';

// Reads and edits valid JSON as text, so that everything around an edit keeps its bytes.

/** A reference token of a JSON Pointer (RFC 6901). */
export interface Token {
  /** Unescaped UTF-8. */
  readonly name: Uint8Array;
  /** The position in an array that it stands for; undefined unless it is `0` or `[1-9][0-9]*`. */
  readonly index: number | undefined;
}

/** The deepest value on a path that exists: the bytes `[start, end)`. */
export interface Found {
  readonly start: number;
  readonly end: number;
  /** The number of tokens that lead to it. */
  readonly depth: number;
}

export const COMMA = utf8(',');
export const EMPTY_OBJECT = utf8('{}');

/** Follows a path in one pass over the document. Of members with the same name, the last one counts. */
export function follow(json: Uint8Array, path: readonly Token[]): Found {
  let found: Found = { start: 0, end: 0, depth: 0 };
  /** Returns the end of the value at `start`. */
  const visit = (start: number, depth: number): number => {
    const token = path.at(depth);
    let hasChild = false;
    const visitItem = (value: number, name: number, nameEnd: number, position: number): number => {
      const isNext = name < 0 ? position === token!.index : hasName(json, name, nameEnd, token!.name);
      hasChild ||= isNext;
      return isNext ? visit(value, depth + 1) : findEnd(json, value);
    };
    const end =
      token !== undefined && isContainer(json, start)
        ? visitItems(json, start, visitItem)
        : findEnd(json, start);
    if (!hasChild) found = { start, end, depth };
    return end;
  };
  visit(skipSpace(json, 0, json.length), 0);
  return found;
}

function isContainer(json: Uint8Array, at: number): boolean {
  return json[at] === Char.openObject || json[at] === Char.openArray;
}

/** Whether the string `[start, end)`, with its quotes, is this name. */
function hasName(json: Uint8Array, start: number, end: number, name: Uint8Array): boolean {
  // An escape sequence is longer than its character, and differs from it in the first byte unless that is a backslash.
  if (end - start - 2 < name.length) return false;
  if (name.length > 0 && json[start + 1] !== name[0] && json[start + 1] !== Char.backslash) return false;
  return equalBytes(unescapeString(json, start + 1, end - 1), name);
}

/** The text with other parts in place of `[start, end)`. */
export function splice(
  json: Uint8Array,
  start: number,
  end: number,
  ...parts: readonly Uint8Array[]
): Uint8Array {
  return join([json.subarray(0, start), ...parts, json.subarray(end)]);
}

export function join(parts: readonly Uint8Array[]): Uint8Array {
  const joined = briefBytes(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    joined.set(part, at);
    at += part.length;
  }
  return joined;
}

/** Adds an item, given in parts, after the last one of the object or array `[start, end)`. */
export function append(
  json: Uint8Array,
  { start, end }: Pick<Found, 'start' | 'end'>,
  ...item: readonly Uint8Array[]
): Uint8Array {
  const isEmpty = skipSpace(json, start + 1, end) === end - 1;
  return splice(json, end - 1, end - 1, ...(isEmpty ? item : [COMMA, ...item]));
}

/**
 * Removes members of an object or elements of an array, each with one comma.
 *
 * @param isRemoved gets the value as `[start, end)`, and the other arguments of {@link visitItems}
 */
export function removeItems(
  json: Uint8Array,
  container: number,
  isRemoved: (start: number, end: number, name: number, nameEnd: number) => boolean,
): Uint8Array {
  const result = briefBytes(json.length);
  let length = 0;
  /** Where the bytes begin that are not in `result` yet. */
  let from = 0;
  /** The end of the last item that stays; that of the opening bracket if there is none. */
  let keptEnd = container + 1;
  const keep = (end: number): void => {
    if (from >= end) return;
    result.set(json.subarray(from, end), length);
    length += end - from;
  };
  visitItems(json, container, (value, name, nameEnd) => {
    const end = findEnd(json, value);
    if (!isRemoved(value, end, name, nameEnd)) {
      keptEnd = end;
    } else if (keptEnd === container + 1) {
      // Before the first item that stays, the comma after an item goes with it. Later, the one before it does.
      keep(name < 0 ? value : name);
      from = json[skipSpace(json, end, json.length)] === Char.comma ? skipComma(json, end) : end;
    } else {
      keep(keptEnd);
      from = end;
    }
    return end;
  });
  keep(json.length);
  return result.subarray(0, length);
}

/** Removes a member of an object, with all repetitions of its name. Otherwise an earlier value would return. */
export function removeMember(json: Uint8Array, object: number, name: Uint8Array): Uint8Array {
  return removeItems(json, object, (_start, _end, at, end) => hasName(json, at, end, name));
}
