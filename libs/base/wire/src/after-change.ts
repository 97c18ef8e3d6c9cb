import { HoldfastError } from './holdfast-error.ts';

/**
 * Runs the remaining steps of an operation that has already changed something. The outcome of their errors is that of one
 * step, and would tell the caller that nothing has happened; it becomes `unknown`.
 *
 * @param state what holds in spite of the error, such as `the keyspace is being deleted`
 */
export async function afterChange<T>(state: string, steps: () => Promise<T>): Promise<T> {
  try {
    return await steps();
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    const { code, retryable, retryAfterMs } = error;
    throw new HoldfastError(code, {
      outcome: 'unknown',
      retryable,
      ...(retryAfterMs !== undefined && { retryAfterMs }),
      detail: `${state}, but a later step failed: ${error.detail ?? error.info.title}`,
      cause: error,
    });
  }
}
