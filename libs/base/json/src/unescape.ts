import { briefBytes } from '@holdfast/io';
import { Char, hexDigit, skipPlain } from './scanner.ts';

const PLAIN_ESCAPES = new Uint8Array(256);
for (const [char, code] of Object.entries({ b: 8, f: 12, n: 10, r: 13, t: 9, '"': 34, '\\': 92, '/': 47 })) {
  PLAIN_ESCAPES[char.charCodeAt(0)] = code;
}

/**
 * Decodes a JSON string to UTF-8. A lone surrogate keeps its own three bytes, so that different strings stay different.
 *
 * @param written has the valid text between the quotes in `[start, end)`
 * @returns a view of `written` when nothing is escaped
 */
export function unescapeString(written: Uint8Array, start = 0, end = written.length): Uint8Array {
  if (skipPlain(written, start, end) === end) return written.subarray(start, end);
  const text = briefBytes(end - start);
  return text.subarray(0, unescapeInto(text, 0, written, start, end));
}

/**
 * As {@link unescapeString}, into `text` from `at` on. It needs at most `end - start` bytes, because an escape sequence is never
 * shorter than its character.
 *
 * @returns the end of the string in `text`
 */
export function unescapeInto(
  text: Uint8Array,
  at: number,
  written: Uint8Array,
  start: number,
  end: number,
): number {
  let from = start;
  let to = at;
  while (from < end) {
    const byte = written[from];
    if (byte !== Char.backslash) {
      text[to++] = byte;
      from++;
    } else if (written[from + 1] !== Char.lowerU) {
      text[to++] = PLAIN_ESCAPES[written[from + 1]];
      from += 2;
    } else {
      let code = codeUnit(written, from + 2);
      from += 6;
      if (
        code >= 0xd800 &&
        code < 0xdc00 &&
        written[from] === Char.backslash &&
        written[from + 1] === Char.lowerU
      ) {
        const low = codeUnit(written, from + 2);
        if (low >= 0xdc00 && low < 0xe000) {
          code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
          from += 6;
        }
      }
      to = writeCodePoint(text, to, code);
    }
  }
  return to;
}

function codeUnit(bytes: Uint8Array, at: number): number {
  return (
    (hexDigit(bytes[at]) << 12) |
    (hexDigit(bytes[at + 1]) << 8) |
    (hexDigit(bytes[at + 2]) << 4) |
    hexDigit(bytes[at + 3])
  );
}

function writeCodePoint(bytes: Uint8Array, at: number, code: number): number {
  let to = at;
  if (code < 0x80) {
    bytes[to++] = code;
  } else if (code < 0x800) {
    bytes[to++] = 0xc0 | (code >> 6);
    bytes[to++] = 0x80 | (code & 0x3f);
  } else if (code < 0x10000) {
    bytes[to++] = 0xe0 | (code >> 12);
    bytes[to++] = 0x80 | ((code >> 6) & 0x3f);
    bytes[to++] = 0x80 | (code & 0x3f);
  } else {
    bytes[to++] = 0xf0 | (code >> 18);
    bytes[to++] = 0x80 | ((code >> 12) & 0x3f);
    bytes[to++] = 0x80 | ((code >> 6) & 0x3f);
    bytes[to++] = 0x80 | (code & 0x3f);
  }
  return to;
}
