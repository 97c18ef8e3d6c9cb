import { equalBytes, unreachable } from '@holdfast/io';
import { U64_TYPE } from '@holdfast/wire';
import type { LiveVersion } from './command-overlay.ts';
import { ConditionKind } from '../../../log/commands/command.ts';
import { encodeCounter, readCounter } from './counter.ts';
import { readExpiry, readLease, readStoredValue } from '../../../base/stored-value.ts';
import type { Step } from './atomic-mutation.ts';

/** Whether the condition of a step holds for the current version of its key. */
export function holds(check: Step, live: LiveVersion): boolean {
  const { condition } = check;
  switch (condition) {
    case ConditionKind.none:
      return true;
    case ConditionKind.absent:
      return live.revision === 0;
    case ConditionKind.exists:
      return live.revision !== 0;
    case ConditionKind.revisionEquals:
      return live.revision === check.conditionRevision;
    case ConditionKind.valueEquals:
      return live.value !== undefined && equalBytes(readStoredValue(live.value).value, check.value);
    case ConditionKind.matches:
    case ConditionKind.sameAnswer:
    case ConditionKind.sameRows:
    case ConditionKind.sameMatches:
      throw new Error('expressions and the rows of intervals are checked elsewhere');
    default:
      return unreachable(condition, 'condition kind');
  }
}

/**
 * The result of an increment; undefined when the value is not an integer, or the result is not a safe one, or not one of its
 * type.
 */
export function incremented(
  { delta, counterExpiresAtMs, lease: given }: Step,
  { value }: LiveVersion,
): { readonly counter: number; readonly stored: Uint8Array } | undefined {
  const start = value === undefined ? 0 : readCounter(value);
  const counter = start === undefined ? Number.NaN : start + delta;
  if (!Number.isSafeInteger(counter)) return undefined;
  // The first increment sets the expiry of a counter; later ones keep it.
  const expiresAtMs = value === undefined ? counterExpiresAtMs : readExpiry(value);
  const lease = given ?? (value && readLease(value));
  if (value !== undefined && equalBytes(readStoredValue(value).contentType, U64_TYPE)) {
    return counter < 0
      ? undefined
      : { counter, stored: encodeCounter(counter, expiresAtMs, lease, U64_TYPE) };
  }
  return { counter, stored: encodeCounter(counter, expiresAtMs, lease) };
}
