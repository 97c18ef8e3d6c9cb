import { assert } from '@holdfast/io';
import { RestoreFlag, readTransactionAnswer } from '@holdfast/wire';
import type { CommandOverlay } from './command-overlay.ts';
import type { CommandReader } from '../../../log/commands/command-reader.ts';
import { MutationKind, Resolution } from '../../../log/commands/command.ts';
import { decide } from './decide.ts';
import type { Decision } from './decision.ts';
import type { MutationSink } from './mutation-sink.ts';
import { type MutationOutcome, refused } from './outcome.ts';
import { atRevision } from './planned-write.ts';
import { putRows } from './row-blocks.ts';
import { checkedInterval, comparesRows, withRowsCompared } from './row-checks.ts';
import { findResult, hasSucceeded, readUnit, type AtomicMutation, usesKeys } from './atomic-mutation.ts';
import { restoreRows } from '../restore/restore-steps.ts';
import { RestoredRows } from '../restore/restored-rows.ts';
import { GroupDecision } from '../transactions/group-decision.ts';
import { EarlierWrites, findIndexConflict, refusedByIndexLock } from '../transactions/index-locks.ts';
import type { Lock } from '../transactions/lock-table.ts';
import { usedKeys } from '../transactions/used-keys.ts';
import { finish } from '../indexes/paced-work.ts';
import { isDecidable } from '../transactions/transaction-id.ts';
import type { Votes } from '../transactions/votes.ts';
import { decodeKeyspaceId } from '../../../base/tree-keys.ts';
import { hasItsClaims, writeClaims } from '../unique/grant-check.ts';
import { type Deletion, deleteInterval, dropKeyspace, readDeletion } from './deletions.ts';
import type { RangeState } from '../range-state.ts';

/** Applies mutations: writes whose effect depends on earlier values, or on an earlier request. */
export class MutationApplier {
  readonly #state: RangeState;
  readonly #restored: RestoredRows;
  /** Of the group whose members the current command is deciding. */
  #group: GroupDecision | undefined;

  constructor(state: RangeState) {
    this.#state = state;
    const { tree, range, rows } = state;
    this.#restored = new RestoredRows(tree, range, rows.entries, rows.expiry);
  }

  /** The command will be applied soon. */
  expect(command: CommandReader): void {
    const restored = command.onlyOp(MutationKind.restoreRows);
    if (restored !== undefined) this.#restored.expect(restored.value);
  }

