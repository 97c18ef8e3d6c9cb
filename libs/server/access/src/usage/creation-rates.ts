import { LruMap } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import { TokenBucket } from './token-bucket.ts';

/**
 * Temporary tokens, or DynamoDB credentials, that one principal can create per second at each gateway.
 *
 * Each adds records to the cluster, and a key that may only read must not fill the disks.
 */
const CREATED_PER_SECOND_MAX = 50;
/** Principals whose creations are counted. */
const CREATORS_MAX = 10_000;

/** Limits how fast each principal creates one kind of credential. */
export class CreationRates {
  readonly #name: string;
  readonly #creators = new LruMap<string, TokenBucket>(CREATORS_MAX);

  /** @param name of the credentials in errors, in the plural */
  constructor(name: string) {
    this.#name = name;
  }

  /** @throws HoldfastError `HF_QUOTA_EXCEEDED` */
  count(principal: string, nowMs: number): void {
    let bucket = this.#creators.get(principal);
    if (bucket === undefined) {
      this.#creators.set(principal, (bucket = new TokenBucket(CREATED_PER_SECOND_MAX, nowMs)));
    }
    const retryAfterMs = bucket.waitMs(nowMs, 1);
    if (retryAfterMs > 0) {
      const detail = `${CREATED_PER_SECOND_MAX} ${this.#name} per second: use each for several requests`;
      throw new HoldfastError('HF_QUOTA_EXCEEDED', { detail, retryAfterMs, outcome: 'not_applied' });
    }
    bucket.spend(nowMs, 1);
  }
}
