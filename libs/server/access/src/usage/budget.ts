import { HoldfastError } from '@holdfast/wire';
import type { Limits } from '../grants/principal.ts';
import { TokenBucket } from './token-bucket.ts';

/** The least rate of upkeep up to which a principal gets new grants. */
const UPKEEP_PER_SECOND_MIN = 100;
/** The reserve has a multiple of that rate, because the grants of the last moments are not being renewed yet. */
const RESERVE_FACTOR = 2;
/** The capacity of the reserve, and the longest time for which past upkeep holds up new grants. */
const RESERVE_SECONDS = 10;

/**
 * The limits of a principal and its usage in this gateway.
 *
 * A *grant* is a delivery, a lock, a leadership or a lease, and its *upkeep* are the requests that renew or end it. A refusal of
 * upkeep would take the grant away, so upkeep has a reserve beyond the limits, and new grants stop long before that runs out (ADR 0144).
 */
export class Budget {
  readonly #requests: TokenBucket | undefined;
  readonly #bytes: TokenBucket | undefined;
  /** Stored bytes have a bucket of their own with the same rate, so that the value of a plain put does not count twice. */
  readonly #written: TokenBucket | undefined;
  /** Admits upkeep. */
  readonly #reserve: TokenBucket;
  /** Counts grants and their upkeep, and admits only grants. */
  readonly #grants: TokenBucket;
  readonly #watchersMax: number;
  /** The header `RateLimit-Policy`, which never changes. */
  readonly policy: string;
  #watchers = 0;

  constructor({ requestsPerSecond, bytesPerSecond, watchers }: Limits, nowMs: number) {
    this.#requests = requestsPerSecond === undefined ? undefined : new TokenBucket(requestsPerSecond, nowMs);
    this.#bytes = bytesPerSecond === undefined ? undefined : new TokenBucket(bytesPerSecond, nowMs);
    this.#written = bytesPerSecond === undefined ? undefined : new TokenBucket(bytesPerSecond, nowMs);
    const upkeepPerSecond = Math.max(UPKEEP_PER_SECOND_MIN, requestsPerSecond ?? 0);
    this.#grants = new TokenBucket(upkeepPerSecond, nowMs);
    this.#reserve = new TokenBucket(RESERVE_FACTOR * upkeepPerSecond, nowMs, RESERVE_SECONDS);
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

  /** Like {@link admit}, for a request for a new grant. It is also refused while earlier grants need too much upkeep. */
  admitGrant(nowMs: number): void {
    const retryAfterMs = this.#requests === undefined ? 0 : this.#grants.waitMs(nowMs, 1);
    if (retryAfterMs > 0) {
      const detail = `at most ${this.#grants.perSecond} new and renewed deliveries, locks and leases per second; hold fewer, or for longer terms`;
      throw new HoldfastError('HF_QUOTA_EXCEEDED', { detail, retryAfterMs });
    }
    this.admit(nowMs);
    this.#countGrants(nowMs, 1);
  }

  /**
   * Pays for a message of a receive and for its acknowledgement, if the budget covers both. The request has paid for its first
   * message, whose acknowledgement can become a debt.
   */
  payForMessage(nowMs: number, isFirst: boolean): boolean {
    const requests = this.#requests;
    if (requests === undefined) return true;
    if (!isFirst && (requests.level(nowMs) < 2 || this.#grants.level(nowMs) < 1)) return false;
    requests.spend(nowMs, isFirst ? 1 : 2);
    if (!isFirst) this.#countGrants(nowMs, 1);
    return true;
  }

  /** Like {@link admit}, for upkeep. It uses the other limits only when the reserve is exhausted. */
  admitUpkeep(nowMs: number, operations = 1): void {
    if (this.#reserve.level(nowMs) < operations) this.admit(nowMs, operations);
    else this.#reserve.spend(nowMs, operations);
    this.#countGrants(nowMs, operations);
  }

  /**
   * Undoes {@link admitUpkeep} for deliveries that have been ended, because their receives have paid for that. Call it only when the
   * cluster has confirmed the end, which it does once for each delivery.
   */
  refundDeliveries(nowMs: number, deliveries: number): void {
    this.#reserve.spend(nowMs, -deliveries);
    this.#grants.spend(nowMs, -deliveries);
  }

  #countGrants(nowMs: number, count: number): void {
    const grants = this.#grants;
    grants.spend(nowMs, Math.min(count, grants.level(nowMs) + RESERVE_SECONDS * grants.perSecond));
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