  /** Applies the mutation at the position of the reader. */
  apply(
    command: CommandReader,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): Promise<void> | undefined {
    const { rules } = this.#state;
    const unit = this.#begin(readUnit(command));
    // Counting the rows of a read-only transaction again would give this replica nothing but a response for nobody.
    if (sink === undefined && !hasEffects(unit) && comparesRows(unit)) return undefined;
    const isInterval = unit.kind === MutationKind.dropKeyspace || unit.kind === MutationKind.deleteRange;
    if (isInterval && rules.hasLeft(unit.success[0].key, command.deleteEnd)) {
      sink?.settled(unit.op, refused('moved', 0));
      return undefined;
    }
    if (unit.kind === MutationKind.dropKeyspace) {
      return dropKeyspace(this.#state, unit, readDeletion(command), sink);
    }
    const deletion = unit.kind === MutationKind.deleteRange ? readDeletion(command) : undefined;
    return this.withRowsCompared(unit, sink, (compared) => this.#apply(compared, deletion, overlay, sink));
  }

  /** Continues with a mutation whose checks are about single keys. */
  withRowsCompared(
    unit: AtomicMutation,
    sink: MutationSink | undefined,
    next: (unit: AtomicMutation) => Promise<void> | undefined,
  ): Promise<void> | undefined {
    if (!comparesRows(unit)) return next(unit);
    const { tree, rules, descriptor, pacing, version, timeMs: nowMs } = this.#state;
    // Rows of another range can be in the same tree, in any state.
    const hasLeft = unit.checks.some((check) => {
      const interval = checkedInterval(check);
      return interval !== undefined && rules.hasLeft(interval.start, interval.end);
    });
    if (hasLeft) return this.#answer(unit, refused('moved', 0), sink);
    const earlier = unit.votes === undefined ? undefined : this.#group?.earlier;
    return withRowsCompared({ tree, revision: undefined, nowMs, descriptor, pacing, version }, unit).then(
      async (compared) => {
        const isStale = earlier !== undefined && (await finish(earlier.areIn(usedKeys(compared))));
        return isStale ? this.#answer(unit, refused('postponed', 0), sink) : next(compared);
      },
    );
  }

  #begin(unit: AtomicMutation): AtomicMutation {
    const { votes, revision } = unit;
    if (votes === undefined) return unit;
    if (votes.member === 0) this.#group = new GroupDecision(new EarlierWrites(this.#state));
    assert(this.#group !== undefined, 'a group begins with its first member');
    return { ...unit, votes: this.#group.begin(votes, revision) };
  }

  #apply(
    unit: AtomicMutation,
    deletion: Deletion | undefined,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): Promise<void> | undefined {
    const refusal = this.#state.rules.refusalOfUnit(unit) ?? this.#state.documents.findRefusal(unit);
    // No record is stored, so that the same request can succeed in the next keyspace of that name.
    if (refusal !== undefined) return this.#answer(unit, refused(refusal, 0), sink);
    const { idempotencyKey } = unit;
    const settle = (recorded: MutationOutcome | undefined): Promise<void> | undefined => {
      if (recorded !== undefined) return this.#answer(unit, recorded, sink);
      if (unit.votes !== undefined && !this.#isDecidable(unit.votes))
        return this.#answer(unit, refused('undecidable', 0), sink);
      return this.#perform(unit, deletion, overlay, sink);
    };
    if (idempotencyKey === undefined) return settle(undefined);
    const recorded = this.#state.getOutcomes(overlay).find(idempotencyKey);
    return recorded instanceof Promise ? recorded.then(settle) : settle(recorded);
  }

  #perform(
    unit: AtomicMutation,
    deletion: Deletion | undefined,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): Promise<void> | undefined {
    const settle = (outcome: MutationOutcome): void => this.#settle(unit, outcome, overlay, sink);
    if (deletion !== undefined) return deleteInterval(this.#state, unit, deletion, overlay).then(settle);
    if (unit.kind === MutationKind.putRows || unit.kind === MutationKind.restoreRows) {
      if (needsClaims(this.#state, unit)) return this.#answer(unit, refused('unclaimed', 0), sink);
      if (unit.kind === MutationKind.putRows) return putRows(this.#state, unit).then(settle);
      return restoreRows(this.#state, this.#restored, unit, overlay).then(settle);
    }
    const decision = this.#decide(unit, overlay, sink);
    return decision instanceof Promise
      ? decision.then((late) => this.#checkConflicts(unit, late, overlay, sink))
      : this.#checkConflicts(unit, decision, overlay, sink);
  }

  /** The conflicts that depend on the decision. No record is stored for them, because the leader tries again. */
  #checkConflicts(
    unit: AtomicMutation,
    decision: Decision,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): Promise<void> | undefined {
    if (unit.votes !== undefined && this.#group?.isOutdated(unit.votes) === true) {
      const counter = toResolution(unit, decision.outcome);
      return this.#answer(unit, { ...refused('outdated', 0), counter }, sink);
    }
    const proceed = (holder: Lock | undefined): Promise<void> | undefined =>
      holder === undefined
        ? this.#checkClaims(unit, decision, overlay, sink)
        : this.#answer(unit, refusedByIndexLock(holder), sink);
    if (this.#state.transactions.locks.held.size === 0 || !usesKeys(unit)) return proceed(undefined);
    const entries = unit.checks.flatMap(({ compared }) => compared?.entries ?? []);
    const writes = decision.writes.map((write) => atRevision(write, unit.revision));
    const holder = findIndexConflict(this.#state, overlay, writes, entries);
    return holder instanceof Promise ? holder.then(proceed) : proceed(holder);
  }

  #checkClaims(
    unit: AtomicMutation,
    decision: Decision,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): Promise<void> | undefined {
    const conclude = (isClaimed: boolean): void => {
      // No record is stored: the leader brings the claims, or refuses the request.
      if (!isClaimed) this.#answer(unit, refused('unclaimed', 0), sink);
      else this.#conclude(unit, decision, overlay, sink);
    };
    const isConcerned = this.#state.rows.unique !== undefined || unit.votes?.granted !== undefined;
    const isClaimed = !isConcerned || hasItsClaims(this.#state, unit, decision, overlay);
    if (isClaimed instanceof Promise) return isClaimed.then(conclude);
    conclude(isClaimed);
    return undefined;
  }

  #decide(
    unit: AtomicMutation,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): Decision | Promise<Decision> {
    const nowMs = this.#state.timeMs;
    const isAnswered = sink !== undefined || unit.idempotencyKey !== undefined;
    return decide(unit, (key) => overlay.live(key, nowMs), isAnswered, this.#state.documents);
  }

  #conclude(
    unit: AtomicMutation,
    decision: Decision,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): void {
    const { outcome, writes } = decision;
    for (const write of writes) {
      const { key, value, replaced } = atRevision(write, unit.revision);
      this.#state.rows.write(key, value, unit.revision, overlay, undefined, replaced);
      if (unit.votes?.isLast === false) this.#group?.earlier.add({ key, value });
    }
    if (unit.votes !== undefined && outcome.verdict === 'applied') writeClaims(this.#state, unit, overlay);
    this.#settle(unit, outcome, overlay, sink);
  }

  #settle(
    unit: AtomicMutation,
    outcome: MutationOutcome,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): void {
    if (unit.idempotencyKey !== undefined && isRecorded(unit, outcome))
      this.#state.getOutcomes(overlay).add(unit, unit.idempotencyKey, outcome, this.#state.rows);
    this.#answer(unit, outcome, sink);
  }

  /** The end of every mutation that can be a member of a group, whether or not it has had an effect. */
  #answer(unit: AtomicMutation, outcome: MutationOutcome, sink: MutationSink | undefined): undefined {
    const { votes, revision } = unit;
    if (votes !== undefined) {
      const decided = this.#group?.end(votes, { resolution: toResolution(unit, outcome), revision });
      // Other ranges find the decision here until all have carried it out.
      if (decided !== undefined) this.#state.transactions.remember(decided, revision, this.#state.batch);
      if (votes.isLast) this.#group = undefined;
    }
    sink?.settled(unit.op, outcome);
  }

  /**
   * Only the leader that began a transaction can decide it. A later one has reported to others that it is over, and so may the
   * leader of a range to which a split has given the anchor.
   */
  #isDecidable({ id, anchor, isOver }: Votes): boolean {
    const { range, term, rules } = this.#state;
    return !isOver && isDecidable(id, range, term) && !rules.isMoved(anchor);
  }
}

/** Whether a mutation can write a row, a record of its outcome or a decision. */
function hasEffects({ success, failure, idempotencyKey, votes }: AtomicMutation): boolean {
  return success.length > 0 || failure.length > 0 || idempotencyKey !== undefined || votes !== undefined;
}

/** What the other ranges have to write for a mutation with this outcome. */
function toResolution(unit: AtomicMutation, outcome: MutationOutcome): Resolution {
  if (outcome.verdict !== 'applied' || outcome.replayed) return Resolution.dropped;
  return hasSucceeded(unit, outcome) ? Resolution.success : Resolution.failure;
}

/** False for an attempt that its sender repeats with the same idempotency key. */
function isRecorded(unit: AtomicMutation, outcome: MutationOutcome): boolean {
  const resolution = toResolution(unit, outcome);
  if (findResult(unit) !== undefined) return resolution === Resolution.success;
  const { optimisticChecks = 0 } = unit;
  if (optimisticChecks === 0 || resolution !== Resolution.failure) return true;
  return (readTransactionAnswer(outcome.payload).failedCheck ?? 0) >= optimisticChecks;
}

/** Whether the rows of a block belong to a unique index. Such rows are written one by one, except into an empty range. */
function needsClaims(
  { rows: { unique } }: RangeState,
  { kind, success: [{ key, value }] }: AtomicMutation,
): boolean {
  const withoutClaims = kind === MutationKind.putRows ? 0 : RestoreFlag.keepRevisions | RestoreFlag.records;
  return unique?.has(decodeKeyspaceId(key)) === true && (value[0] & withoutClaims) === 0;
}
