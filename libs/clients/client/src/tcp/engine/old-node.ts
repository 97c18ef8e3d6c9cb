import {
  findResultStep,
  HoldfastError,
  isLargeTransaction,
  LARGE_TRANSACTION_RULE,
  NEEDS_FORMAT_7,
  RESULT_STEP_VERSION,
} from '@holdfast/wire';
import type { PendingOp } from './pending-op.ts';

/**
 * A node of version 6 takes a transaction that needs version 7 for a malformed one. Returns the error that a newer node has for it
 * until the upgrade is finalized, and any other error unchanged.
 */
export function explainOldNode(
  { transaction }: Pick<PendingOp, 'transaction'>,
  version: number,
  error: HoldfastError,
): HoldfastError {
  if (version >= RESULT_STEP_VERSION || transaction === undefined || error.code !== 'HF_BAD_REQUEST')
    return error;
  const outcome = 'not_applied';
  if (findResultStep(transaction) !== undefined)
    return new HoldfastError('HF_UNSUPPORTED', { outcome, detail: NEEDS_FORMAT_7 });
  return isLargeTransaction(transaction)
    ? new HoldfastError('HF_BATCH_TOO_LARGE', { outcome, detail: LARGE_TRANSACTION_RULE })
    : error;
}
