import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { ConditionKind, type MutationKind } from '../src/log/commands/command.ts';
import type { Step } from '../src/range/state/writes/atomic-mutation.ts';

/** A step of a transaction without a condition. */
export function step(kind: MutationKind, key: string, more: Partial<Step> = {}): Step {
  return {
    kind,
    key: utf8(key),
    value: EMPTY_BYTES,
    delta: 0,
    counterExpiresAtMs: 0,
    condition: ConditionKind.none,
    conditionRevision: 0,
    returnsExisted: false,
    ...more,
  };
}
