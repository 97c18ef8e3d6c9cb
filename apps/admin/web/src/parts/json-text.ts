/** Takes JSON apart without converting its numbers, so that they keep every digit in any browser. */
import { Char, skipSpace, skipValue, visitItems } from '@holdfast/json';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * The members of a valid JSON object, each as its source text, in their order. Of a repeated name the last one counts.
 *
 * @returns undefined for any other value
 */
export function splitMembers(json: string): ReadonlyMap<string, string> | undefined {
  const bytes = encoder.encode(json);
  const parts = split(bytes, Char.openObject);
  return parts && new Map(parts.map(({ name, valueAt, end }) => [name, decode(bytes, valueAt, end)]));
}

/** The source texts of the elements of a valid JSON array; none for any other value. */
export function splitElements(json: string): readonly string[] {
  const bytes = encoder.encode(json);
  return (split(bytes, Char.openArray) ?? []).map(({ valueAt, end }) => decode(bytes, valueAt, end));
}

/** A valid JSON object in which one member is set, or removed for undefined. All other text stays as it is. */
export function setMember(json: string, name: string, value: string | undefined): string {
  const bytes = encoder.encode(json);
  const splice = (from: number, to: number, text = ''): string =>
    decode(bytes, 0, from) + text + decode(bytes, to);
  const parts = split(bytes, Char.openObject) ?? [];
  const i = parts.findLastIndex((part) => part.name === name);
  if (value === undefined) {
    if (i < 0) return json;
    const { at, end } = parts[i];
    // The name can be repeated.
    return setMember(
      i > 0 ? splice(parts[i - 1].end, end) : splice(at, parts.at(1)?.at ?? end),
      name,
      undefined,
    );
  }
  if (i >= 0) return splice(parts[i].valueAt, parts[i].end, value);
  const inside = bytes.indexOf(Char.openObject) + 1;
  const indent = decode(bytes, inside, parts.at(0)?.at ?? inside);
  const end = parts.at(-1)?.end ?? inside;
  return splice(
    end,
    end,
    `${parts.length > 0 ? ',' : ''}${indent}${JSON.stringify(name)}:${indent && ' '}${value}`,
  );
}

/** Where the value that a JSON pointer names begins in valid JSON, or else its nearest ancestor. In UTF-16 code units. */
export function locatePointer(json: string, pointer: string): number {
  const bytes = encoder.encode(json);
  let at = skipSpace(bytes, 0, bytes.length);
  for (const segment of pointer.split('/').slice(1)) {
    const wanted = segment.replaceAll('~1', '/').replaceAll('~0', '~');
    const parts = split(bytes, Char.openObject, at) ?? split(bytes, Char.openArray, at);
    const found = parts?.findLast(({ name }) => name === wanted);
    if (found === undefined) break;
    at = found.valueAt;
  }
  return decode(bytes, 0, at).length;
}

/** A member, or an element with its index as the name. Positions are in bytes. */
interface Part {
  readonly name: string;
  readonly at: number;
  readonly valueAt: number;
  readonly end: number;
}

function decode(bytes: Uint8Array, start: number, end?: number): string {
  return decoder.decode(bytes.subarray(start, end));
}

function split(bytes: Uint8Array, opening: number, from = 0): readonly Part[] | undefined {
  const start = skipSpace(bytes, from, bytes.length);
  if (bytes[start] !== opening) return undefined;
  const parts: Part[] = [];
  visitItems(bytes, start, (valueAt, nameAt, nameEnd, position) => {
    const end = skipValue(bytes, valueAt, bytes.length, -ENVELOPE_DEPTH);
    if (end < 0) throw new SyntaxError('The response is not valid JSON.');
    const name = nameAt < 0 ? String(position) : (JSON.parse(decode(bytes, nameAt, nameEnd)) as string);
    parts.push({ name, at: nameAt < 0 ? valueAt : nameAt, valueAt, end });
    return end;
  });
  return parts;
}

/** A response wraps documents, which can have the greatest depth themselves, in further objects and arrays. */
const ENVELOPE_DEPTH = 128;

/** A value on one line: the content of a string, and otherwise its JSON. */
export function displayText(json: string): string {
  return json.startsWith('"') ? (JSON.parse(json) as string) : json.replaceAll(/[\r\n][ \t\r\n]*/g, ' ');
}
