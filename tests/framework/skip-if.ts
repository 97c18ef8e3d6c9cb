import type { TestOptions } from 'vitest';

/**
 * The options of a test or a suite that this machine may be unable to run. `npm test` prints the reason, which `it.skipIf` of
 * Vitest has no place for.
 */
export function skipIf(isSkipped: boolean, reason: string): TestOptions {
  return isSkipped ? { skip: true, meta: { skipReason: reason } } : {};
}

declare module 'vitest' {
  interface TaskMeta {
    skipReason?: string;
  }
}
