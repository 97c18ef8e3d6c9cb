import { compareBytes } from '@holdfast/io';
import { RestoreFlag } from '@holdfast/wire';
import type { CommandOverlay } from './command-overlay.ts';
import type { CommandReader } from '../../../log/commands/command-reader.ts';
import { MutationKind } from '../../../log/commands/command.ts';
import { decide } from './decide.ts';
import type { Decision } from './decision.ts';
import type { MutationSink } from './mutation-sink.ts';
import { type MutationOutcome, refused } from './outcome.ts';
import { atRevision } from './planned-write.ts';
import { checkedInterval, comparesRows, withRowsCompared } from './row-checks.ts';
import { hasSucceeded, readUnit, type AtomicMutation } from './atomic-mutation.ts';
import { restoreRows } from '../restore/restore-steps.ts';
import { RestoredRows } from '../restore/restored-rows.ts';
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
    const unit = readUnit(command);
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
    const { tree, rules, descriptor, pacing, timeMs: nowMs } = this.#state;
    // Rows of another range can be in the same tree, in any state.
    const hasLeft = unit.checks.some((check) => {
      const interval = checkedInterval(check);
      return interval !== undefined && rules.hasLeft(interval.start, interval.end);
    });
    if (hasLeft) {
      sink?.settled(unit.op, refused('moved', 0));
      return undefined;
    }
    return withRowsCompared({ tree, revision: undefined, nowMs, descriptor, pacing }, unit).then(next);
  }

  #apply(
    unit: AtomicMutation,
    deletion: Deletion | undefined,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): Promise<void> | undefined {
    const refusal = this.#state.rules.refusalOfUnit(unit) ?? this.#state.documents.findRefusal(unit);
    if (refusal !== undefined) {
      // No record is stored, so that the same request can succeed in the next keyspace of that name.
      sink?.settled(unit.op, refused(refusal, 0));
      return undefined;
    }
    const { idempotencyKey } = unit;
    const settle = (recorded: MutationOutcome | undefined): Promise<void> | undefined => {
      if (recorded !== undefined) {
        sink?.settled(unit.op, recorded);
        return undefined;
      }
      if (unit.votes !== undefined && !this.#isDecidable(unit.votes)) {
        sink?.settled(unit.op, refused('undecidable', 0));
        return undefined;
      }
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
    if (unit.kind === MutationKind.restoreRows) {
      if (needsClaims(this.#state, unit)) {
        sink?.settled(unit.op, refused('unclaimed', 0));
        return undefined;
      }
      return restoreRows(this.#state, this.#restored, unit, overlay).then(settle);
    }
    const decision = this.#decide(unit, overlay, sink);
    return decision instanceof Promise
      ? decision.then((late) => this.#checkClaims(unit, late, overlay, sink))
      : this.#checkClaims(unit, decision, overlay, sink);
  }

  #checkClaims(
    unit: AtomicMutation,
    decision: Decision,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): Promise<void> | undefined {
    const conclude = (isClaimed: boolean): void => {
      // No record is stored: the leader brings the claims, or refuses the request.
      if (!isClaimed) sink?.settled(unit.op, refused('unclaimed', 0));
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
      const { key, value } = atRevision(write, unit.revision);
      this.#state.rows.write(key, value, unit.revision, overlay);
    }
    if (unit.votes !== undefined && outcome.verdict === 'applied') {
      writeClaims(this.#state, unit, overlay);
      this.#remember(unit, unit.votes, outcome);
    }
    this.#settle(unit, outcome, overlay, sink);
  }

  #settle(
    unit: AtomicMutation,
    outcome: MutationOutcome,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): void {
    if (unit.idempotencyKey !== undefined)
      this.#state.getOutcomes(overlay).add(unit, unit.idempotencyKey, outcome, this.#state.rows);
    sink?.settled(unit.op, outcome);
  }

  /** Only the leader that began a transaction can decide it. A later one has reported to others that it is over. */
  #isDecidable({ id, isOver }: Votes): boolean {
    return !isOver && isDecidable(id, this.#state.range, this.#state.term);
  }

  /** Other ranges find the decision here until all have carried it out. Without writes there, they need none. */
  #remember(unit: AtomicMutation, votes: Votes, outcome: MutationOutcome): void {
    const { revision } = unit;
    const succeeded = hasSucceeded(unit, outcome);
    const keys: Uint8Array[] = [];
    for (const { key, inSuccess, inFailure } of votes.keys)
      if (succeeded ? inSuccess : inFailure) keys.push(key);
    for (const { key, granted } of votes.granted?.claims ?? []) if (granted === 'locked') keys.push(key);
    if (keys.length === 0) return;
    const decided = { id: votes.id, anchor: findLeastKey(unit), revision, succeeded, keys };
    this.#state.transactions.remember(decided, revision, this.#state.batch);
  }
}

function findLeastKey({ checks, success, failure }: AtomicMutation): Uint8Array {
  const first = checks.concat(success, failure).reduce((a, b) => (compareBytes(a.key, b.key) <= 0 ? a : b));
  return first.key;
}

/** Whether restored rows belong to a unique index. Such rows are written one by one, except into an empty range. */
function needsClaims(
  { rows: { unique } }: RangeState,
  { success: [{ key, value }] }: AtomicMutation,
): boolean {
  return unique?.has(decodeKeyspaceId(key)) === true && (value[0] & RestoreFlag.keepRevisions) === 0;
}
