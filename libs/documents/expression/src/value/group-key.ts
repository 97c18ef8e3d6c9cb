import { type Collation, Tag } from '@holdfast/index';
import { keyText } from '@holdfast/io';
import { toOrderedBytes, type Value } from './value.ts';
import type { WorkBudget } from './work-budget.ts';

/** Steps for each byte of a group key: it is hashed, sent to the coordinator and decoded there. */
const KEY_BYTE_STEPS = 1.75;
/** Further steps for a control character, which takes six characters in the JSON of the key, and seven in that of the value. */
const ESCAPE_STEPS = 12;

/** The ordered form of a value, one character per byte. It is equal for values that belong to one group. @throws CostError */
export function toGroupKey(
  value: Exclude<Value, undefined>,
  collation: Collation,
  budget: WorkBudget,
): string {
  const ordered = toOrderedBytes(value, collation);
  // Values that are no times are not equal to each other.
  if (collation === 'time' && ordered[0] <= Tag.null) return toGroupKey(value, 'binary', budget);
  return bytesToGroupKey(ordered, budget, typeof value === 'string');
}

/** @param hasText whether the bytes can have more than a few control characters @throws CostError */
export function bytesToGroupKey(bytes: Uint8Array, budget: WorkBudget, hasText = true): string {
  let escapes = 0;
  if (hasText) for (let i = 0; i < bytes.length; i++) if (bytes[i] < 0x20) escapes++;
  budget.charge(Math.ceil(KEY_BYTE_STEPS * bytes.length) + ESCAPE_STEPS * escapes);
  return keyText(bytes);
}

/** V8 hashes a longer string by its length alone, so that a `Map` of such keys compares each with all others. */
const HASHED_CHARS_MAX = 16_383;
/** Does not occur in a group key, which has one character per byte. */
const NOT_A_BYTE = '\u0100';

/** A map whose keys are group keys. A lookup takes time linear in the length of the key, however long that is. */
export class GroupKeyMap<V> {
  readonly #values = new Map<string, V>();
  /** Numbers the distinct pieces of long keys. */
  #pieces: Map<string, number> | undefined;

  get(key: string): V | undefined {
    return this.#values.get(this.#toHashable(key));
  }

  /** The value of the key. If it has none, the result of `create` is stored first. */
  getOrInsert(key: string, create: () => V): V {
    const hashable = this.#toHashable(key);
    let value = this.#values.get(hashable);
    if (value === undefined) this.#values.set(hashable, (value = create()));
    return value;
  }

  /** In the order of their insertion. */
  values(): Iterable<V> {
    return this.#values.values();
  }

  #toHashable(key: string): string {
    if (key.length <= HASHED_CHARS_MAX) return key;
    const pieces = (this.#pieces ??= new Map<string, number>());
    let numbers = '';
    for (let at = 0; at < key.length; at += HASHED_CHARS_MAX) {
      const piece = key.slice(at, at + HASHED_CHARS_MAX);
      if (!pieces.has(piece)) pieces.set(piece, pieces.size);
      numbers += `${NOT_A_BYTE}${pieces.get(piece)}`;
    }
    return numbers;
  }
}
