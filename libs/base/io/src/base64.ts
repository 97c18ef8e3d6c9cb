import { decodeUtf8 } from './text.ts';

const DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const URL_CODES = Uint8Array.from(DIGITS, (digit) => digit.charCodeAt(0));
const STANDARD_CODES = Uint8Array.from(DIGITS.replace('-_', '+/'), (digit) => digit.charCodeAt(0));
/** Reused for short texts, for which an allocation would cost more than the encoding. */
const SCRATCH = new Uint8Array(4096);

/** Base64url without padding (RFC 4648, section 5). */
export function base64Url(bytes: Uint8Array): string {
  return encode(bytes, URL_CODES);
}

/** Base64 with padding (RFC 4648, section 4). */
export function base64(bytes: Uint8Array): string {
  return encode(bytes, STANDARD_CODES).padEnd(4 * Math.ceil(bytes.length / 3), '=');
}

/** Writes character codes, because appending to a string allocates for each digit. */
function encode(bytes: Uint8Array, codes: Uint8Array): string {
  const { length } = bytes;
  const size = 4 * Math.ceil(length / 3);
  const text = size <= SCRATCH.length ? SCRATCH : new Uint8Array(size);
  for (let i = 0, at = 0; i < length; i += 3, at += 4) {
    const group =
      (bytes[i] << 16) | ((i + 1 < length ? bytes[i + 1] : 0) << 8) | (i + 2 < length ? bytes[i + 2] : 0);
    text[at] = codes[group >> 18];
    text[at + 1] = codes[(group >> 12) & 63];
    text[at + 2] = codes[(group >> 6) & 63];
    text[at + 3] = codes[group & 63];
  }
  return decodeUtf8(text.subarray(0, Math.ceil((4 * length) / 3))) ?? '';
}

/** By character code; -1: not a digit. */
const VALUES = Int8Array.from({ length: 128 }, (_, code) => {
  const i = `${DIGITS}+/`.indexOf(String.fromCharCode(code));
  return i < 64 ? i : i - 2;
});

/** Decodes base64 or base64url, with or without padding. Stops at the first invalid digit. */
export function fromBase64(text: string): Uint8Array {
  let digits = text.length;
  while (text[digits - 1] === '=') digits--;
  const bytes = new Uint8Array(Math.floor((digits * 3) / 4));
  let group = 0;
  let bits = 0;
  let at = 0;
  for (let i = 0; i < digits; i++) {
    const value = VALUES[text.charCodeAt(i)] ?? -1;
    if (value < 0) break;
    group = ((group << 6) | value) & 0xff_ffff;
    bits += 6;
    if (bits >= 8) {
      bits -= 8;
      bytes[at++] = group >>> bits;
    }
  }
  return bytes;
}
