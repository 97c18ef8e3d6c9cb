import { HoldfastError } from '@holdfast/wire';
import type { Limits } from '../grants/principal.ts';
import { TokenBucket } from './token-bucket.ts';

/** The least rate of renewals and acknowledgements that a principal has beyond its limits. */
const RENEWALS_PER_SECOND_MIN = 100;

/** The limits of a principal and its usage in this gateway. */
export class Budget {
  readonly #requests: TokenBucket | undefined;
  readonly #bytes: TokenBucket | undefined;
  /** Stored bytes have a bucket of their own with the same rate, so that the value of a plain put does not count twice. */
  readonly #written: TokenBucket | undefined;
  /** Only for requests that keep or end what was granted before, when the other buckets are empty. */
  readonly #renewals: TokenBucket;
  readonly #watchersMax: number;
  /** The header `RateLimit-Policy`, which never changes. */
  readonly policy: string;
  #watchers = 0;

  constructor({ requestsPerSecond, bytesPerSecond, watchers }: Limits, nowMs: number) {
    this.#requests = requestsPerSecond === undefined ? undefined : new TokenBucket(requestsPerSecond, nowMs);
    this.#bytes = bytesPerSecond === undefined ? undefined : new TokenBucket(bytesPerSecond, nowMs);
    this.#written = bytesPerSecond === undefined ? undefined : new TokenBucket(bytesPerSecond, nowMs);
    this.#renewals = new TokenBucket(Math.max(RENEWALS_PER_SECOND_MIN, requestsPerSecond ?? 0), nowMs);
    this.#watchersMax = watchers ?? Number.POSITIVE_INFINITY;
    this.policy = [
      ...(this.#requests === undefined ? [] : [`"requests";q=${quota(this.#requests)};w=1`]),
      ...(this.#bytes === undefined ? [] : [`"bytes";q=${quota(this.#bytes)};w=1;qu="content-bytes"`]),
    ].join(', ');
  }

  /**
   * Counts a request, or further operations of an admitted one. Each operation costs as much as a request.
   *
   * An amount above the limit per second needs a full budget, and the rest becomes a debt.
   *
   * @throws HoldfastError HF_QUOTA_EXCEEDED with the time to wait; nothing is counted then.
   */
  admit(nowMs: number, operations = 1): void {
    const requests = this.#requests;
    // The request of these operations was already counted, so the budget is never full.
    const atOnce = operations === 1 ? 1 : Math.min(operations, (requests?.capacity ?? 1) - 1);
    // The size of a response is known only at its end, so a request is admitted while any bytes are left.
    const waitMs = Math.max(
      requests?.waitMs(nowMs, atOnce) ?? 0,
      this.#scarcerBytes(nowMs)?.waitMs(nowMs, 1) ?? 0,
    );
    if (waitMs > 0) {
      throw new HoldfastError('HF_QUOTA_EXCEEDED', {
        detail: `at most ${this.policy.replaceAll(/;w=1(;qu="content-bytes")?/g, ' per second').replaceAll(';q=', ': ')}`,
        retryAfterMs: waitMs,
      });
    }
    requests?.spend(nowMs, operations);
  }

  /**
   * Like {@link admit}, for a request that renews or ends a lease, a lock or a delivery. A debt from other requests must not take
   * these away, so they have a reserve.
   */
  admitRenewal(nowMs: number): void {
    if (this.#renewals.waitMs(nowMs, 1) > 0) return this.admit(nowMs);
    this.#renewals.spend(nowMs, 1);
    if (this.#requests?.waitMs(nowMs, 1) === 0) this.#requests.spend(nowMs, 1);
  }

  /** Counts the cost of an operation in addition to its request. */
  spendOperations(nowMs: number, operations: number): void {
    this.#requests?.spend(nowMs, operations);
  }

  /** Counts the bytes of a request and its response. */
  spendBytes(nowMs: number, bytes: number): void {
    this.#bytes?.spend(nowMs, bytes);
  }

  /** Counts the bytes that a write has stored. */
  spendWritten(nowMs: number, bytes: number): void {
    this.#written?.spend(nowMs, bytes);
  }

  #scarcerBytes(nowMs: number): TokenBucket | undefined {
    if (this.#bytes === undefined || this.#written === undefined) return undefined;
    return this.#written.level(nowMs) < this.#bytes.level(nowMs) ? this.#written : this.#bytes;
  }

  /** Milliseconds until all debts are paid; 0 = none. */
  debtMs(nowMs: number): number {
    return Math.max(this.#requests?.waitMs(nowMs, 0) ?? 0, this.#scarcerBytes(nowMs)?.waitMs(nowMs, 0) ?? 0);
  }

  /** Undefined: no limit. */
  get bytesPerSecond(): number | undefined {
    return this.#bytes?.capacity;
  }

  /** Counts an open watch, or a request that waits for a lock, a leader or a message, until {@link closeWatch}. @throws HoldfastError HF_QUOTA_EXCEEDED. */
  openWatch(): void {
    if (this.#watchers >= this.#watchersMax) {
      throw new HoldfastError('HF_QUOTA_EXCEEDED', {
        detail: `at most ${this.#watchersMax} open watches and waiting requests`,
      });
    }
    this.#watchers += 1;
  }

  closeWatch(): void {
    this.#watchers -= 1;
  }

  /** The header `RateLimit`: the remaining amount, and the seconds until there is more. */
  state(nowMs: number): string {
    const bytes = this.#scarcerBytes(nowMs);
    return [
      ...(this.#requests === undefined ? [] : [`"requests";${left(this.#requests, nowMs)}`]),
      ...(bytes === undefined ? [] : [`"bytes";${left(bytes, nowMs)}`]),
    ].join(', ');
  }
}

function quota(bucket: TokenBucket): number {
  return Math.floor(bucket.capacity);
}

function left(bucket: TokenBucket, nowMs: number): string {
  const tokens = Math.max(0, Math.floor(bucket.level(nowMs)));
  return `r=${tokens};t=${Math.ceil(bucket.waitMs(nowMs, bucket.capacity) / 1000)}`;
}
