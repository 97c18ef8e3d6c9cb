import { BytesMap, compareBytes, EMPTY_BYTES, type RangeId } from '@holdfast/io';
import type { Tree, WriteBatch } from '@holdfast/lsm';
import {
  encodeDecidedKey,
  endOfTransactionKeys,
  encodeLockKey,
  readTransactionKey,
} from '../../../base/tree-keys.ts';
import { RangeLocks } from './range-locks.ts';
import {
  decodeDecidedTransaction,
  decodePreparedPart,
  type DecidedTransaction,
  encodeDecidedTransaction,
  encodePreparedPart,
  joined,
  type PreparedPart,
  restricted,
} from './records.ts';

/** The locks and decisions of a range. */
export interface TransactionState {
  readonly parts: readonly PreparedPart[];
  readonly decided: readonly DecidedTransaction[];
}

export const NO_TRANSACTIONS: TransactionState = { parts: [], decided: [] };

/**
 * The transactions over several ranges that one range takes part in: its locks, and what it has decided for others.
 * Replicated state, in memory and as records in the tree. Only the state machine changes it.
 */
export class RangeTransactions {
  readonly locks = new RangeLocks();
  readonly #decided = new BytesMap<DecidedTransaction>();
  readonly #range: RangeId;
  /** Transactions whose locks the current command releases. They are held until its writes are visible. */
  readonly #released = new BytesMap<Uint8Array>();
  /** Locks that get other keys with the current command. */
  readonly #replaced: PreparedPart[] = [];
  /** Decisions that the current command adds, and ids of those that it removes. No other range may learn of them before its end. */
  readonly #deciding: (DecidedTransaction | Uint8Array)[] = [];

  constructor(range: RangeId) {
    this.#range = range;
  }

  /** Decisions that other ranges may not have carried out, by id. */
  get decided(): Pick<BytesMap<DecidedTransaction>, 'get' | 'size' | 'values'> {
    return this.#decided;
  }

