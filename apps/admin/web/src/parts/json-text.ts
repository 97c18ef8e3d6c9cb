/** Takes JSON apart without converting its numbers, so that they keep every digit in any browser. */
import { Char, skipColon, skipComma, skipSpace, skipString, skipValue } from '@holdfast/json';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * The members of a valid JSON object, each as its source text, in their order. Of a repeated name the last one counts.
 *
 * @returns undefined for any other value
 */
export function splitMembers(json: string): ReadonlyMap<string, string> | undefined {
  const parts = split(json, Char.openObject);
  return parts && new Map(parts.map(([name, value]) => [JSON.parse(name) as string, value]));
}

/** The source texts of the elements of a valid JSON array; none for any other value. */
export function splitElements(json: string): readonly string[] {
  return (split(json, Char.openArray) ?? []).map(([, value]) => value);
}

function split(json: string, opening: number): (readonly [name: string, value: string])[] | undefined {
  const bytes = encoder.encode(json);
  const { length } = bytes;
  let at = skipSpace(bytes, 0, length);
  if (bytes[at] !== opening) return undefined;
  const parts: (readonly [string, string])[] = [];
  at = skipSpace(bytes, at + 1, length);
  while (bytes[at] !== Char.closeObject && bytes[at] !== Char.closeArray) {
    const nameEnd = opening === Char.openObject ? skipString(bytes, at, length) : at;
    const start = opening === Char.openObject ? skipColon(bytes, nameEnd, length) : at;
    const end = skipValue(bytes, start, length, -ENVELOPE_DEPTH);
    if (end < 0) throw new SyntaxError('The response is not valid JSON.');
    parts.push([decoder.decode(bytes.subarray(at, nameEnd)), decoder.decode(bytes.subarray(start, end))]);
    at = skipComma(bytes, end);
  }
  return parts;
}

/** A response wraps documents, which can have the greatest depth themselves, in further objects and arrays. */
const ENVELOPE_DEPTH = 128;

/** A value on one line: the content of a string, and otherwise its JSON. */
export function displayText(json: string): string {
  return json.startsWith('"') ? (JSON.parse(json) as string) : json.replaceAll(/[\r\n][ \t\r\n]*/g, ' ');
}
