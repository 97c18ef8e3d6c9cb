import { HoldfastError } from '@holdfast/wire';

const TRIES_MAX = 20;
/**
 * A read that outlasts the retention does so every time on a slow network, and it may fail only after it has visited every range.
 * Many such attempts would use up the time of a final check.
 */
const COMPACTED_TRIES_MAX = 4;
const REPEATED: readonly string[] = ['HF_CONNECTION_LOST', 'HF_CONFLICT', 'HF_COMPACTED'];

/**
 * A setup, a final check or a change that can be repeated after a lost response. Undefined when versions are kept so briefly
 * that the compared revision is always dropped before the end: no verdict.
 */
export async function persistently<T>(perform: () => Promise<T>): Promise<T | undefined> {
  let compacted = 0;
  for (let tries = 1; ; tries++) {
    try {
      return await perform();
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      const { code, outcome, retryable } = error;
      if (code === 'HF_COMPACTED' && (++compacted === COMPACTED_TRIES_MAX || tries === TRIES_MAX))
        return undefined;
      if (tries === TRIES_MAX || !(retryable || outcome === 'unknown' || REPEATED.includes(code)))
        throw error;
    }
  }
}
