import type { Random } from './random.ts';

const DIGITS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

/** Two lower-case digits per byte. */
export function toHex(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += DIGITS[byte];
  return text;
}

/** The inverse of {@link toHex}. */
export function fromHex(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length / 2);
  for (let i = 0; i < bytes.length; i++) bytes[i] = Number.parseInt(text.slice(2 * i, 2 * i + 2), 16);
  return bytes;
}

/** So many lower-case digits. They are as predictable as `random`, so they are no secret. */
export function randomHex(random: Random, digits: number): string {
  let text = '';
  while (text.length < digits) text += random.nextU32().toString(16).padStart(8, '0');
  return text.slice(0, digits);
}
