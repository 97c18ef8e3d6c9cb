import { ABSENT, type LiveVersion } from './command-overlay.ts';
import { MutationKind } from '../../../log/commands/command.ts';
import { after } from '../indexes/paced-work.ts';
import { TransactionEvaluator } from './decide-transaction.ts';
import type { DocumentWork } from './document-work.ts';
import { APPLIED, refused } from './outcome.ts';
import { holds, incremented } from './step-effects.ts';
import type { AtomicMutation } from './atomic-mutation.ts';
import type { Decision, ReadLive } from './decision.ts';

/**
 * Decides a mutation: all checks are evaluated against the state before it. Then one list of steps is applied in order, and
 * each sees the writes of earlier steps; or nothing is applied. A pure function of the mutation and the state.
 *
 * @param isAnswered a client waits for the outcome, or the outcome is stored. Otherwise nothing is read only for the
 * response
 */
export function decide(
  unit: AtomicMutation,
  readLive: ReadLive,
  isAnswered: boolean,
  documents: DocumentWork,
): Decision | Promise<Decision> {
  if (unit.kind === MutationKind.transaction) {
    return new TransactionEvaluator(unit, readLive, isAnswered, documents).decide();
  }
  const [step] = unit.success;
  const isSeen = unit.checks.length > 0 || step.returnsExisted || step.kind !== MutationKind.put;
  const live = isSeen ? readLive(step.key) : ABSENT;
  if (live instanceof Promise) return live.then((late) => validate(decideOne(unit, late), documents));
  return validate(decideOne(unit, live), documents);
}

function validate(decision: Decision, documents: DocumentWork): Decision | Promise<Decision> {
  const refusal = documents.validate(decision.writes);
  if (refusal === undefined) return decision;
  return after(refusal, (outcome) => (outcome === undefined ? decision : { outcome, writes: [] }));
}

function decideOne({ revision, checks, success: [step] }: AtomicMutation, live: LiveVersion): Decision {
  const { key, value, kind } = step;
  if (!checks.every((check) => holds(check, live))) {
    return { outcome: refused('condition-failed', live.revision), writes: [] };
  }
  const applied = { ...APPLIED, revision, existed: live.revision !== 0 };
  // A tombstone would be a watch event without a change. The expiry sweep removes and reports an expired value.
  if (kind === MutationKind.delete && !applied.existed) return { outcome: applied, writes: [] };
  if (kind !== MutationKind.increment) {
    return { outcome: applied, writes: [{ key, value: kind === MutationKind.put ? value : undefined }] };
  }
  const made = incremented(step, live);
  if (made === undefined) return { outcome: refused('not-integer', live.revision), writes: [] };
  const { counter, stored } = made;
  return { outcome: { ...applied, counter }, writes: [{ key, value: stored }] };
}
