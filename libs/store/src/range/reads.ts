import { TransientMap } from '@holdfast/io';
import type { ReadState } from '@holdfast/raft';
import type { ErrorCode } from '@holdfast/wire';

/** `moved`: another range has taken over this one. */
export type ReadFailure = 'not-leader' | 'moved' | 'stopped';

/** Waits until the range may be read. `readable` or `failed` is called once. */
export interface RangeReadWaiter {
  /** Besides, this index must be applied; 0 = none. */
  readonly minIndex: number;
  /** The tree keys, if it only gets their latest values. It then need not wait for entries that change none of them. */
  listKeys?(): readonly Uint8Array[] | undefined;
  /** A majority has confirmed the leader, and the state machine is still behind. */
  confirmed?(): void;
  /** The state machine now includes every write that was complete when the read was requested. */
  readable(): void;
  failed(failure: ReadFailure): void;
}

interface ConfirmedRound {
  readonly index: number;
  readonly waiters: readonly RangeReadWaiter[];
}

/**
 * Under load, further reads collect until they are this share of those that wait for a quorum: a round costs each node as much as
 * many reads. This delays a read by a fraction of a round trip, and at most by one.
 */
const COLLECTED_SHARE = 1 / 4;

/**
 * Linearizable reads of one range by ReadIndex (thesis 6.4). All collected reads share one token; a confirmed token waits until
 * its index is applied.
 */
export class Reads {
  #collected: RangeReadWaiter[] = [];
  #nextToken = 1;
  readonly #inFlight = new TransientMap<number, readonly RangeReadWaiter[]>();
  /** Number of reads in `#inFlight`. */
  #requestedReads = 0;
  /** In order of confirmation. */
  #confirmed: ConfirmedRound[] = [];

  get hasCollected(): boolean {
    return this.#collected.length > 0;
  }

  /** Whether {@link submit} would request a token. */
  get isDue(): boolean {
    return this.hasCollected && this.#collected.length >= this.#requestedReads * COLLECTED_SHARE;
  }

  add(waiter: RangeReadWaiter): void {
    this.#collected.push(waiter);
  }

  /** Requests one token for all collected reads, unless they are few. */
  submit(readIndex: (token: number) => void): void {
    if (!this.isDue) return;
    const token = this.#nextToken++;
    this.#inFlight.set(token, this.#collected);
    this.#requestedReads += this.#collected.length;
    this.#collected = [];
    readIndex(token);
  }

  confirm(state: ReadState): void {
    const waiters = this.#take(state.token);
    for (const waiter of waiters) {
      if (waiter.minIndex > state.index) this.#confirmed.push({ index: waiter.minIndex, waiters: [waiter] });
    }
    this.#confirmed.push({
      index: state.index,
      waiters: waiters.filter(({ minIndex }) => minIndex <= state.index),
    });
  }

  drop(token: number): void {
    for (const waiter of this.#take(token)) waiter.failed('not-leader');
  }

  #take(token: number): readonly RangeReadWaiter[] {
    const waiters = this.#inFlight.get(token) ?? [];
    this.#inFlight.delete(token);
    this.#requestedReads -= waiters.length;
    return waiters;
  }

  /** Completes every confirmed round up to `applied`. */
  serve(applied: number): void {
    if (this.#confirmed.length === 0) return;
    const waiting: ConfirmedRound[] = [];
    const ready: ConfirmedRound[] = [];
    for (const round of this.#confirmed) (round.index <= applied ? ready : waiting).push(round);
    this.#confirmed = waiting;
    for (const round of waiting) for (const waiter of round.waiters) waiter.confirmed?.();
    for (const round of ready) for (const waiter of round.waiters) waiter.readable();
  }

  /** Completes the reads of keys that are the same in the applied state as at the index of their round. */
  overtake(isUnchanged: (keys: readonly Uint8Array[], index: number) => boolean): void {
    const ready: RangeReadWaiter[] = [];
    this.#confirmed = this.#confirmed.flatMap(({ index, waiters }) => {
      const left: RangeReadWaiter[] = [];
      for (const waiter of waiters) {
        const keys = waiter.listKeys?.();
        (keys !== undefined && isUnchanged(keys, index) ? ready : left).push(waiter);
      }
      return left.length === 0 ? [] : { index, waiters: left };
    });
    for (const waiter of ready) waiter.readable();
  }

  failAll(failure: ReadFailure): void {
    const waiters = [
      ...this.#collected,
      ...this.#inFlight.values().flat(),
      ...this.#confirmed.flatMap((round) => round.waiters),
    ];
    this.#collected = [];
    this.#inFlight.clear();
    this.#requestedReads = 0;
    this.#confirmed = [];
    for (const waiter of waiters) waiter.failed(failure);
  }
}

/** The error code of each failure. */
export const READ_FAILURE: Readonly<Record<ReadFailure, ErrorCode>> = {
  'not-leader': 'HF_NOT_LEADER',
  moved: 'HF_WRONG_RANGE',
  stopped: 'HF_UNAVAILABLE',
};
