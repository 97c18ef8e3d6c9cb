import type { Cancel, Clock } from '@holdfast/io';
import type { AbortSignalLike } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';

/** The error for an aborted request, with the reason of the signal as its cause. */
export function cancelled(
  signal: AbortSignalLike | undefined,
  outcome: HoldfastError['outcome'],
): HoldfastError {
  return new HoldfastError('HF_CANCELLED', { outcome, cause: signal?.reason });
}

/**
 * Resolves after `delayMs`, or earlier when the function that is passed to `subscribe` is called.
 *
 * @throws HoldfastError `HF_CANCELLED` when the signal is aborted
 */
export function wait(
  clock: Clock,
  delayMs: number,
  signal: AbortSignalLike | undefined,
  subscribe?: (wake: () => void) => Cancel,
): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) throw cancelled(signal, 'not_applied');
    const end = (): void => {
      cancelTimer();
      unsubscribe?.();
      signal?.removeEventListener('abort', end);
      if (signal?.aborted === true) reject(cancelled(signal, 'not_applied'));
      else resolve();
    };
    const cancelTimer = clock.schedule(Math.max(0, delayMs), end);
    const unsubscribe = subscribe?.(end);
    signal?.addEventListener('abort', end);
  });
}
