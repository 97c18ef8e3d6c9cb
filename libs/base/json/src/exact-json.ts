// The SDK has a copy of this file, so it must not import anything.

/** Functions for the source text of JSON (Node.js, browsers of 2025), which the TypeScript types lack. */
interface SourceTextAccess {
  parse(
    text: string,
    revive: (name: string, value: unknown, context?: { readonly source?: string }) => unknown,
  ): unknown;
  stringify(value: unknown, replace: (name: string, value: unknown) => unknown): string | undefined;
  rawJSON?(text: string): unknown;
}
const json = JSON as unknown as SourceTextAccess;

/** A number that a double may not represent: 16 or more digits, or an exponent with three. */
const LONG_NUMBER = String.raw`\s*-?(?:[\d.]{16}|[\d.]{1,15}[eE][+-]?\d{3})`;
/** Matches inside of strings are checked again. Without the first character, every digit of a string would begin an attempt. */
const LONG_PART = new RegExp(`[:,[]${LONG_NUMBER}`);
const LONG_DOCUMENT = new RegExp(`^${LONG_NUMBER}`);
/** The next string or number, when applied outside of strings in a valid document. */
const STRING_OR_NUMBER = /"|-?\d[\d.eE+-]*/g;
const INTEGER = /^-?\d+$/;
/** Limit of `toPrecision`. */
const DIGITS_MAX = 100;

/**
 * `JSON.parse` for documents whose names are data. In Node.js 24 and 26.10 (nodejs/node#63785), a name with an escape sequence can
 * come back as another name, with a backslash, that the process has parsed before. So the native parser never sees such a name.
 *
 * @param revive must return objects as they are, and not depend on the name; it can be called twice for a value
 * @throws SyntaxError
 */
export function parseJson(text: string, revive?: Parameters<SourceTextAccess['parse']>[1]): unknown {
  const value: unknown = revive === undefined ? JSON.parse(text) : json.parse(text, revive);
  if (!text.includes('\\')) return value;
  // The text is valid, and `value` is right unless a name has an escape sequence.
  const spans: (readonly [start: number, end: number])[] = [];
  for (let start = text.indexOf('"'); start >= 0;) {
    const end = (COLON.lastIndex = stringEnd(text, start + 1));
    if (COLON.test(text)) spans.push([start, end]);
    start = text.indexOf('"', end);
  }
  if (!spans.some(([start, end]) => text.slice(start, end).includes('\\'))) return value;
  const names = spans.map(([start, end]) => JSON.parse(text.slice(start, end)) as string);
  const numbered = spans.map(([start], i) => `${text.slice(spans[i - 1]?.[1] ?? 0, start)}"${i}"`);
  return json.parse(numbered.join('') + text.slice(spans.at(-1)?.[1]), (name, part, context) => {
    if (typeof part !== 'object' || part === null || Array.isArray(part))
      return revive === undefined ? part : revive(name, part, context);
    // The numbers ascend in the order of the text.
    return Object.fromEntries(Object.entries(part).map(([i, member]) => [names[Number(i)], member]));
  });
}

const COLON = /\s*:/y;

/**
 * Like `JSON.parse`, but never changes a number.
 *
 * @param bigint return integers outside of the safe range as `bigint`
 * @throws SyntaxError for invalid JSON. RangeError for a number that is not representable.
 */
export function parseExactJson(text: string, bigint = false): unknown {
  if (bigint && mayHaveLongNumber(text)) return parseJsonNumbers(text, parseExactNumber);
  const value = parseJson(text);
  if (!bigint && losesDigits(text)) throw new RangeError(CHANGED);
  return value;
}

/**
 * The value of a JSON number: a `bigint` for an integer outside of the safe range. The time for that grows faster than
 * the number of digits, so a server has to limit them first.
 *
 * @throws RangeError for any other number that a double would change.
 */
export function parseExactNumber(source: string): number | bigint {
  const value = Number(source);
  if (!LONG_DOCUMENT.test(source)) return value;
  if (INTEGER.test(source) && !Number.isSafeInteger(value)) return BigInt(source);
  if (String(value) === source || isExact(source)) return value;
  throw new RangeError(CHANGED);
}

/** Like `JSON.parse`, but `JSON.stringify` writes every number of the result as it was written here. */
export function parseVerbatimJson(text: string): unknown {
  return parseJsonNumbers(text, (source, value) => (String(value) === source ? value : rawJson(source)));
}

/** Like `JSON.parse`, but `convert` creates the numbers from their source text, if the runtime provides that. */
export function parseJsonNumbers(text: string, convert: (source: string, value: number) => unknown): unknown {
  return parseJson(text, (_name, part, context) =>
    typeof part === 'number' && context?.source !== undefined ? convert(context.source, part) : part,
  );
}

/** A quick test: `JSON.parse` cannot change a number of a document for which it is false. */
export function mayHaveLongNumber(text: string): boolean {
  return LONG_PART.test(text) || LONG_DOCUMENT.test(text);
}

/** Whether `JSON.parse` would change a number of this valid document. */
export function losesDigits(text: string): boolean {
  return mayHaveLongNumber(text) && !findNumbers(text).every(([source]) => isExact(source));
}

const CHANGED = 'a number in it has more digits than a JavaScript number can hold';

/**
 * Like `JSON.stringify`, but never loses a value: it would write `NaN`, infinities and invalid dates as `null`, a `Map` or a
 * promise as `{}`, and a typed array as an object. A number beyond 2^53 is written with an exponent, because a statement
 * takes plain digits for an exact integer, and would compute results from it that no double can hold.
 *
 * @param bigint write a `bigint` as an integer
 * @throws RangeError for such a value. TypeError for a value without a JSON form.
 */
