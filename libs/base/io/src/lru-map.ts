import { LruMap as ToadLruMap } from 'toad-cache';

/** A map of bounded size. When it is full, a new key evicts the entry that was least recently read or written. */
export interface LruMap<K, V> {
  readonly size: number;
  get(key: K): V | undefined;
  set(key: K, value: V): void;
  delete(key: K): void;
  clear(): void;
}

/**
 * Creates a map of at most `entriesMax` entries, which must be positive. The type checks the keys, which the library does not, and hides
 * the library's time to live, which would read the clock of the machine (ADR 0168).
 */
export const LruMap: new <K, V>(entriesMax: number) => LruMap<K, V> = ToadLruMap;
