/**
 * A step of the kind `result` makes the record of an idempotency key the proof that a change was applied. Attempts with different
 * checks and steps can then share one key and one fingerprint, and at most one of them succeeds:
 *
 * - Only a transaction that succeeds is recorded, and its record has the whole response.
 * - The record names only the key of this step, which must be in the range that decides the transaction.
 * - The step is the last one of `success`, and `failure` only reads.
 */
import { utf8 } from '@holdfast/io';
import { OpKind, StepKind } from './data-ops.ts';

/** The content type in the result of such a step. */
export const RESULT_TYPE: Uint8Array = utf8('application/x-holdfast-result');

/** The first version of the protocol and of commands that has such steps. */
export const RESULT_STEP_VERSION = 7;

/** The detail of `HF_UNSUPPORTED` for such a step before {@link RESULT_STEP_VERSION}. */
export const NEEDS_FORMAT_7 =
  'the result of a transaction needs format 7: finalize the upgrade of the cluster';

type Lists<Step> = Readonly<Record<'success' | 'failure', readonly Step[]>>;

export function findResultStep<Step extends { readonly kind: number }>({
  success,
}: Lists<Step>): Step | undefined {
  const last = success.at(-1);
  return last?.kind === StepKind.result ? last : undefined;
}

/** Whether a transaction has such a step in another place, or writes if it fails. */
export function misusesResultStep(transaction: Lists<{ readonly kind: number }>): boolean {
  const { success, failure } = transaction;
  const first = success.findIndex(({ kind }) => kind === StepKind.result);
  if (first < 0) return failure.some(({ kind }) => kind === StepKind.result);
  return first < success.length - 1 || failure.some(({ kind }) => kind !== OpKind.get);
}
