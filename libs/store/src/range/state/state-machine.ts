import { assert, compareBytes, EMPTY_BYTES, type KeyInterval, type RangeId } from '@holdfast/io';
import { CorruptionError, type Tree } from '@holdfast/lsm';
import { CommandOverlay } from './writes/command-overlay.ts';
import type { CommandReader } from '../../log/commands/command-reader.ts';
import { ConditionKind, MutationKind } from '../../log/commands/command.ts';
import type { MutationSink } from './writes/mutation-sink.ts';
import { APPLIED, refused } from './writes/outcome.ts';
import { applyIndexChange } from './indexes/apply-change.ts';
import { undoEntries } from './indexes/undo-entries.ts';
import { applyMergeStep } from './merge/apply-step.ts';
import { applyRestoreStep } from './restore/restore-steps.ts';
import { unclaimed } from '../../base/key-spans.ts';
import { concludeSchemaChange } from './schemas/conclude-change.ts';
import type { StagedSnapshot } from './snapshot-head.ts';
import { applySplitStep } from './split/apply-step.ts';
import { PartApplier } from './transactions/part-applier.ts';
import type { RangeTransactions, TransactionState } from './transactions/range-transactions.ts';
import { localKeys, listSpans } from '../../base/tree-keys.ts';
import type { ReleasedValues } from './unique/released-values.ts';
import { removeReleasedValues } from './unique/remove-released-values.ts';
import type { UniqueRows } from './unique/unique-rows.ts';
import {
  ABSORBED_MARK,
  type AppliedMark,
  appliedMarkId,
  encodeAppliedMark,
  firstMark,
} from './applied-mark.ts';
import type { ChangeListener } from './change-listener.ts';
import { type DescriptorEffect, isOutdated } from './described-by.ts';
import type { RangeDescriptor } from './descriptor.ts';
import { addMarks, replaceDescriptorMark, descriptorMarks } from './descriptor-marks.ts';
import { expireKey } from './writes/expire-key.ts';
import type { ExpiryBound } from './expiry-bound.ts';
import { type ApplyOptions, RangeState } from './range-state.ts';
import { prefetchKeys } from './writes/prefetch-keys.ts';
import { MutationApplier } from './writes/mutation-applier.ts';

/** A command that writes more rows is committed in a turn of its own. */
const LARGE_BATCH_ROWS = 4096;

/** Ranges that a snapshot includes, because its range has taken them over. */
export interface AbsorbedRanges {
  readonly ranges: readonly RangeId[];
  /** Their keys on this node, except those of other ranges. */
  readonly spans: readonly KeyInterval[];
}

/**
 * Applies commands to the tree. Deterministic: the outcome depends only on earlier entries, so that all replicas have
 * the same bytes at the same index. The time of the entry determines what has expired: see {@link AppliedMark.timeMs}.
 *
 * A command is written as one atomic batch together with the mark of its index. After a crash, the tree has all of it
 * or nothing, and replay continues after the mark.
 */
export class StateMachine {
  readonly #state: RangeState;
  readonly #mutationApplier: MutationApplier;
  readonly #parts: PartApplier;

  constructor(tree: Tree, range: RangeId, options: ApplyOptions = {}) {
    this.#state = new RangeState(tree, range, options);
    this.#mutationApplier = new MutationApplier(this.#state);
    this.#parts = new PartApplier(this.#state, this.#mutationApplier);
  }

  get transactions(): RangeTransactions {
    return this.#state.transactions;
  }

  /** For the expiry sweep. */
  get expiry(): ExpiryBound {
    return this.#state.rows.expiry;
  }

  /** Undefined when no index of the range is unique. */
  get unique(): UniqueRows | undefined {
    return this.#state.rows.unique;
  }

  /** For the removal of claims. */
  get releasedValues(): ReleasedValues {
    return this.#state.rows.entries.releasedValues;
  }

  /** What the last command has given to the range that it created. */
  get given(): TransactionState | undefined {
    return this.#state.given;
  }

  /** Receives every change while there are watches. */
  set listener(listener: ChangeListener | undefined) {
    this.#state.rows.listener = listener;
  }

