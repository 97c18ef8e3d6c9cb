import { findJsonProblem } from '@holdfast/json';
import type { Violation } from '../api/request.ts';

/** Maximum number of bytes in the hexadecimal view of a value. */
export const HEX_BYTES_MAX = 16 * 1024;
const HEX_ROW_BYTES = 16;

/** The text of the bytes; undefined when they are not valid UTF-8, or contain control characters. */
export function decodeText(bytes: Uint8Array, options: TextDecodeOptions = {}): string | undefined {
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes, options);
    // eslint-disable-next-line no-control-regex
    return /[\0-\x08\x0e-\x1f]/.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

/** The first bytes of a value on one line; undefined if they are not text. @param isCut it has more bytes */
export function previewText(head: Uint8Array, isCut: boolean): string | undefined {
  // A stream may end inside of a character.
  const text = decodeText(head, { stream: isCut })?.replaceAll(/\s*[\r\n]\s*/g, ' ');
  return text !== undefined && isCut ? `${text}…` : text;
}

export function isJsonType(contentType: string): boolean {
  return /[/+]json\b/i.test(contentType);
}

export function isValidJson(text: string): boolean {
  return findJsonProblem(new TextEncoder().encode(text)) === undefined;
}

export function describeViolation({ pointer, message, rule }: Violation): string {
  if (rule !== 'key') return `Not saved: ${pointer || 'the document'} violates the schema: ${message}.`;
  const reason = `Not saved: ${pointer === '' ? '' : `${pointer}: `}${message}.`;
  return message.includes('must follow from')
    ? `${reason} To change one of them, insert a new row and delete this one.`
    : reason;
}

const TOKEN = /"(?:[^"\\]|\\.)*"|[[\]{},:]|[^\s[\]{},:"]+/g;

/** Formats JSON with one member per line. Tokens stay unchanged, so numbers keep all digits. */
export function indentedJson(json: string): string {
  const tokens = json.match(TOKEN) ?? [];
  let depth = 0;
  let text = '';
  const line = (): string => `\n${'  '.repeat(depth)}`;
  for (const [i, token] of tokens.entries()) {
    const isEmpty = /^[[{]$/.test(tokens[i - 1] ?? '') && /^[\]}]$/.test(token);
    if (token === '{' || token === '[') {
      text += token;
      depth++;
      if (!/^[\]}]$/.test(tokens[i + 1] ?? '')) text += line();
    } else if (token === '}' || token === ']') {
      depth--;
      text += isEmpty ? token : `${line()}${token}`;
    } else if (token === ',') text += `,${line()}`;
    else if (token === ':') text += ': ';
    else text += token;
  }
  return text;
}

/** Rows of offset, digits and characters, like `hexdump -C`. */
export function hexDump(bytes: Uint8Array): string {
  const rows: string[] = [];
  for (let at = 0; at < Math.min(bytes.length, HEX_BYTES_MAX); at += HEX_ROW_BYTES) {
    const row = Array.from(bytes.subarray(at, at + HEX_ROW_BYTES));
    const digits = row.map((byte) => byte.toString(16).padStart(2, '0')).join(' ');
    const characters = row
      .map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.'))
      .join('');
    rows.push(`${at.toString(16).padStart(6, '0')}  ${digits.padEnd(HEX_ROW_BYTES * 3)} ${characters}`);
  }
  return rows.join('\n');
}
