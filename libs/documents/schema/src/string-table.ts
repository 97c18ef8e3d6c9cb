/**
 * A fixed map from byte strings, which is searched without creating a string. A binary search has no worst case that a
 * document could provoke, as a hash has. The order is by length first, which decides most comparisons.
 */
export class StringTable<T> {
  readonly #keys: readonly Uint8Array[];
  readonly #values: readonly T[];

  constructor(entries: readonly (readonly [Uint8Array, T])[]) {
    const sorted = entries.toSorted(([a], [b]) => compare(a, 0, a.length, b));
    this.#keys = sorted.map(([key]) => key.slice());
    this.#values = sorted.map(([, value]) => value);
  }

  get keys(): readonly Uint8Array[] {
    return this.#keys;
  }

  get values(): readonly T[] {
    return this.#values;
  }

  get(bytes: Uint8Array, start = 0, end: number = bytes.length): T | undefined {
    let low = 0;
    let high = this.#keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = compare(bytes, start, end, this.#keys[middle]);
      if (order === 0) return this.#values[middle];
      if (order < 0) high = middle;
      else low = middle + 1;
    }
    return undefined;
  }
}

function compare(bytes: Uint8Array, start: number, end: number, key: Uint8Array): number {
  const { length } = key;
  if (end - start !== length) return end - start - length;
  for (let i = 0; i < length; i++) if (bytes[start + i] !== key[i]) return bytes[start + i] - key[i];
  return 0;
}
