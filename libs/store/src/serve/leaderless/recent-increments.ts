import { hashBytes, keyText, LruMap } from '@holdfast/io';

/** Increments that a node remembers: some megabytes, and several seconds of them at the highest rate. */
const INCREMENTS_MAX = 65_536;

/** The effect of an increment at this replica. */
export interface CountedIncrement {
  /** The counter after it. Undefined once its write has failed, so that it may or may not be on disk. */
  sum: number | undefined;
}

/**
 * The latest increments of leaderless counters by their idempotency keys, so that a copy of a request is not counted again. Unlike
 * other leaderless writes, two equal increments do not have the effect of one. Gateways send all copies to the same replica.
 */
export class RecentIncrements extends LruMap<string, CountedIncrement> {
  constructor() {
    super(INCREMENTS_MAX);
  }
}

/** The name of an increment. It includes what is added to which counter, so a key that is used again names another increment. */
export function nameIncrement(
  keyspace: number,
  key: Uint8Array,
  delta: number,
  idempotencyKey: Uint8Array,
): string {
  return `${keyspace} ${hashBytes(key)} ${delta} ${keyText(idempotencyKey)}`;
}
