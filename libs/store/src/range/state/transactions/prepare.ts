import { BytesMap, EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import { readTransactionAnswer, allSteps } from '@holdfast/wire';
import { MutationKind } from '../../../log/commands/command.ts';
import { TransactionEvaluator } from '../writes/decide-transaction.ts';
import type { Decision, ReadLive } from '../writes/decision.ts';
import type { DocumentWork } from '../writes/document-work.ts';
import { after } from '../indexes/paced-work.ts';
import { APPLIED, isDocumentVerdict } from '../writes/outcome.ts';
import type { Step, AtomicMutation } from '../writes/atomic-mutation.ts';
import type { ClaimChanges } from '../unique/claim.ts';
import { computeClaims, type UniqueRows } from '../unique/unique-rows.ts';
import type { UsedKeys } from './lock-table.ts';
import type { PreparedPart } from './records.ts';
import { encodeVote, OPEN_REVISION, type StepProblem, type VotedSteps } from './votes.ts';

/** The part of a transaction in this range: what it locks, and its response to the range that decides. */
export interface Prepared {
  readonly part: PreparedPart;
  /** An encoded `Vote`; empty when no leader waits for it. */
  readonly vote: Uint8Array;
}

const NOTHING: Decision = { outcome: APPLIED, writes: [] };

/**
 * Evaluates the checks of a part and both lists of its steps, because only all ranges together determine which list
 * counts. The keys stay as they are until the decision, so the results remain valid.
 *
 * @param isAnswered a leader waits for the vote
 * @param unique the unique indexes of the range
 */
export function prepare(
  unit: AtomicMutation,
  id: Uint8Array,
  anchor: Uint8Array,
  readLive: ReadLive,
  isAnswered: boolean,
  documents: DocumentWork,
  unique?: UniqueRows,
): Prepared | Promise<Prepared> {
  const perform = (steps: readonly Step[]): Decision | Promise<Decision> => {
    if (steps.length === 0) return NOTHING;
    const alone = { ...unit, revision: OPEN_REVISION, checks: [], success: steps, failure: [] };
    return new TransactionEvaluator(alone, readLive, isAnswered, documents).decide();
  };
  return after(check(unit, readLive, documents), ({ failedCheck, refusal }) =>
    // After a failed check, the other list is certain.
    after(refusal ?? (failedCheck === undefined ? perform(unit.success) : NOTHING), (success) =>
      after(refusal ?? perform(unit.failure), (failure) => {
        const { reads, intervals, writes } = lockedKeys(unit, [...success.writes, ...failure.writes]);
        const part: PreparedPart = {
          id,
          anchor,
          offer: unit.revision,
          reads,
          intervals,
          writes,
          success: success.writes,
          failure: failure.writes,
        };
        if (!isAnswered) return { part, vote: EMPTY_BYTES };
        const prepared = (first?: ClaimChanges, second?: ClaimChanges): Prepared => ({
          part,
          vote: encodeVote({
            failedCheck,
            success: votedSteps(success, first),
            failure: votedSteps(failure, second),
          }),
        });
        if (unique === undefined) return prepared();
        return after(computeClaims(unique, success.writes, readLive), (first) =>
          after(computeClaims(unique, failure.writes, readLive), (second) => prepared(first, second)),
        );
      }),
    ),
  );
}

interface Checked {
  readonly failedCheck?: number | undefined;
  /** A condition cannot be evaluated, so neither list of steps may be performed. */
  readonly refusal?: Decision;
}

function check(
  unit: AtomicMutation,
  readLive: ReadLive,
  documents: DocumentWork,
): Checked | Promise<Checked> {
  if (unit.checks.length === 0) return {};
  const checks = { ...unit, success: [], failure: [] };
  return after(new TransactionEvaluator(checks, readLive, true, documents).decide(), (decision): Checked => {
    const { verdict, payload } = decision.outcome;
    return verdict === 'applied'
      ? { failedCheck: readTransactionAnswer(payload).failedCheck }
      : { refusal: decision };
  });
}

/**
 * Every key of a part is locked until the decision, whichever list of steps names it. A key is locked for writing if a
 * write of it is planned, and for reading otherwise: a list that is not performed here, after a failed check or a step that is
 * not possible, plans no writes, but the vote still depends on its keys.
 */
function lockedKeys(unit: AtomicMutation, planned: Decision['writes']): UsedKeys {
  const { reads, intervals, writes } = usedKeys(unit);
  const written = new BytesMap<Uint8Array>();
  for (const { key } of planned) written.set(key, key);
  return {
    reads: [...reads, ...writes.filter((key) => !written.has(key))],
    intervals,
    writes: written.values(),
  };
}

/** The keys that a mutation reads and writes, each once, and the intervals that it has compared. */
export function usedKeys(unit: Pick<AtomicMutation, 'checks' | 'success' | 'failure'>): UsedKeys {
  const steps = allSteps(unit);
  const written = new BytesMap<Uint8Array>();
  const read = new BytesMap<Uint8Array>();
  const intervals: KeyInterval[] = [];
  for (const { kind, key } of steps) if (kind !== MutationKind.get) written.set(key, key);
  for (const { key, interval } of unit.checks) {
    if (interval !== undefined) intervals.push(interval);
    else if (!written.has(key)) read.set(key, key);
  }
  for (const { kind, key } of steps) if (kind === MutationKind.get && !written.has(key)) read.set(key, key);
  return { reads: read.values(), intervals, writes: written.values() };
}

function votedSteps({ outcome: { verdict, payload, counter } }: Decision, claims?: ClaimChanges): VotedSteps {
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
