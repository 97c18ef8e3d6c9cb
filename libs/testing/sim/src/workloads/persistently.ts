import { HoldfastError } from '@holdfast/wire';

const TRIES_MAX = 20;
const REPEATED: readonly string[] = ['HF_CONNECTION_LOST', 'HF_CONFLICT', 'HF_COMPACTED'];

/**
 * A setup, a final check or a change that can be repeated after a lost response. Undefined when versions are kept so briefly
 * that the compared revision is always dropped before the end: no verdict.
 */
export async function persistently<T>(perform: () => Promise<T>): Promise<T | undefined> {
  for (let tries = 1; ; tries++) {
    try {
      return await perform();
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      const { code, outcome, retryable } = error;
      if (tries < TRIES_MAX && (retryable || outcome === 'unknown' || REPEATED.includes(code))) continue;
      if (code === 'HF_COMPACTED') return undefined;
      throw error;
    }
  }
}
