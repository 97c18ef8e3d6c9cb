import { EMPTY_BYTES, type RangeId } from '@holdfast/io';
import type { Tree, WriteBatch } from '@holdfast/lsm';
import { encodeFields, FieldReader } from '../transactions/fields.ts';
import { LOCAL_HEAD_BYTES, encodeReleasedValueKey, releasedValueKeys } from '../../../base/tree-keys.ts';
import type { Claim } from './claim.ts';

/** A value that a row has left, and the revision at which it did. */
export interface ReleasedValue extends Claim {
  readonly revision: number;
}

/**
 * The values of unique indexes that rows of a range have left, whatever has changed or removed them. Written in the same
 * entry as the row, so that their claims are removed after any failure: see `ClaimReleases`.
 *
 * A record names everything that is needed, so it stays where it is when the range is split.
 */
export class ReleasedValues {
  readonly #range: RangeId;
  /** False: there is no record. Maintained by all replicas, used by the leader. */
  mayExist = true;

  constructor(range: RangeId) {
    this.#range = range;
  }

  add(batch: WriteBatch, left: readonly Claim[], revision: number): void {
    for (const { key, row } of left) this.take(batch, encodeFields([key, row]), revision);
  }

  /** Adds a record by its name, which another range had. */
  take(batch: WriteBatch, name: Uint8Array, revision: number): void {
    batch.put(encodeReleasedValueKey(this.#range, name), revision, EMPTY_BYTES);
    this.mayExist = true;
  }

  /** The first `countMax` records. */
  async read(tree: Pick<Tree, 'iterator'>, countMax: number): Promise<readonly ReleasedValue[]> {
    const found: ReleasedValue[] = [];
    const cursor = tree.iterator(releasedValueKeys(this.#range));
    try {
      while (found.length < countMax && (cursor.next() || (await cursor.load()))) {
        const fields = new FieldReader(cursor.key.slice(LOCAL_HEAD_BYTES));
        found.push({ key: fields.next(), row: fields.next(), revision: cursor.revision });
      }
    } finally {
      cursor.close();
    }
    return found;
  }
}

/** The content of an op that removes records. */
export function encodeReleased(values: readonly Claim[]): Uint8Array {
  return encodeFields(values.map(({ key, row }) => encodeFields([key, row])));
}
