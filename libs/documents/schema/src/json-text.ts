/** Reads parts of valid JSON in UTF-8. A value is identified by the position of its first byte. */
import { decodeUtf8, keyText } from '@holdfast/io';
import {
  Char,
  findEnd,
  firstItem,
  readDecimal,
  skipColon,
  skipComma,
  skipString,
  unescapeString,
} from '@holdfast/json';
import type { Meter } from './meter.ts';

/** The steps to create a string or an entry of a collection, beyond those for its bytes. */
export const ITEM_STEPS = 24;

/** The content of a string, in UTF-8. */
export function readBytes(json: Uint8Array, at: number): Uint8Array {
  return unescapeString(json, at + 1, skipString(json, at, json.length) - 1);
}

export function readSource(json: Uint8Array, at: number): string {
  return decodeUtf8(json.subarray(at, findEnd(json, at))) ?? '';
}

export function readString(json: Uint8Array, at: number): string {
  return JSON.parse(readSource(json, at)) as string;
}

/** A name as a part of a JSON pointer (RFC 6901). */
export function toSegment(name: string): string {
  return `/${name.replaceAll('~', '~0').replaceAll('/', '~1')}`;
}

/** The JSON pointer of the value at `target`, or of the member whose name is there. It reads the document once. */
export function findPointer(json: Uint8Array, target: number): string {
  // For each enclosing value: the index in an array, or minus the position of the name in an object.
  const path: number[] = [];
  for (let at = 0; at <= target; at++) {
    const byte = json[at];
    const top = path.length - 1;
    if (byte === Char.quote) {
      const end = skipString(json, at, json.length);
      if (skipColon(json, end, json.length) >= 0) path[top] = -at;
      at = end - 1;
    } else if (at === target) break;
    else if (byte === Char.openArray || byte === Char.openObject) path.push(0);
    else if (byte === Char.closeArray || byte === Char.closeObject) path.pop();
    else if (byte === Char.comma && path[top] >= 0) path[top]++;
  }
  return path.map((step) => (step < 0 ? toSegment(readString(json, -step)) : `/${step}`)).join('');
}

/** The position of the first name that its object has twice; undefined: none. */
export function findRepeatedName(json: Uint8Array, meter: Meter): number | undefined {
  const open: Set<string>[] = [];
  meter.charge(json.length);
  for (let at = 0; at < json.length; at++) {
    if (json[at] === Char.openObject) open.push(new Set());
    else if (json[at] === Char.closeObject) open.pop();
    else if (json[at] === Char.quote) {
      const end = skipString(json, at, json.length);
      if (skipColon(json, end, json.length) >= 0) {
        meter.charge(ITEM_STEPS);
        const [names, name] = [open[open.length - 1], keyText(readBytes(json, at))];
        if (names.has(name)) return at;
        names.add(name);
      }
      at = end - 1;
    }
  }
  return undefined;
}

/** The position of the first member, at any depth, that has one of these names; undefined: none. */
export function findName(json: Uint8Array, names: readonly string[], meter: Meter): number | undefined {
  meter.charge(json.length);
  for (let at = 0; at < json.length; at++) {
    if (json[at] !== Char.quote) continue;
    const end = skipString(json, at, json.length);
    if (skipColon(json, end, json.length) >= 0) {
      meter.charge(ITEM_STEPS);
      if (names.includes(keyText(readBytes(json, at)))) return at;
    }
    at = end - 1;
  }
  return undefined;
}

/** A text that two values share exactly if JSON Schema considers them equal, and the position after the value. */
export function canonicalize(json: Uint8Array, start: number, meter: Meter): { text: string; end: number } {
  const first = json[start];
  if (first !== Char.openArray && first !== Char.openObject) {
    const end = findEnd(json, start);
    meter.charge(2 * ITEM_STEPS + end - start);
    if (first === Char.quote) {
      const content = keyText(unescapeString(json, start + 1, end - 1));
      return { text: `${content.length}"${content}`, end };
    }
    if (first > Char.nine) return { text: String.fromCharCode(first), end };
    const { sign, digits, exponent } = readDecimal(json, start, end);
    return { text: `${sign}.${digits}e${exponent}`, end };
  }
  const items: string[] = [];
  let at = firstItem(json, start);
  while (json[at] !== Char.closeArray && json[at] !== Char.closeObject) {
    const name = first === Char.openObject ? canonicalize(json, at, meter) : undefined;
    const { text, end } = canonicalize(json, name ? skipColon(json, name.end, json.length) : at, meter);
    items.push(name ? name.text + text : text);
    at = skipComma(json, end);
  }
  meter.charge(2 * ITEM_STEPS + at - start);
  const text = first === Char.openObject ? `{${items.sort().join(',')}}` : `[${items.join(',')}]`;
  return { text, end: at + 1 };
}
