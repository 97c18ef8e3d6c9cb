import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { formatKey, type RowKey, type Value } from './schema.ts';

const RECENT_REVISIONS = 50;

/** What the clients have seen so far. The generator uses it for conditions that can hold and for revisions that exist. */
export class Knowledge {
  readonly #rows = new Map<string, { readonly revision: number; readonly value: Value | undefined }>();
  readonly #revisions: number[] = [];
  #lastId = 0;
  /** The highest revision in any response. */
  highestRevision = 0;

  /** A positive number that was not used before. */
  nextId(): number {
    return ++this.#lastId;
  }

  sawRow(key: RowKey, revision: number, value: Value | undefined): void {
    this.#rows.set(formatKey(key), { revision, value });
  }

  sawRevision(revision: number): void {
    this.#revisions.push(revision);
    this.highestRevision = Math.max(this.highestRevision, revision);
  }

  row(key: RowKey): { readonly revision: number; readonly value: Value | undefined } {
    return this.#rows.get(formatKey(key)) ?? { revision: 0, value: undefined };
  }

  /** A revision that a response has named, usually a recent one. */
  pickRevision(random: Random): number {
    const { length } = this.#revisions;
    if (randomChance(random, 0.3)) return randomPick(random, this.#revisions);
    return this.#revisions[randomInteger(random, Math.max(0, length - RECENT_REVISIONS), length - 1)];
  }
}
