import { compareAndSet, CONFLICT } from '@holdfast/transactions';
import type { CallOptions, Transport } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';

/** The record of an index was changed since it was read. */
export class IndexChangedError extends HoldfastError {
  constructor() {
    super('HF_CONFLICT', { detail: 'another request is changing this index: try again' });
  }
}

/** Repeats a change, with its reads, while its first write finds another record. */
export function retryOnChange<T>(
  transport: Transport,
  options: CallOptions,
  change: () => Promise<T>,
): Promise<T> {
  return compareAndSet(transport, options, () =>
    change().catch((error: unknown) => {
      ignoreChange(error);
      return CONFLICT;
    }),
  );
}

/** For the last step of a change: whoever has changed the record meanwhile has completed the change, or replaced it. */
export function ignoreChange(error: unknown): void {
  if (!(error instanceof IndexChangedError)) throw error;
}
