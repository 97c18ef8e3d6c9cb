import type { AbortSignalLike } from '@holdfast/client';
import type { Clock } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';

/**
 * Runs `work` with a signal that aborts after `ms` milliseconds, and does not wait for it any longer than that.
 *
 * @throws HoldfastError `HF_TIMEOUT`
 */
export async function withTimeout<T>(
  clock: Clock,
  ms: number,
  work: (signal: AbortSignalLike) => Promise<T>,
): Promise<T> {
  const listeners = new Set<() => void>();
  const signal = {
    aborted: false,
    addEventListener: (_: 'abort', listener: () => void): void => void listeners.add(listener),
    removeEventListener: (_: 'abort', listener: () => void): void => void listeners.delete(listener),
  };
  const timeout = Promise.withResolvers<never>();
  const cancel = clock.schedule(ms, () => {
    timeout.reject(new HoldfastError('HF_TIMEOUT', { detail: `the storage did not answer in ${ms} ms` }));
    signal.aborted = true;
    for (const listener of listeners) listener();
  });
  try {
    return await Promise.race([work(signal), timeout.promise]);
  } finally {
    cancel();
  }
}
