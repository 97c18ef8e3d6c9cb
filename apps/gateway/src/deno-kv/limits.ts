import type { ReadRange } from '@holdfast/deno-kv';
import { HoldfastError, KEY_BYTES_MAX } from '@holdfast/wire';

/**
 * Limits of KV Connect. Those of Deno's own service are the same or lower. Deno checks its own before it sends anything,
 * `@deno/kv` hardly any. The numbers of ranges, checks, mutations and watched keys are limited while a message is decoded.
 */

/** Entries that one read requests, over all ranges. */
const READ_ENTRIES_MAX = 1000;
/** Watches of one gateway. */
export const WATCHES_MAX = 10_000;
/** The body of a write, in bytes. Deno sends at most 800 KiB of keys and values. */
export const WRITE_BODY_BYTES_MAX: number = 4 * 1024 * 1024;
/**
 * The body of any other request, in bytes.
 *
 * 1,000 keys do not fit, but ranges and watched keys do.
 */
export const READ_BODY_BYTES_MAX: number = 128 * 1024;

/** @throws HoldfastError HF_BAD_REQUEST, HF_KEY_TOO_LARGE. */
export function checkRanges(ranges: readonly ReadRange[]): void {
  let entries = 0;
  for (const { start, end, limit } of ranges) {
    if (limit < 1) refuse('the limit of a range is at least 1');
    entries += limit;
    // An end can be a key and a byte more.
    if (Math.max(start.length, end.length) > KEY_BYTES_MAX + 1) throw new HoldfastError('HF_KEY_TOO_LARGE');
  }
  if (entries > READ_ENTRIES_MAX)
    refuse(`the request has ${entries} entries, the limit is ${READ_ENTRIES_MAX}`);
}

/** @throws HoldfastError HF_BAD_REQUEST, HF_KEY_INVALID, HF_KEY_TOO_LARGE. */
export function checkWatch(keys: readonly Uint8Array[]): void {
  if (keys.length === 0) refuse('a watch needs a key');
  for (const key of keys) checkKey(key);
}

/** @throws HoldfastError HF_KEY_INVALID, HF_KEY_TOO_LARGE. */
export function checkKey(key: Uint8Array): void {
  if (key.length === 0) throw new HoldfastError('HF_KEY_INVALID', { detail: 'the key is empty' });
  if (key.length > KEY_BYTES_MAX) throw new HoldfastError('HF_KEY_TOO_LARGE');
}

function refuse(detail: string): never {
  throw new HoldfastError('HF_BAD_REQUEST', { detail });
}