  /**
   * Locks the keys of a part. The transaction can have another one here: it was divided with the bounds from before a merge, or
   * has the claims of its rows here. Its revision is above both offers, so the later one counts: a closed revision never goes back.
   */
  hold(part: PreparedPart, batch: WriteBatch): void {
    const earlier = this.getPart(part.id);
    const whole = earlier === undefined ? part : { ...joined(earlier, part), offer: part.offer };
    const record = encodePreparedPart(whole);
    batch.put(encodeLockKey(this.#range, part.id), part.offer, record);
    // The record outlives the command, whose bytes the part may refer to.
    this.locks.held.add(decodePreparedPart(record));
  }

  /** The part that a transaction has locked, unless the current command has ended it already. */
  getPart(id: Uint8Array): PreparedPart | undefined {
    return this.#released.has(id) ? undefined : this.locks.held.get(id);
  }

  /** Whether the current command has ended the locks of a transaction. */
  isReleased(id: Uint8Array): boolean {
    return this.#released.has(id);
  }

  /** Ends the locks of a transaction with the current command. Keeps `id` until that is applied. */
  release(id: Uint8Array, revision: number, batch: WriteBatch): void {
    batch.delete(encodeLockKey(this.#range, id), revision);
    this.#released.set(id, id);
  }

  /** @param revision of the current op */
  remember(decided: DecidedTransaction, revision: number, batch: WriteBatch): void {
    const record = encodeDecidedTransaction(decided);
    batch.put(encodeDecidedKey(this.#range, decided.id), revision, record);
    this.#deciding.push(decodeDecidedTransaction(record));
  }

  forget(id: Uint8Array, revision: number, batch: WriteBatch): void {
    batch.delete(encodeDecidedKey(this.#range, id), revision);
    this.#deciding.push(id);
  }

  /**
   * Gives the new range `right` the locks and decisions of all keys from `splitKey` on, with the current command. A
   * transaction can have locks in both afterwards.
   * @returns what the new range begins with
   */
  divide(splitKey: Uint8Array, right: RangeId, batch: WriteBatch, revision: number): TransactionState {
    const given: { parts: PreparedPart[]; decided: DecidedTransaction[] } = { parts: [], decided: [] };
    const isLeft = (key: Uint8Array): boolean => compareBytes(key, splitKey) < 0;
    const isRight = (key: Uint8Array): boolean => !isLeft(key);
    for (const part of byId(this.locks.held)) {
      const theirs = restricted(part, isRight, { start: splitKey, end: undefined });
      if (theirs === undefined) continue;
      batch.put(encodeLockKey(right, part.id), revision, encodePreparedPart(theirs));
      given.parts.push(theirs);
      const ours = restricted(part, isLeft, { start: undefined, end: splitKey });
      if (ours === undefined) this.release(part.id, revision, batch);
      else this.#replace(ours, revision, batch);
    }
    for (const decided of byId(this.#decided)) {
      if (isLeft(decided.anchor)) continue;
      batch.put(encodeDecidedKey(right, decided.id), revision, encodeDecidedTransaction(decided));
      this.forget(decided.id, revision, batch);
      given.decided.push(decided);
    }
    return given;
  }

  /** Begins with what another range has given. */
  begin({ parts, decided }: TransactionState): void {
    for (const part of parts) this.locks.held.add(part);
    for (const transaction of decided) this.#remembered(transaction);
  }

  /** Takes over the locks and decisions of the right neighbour, which ends with the current command. */
  absorb(right: RangeTransactions, batch: WriteBatch, revision: number): void {
    for (const part of byId(right.locks.held)) {
      const ours = this.locks.held.get(part.id);
      this.#replace(ours === undefined ? part : joined(ours, part), revision, batch);
      batch.delete(encodeLockKey(right.#range, part.id), revision);
    }
    for (const decided of byId(right.decided)) {
      this.remember(decided, revision, batch);
      batch.delete(encodeDecidedKey(right.#range, decided.id), revision);
    }
  }

  /** The record gets the revision of the command, because an older one may exist. */
  #replace(part: PreparedPart, revision: number, batch: WriteBatch): void {
    const record = encodePreparedPart(part);
    batch.put(encodeLockKey(this.#range, part.id), revision, record);
    this.#replaced.push(decodePreparedPart(record));
  }

  /** The writes of the current command are visible. */
  committed(): void {
    if (this.#deciding.length > 0) {
      for (const change of this.#deciding.splice(0)) {
        if ('id' in change) this.#remembered(change);
        else this.#decided.delete(change);
      }
    }
    if (this.#replaced.length > 0) for (const part of this.#replaced.splice(0)) this.locks.held.add(part);
    if (this.#released.size === 0) return;
    const released = this.#released.values();
    this.#released.clear();
    for (const id of released) {
      this.locks.held.delete(id);
      this.locks.ended(id);
    }
  }

  /** Reads the state from the tree. Nothing is applied meanwhile. */
  async load(tree: Pick<Tree, 'iterator'>): Promise<void> {
    this.#released.clear();
    this.#replaced.length = 0;
    this.#deciding.length = 0;
    this.#decided.clear();
    this.locks.held.clear();
    const start = encodeLockKey(this.#range, EMPTY_BYTES);
    const cursor = tree.iterator({ start, end: endOfTransactionKeys(this.#range) });
    try {
      while (cursor.next() || (await cursor.load())) {
        const record = cursor.value.slice();
        if (readTransactionKey(cursor.key) === 'lock') this.locks.held.add(decodePreparedPart(record));
        else this.#remembered(decodeDecidedTransaction(record));
      }
    } finally {
      cursor.close();
    }
    this.locks.restart();
  }

  #remembered(decided: DecidedTransaction): void {
    this.#decided.set(decided.id, decided);
  }
}

/** Equal on all replicas: the order of insertion differs on one that has restarted. */
function byId<T extends { readonly id: Uint8Array }>(items: { values(): readonly T[] }): readonly T[] {
  return items.values().toSorted((a, b) => compareBytes(a.id, b.id));
}
