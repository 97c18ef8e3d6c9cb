import { compareBytes, EMPTY_BYTES, type KeyInterval, prefixEnd } from '@holdfast/io';
import { type Key, keyBytes } from '@holdfast/transport';

/** Selects the keys that satisfy all bounds that are given. */
export interface Bounds {
  /** Only keys with this prefix. */
  readonly prefix?: Key | undefined;
  /** Only this key and later ones. */
  readonly start?: Key | undefined;
  /** Only keys before this one. An empty key is no bound. */
  readonly end?: Key | undefined;
}

/** The intersection of the bounds. An empty end is the end of the keyspace. See also {@link isEmptyInterval}. */
export function toInterval(bounds: Bounds): KeyInterval {
  const [prefix, start, end] = [bounds.prefix, bounds.start, bounds.end].map((key) =>
    key === undefined ? EMPTY_BYTES : keyBytes(key),
  );
  const behind = prefixEnd(prefix);
  const endsWithPrefix = behind !== undefined && (end.length === 0 || compareBytes(behind, end) < 0);
  return { start: compareBytes(prefix, start) > 0 ? prefix : start, end: endsWithPrefix ? behind : end };
}

export function isEmptyInterval({ start, end }: KeyInterval): boolean {
  return end.length > 0 && compareBytes(start, end) >= 0;
}
