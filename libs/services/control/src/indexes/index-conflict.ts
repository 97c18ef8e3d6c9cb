import { HoldfastError } from '@holdfast/wire';

/** Most attempts of a change whose index others keep changing. Gateways do that too, when they complete changes. */
export const TRIES_MAX = 20;

/** The record of an index was changed since it was read. */
export class IndexChangedError extends HoldfastError {
  constructor() {
    super('HF_CONFLICT', { detail: 'another request is changing this index: try again' });
  }
}

/** Repeats a change, with its reads, while its first write finds another record. */
export async function retryOnChange<T>(change: () => Promise<T>): Promise<T> {
  for (let tries = 1; ; tries++) {
    try {
      return await change();
    } catch (error) {
      if (!(error instanceof IndexChangedError) || tries === TRIES_MAX) throw error;
    }
  }
}

/** For the last step of a change: whoever has changed the record meanwhile has completed the change, or replaced it. */
export function ignoreChange(error: unknown): void {
  if (!(error instanceof IndexChangedError)) throw error;
}
