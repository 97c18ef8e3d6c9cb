import type { ErrorCode } from './errors.ts';

/** How the reason of a failed index build begins, for each error that a write of these rows would have. */
export const INDEX_FAILURES = {
  HF_NOT_UNIQUE: 'rows with equal values',
  HF_VALUE_NOT_INDEXABLE: 'the row',
} as const;

/** The error for a build that has failed with this reason. */
export function indexFailureCode(reason = ''): ErrorCode {
  if (reason.startsWith(INDEX_FAILURES.HF_NOT_UNIQUE)) return 'HF_NOT_UNIQUE';
  return reason.startsWith(INDEX_FAILURES.HF_VALUE_NOT_INDEXABLE)
    ? 'HF_VALUE_NOT_INDEXABLE'
    : 'HF_INDEX_INVALID';
}
