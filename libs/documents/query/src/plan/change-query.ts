/**
 * The query of a change returns a row whose condition has a mismatch, with the reason.
 * So it fails like a row whose new value cannot be computed.
 */
import { KEY_BYTES, literal, type MismatchError } from '@holdfast/expression';
import { keyText } from '@holdfast/io';
import type { SelectItem } from '../language/ast.ts';
import type { SelectPlan } from './select-plan.ts';

export const FAILURE_COLUMN = 'failure';

/** The second item of the query of a change, after the key. A coordinator that does not ask for it would change such a row. */
export const FAILURE: SelectItem = { name: FAILURE_COLUMN, expression: literal(0, null) };

export function isChangeQuery({ items }: SelectPlan): boolean {
  const key = items.at(0)?.expression;
  return key?.kind === 'column' && key.name === KEY_BYTES && items.at(1)?.name === FAILURE_COLUMN;
}

export function formatFailedRow(key: Uint8Array, { reason }: MismatchError): string {
  return JSON.stringify({ _key: keyText(key), [FAILURE_COLUMN]: reason });
}