  /** Reads the state that is kept in memory, before the first command. */
  readState(): Promise<void> {
    this.releasedValues.mayExist = true;
    return this.transactions.load(this.#state.tree);
  }

  /** Sets the descriptor, between two commands. */
  follow(descriptor: RangeDescriptor): void {
    this.#state.follow(descriptor);
  }

  /** Prepares for a command that will be applied soon. */
  expect(command: CommandReader): void {
    this.#mutationApplier.expect(command);
  }

  /**
   * Returns a promise only when it must read from disk, or has much to do for indexes. The caller applies nothing else to this range before
   * it settles.
   *
   * @param effect from `effectOf`. A range that the command creates begins with the time and revision of this one
   */
  apply(
    command: CommandReader,
    mark: AppliedMark,
    sink: MutationSink | undefined,
    { descriptor, created, refusal }: DescriptorEffect = {},
  ): Promise<void> | undefined {
    const state = this.#state;
    const { batch, rules } = state;
    assert(batch.count === 0, 'one command at a time');
    const isFrozen = state.descriptor?.frozen !== undefined;
    assert(!isFrozen || command.onlyOp(MutationKind.merge) !== undefined, 'a frozen range takes no writes');
    if (refusal !== undefined) {
      state.commit(mark);
      sink?.settled(0, refusal);
      return undefined;
    }
    state.begin(mark, command.version);
    rules.isOutdated = state.descriptor !== undefined && isOutdated(command, state.descriptor);
    if (created !== undefined) {
      addMarks(batch, descriptorMarks(state.tree, created));
      batch.mark(appliedMarkId(created.id), encodeAppliedMark(firstMark(mark)));
    }
    const restoring = command.onlyOp(MutationKind.restoreStep);
    if (restoring !== undefined) return applyRestoreStep(state, restoring, mark, sink, descriptor);
    if (descriptor !== undefined) state.describe(descriptor);
    return this.#run(command, mark, sink, undefined);
  }

  /** Undefined: the tree accepts writes. Otherwise resolves when it does. */
  writable(): Promise<void> | undefined {
    return this.#state.tree.writable();
  }

  /** Records an entry without data: a no-op, or a configuration change with `descriptor`. */
  applyMark(mark: AppliedMark, descriptor?: RangeDescriptor): void {
    if (descriptor !== undefined) this.#state.describe(descriptor);
    this.#state.commit(mark);
  }

  /**
   * Records an entry without its effect, and removes what an earlier attempt to apply it has left in the tree.
   * @param revision that of the entry before
   * @param resolutions the entry, if it only resolves transactions. Their locks end, or it would be proposed again for ever
   */
  async skip(mark: AppliedMark, revision: number, resolutions: CommandReader | undefined): Promise<void> {
    const { tree, range, descriptor } = this.#state;
    await undoEntries(tree, range, revision);
    if (descriptor?.splitting !== undefined) await undoEntries(tree, descriptor.splitting.right, revision);
    while (resolutions?.next() === true) this.#parts.abandon(resolutions);
    this.#state.commit(mark);
  }

  /** Drops the prepared writes of a command that failed. */
  discard(): void {
    this.#state.discard();
  }

  /**
   * Replaces all data of the range by a snapshot, atomically and durably. False: the tree has it, but its locks cannot be
   * read, because a table is damaged. No command can be applied then.
   */
  async install(
    { head, paths }: StagedSnapshot,
    absorbed: AbsorbedRanges = { ranges: [], spans: [] },
  ): Promise<boolean> {
    const { tree, range } = this.#state;
    const { mark, descriptor, rangeTombstones, horizon, holds } = head;
    const own = replacedSpans(this.#state.descriptor, descriptor);
    const replaced = [...own, ...unclaimed(absorbed.spans, own)];
    await tree.ingest(paths, {
      marks: new Map([
        [appliedMarkId(range), encodeAppliedMark(mark)],
        ...descriptorMarks(tree, descriptor),
        ...absorbed.ranges.flatMap((ended) => [
          [appliedMarkId(ended), EMPTY_BYTES] as const,
          ...replaceDescriptorMark(tree, ended, ABSORBED_MARK),
        ]),
      ]),
      rangeTombstones,
      horizon,
      holds,
      replace: replaced,
    });
    this.expiry.lower(0);
    try {
      await this.readState();
      return true;
    } catch (error) {
      if (error instanceof CorruptionError) return false;
      throw error;
    }
  }

  /** The overlay is created for the first op that reads; plain writes need none. */
  #run(
    command: CommandReader,
    mark: AppliedMark,
    sink: MutationSink | undefined,
    known: CommandOverlay | undefined,
  ): Promise<void> | undefined {
    const { rules, rows, batch, documents } = this.#state;
    let overlay = known;
    while (command.next()) {
      if (
        isPlain(command, sink !== undefined) &&
        !needsClaims(rows.unique, command) &&
        !rules.mayHaveLockedEntries(command.key) &&
        (!documents.validator.has(command.keyspace) || isAcceptedAtOnce(this.#state, command))
      ) {
        const { key, value, revision } = command;
        const refusal = rules.refusalOfWrite(command);
        if (refusal !== undefined) {
          sink?.settled(command.index, refused(refusal, 0));
          continue;
        }
        rows.write(key, value, revision, overlay);
        sink?.applied(command.index, revision);
        continue;
      }
      overlay ??= this.#overlayBefore(command);
      const seen = overlay;
      const pending = this.#applyOther(command, seen, sink);
      if (pending === undefined) continue;
      return pending.then(() => this.#run(command, mark, sink, seen));
    }
    this.#state.flushSessions();
    if (batch.count > LARGE_BATCH_ROWS) return documents.pause().then(() => this.#commit(mark));
    return this.#commit(mark);
  }

  #commit(mark: AppliedMark): Promise<void> | undefined {
    const { rows, batch } = this.#state;
    const late = rows.entries.settle(batch);
    if (late !== undefined) return late.then(() => this.#state.commit(mark));
    this.#state.commit(mark);
    return undefined;
  }

  /** An overlay with the plain ops before the first one that reads: the tree does not have them yet. */
  #overlayBefore(command: CommandReader): CommandOverlay {
    const { tree, rules } = this.#state;
    const prefetch = (): Promise<void> => prefetchKeys(this.#state, command.restart());
    const overlay = new CommandOverlay(tree, command.ops > 1 ? prefetch : undefined);
    const earlier = command.restart();
    for (let op = 0; op < command.index && earlier.next(); op++) {
      if (rules.refusalOfWrite(earlier) !== undefined) continue;
      overlay.write(earlier.key, earlier.revision, earlier.value);
    }
    return overlay;
  }

  #applyOther(
    command: CommandReader,
    overlay: CommandOverlay,
    sink: MutationSink | undefined,
  ): Promise<void> | undefined {
    const { transactions, batch } = this.#state;
    switch (command.kind) {
      case MutationKind.expire: {
        this.#state.flushSessions();
        const pending = expireKey(this.#state, command, overlay);
        sink?.settled(command.index, APPLIED);
        return pending;
      }
      case MutationKind.index:
        return applyIndexChange(this.#state, command, sink);
      case MutationKind.schema:
        // `effectOf` has changed the descriptor.
        sink?.settled(command.index, concludeSchemaChange(this.#state, command));
        return undefined;
      case MutationKind.prepare:
        return this.#parts.prepare(command, overlay, sink);
      case MutationKind.resolve:
        this.#parts.resolve(command, overlay, sink);
        return undefined;
      case MutationKind.forget:
        transactions.forget(command.value, command.revision, batch);
        sink?.settled(command.index, APPLIED);
        return undefined;
      case MutationKind.split:
        return applySplitStep(this.#state, command, sink);
      case MutationKind.merge:
        return applyMergeStep(this.#state, command, sink);
      case MutationKind.released:
        return removeReleasedValues(this.#state, command, sink);
      default:
        return this.#mutationApplier.apply(command, overlay, sink);
    }
  }
}

/**
 * The keys that a snapshot replaces: also those that the range has given away with a split since the old state. The
 * other range, if it has a replica here, gets a snapshot too.
 */
function replacedSpans(before: RangeDescriptor | undefined, after: RangeDescriptor): readonly KeyInterval[] {
  const [data, ...locals] = listSpans(after);
  if (before === undefined || before.generation === 0) return [data, ...locals];
  const end = compareBytes(before.end, data.end) > 0 ? before.end : data.end;
  const given = before.splitting?.right;
  const copies = given === undefined || given === after.splitting?.right ? [] : [localKeys(given)];
  return [{ start: data.start, end }, ...locals, ...copies];
}

/** Whether a put can give its row a value of a unique index. */
function needsClaims(unique: UniqueRows | undefined, { kind, keyspace }: CommandReader): boolean {
  return unique !== undefined && kind === MutationKind.put && unique.has(keyspace);
}

/** A put without a condition whose response needs no earlier value. A deletion always reads its key. */
function isPlain(command: CommandReader, waited: boolean): boolean {
  if (command.kind !== MutationKind.put) return false;
  return command.conditionKind === ConditionKind.none && !(waited && command.returnsExisted);
}

/** A put can be plain on followers only. Like the other path, this one must not count steps for a put that the rules refuse. */
function isAcceptedAtOnce({ rules, documents }: RangeState, command: CommandReader): boolean {
  return rules.refusalOfWrite(command) === undefined && documents.accepts(command.key, command.value);
}
