import { formatKey } from '@holdfast/io';
import type { ErrorCode } from './errors.ts';
import { type HoldfastError, withDetail } from './holdfast-error.ts';

/** Only a written row causes these. A transaction with one step does not name it. */
const ROW_ERRORS: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'HF_KEY_TOO_LARGE',
  'HF_KEYSPACE_FULL',
  'HF_NOT_UNIQUE',
  'HF_SCHEMA_VIOLATION',
  'HF_VALUE_NOT_INDEXABLE',
  'HF_VALUE_TOO_LARGE',
]);

/** The detail of an error that one step of a transaction has caused. Its form is part of the protocol: see {@link readFailedStep}. */
export function describeFailedStep(position: number, reason: string): string {
  return `step ${position}: ${reason}`;
}

/** The step that has caused the error of a transaction, counted from 0; undefined if the error names none. */
export function readFailedStep({
  detail = '',
}: HoldfastError): { readonly position: number; readonly reason: string } | undefined {
  const match = /^step (\d+): (.*)$/s.exec(detail);
  return match === null ? undefined : { position: Number(match[1]), reason: match[2] };
}

/** Adds the position of a step to its refusal, unless it is the only one. */
export function atStep<T extends { readonly detail: string }>(
  refusal: T,
  position: number,
  steps: number,
): T {
  return steps > 1 ? { ...refusal, detail: describeFailedStep(position, refusal.detail) } : refusal;
}

/** How errors name a row. */
export function describeRow(key: string, keyspace?: string): string {
  return `the row ${JSON.stringify(key)}${keyspace === undefined ? '' : ` of ${JSON.stringify(keyspace)}`}`;
}

/**
 * Replaces the position of a step with its row, for a transaction whose caller has not listed the steps.
 *
 * @param steps undefined for one that the caller does not know of
 * @param describeAuthor what has written the step, if not the caller itself
 */
export function nameFailedRow<Step extends { readonly keyspace?: unknown; readonly key: Uint8Array }>(
  error: HoldfastError,
  steps: readonly (Step | undefined)[],
  describeAuthor?: (step: Step) => string | undefined,
): HoldfastError {
  const known = steps.filter((step) => step !== undefined);
  const failed = readFailedStep(error);
  const only = known.length === 1 && ROW_ERRORS.has(error.code) ? known[0] : undefined;
  const step = failed === undefined ? only : steps.at(failed.position);
  if (step === undefined) return error;
  const row = describeRow(formatKey(step.key), typeof step.keyspace === 'string' ? step.keyspace : undefined);
  const parts = [describeAuthor?.(step), row, failed?.reason ?? error.detail ?? error.info.title];
  return withDetail(error, parts.filter((part) => part !== undefined).join(': '));
}
