/**
 * Keys of `abstract-level` can be empty, but those of the engine cannot. An empty key, and every key with only zero
 * bytes, is stored with an additional zero byte; all others are unchanged. Keys stay distinct and in order:
 *
 * ```
 * key      (empty)   00      00 00      00 01   01
 * stored   00        00 00   00 00 00   00 01   01
 * ```
 */
export function isAllZero(bytes: Uint8Array, start: number, end: number): boolean {
  for (let i = start; i < end; i++) if (bytes[i] !== 0) return false;
  return true;
}

/** A copy of the stored key, followed by `extra` zero bytes: with one, the next possible key. */
export function storedKey(key: Uint8Array, extra = 0): Uint8Array {
  const length = key.length + (isAllZero(key, 0, key.length) ? 1 : 0);
  const stored = new Uint8Array(length + extra);
  stored.set(key);
  return stored;
}

/** The end of the key that is stored in `bytes[start .. end)`. */
export function storedKeyEnd(bytes: Uint8Array, start: number, end: number): number {
  return bytes[start] === 0 && isAllZero(bytes, start, end) ? end - 1 : end;
}
