import { type Clock, KeyedMutex } from '@holdfast/io';

/** The longest time for which one attempt delays the others, in milliseconds. Its function may be slow, or wait for one of them. */
const HOLD_MS_MAX = 500;

/**
 * Creates the mutex that serializes the retries of one client's transactions or statements after a conflict on the same key. Only one of
 * them could commit anyway, so n transactions need about 2n attempts instead of n²/2. Isolation comes from the checks of each commit.
 */
export function createRetryMutex(clock: Clock): KeyedMutex {
  return new KeyedMutex(clock, { order: 'deadline', holdMsMax: HOLD_MS_MAX });
}
