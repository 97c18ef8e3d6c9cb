import { type Expression, findExpression } from '@holdfast/expression';
import { ALL_KEYS } from '@holdfast/index';
import type { KeyInterval } from '@holdfast/io';
import { deriveConstraints, inKeys } from './constraints.ts';
import type { SelectPlan } from './select-plan.ts';

/**
 * The possible keys of the matching rows, in order; `[ALL_KEYS]` without a condition on the key.
 *
 * @param keys only rows with these keys exist for the statement; undefined = all
 */
export function deriveRowKeys(
  { where }: SelectPlan,
  keys: readonly KeyInterval[] | undefined,
): readonly KeyInterval[] {
  // Constraints on fields are not needed here, and take longer to compute.
  const condition = where !== undefined && hasKey(where) ? where : undefined;
  if (condition === undefined && keys === undefined) return [ALL_KEYS];
  const constraints = deriveConstraints(condition);
  return inKeys(constraints, keys ?? [ALL_KEYS]).keys ?? [ALL_KEYS];
}

function hasKey(expression: Expression): boolean {
  return findExpression(expression, (part) => part.kind === 'column' && part.name === '_key') !== undefined;
}
