import { HoldfastError } from '@holdfast/wire';

/** Maximum memory for requests and responses in progress, in bytes. */
const HELD_BYTES_MAX = 64 * 1024 * 1024;
/** Bodies up to this size, in bytes, are not counted. Their number is limited by the number of connections. */
export const SMALL_BODY_BYTES = 16 * 1024;
/** A principal that was refused gets no memory until it has returned this share of it. */
const RETURNED_SHARE = 1 / 4;
/** Requests that can exceed the limit at the same time, each of another principal: see {@link HeldBytes.requestOverdraft}. */
export const OVERDRAFT_REQUESTS_MAX = 2;
/** Suggested delay for a rejected request, in milliseconds. */
const RETRY_AFTER_MS = 1000;

/** There is not enough memory for a request or its response. */
export class MemoryRefusal extends HoldfastError {
  constructor(detail: string) {
    super('HF_OVERLOADED', { detail, retryAfterMs: RETRY_AFTER_MS, outcome: 'not_applied' });
  }
}

interface Overdraft {
  readonly principal: string;
  readonly granted: () => void;
}

/**
 * Limits the memory for bodies of requests until they are answered, and for responses until they are sent. A principal
 * can hold as much memory as remains free. So one principal gets half of the memory, two get a third each, and there is
 * always some left for another one (dynamic thresholds: Choudhury and Hahne, IEEE/ACM Transactions on Networking 6 (2),
 * 1998).
 *
 * A principal at its limit could still begin small responses, and have large values read for them that find no memory. So
 * after a refusal, it first has to return some.
 */
export class HeldBytes {
  readonly #bytesMax: number;
  /** By principal; absent = 0. */
  readonly #held = new Map<string, number>();
  /** What a principal held at its last refusal. */
  readonly #refusedAt = new Map<string, number>();
  #total = 0;
  /** The overdrafts that wait, in the order of their arrival, and those in use by principal. */
  readonly #waiting = new Set<Overdraft>();
  readonly #overdrafts = new Map<string, Overdraft>();

  constructor(bytesMax = HELD_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  get total(): number {
    return this.#total;
  }

  /** @throws MemoryRefusal when there is not enough memory; nothing is reserved then. */
  take(principal: string, bytes: number): void {
    const before = this.#held.get(principal) ?? 0;
    const free = this.#bytesMax - this.#total - bytes;
    const isFull = before + bytes > free;
    if (isFull && before > this.#bytesMax / 4) this.#refusedAt.set(principal, before);
    if (isFull || this.#refusedAt.has(principal)) {
      const detail =
        before === 0
          ? 'the gateway has no memory left for a body of this size'
          : `requests and responses in progress take ${before} bytes: read the responses before you send more requests`;
      throw new MemoryRefusal(detail);
    }
    this.#held.set(principal, before + bytes);
    this.#total += bytes;
  }

  /** @param bytes at most the reserved amount */
  giveBack(principal: string, bytes: number): void {
    const left = (this.#held.get(principal) ?? 0) - bytes;
    if (left > 0) this.#held.set(principal, left);
    else this.#held.delete(principal);
    const refusedAt = this.#refusedAt.get(principal);
    if (refusedAt !== undefined && left <= refusedAt * (1 - RETURNED_SHARE))
      this.#refusedAt.delete(principal);
    this.#total -= bytes;
  }

  /**
   * Queues a request for the right to exceed the limit. Requests that reserve memory in parts could otherwise all be
   * refused halfway, again and again. A request must hold no parts while it waits, and must have a size limit of its own.
   *
   * @param granted called when it is the turn of the request, possibly before this method returns
   * @returns a function that ends the overdraft, or the wait for it
   */
  requestOverdraft(principal: string, granted: () => void): () => void {
    const overdraft = { principal, granted };
    this.#waiting.add(overdraft);
    this.#grant();
    return () => {
      this.#waiting.delete(overdraft);
      if (this.#overdrafts.get(principal) !== overdraft) return;
      this.#overdrafts.delete(principal);
      // Other principals go first, however many requests this one has queued.
      this.#grant(principal);
      this.#grant();
    };
  }

  #grant(except?: string): void {
    for (const overdraft of this.#waiting) {
      if (this.#overdrafts.size === OVERDRAFT_REQUESTS_MAX) return;
      if (overdraft.principal === except || this.#overdrafts.has(overdraft.principal)) continue;
      this.#waiting.delete(overdraft);
      this.#overdrafts.set(overdraft.principal, overdraft);
      overdraft.granted();
    }
  }
}
