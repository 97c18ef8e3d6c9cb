import { skipComma } from './items.ts';
import { Char, skipColon, skipSpace, skipString, skipValue } from './scanner.ts';

/** Shorter values are scanned again, which costs less than remembering their ends. */
const REMEMBERED_BYTES_MIN = 64;

/**
 * Finds the ends of members in one valid document. Sorting the members of an object skips all of their values, so without
 * this memory the innermost bytes would be scanned once for each object around them.
 */
export class ValueEnds {
  #ends = new Map<number, number>();

  /** Call this before using another document. */
  clear(): void {
    // `Map.clear` links each table to its successor, so all of them would reach the old generation: see `TransientMap`.
    if (this.#ends.size > 0) this.#ends = new Map();
  }

  /** The position after the value of a member, which begins at `at`. */
  ofMember(json: Uint8Array, at: number): number {
    if (json[at] !== Char.openObject && json[at] !== Char.openArray)
      return skipValue(json, at, json.length, 0);
    const known = this.#ends.get(at);
    if (known !== undefined) return known;
    const end = this.#scan(json, at);
    if (end - at >= REMEMBERED_BYTES_MIN) this.#ends.set(at, end);
    return end;
  }

  #scan(json: Uint8Array, at: number): number {
    const { length } = json;
    const isObject = json[at] === Char.openObject;
    if (!isObject && json[at] !== Char.openArray) return skipValue(json, at, length, 0);
    let next = skipSpace(json, at + 1, length);
    while (json[next] !== Char.closeObject && json[next] !== Char.closeArray) {
      const end = isObject
        ? this.ofMember(json, skipColon(json, skipString(json, next, length), length))
        : this.#scan(json, next);
      next = skipComma(json, end);
    }
    return next + 1;
  }
}
