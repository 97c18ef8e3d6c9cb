import { hash } from 'node:crypto';
import type { Column, Unreadable } from '@holdfast/import';
import type { Numbered } from './import-rows.ts';

/** A slot has three words of a digest, and the line of its key. */
const SLOT_WORDS = 4;
/** Each part grows by itself, so that growing needs little more memory than the table has. */
const PARTS = 256;

/**
 * The keys of an import so far, by 104 bits of their digests. It needs about 32 bytes for each key, and unlike a `Set` it can have
 * more than 16 million.
 */
class SeenKeys {
  readonly #digest = Buffer.alloc(32);
  readonly #parts = Array.from({ length: PARTS }, () => ({
    slots: new Uint32Array(8 * SLOT_WORDS),
    count: 0,
  }));

  /** Returns the line of an earlier record with this key; 0: there is none. @param line from 1 */
  add(key: Uint8Array | string, line: number): number {
    // A new `Buffer` for each digest would cost three times as much as the hash.
    const digest = this.#digest;
    digest.write(hash('sha256', key, 'latin1'), 'latin1');
    const part = this.#parts[digest[12]];
    const earlier = insert(part.slots, [
      digest.readUInt32LE(0),
      digest.readUInt32LE(4),
      digest.readUInt32LE(8),
      line,
    ]);
    if (earlier === 0 && ++part.count * SLOT_WORDS > 0.75 * part.slots.length) {
      const { slots } = part;
      part.slots = new Uint32Array(2 * slots.length);
      for (let at = 0; at < slots.length; at += SLOT_WORDS)
        if (slots[at + 3] !== 0) insert(part.slots, slots.subarray(at, at + SLOT_WORDS));
    }
    return earlier;
  }
}

/** Linear probing. Returns the line of an equal slot, or 0 after it has added this one. */
function insert(slots: Uint32Array, slot: ArrayLike<number>): number {
  for (let at = (slot[0] * SLOT_WORDS) % slots.length; ; at = (at + SLOT_WORDS) % slots.length) {
    if (slots[at + 3] === 0) {
      slots.set(slot, at);
      return 0;
    }
    if (slots[at] === slot[0] && slots[at + 1] === slot[1] && slots[at + 2] === slot[2]) return slots[at + 3];
  }
}

const INTEGER = /^(?:0|-?[1-9]\d*)$/;

/** Shows from the cells of CSV that its keys are distinct, which saves the pass of {@link refuseRepeatedKeys} over the file. */
export class KeyCells {
  readonly #fields: readonly string[];
  readonly #areIntegers: boolean[];
  /** One for each record. A collision only costs that pass, so they need not be cryptographic. */
  #hashes = new Float64Array(1024);
  #count = 0;

  constructor(fields: readonly string[]) {
    this.#fields = fields;
    this.#areIntegers = fields.map(() => true);
  }

  /** @param texts of one record, for each field */
  readonly add = (texts: readonly string[]): void => {
    if (this.#count === this.#hashes.length)
      this.#hashes = new Float64Array(this.#hashes.buffer.transfer(2 * this.#hashes.byteLength));
    this.#hashes[this.#count++] = hashText(texts.join('\0'));
    for (let i = 0; i < texts.length; i++) this.#areIntegers[i] &&= INTEGER.test(texts[i]);
  };

  /** False if in doubt: different cells can give one key, as `+1` and `1` do, and a field with a dot can be a path. */
  areDistinct(columns: readonly Pick<Column, 'name' | 'type'>[]): boolean {
    const isUnchanged = (field: string, i: number): boolean => {
      const type = columns.find(({ name }) => name === field)?.type;
      return !field.includes('.') && (type === 'string' || (type === 'number' && this.#areIntegers[i]));
    };
    const hashes = this.#hashes.subarray(0, this.#count).sort();
    return this.#fields.every(isUnchanged) && hashes.every((one, i) => i === 0 || one !== hashes[i - 1]);
  }
}

/** 53 bits, from two multiplicative hashes. */
function hashText(text: string): number {
  let [high, low] = [0, text.length];
  for (let i = 0; i < text.length; i++) {
    high = Math.imul(high ^ text.charCodeAt(i), 0x9e3779b1);
    high ^= high >>> 15;
    low = Math.imul(low ^ high, 0x5f356495);
    low ^= low >>> 13;
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0);
}

/** A record with the key of an earlier one. */
export interface Repeated extends Unreadable {
  readonly isRepeated: true;
}

/** Passes on the records, but makes one unreadable if an earlier one has its key. */
export async function* refuseRepeatedKeys(
  records: AsyncIterable<Numbered | Unreadable>,
): AsyncGenerator<Numbered | Unreadable | Repeated> {
  const seen = new SeenKeys();
  for await (const record of records) {
    const earlier = 'entry' in record ? seen.add(record.entry.key, record.line) : 0;
    if (earlier === 0 || !('entry' in record)) yield record;
    else
      yield {
        line: record.line,
        reason: `its key ${JSON.stringify(String(record.entry.key))} is that of line ${earlier}`,
        isRepeated: true,
      };
  }
}
