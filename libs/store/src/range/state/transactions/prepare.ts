import { BytesMap, EMPTY_BYTES } from '@holdfast/io';
import { readTransactionAnswer } from '@holdfast/wire';
import { Resolution } from '../../../log/commands/command.ts';
import { awaited, type Work } from '../indexes/paced-work.ts';
import type { ClaimChanges } from '../unique/claim.ts';
import { computeClaims, type UniqueRows } from '../unique/unique-rows.ts';
import type { AtomicMutation, Step } from '../writes/atomic-mutation.ts';
import { ABSENT, type LiveVersion, unexpired } from '../writes/command-overlay.ts';
import { TransactionEvaluator } from '../writes/decide-transaction.ts';
import type { Decision, ReadLive } from '../writes/decision.ts';
import type { DocumentWork } from '../writes/document-work.ts';
import { APPLIED, isDocumentVerdict } from '../writes/outcome.ts';
import { awaitsRevision } from '../writes/planned-write.ts';
import { assumeResolution, GROUP_BYTES_MAX, type MemberHead, openRevision } from './group-members.ts';
import type { EarlierWrites } from './index-locks.ts';
import type { PreparedWrite } from './records.ts';
import { joinUsedKeys, type UsedKeys, usedKeys } from './used-keys.ts';
import { encodeVote, type StepProblem, type Vote, type VotedSteps } from './votes.ts';

/** The part of one member of a group in this range. */
export interface MemberUnit extends MemberHead {
  readonly unit: AtomicMutation;
}

/** The state that a part is evaluated on. */
export interface PartState {
  readonly readLive: ReadLive;
  readonly documents: DocumentWork;
  /** A leader waits for the vote. Otherwise nothing is read only for the response. */
  readonly isAnswered: boolean;
  /** The unique indexes of the range. */
  readonly unique?: UniqueRows | undefined;
  /** Needed for a group with several members. */
  readonly earlier?: EarlierWrites;
}

/** The part of a group in this range: what it locks, what it may write, and its response to the range that decides. */
export interface Prepared {
  readonly locked: UsedKeys;
  readonly planned: readonly PreparedWrite[];
  /** The encoded `Vote`s of the first members. Those without one have to be prepared again, in another group. */
  readonly votes: readonly Uint8Array[];
}

/** Both lists of steps as they would be performed, because only all ranges together determine which one counts. */
interface Evaluation {
  readonly failedCheck: number | undefined;
  readonly success: Decision;
  readonly failure: Decision;
}

const NOTHING: Decision = { outcome: APPLIED, writes: [] };

/**
 * Evaluates the members of a group in their order. Each sees the writes that the earlier ones are assumed to make, and the deciding
 * range verifies that assumption (see `GroupDecision`). The keys stay as they are until the decision, so the results remain valid.
 *
 * @param nowMs the time of the command
 */
export function* prepare(members: readonly MemberUnit[], state: PartState, nowMs: number): Work<Prepared> {
  const assumed = new BytesMap<LiveVersion>();
  const readLive: ReadLive = (key) => {
    const version = assumed.get(key);
    return version === undefined ? state.readLive(key) : unexpired(version, nowMs);
  };
  const used: UsedKeys[] = [];
  const planned: PreparedWrite[] = [];
  const votes: Uint8Array[] = [];
  const last = members.at(-1)?.member;
  let voteBytes = 0;

  for (const { unit, member, expected } of members) {
    const own = usedKeys(unit);
    if (used.length > 0 && state.documents.findRefusal(unit) !== undefined) break;
    if (state.earlier !== undefined && (yield* state.earlier.areIn(own))) break;
    // Only the leader knows the size of the votes, so that must not influence what is locked or planned.
    const isAnswered = state.isAnswered && voteBytes <= GROUP_BYTES_MAX;
    const seen = { ...state, readLive, isAnswered };
    const revision = openRevision(member);
    const evaluation = yield* evaluate({ ...unit, revision }, seen);
    if (isAnswered) {
      const vote = encodeVote(yield* toVote(evaluation, seen));
      voteBytes += vote.length;
      if (votes.length === 0 || voteBytes <= GROUP_BYTES_MAX) votes.push(vote);
    }

    used.push(own);
    const assumption = assumeResolution(expected, evaluation.failedCheck);
    for (const list of ['success', 'failure'] as const) {
      const resolution = Resolution[list];
      for (const write of evaluation[list].writes) {
        const { key, value } = write;
        planned.push({ key, value, member, resolution });
        if (member !== last) state.earlier?.add(write);
        // A key that ends in its revision is another one for each member.
        if (resolution === assumption && !awaitsRevision(write))
          assumed.set(key, value === undefined ? ABSENT : { revision, value });
      }
    }
  }
  return { locked: lockedKeys(joinUsedKeys(used), planned), planned, votes };
}

function* evaluate(unit: AtomicMutation, state: PartState): Work<Evaluation> {
  const { readLive, documents, isAnswered } = state;
  const perform = (steps: readonly Step[]): Decision | Promise<Decision> => {
    if (steps.length === 0) return NOTHING;
    const alone = { ...unit, omitsResults: false, checks: [], success: steps, failure: [] };
    return new TransactionEvaluator(alone, readLive, isAnswered, documents).decide();
  };

  let failedCheck: number | undefined;
  if (unit.checks.length > 0) {
    const checks = { ...unit, success: [], failure: [] };
    const checked = yield* awaited(new TransactionEvaluator(checks, readLive, true, documents).decide());
    // A condition cannot be evaluated, so neither list of steps may be performed.
    if (checked.outcome.verdict !== 'applied') return { failedCheck, success: checked, failure: checked };
    ({ failedCheck } = readTransactionAnswer(checked.outcome.payload));
  }
  // After a failed check, the other list is certain.
  const success = failedCheck === undefined ? yield* awaited(perform(unit.success)) : NOTHING;
  const failure = yield* awaited(perform(unit.failure));
  return { failedCheck, success, failure };
}

function* toVote({ failedCheck, success, failure }: Evaluation, { unique, readLive }: PartState): Work<Vote> {
  const successClaims = unique && (yield* awaited(computeClaims(unique, success.writes, readLive)));
  const failureClaims = unique && (yield* awaited(computeClaims(unique, failure.writes, readLive)));
  return {
    failedCheck,
    success: toVotedSteps(success, successClaims),
    failure: toVotedSteps(failure, failureClaims),
  };
}

function toVotedSteps({ outcome }: Decision, claims: ClaimChanges | undefined): VotedSteps {
  const { verdict, payload, counter } = outcome;
  if (isDocumentVerdict(verdict)) {
    const reason = {
      revision: counter,
      found: false,
      value: payload,
      contentType: EMPTY_BYTES,
      expiresAtMs: 0,
    };
    return { problem: verdict, results: [reason], claims };
  }
  if (verdict !== 'applied') return { problem: verdict as StepProblem, results: [], claims };
  const results = payload.length === 0 ? [] : readTransactionAnswer(payload).results;
  return { problem: undefined, results, claims };
}

/**
 * Every key of a part is locked until the decision, whichever list of steps names it. A key is locked for writing if a
 * write of it is planned, and for reading otherwise: a list that is not performed here, after a failed check or a step that is
 * not possible, plans no writes, but the vote still depends on its keys.
 */
function lockedKeys(used: UsedKeys, planned: readonly PreparedWrite[]): UsedKeys {
  const written = new BytesMap<Uint8Array>();
  for (const { key } of planned) written.set(key, key);
  const unwritten = used.writes.filter((key) => !written.has(key));
  return { ...used, reads: [...used.reads, ...unwritten], writes: written.values() };
}
