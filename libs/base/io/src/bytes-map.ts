import { equalBytes } from './bytes.ts';
import { hashBytes } from './hash-bytes.ts';
import { keyText } from './text.ts';
import { TransientMap } from './transient-map.ts';

/** Most entries that are compared one by one. */
const FEW_MAX = 8;

interface Entry<V> {
  readonly key: Uint8Array;
  value: V;
}

/**
 * A map with byte strings as keys, in the order of their insertion. It keeps the keys, whose bytes must not change.
 *
 * It builds no string for a lookup, which would cost more than the rest. Only keys whose hash is taken are stored under their
 * text, so chosen collisions cost no more than a `Map` of strings.
 */
export class BytesMap<V extends {}> {
  #few: Entry<V>[] = [];
  /** Replaces `#few` once there are more. */
  #many: TransientMap<number | string, Entry<V>> | undefined;
  /** Entries under their text. */
  #collided = 0;

  get size(): number {
    return this.#many?.size ?? this.#few.length;
  }

  has(key: Uint8Array): boolean {
    return this.#find(key) !== undefined;
  }

  get(key: Uint8Array): V | undefined {
    return this.#find(key)?.value;
  }

  set(key: Uint8Array, value: V): void {
    if (this.#many !== undefined) return this.#insert(this.#many, key, value);
    const known = this.#find(key);
    if (known !== undefined) known.value = value;
    else if (this.#few.length < FEW_MAX) this.#few.push({ key, value });
    else this.#insert(this.#spread(), key, value);
  }

  /** Like the method of `Map`. It hashes the key once. */
  getOrInsertComputed(key: Uint8Array, compute: (key: Uint8Array) => V): V {
    if (this.#many !== undefined) {
      const hash = hashBytes(key);
      const first = this.#many.get(hash);
      if (first !== undefined && equalBytes(first.key, key)) return first.value;
      if (first === undefined && this.#collided === 0) {
        const value = compute(key);
        this.#many.set(hash, { key, value });
        return value;
      }
    }
    let value = this.get(key);
    if (value === undefined) this.set(key, (value = compute(key)));
    return value;
  }

  /** @returns the value that the key had */
  delete(key: Uint8Array): V | undefined {
    const many = this.#many;
    if (many === undefined) {
      const at = this.#few.findIndex((entry) => equalBytes(entry.key, key));
      return at < 0 ? undefined : this.#few.splice(at, 1)[0].value;
    }
    const hash = hashBytes(key);
    const first = many.get(hash);
    if (first !== undefined && equalBytes(first.key, key)) {
      many.delete(hash);
      return first.value;
    }
    const other = this.#findCollided(key);
    if (other === undefined) return undefined;
    many.delete(keyText(key));
    this.#collided--;
    return other.value;
  }

  clear(): void {
    this.#few = [];
    this.#many = undefined;
    this.#collided = 0;
  }

  /** A copy: the map can change while it is read. */
  values(): V[] {
    return (this.#many === undefined ? this.#few : this.#many.values()).map(({ value }) => value);
  }

  #find(key: Uint8Array): Entry<V> | undefined {
    if (this.#many === undefined) {
      for (const entry of this.#few) if (equalBytes(entry.key, key)) return entry;
      return undefined;
    }
    const first = this.#many.get(hashBytes(key));
    return first !== undefined && equalBytes(first.key, key) ? first : this.#findCollided(key);
  }

  #findCollided(key: Uint8Array): Entry<V> | undefined {
    return this.#collided === 0 ? undefined : this.#many?.get(keyText(key));
  }

  #spread(): TransientMap<number | string, Entry<V>> {
    const many = new TransientMap<number | string, Entry<V>>();
    for (const { key, value } of this.#few.splice(0)) this.#insert(many, key, value);
    this.#many = many;
    return many;
  }

  #insert(many: TransientMap<number | string, Entry<V>>, key: Uint8Array, value: V): void {
    const hash = hashBytes(key);
    const first = many.get(hash);
    const known = first !== undefined && equalBytes(first.key, key) ? first : this.#findCollided(key);
    if (known !== undefined) {
      known.value = value;
      return;
    }
    if (first !== undefined) this.#collided++;
    many.set(first === undefined ? hash : keyText(key), { key, value });
  }
}
