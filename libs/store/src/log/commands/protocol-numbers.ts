import { Condition, OpKind, StepKind } from '@holdfast/wire';
import { ConditionKind, MutationKind } from './command.ts';

/*
 * The log has its own numbers, so that logs stay readable when the protocol changes. These tables are the only
 * conversion between both.
 */

const CONDITIONS: Readonly<Record<Condition, ConditionKind>> = {
  [Condition.none]: ConditionKind.none,
  [Condition.absent]: ConditionKind.absent,
  [Condition.exists]: ConditionKind.exists,
  [Condition.revisionEquals]: ConditionKind.revisionEquals,
  [Condition.valueEquals]: ConditionKind.valueEquals,
  [Condition.sameRows]: ConditionKind.sameRows,
  [Condition.matches]: ConditionKind.matches,
  [Condition.sameMatches]: ConditionKind.sameMatches,
  [Condition.sameAnswer]: ConditionKind.sameAnswer,
};

/** The number of a protocol condition in the log. */
export function conditionInLog(condition: Condition): ConditionKind {
  return CONDITIONS[condition];
}

/** Mutations with a response. The others are steps, or proposed by the node itself. */
type AnsweredKind = Exclude<
  MutationKind,
  (typeof MutationKind)[
    | 'idempotencyKey'
    | 'expire'
    | 'check'
    | 'get'
    | 'prepare'
    | 'decide'
    | 'resolve'
    | 'forget'
    | 'merge'
    | 'released'
    | keyof typeof StepKind]
>;

const STEP_KINDS: Readonly<Record<StepKind, MutationKind>> = {
  [StepKind.sum]: MutationKind.sum,
  [StepKind.min]: MutationKind.min,
  [StepKind.max]: MutationKind.max,
  [StepKind.putAtRevision]: MutationKind.putAtRevision,
  [StepKind.patch]: MutationKind.patch,
  [StepKind.result]: MutationKind.result,
};

/** The number of such a step in the log. */
export function stepInLog(kind: StepKind): MutationKind {
  return STEP_KINDS[kind];
}

const OP_KINDS: Readonly<Record<AnsweredKind, OpKind>> = {
  [MutationKind.put]: OpKind.put,
  [MutationKind.delete]: OpKind.delete,
  [MutationKind.increment]: OpKind.increment,
  [MutationKind.transaction]: OpKind.transaction,
  [MutationKind.putRows]: OpKind.transaction,
  [MutationKind.deleteRange]: OpKind.deleteRange,
  [MutationKind.dropKeyspace]: OpKind.dropKeyspace,
  [MutationKind.index]: OpKind.index,
  [MutationKind.schema]: OpKind.schema,
  [MutationKind.restoreStep]: OpKind.restoreStep,
  [MutationKind.restoreRows]: OpKind.restoreRows,
  [MutationKind.split]: OpKind.splitRange,
};

/** The protocol number of a mutation with a response. */
export function toOpKind(kind: MutationKind): OpKind {
  const opKind = (OP_KINDS as Partial<Record<MutationKind, OpKind>>)[kind];
  if (opKind === undefined) throw new Error(`mutation of kind ${kind} answers no request`);
  return opKind;
}
