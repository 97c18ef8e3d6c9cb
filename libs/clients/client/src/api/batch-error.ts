import { HoldfastError, type Outcome } from '@holdfast/wire';
import type { Written } from './results.ts';

/**
 * Some operations of a batch failed. Code and cause are those of the first failure. The outcome applies to the whole
 * batch: `not_applied` only if certainly nothing was written.
 */
export class BatchError extends HoldfastError {
  override readonly name: string = 'BatchError';
  /** For each operation, in order: its result or its error. */
  readonly results: readonly unknown[];

  /** @param wrote whether the successful operation at this position was a write */
  constructor(results: readonly unknown[], wrote: (index: number) => boolean) {
    const failures = results.filter((result) => result instanceof HoldfastError);
    const [first] = failures;
    const uncertain = failures.filter(({ outcome }) => outcome !== 'not_applied').length;
    const caveat = uncertain === 0 ? '' : `, of which ${uncertain} may have been applied`;
    super(first?.code ?? 'HF_INTERNAL', {
      detail: `${failures.length} of ${results.length} entries failed${caveat}; the first has the index ${results.indexOf(first)}: ${first?.message ?? 'none'}`,
      outcome: combineOutcomes(results, wrote),
      cause: first,
    });
    this.results = results;
  }
}

/** Some entries of a `setMany` failed. */
export class BatchWriteError extends BatchError {
  override readonly name: string = 'BatchWriteError';
  declare readonly results: readonly (Written | HoldfastError)[];

  constructor(results: readonly (Written | HoldfastError)[]) {
    super(results, () => true);
  }
}

function combineOutcomes(results: readonly unknown[], wrote: (index: number) => boolean): Outcome {
  const nothing = results.every((result, index) =>
    result instanceof HoldfastError ? result.outcome === 'not_applied' : !wrote(index),
  );
  return nothing ? 'not_applied' : 'unknown';
}
