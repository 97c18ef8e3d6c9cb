import { compareBytes, EMPTY_BYTES } from '@holdfast/io';
import type { EntryCursor } from './source.ts';

/** The entries of an index that begin with the same bytes. */
export interface Stretch {
  readonly prefixBytes: number;
  /** Each opens a cursor over a part of them, in reading order. */
  readonly parts: readonly (() => EntryCursor)[];
}

interface Head {
  readonly prefixBytes: number;
  readonly parts: (() => EntryCursor)[];
  cursor: EntryCursor | undefined;
  key: Uint8Array;
  value: Uint8Array;
}

/**
 * Merges stretches of an index by what follows their prefixes. Entries that are equal in that belong to one row, and only the one
 * of the first stretch is returned.
 */
export class MergedEntries implements EntryCursor {
  key: Uint8Array = EMPTY_BYTES;
  value: Uint8Array = EMPTY_BYTES;
  readonly #direction: number;
  /** The stretches that have not ended, in the order of their prefixes. */
  #heads: readonly Head[];
  /** Those whose entry has been used. */
  #used: Head[];
  /** The cursor of the last used stretch has to be loaded, and must not be asked for its next entry again. */
  #isBlocked = false;

  /** @param stretches in the order of their prefixes */
  constructor(stretches: readonly Stretch[], reverse: boolean) {
    this.#direction = reverse ? -1 : 1;
    this.#heads = stretches.map(({ prefixBytes, parts }) => ({
      prefixBytes,
      parts: parts.toReversed(),
      cursor: undefined,
      key: EMPTY_BYTES,
      value: EMPTY_BYTES,
    }));
    this.#used = [...this.#heads];
  }

  next(): boolean {
    for (let head = this.#used.at(-1); head !== undefined; head = this.#used.at(-1)) {
      if (head.cursor === undefined) return false;
      this.#isBlocked ||= !head.cursor.next();
      if (this.#isBlocked) return false;
      this.#keep(head, head.cursor);
    }
    return this.#takeFirst();
  }

  async load(): Promise<boolean> {
    for (let head = this.#used.at(-1); head !== undefined; head = this.#used.at(-1)) {
      const cursor = (head.cursor ??= head.parts.pop()?.());
      if (cursor === undefined) {
        this.#heads = this.#heads.filter((other) => other !== head);
        this.#used.pop();
      } else if ((!this.#isBlocked && cursor.next()) || (await cursor.load())) {
        this.#keep(head, cursor);
      } else {
        cursor.close();
        head.cursor = undefined;
      }
      this.#isBlocked = false;
    }
    return this.#takeFirst();
  }

  close(): void {
    for (const { cursor } of this.#heads) cursor?.close();
    this.#heads = [];
    this.#used = [];
  }

  /** The bytes of a cursor are valid only until the next await. */
  #keep(head: Head, { key, value }: EntryCursor): void {
    head.key = key.slice();
    head.value = value.slice();
    this.#used.pop();
  }

  #takeFirst(): boolean {
    let first: Uint8Array | undefined;
    for (const head of this.#heads) {
      const rest = head.key.subarray(head.prefixBytes);
      const order = first === undefined ? -1 : this.#direction * compareBytes(rest, first);
      if (order < 0) [first, this.#used] = [rest, [head]];
      else if (order === 0) this.#used.push(head);
    }
    if (first === undefined) return false;
    ({ key: this.key, value: this.value } = this.#used[0]);
    return true;
  }
}
