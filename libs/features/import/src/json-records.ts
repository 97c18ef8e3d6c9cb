import { briefUtf8, splitLines } from '@holdfast/io';
import { Char, findEnd, skipSpace, SourceText, visitItems } from '@holdfast/json';
import { InputError, prepend, type Unreadable } from './input.ts';

/** A line of NDJSON or an element of an array, which need not be valid JSON. */
export interface JsonRecord {
  readonly text: string;
  /** Where it begins, from 1. */
  readonly line: number;
  /** The JSON of the members that have its key, in their order, as far as its reader has them at hand. */
  readonly keyFields?: readonly (string | undefined)[];
}

/** Longest line of NDJSON or element of an array in an imported file, in characters. A longer one is skipped. */
const RECORD_CHARS_MAX = 8 * 1024 * 1024;
/** The layout of a file shows in so many characters. */
const HEAD_CHARS_MAX = 1024 * 1024;
const CONTINUED_OBJECT = /^\s*(?=\{)[^\n]*[{[,][ \t\r]*\n/;
const SPACE = ' \t\r\n';

/**
 * The elements of an array if the text begins with `[`, and otherwise its lines that are not blank. If the first object continues in
 * the next line, as `mongoexport --pretty` and `jq` write it, the records are the objects that follow each other.
 *
 * @throws InputError when the array or the last such object is not complete, or other text follows it
 */
export async function* readJsonRecords(
  input: AsyncIterable<string>,
): AsyncGenerator<JsonRecord | Unreadable> {
  const chunks = input[Symbol.asyncIterator]();
  let [head, line] = ['', 1];
  while (!/^\s*(?:\[|\S[^\n]*\n)/.test(head) && head.length <= HEAD_CHARS_MAX) {
    const next = await chunks.next();
    if (next.done === true) break;
    head += next.value;
  }
  const all = prepend(head, { [Symbol.asyncIterator]: () => chunks });
  if (/^\s*\[/.test(head)) return yield* splitArray(all);
  if (CONTINUED_OBJECT.test(head.slice(0, HEAD_CHARS_MAX))) return yield* splitArray(all, undefined, false);
  for await (const text of splitLines(all, RECORD_CHARS_MAX)) {
    if (text.length > RECORD_CHARS_MAX || text.trim() !== '') yield toRecord(text, line);
    line++;
  }
}

function toRecord(text: string, line: number): JsonRecord | Unreadable {
  if (text.length <= RECORD_CHARS_MAX) return { text, line };
  return { line, reason: `it has more than ${RECORD_CHARS_MAX.toLocaleString('en-US')} characters` };
}

/**
 * Finds the elements by their brackets and quotes only, so that the array need not fit into memory.
 *
 * @param onTail receives each character after the array, except for white space. Without it, there must be none
 * @param hasBrackets false for objects that follow each other without an array
 */
export async function* splitArray(
  input: AsyncIterable<string>,
  onTail?: (char: string) => void,
  hasBrackets = true,
): AsyncGenerator<JsonRecord | Unreadable> {
  let [line, depth, isInString, isEscaped, isClosed, hasComma] = [1, 0, false, false, false, false];
  /** The element that has begun, as far as earlier chunks have it. */
  let element: { text: string; readonly line: number } | undefined;
  const fail = (reason: string): never => {
    throw new InputError(`line ${element?.line ?? line}: ${reason}`);
  };
  for await (const text of input) {
    let start = 0;
    for (let at = 0; at < text.length; at++) {
      const char = text[at] ?? '';
      if (char === '\n') line++;
      if (isInString) {
        isInString = isEscaped || char !== '"';
        isEscaped = !isEscaped && char === '\\';
      } else if (SPACE.includes(char)) {
        continue;
      } else if (isClosed && onTail !== undefined) {
        onTail(char);
      } else if (depth === 0 && !hasBrackets) {
        if (char !== '{') fail('there is text between the objects');
        [element, start, depth] = [{ text: '', line }, at, 2];
      } else if (depth === 0) {
        if (isClosed || char !== '[') fail('there is text outside of the array');
        depth = 1;
      } else if (depth === 1 && (char === ',' || char === ']')) {
        if (element !== undefined) yield toRecord(element.text + text.slice(start, at), element.line);
        else if (char === ',' || hasComma) fail('an element of the array is missing');
        element = undefined;
        hasComma = true;
        isClosed = char === ']';
        depth -= Number(isClosed);
      } else {
        if (element === undefined) [element, start] = [{ text: '', line }, at];
        isInString = char === '"';
        depth += Number(char === '[' || char === '{') - Number(char === ']' || char === '}');
        if (depth === 0) fail('the element has a closing bracket too many');
        if (depth > 1 || hasBrackets) continue;
        yield toRecord(element.text + text.slice(start, at + 1), element.line);
        [element, depth] = [undefined, 0];
      }
    }
    if (element !== undefined && element.text.length <= RECORD_CHARS_MAX) element.text += text.slice(start);
  }
  if (hasBrackets ? !isClosed : depth > 0)
    fail(`the file ends inside the ${hasBrackets ? 'array' : 'object'}`);
}

/**
 * The members of an object with the texts of their values, in their order. Of a repeated name, the last one counts.
 *
 * @param text valid JSON
 * @param only the name of the one member that is wanted
 * @returns undefined when it is not an object
 */
export function listMembers(text: string, only?: string): ReadonlyMap<string, string> | undefined {
  const json = briefUtf8(text);
  const start = skipSpace(json, 0, json.length);
  if (json[start] !== Char.openObject) return undefined;
  const [members, source] = [new Map<string, string>(), new SourceText(json)];
  visitItems(json, start, (value, nameAt, nameEnd) => {
    const [name, end] = [source.string(nameAt, nameEnd), findEnd(json, value)];
    if (only === undefined || name === only) members.set(name, source.slice(value, end));
    return end;
  });
  return members;
}