export function stringifyExactJson(value: unknown, bigint = false): string | undefined {
  const text = bigint ? json.stringify(value, withRawNumbers) : (JSON.stringify(value) as string | undefined);
  if (text === undefined) return undefined;
  if (MAY_BE_LOST.test(text)) checkKept(value);
  return (bigint && hasBigintJson) || !LONG_INTEGER.test(text) ? text : withExponents(text);
}

const LONG_INTEGER = /(?:^|[:,[])-?\d{16}/;

function isLargeDouble(value: unknown): value is number {
  return Number.isInteger(value) && !Number.isSafeInteger(value);
}

function withRawNumbers(_name: string, part: unknown): unknown {
  if (typeof part === 'bigint') return rawJson(String(part));
  return hasBigintJson && isLargeDouble(part) ? rawJson(part.toExponential()) : part;
}

/** Rewrites the doubles beyond 2^53 in a valid document. Other digits, from `JSON.rawJSON`, are kept. */
function withExponents(text: string): string {
  let result = '';
  let copied = 0;
  for (const { 0: source, index } of findNumbers(text)) {
    const value = Number(source);
    if (!isLargeDouble(value) || String(value) !== source) continue;
    result += text.slice(copied, index) + value.toExponential();
    copied = index + source.length;
  }
  return result + text.slice(copied);
}

/** What `JSON.stringify` writes for the values that it loses. Documents without any need no further check. */
const MAY_BE_LOST = /null|\{(?:\}|"0":|"type":"Buffer")/;
/** The types that JSON leaves out of objects, and writes as `null` in arrays. */
const OMITTED = new Set(['undefined', 'function', 'symbol']);
/** The built-in classes whose content is in their JSON form. */
const KEPT = new Set(['Object', 'Array', 'String', 'Number', 'Boolean']);

/** @throws RangeError when the JSON form of a value lacks a part of it. */
function checkKept(value: unknown, isElement = false): void {
  if (isElement && OMITTED.has(typeof value))
    throw new RangeError('it has an array with an element that would become null');
  if ((typeof value === 'number' || value instanceof Number) && !Number.isFinite(Number(value)))
    throw new RangeError('it has a number that is not finite');
  if (typeof value !== 'object' || value === null) return;
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (tag === 'Date' && Number.isNaN((value as Date).getTime()))
    throw new RangeError('it has an invalid date');
  // Before `toJSON`, because that of a Buffer gives an object, which nothing turns into bytes again.
  if (ArrayBuffer.isView(value)) throw new RangeError(`it has an instance of ${tag}`);
  const { toJSON } = value as { readonly toJSON?: unknown };
  const shown: unknown = typeof toJSON === 'function' ? toJSON.call(value, '') : value;
  if (shown !== value) return checkKept(shown, isElement);
  if (Array.isArray(value)) {
    for (const element of value as unknown[]) checkKept(element, true);
    return;
  }
  const parts = Object.values(value);
  if (!KEPT.has(tag) && parts.length === 0) throw new RangeError(`it has an instance of ${tag}`);
  if (parts.length === 0 && tag === 'Object' && hasGetters(Object.getPrototypeOf(value) as object | null))
    throw new RangeError('it has an instance whose fields are all private');
  for (const part of parts) checkKept(part);
}

function hasGetters(prototype: object | null): boolean {
  const properties = Object.entries(Object.getOwnPropertyDescriptors(prototype ?? {}));
  return properties.some(([name, property]) => name !== '__proto__' && 'get' in property);
}

/** Whether this runtime supports `bigint` in JSON. */
export const hasBigintJson = json.rawJSON !== undefined;

function rawJson(text: string): unknown {
  if (json.rawJSON === undefined) throw new TypeError('this runtime does not write a bigint as JSON');
  return json.rawJSON(text);
}

function findNumbers(text: string): RegExpExecArray[] {
  const numbers: RegExpExecArray[] = [];
  STRING_OR_NUMBER.lastIndex = 0;
  for (let found = STRING_OR_NUMBER.exec(text); found !== null; found = STRING_OR_NUMBER.exec(text)) {
    if (found[0] === '"') STRING_OR_NUMBER.lastIndex = stringEnd(text, STRING_OR_NUMBER.lastIndex);
    else numbers.push(found);
  }
  return numbers;
}

/** The position after the string whose content begins at `start`. */
function stringEnd(text: string, start: number): number {
  for (let at = start; ; at++) {
    at = text.indexOf('"', at);
    let content = at;
    while (text[content - 1] === '\\') content--;
    if ((at - content) % 2 === 0) return at + 1;
  }
}

/**
 * Whether a double represents the number exactly as it is written. For integers: whether it is written with the same
 * digits. For fractions: whether the double has these digits up to that precision, because some languages write 0.1 as
 * `0.10000000000000001`.
 */
function isExact(source: string): boolean {
  const digits = significantDigits(source);
  if (digits === '') return true;
  const value = Number(source);
  if (!Number.isFinite(value)) return false;
  if (significantDigits(String(value)) === digits) return true;
  return (
    !INTEGER.test(source) &&
    digits.length <= DIGITS_MAX &&
    significantDigits(value.toPrecision(digits.length)) === digits
  );
}

/** The significant digits of a number. */
function significantDigits(number: string): string {
  const digits = number.replace(/e.*$/i, '').replaceAll(/[-.]/g, '');
  let start = 0;
  let end = digits.length;
  while (digits[start] === '0') start++;
  while (end > start && digits[end - 1] === '0') end--;
  return digits.slice(start, end);
}
