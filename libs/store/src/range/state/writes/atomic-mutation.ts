import { assert } from '@holdfast/io';
import {
  decodeSequencedKey,
  OMITTED_RESULTS_VERSION,
  OPTIMISTIC_CHECK_VERSION,
  type SequencedKey,
} from '@holdfast/wire';
import type { CommandReader } from '../../../log/commands/command-reader.ts';
import { ConditionKind, MutationKind } from '../../../log/commands/command.ts';
import type { MutationOutcome } from './outcome.ts';
import type { UsedIntervals } from '../transactions/used-keys.ts';
import { decodeVotes, type Votes } from '../transactions/votes.ts';

/** One op of a mutation. Its bytes are views of the command. */
export interface Step {
  readonly kind: MutationKind;
  readonly key: Uint8Array;
  /** Put: the stored value. Check: the value to compare with. */
  readonly value: Uint8Array;
  /** Increment: the number to add. */
  readonly delta: number;
  /** Increment: see {@link CommandReader.counterExpiresAtMs}. */
  readonly counterExpiresAtMs: number;
  /** Deletion and increment: see {@link CommandReader.lease}. */
  readonly lease?: number | undefined;
  readonly condition: ConditionKind;
  readonly conditionRevision: number;
  /** Whether to report if the key had a value. In a transaction: whether the failure of a check refuses it, or a put needs no result. */
  readonly returnsExisted: boolean;
  /** Check of an interval whose rows were compared: see `row-checks.ts`. */
  readonly compared?: UsedIntervals | undefined;
}

/** Makes a mutation idempotent. */
export interface IdempotencyKey {
  readonly key: Uint8Array;
  readonly fingerprint: Uint8Array;
  readonly recordExpiresAtMs: number;
  /** Set when the key is that of a write in a client session. */
  readonly sequenced: SequencedKey | undefined;
  /** See `TransactionOperation.isStatement`. */
  readonly isStatement?: boolean;
}

/** An atomic part of a command: all of it is applied at one revision, or nothing. */
export interface AtomicMutation {
  /** Position in the command of the op that gets the response. */
  readonly op: number;
  readonly kind: MutationKind;
  readonly revision: number;
  readonly idempotencyKey: IdempotencyKey | undefined;
  /** With a write that this range decides for others, too. */
  readonly votes?: Votes | undefined;
  /** See `CheckStep.isOptimistic`. It counts those of all ranges. */
  readonly optimisticChecks?: number | undefined;
  /** See `TransactionStep.omitsResult`. */
  readonly omitsResults?: boolean | undefined;
  readonly checks: readonly Step[];
  readonly success: readonly Step[];
  readonly failure: readonly Step[];
}

/** Which of its lists of steps an applied mutation has performed. */
export function hasSucceeded(
  { kind }: Pick<AtomicMutation, 'kind'>,
  { succeeded }: MutationOutcome,
): boolean {
  return (kind !== MutationKind.transaction && kind !== MutationKind.putRows) || succeeded;
}

/** The step of the kind `result`, if the mutation has one: see `result-step.ts` of `libs/base/wire`. */
export function findResult({ success }: Pick<AtomicMutation, 'success'>): Step | undefined {
  const last = success.at(-1);
  return last?.kind === MutationKind.result ? last : undefined;
}

/** False for a mutation that only finds or records an outcome under its idempotency key. It waits for no lock. */
export function usesKeys({ votes }: AtomicMutation): boolean {
  return votes === undefined || (!votes.isOver && votes.readAt === undefined);
}

/** Reads the mutation at the position of the reader, which is at its last op afterwards. */
export function readUnit(command: CommandReader): AtomicMutation {
  const recorded = readOnce(command);
  const votes = readVotes(command);
  const { index: op, kind, revision } = command;
  const idempotencyKey =
    recorded?.sequenced === undefined || hasSmallOutcome(kind) || recorded.fingerprint.length === 0
      ? recorded
      : { ...recorded, sequenced: undefined };
  if (kind === MutationKind.transaction) {
    const { version, stepCounts } = command;
    const optimisticChecks = version < OPTIMISTIC_CHECK_VERSION ? 0 : command.conditionRevision;
    const [checks, success, failure] = stepCounts.map((count) => readSteps(command, count));
    // One step can be a write of a client session, whose record is made from its result.
    const omitsResults =
      version >= OMITTED_RESULTS_VERSION &&
      success.length > 1 &&
      failure.length === 0 &&
      success.every(omitsResult);
    return {
      op,
      kind,
      revision,
      idempotencyKey,
      votes,
      optimisticChecks,
      omitsResults,
      checks,
      success,
      failure,
    };
  }
  const step = readStep(command);
  const checks = step.condition === ConditionKind.none ? [] : [step];
  const hasResult = kind === MutationKind.putRows && step.returnsExisted;
  const success = hasResult ? [step, ...readSteps(command, 1)] : [step];
  return { op, kind, revision, idempotencyKey, votes, checks, success, failure: [] };
}

function omitsResult({ kind, returnsExisted }: Step): boolean {
  return kind === MutationKind.put && returnsExisted;
}

function readOnce(command: CommandReader): IdempotencyKey | undefined {
  if (command.kind !== MutationKind.idempotencyKey) return undefined;
  const { key, fingerprint, recordExpiresAtMs, returnsExisted: isStatement } = command;
  const more = command.next();
  assert(more, 'an op follows in the same command');
  return { key, fingerprint, recordExpiresAtMs, isStatement, sequenced: decodeSequencedKey(key) };
}

/** The counterpart of `takesSequencedKey`. A transaction is in a session if its leader has given it no fingerprint. */
function hasSmallOutcome(kind: MutationKind): boolean {
  return kind === MutationKind.put || kind === MutationKind.delete || kind === MutationKind.increment;
}

function readVotes(command: CommandReader): Votes | undefined {
  if (command.kind !== MutationKind.decide) return undefined;
  const votes = decodeVotes(command.value);
  const more = command.next();
  assert(more, 'a transaction follows in the same command');
  return votes;
}

function readSteps(command: CommandReader, count: number): readonly Step[] {
  const steps: Step[] = [];
  for (let i = 0; i < count; i++) {
    const more = command.next();
    assert(more, 'a transaction ends inside its command');
    steps.push(readStep(command));
  }
  return steps;
}

function readStep(command: CommandReader): Step {
  const { kind, key, value, conditionKind: condition, conditionRevision, returnsExisted } = command;
  const isIncrement = kind === MutationKind.increment;
  const delta = isIncrement ? command.delta : 0;
  const counterExpiresAtMs = isIncrement ? command.counterExpiresAtMs : 0;
  return {
    kind,
    key,
    value,
    delta,
    counterExpiresAtMs,
    lease: command.lease,
    condition,
    conditionRevision,
    returnsExisted,
  };
}
