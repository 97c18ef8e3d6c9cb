import { concatBytes, EMPTY_BYTES, equalBytes } from '@holdfast/io';
import { PatchFlag } from './data-ops.ts';

/**
 * The value of a patch with the flag `statement`. The steps of one statement follow each other, and only the first one in each range
 * needs the statement.
 *
 * ```
 * u8 length of the guard | guard | statement
 * ```
 */
export interface StatementStep {
  /**
   * Empty: a row that no longer matches is left unchanged. Otherwise the digest of the position of the row in the order of a
   * statement with `LIMIT`: the step fails unless the row still matches, at that position.
   */
  readonly guard: Uint8Array;
  /** As `libs/documents/expression` encodes it; empty = that of the step before. */
  readonly statement: Uint8Array;
}

export function isStatementStep({ patchFlags = 0 }: { readonly patchFlags?: number | undefined }): boolean {
  return (patchFlags & PatchFlag.statement) !== 0;
}

export function encodeStatementStep({ guard, statement }: StatementStep): Uint8Array {
  return concatBytes([Uint8Array.of(guard.length), guard, statement]);
}

/** Leaves out each statement that equals the one before it. */
export function omitRepeatedStatements<
  Step extends { readonly patchFlags?: number | undefined; readonly value: Uint8Array },
>(steps: readonly Step[]): readonly Step[] {
  if (!steps.some(isStatementStep)) return steps;
  let last: Uint8Array = EMPTY_BYTES;
  return steps.map((step) => {
    const { guard, statement } = readStatementStep(isStatementStep(step) ? step.value : EMPTY_BYTES);
    if (statement.length === 0) return step;
    if (equalBytes(statement, last))
      return { ...step, value: encodeStatementStep({ guard, statement: EMPTY_BYTES }) };
    last = statement;
    return step;
  });
}

/** Accepts any bytes. Its fields are views. */
export function readStatementStep(value: Uint8Array): StatementStep {
  const end = 1 + (value.at(0) ?? 0);
  return { guard: value.subarray(1, end), statement: value.subarray(end) };
}
