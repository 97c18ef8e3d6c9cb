import { assert, type KeyInterval, type RangeId } from '@holdfast/io';
import { type Tree, WriteBatch } from '@holdfast/lsm';
import type { Pacing } from '@holdfast/expression';
import type { CommandVersion } from '../../base/format-version.ts';
import { UNPACED } from './indexes/paced-work.ts';
import { RangeTransactions, type TransactionState } from './transactions/range-transactions.ts';
import { type AppliedMark, appliedMarkId, encodeAppliedMark } from './applied-mark.ts';
import type { RangeDescriptor } from './descriptor.ts';
import { addMarks, descriptorMarks } from './descriptor-marks.ts';
import { RowValidator } from './schemas/row-validator.ts';
import type { CommandOverlay } from './writes/command-overlay.ts';
import { DocumentWork } from './writes/document-work.ts';
import { RecordedOutcomes } from './writes/recorded-outcomes.ts';
import { RowWriter } from './writes/row-writer.ts';
import { WriteRules } from './writes/write-rules.ts';

/**
 * Called with the records of the entry at `index` immediately before they are written to the tree. The bytes are valid
 * during the call.
 */
export type WroteListener = (index: number, records: Uint8Array) => void;

export interface ApplyOptions {
  readonly wrote?: WroteListener;
  /** Lets other work run while the index entries of a long command are computed. Default: it does not. */
  readonly pacing?: Pacing;
}

/** An interval `[start, end)` of tree keys that a command has deleted completely. */
interface EmptiedInterval extends KeyInterval {
  readonly revision: number;
  readonly keys: number;
}

/** What the kinds of commands share while they are applied: the replicated state of the range, and the next batch. */
export class RangeState {
  readonly tree: Tree;
  readonly range: RangeId;
  /** The writes of the current command. Small at first: a node can have thousands of ranges without writes. */
  readonly batch = new WriteBatch(256);
  readonly transactions: RangeTransactions;
  readonly rules: WriteRules;
  readonly rows: RowWriter;
  /** Term of the current command. */
  term = 0;
  /** Time of the current command. It determines what has expired: see {@link AppliedMark.timeMs}. */
  timeMs = 0;
  /** Of the current command. */
  version: CommandVersion = 0;
  /** What the last command has given to the range that it created. */
  given: TransactionState | undefined;
  /** What the current command has emptied. */
  emptied: EmptiedInterval | undefined;
  /** Evaluates the patches and conditions of the current command. */
  readonly documents: DocumentWork;
  readonly pacing: Pacing;
  #descriptor: RangeDescriptor | undefined;
  #mark: AppliedMark | undefined;
  #outcomes: RecordedOutcomes | undefined;
  readonly #wrote: WroteListener | undefined;

  constructor(tree: Tree, range: RangeId, { wrote, pacing = UNPACED }: ApplyOptions = {}) {
    this.tree = tree;
    this.range = range;
    this.pacing = pacing;
    this.#wrote = wrote;
    this.transactions = new RangeTransactions(range);
    this.rules = new WriteRules(this.transactions.locks);
    this.rows = new RowWriter(tree, range, this.batch, pacing);
    this.documents = new DocumentWork(pacing);
  }

  /** Undefined only before the first {@link follow}. */
  get descriptor(): RangeDescriptor | undefined {
    return this.#descriptor;
  }

  /** Sets the descriptor, between two commands. */
  follow(descriptor: RangeDescriptor): void {
    const before = this.#descriptor?.indexes;
    this.#descriptor = descriptor;
    this.rules.follow(descriptor);
    this.rows.follow(descriptor, before);
    if (descriptor.schemas !== this.documents.validator.schemas)
      this.documents.validator = new RowValidator(descriptor.schemas);
  }

  /** A command begins. */
  begin(mark: AppliedMark, version: CommandVersion): void {
    this.version = version;
    this.timeMs = mark.timeMs;
    this.documents.begin(mark.timeMs, version);
    this.term = mark.term;
    this.#mark = mark;
  }

  /** The stored outcomes as the current command sees them. @param overlay that of the command */
  getOutcomes(overlay: CommandOverlay): RecordedOutcomes {
    assert(this.#mark !== undefined, 'a command has begun');
    return (this.#outcomes ??= new RecordedOutcomes(
      this.range,
      this.#mark.timeMs,
      this.rules.closed,
      overlay,
    ));
  }

  /** Adds the client sessions that the current command has changed to the batch. */
  flushSessions(): void {
    this.#outcomes?.flush(this.rows);
  }

  /** The current command changes the descriptor. */
  describe(descriptor: RangeDescriptor): void {
    addMarks(this.batch, descriptorMarks(this.tree, descriptor, this.#descriptor));
  }

  /** Writes the batch, together with the position of its command. */
  commit(mark: AppliedMark): void {
    // It refers to the bytes of the command.
    this.#outcomes = undefined;
    this.batch.mark(appliedMarkId(this.range), encodeAppliedMark(mark));
    this.announce(mark);
    this.tree.apply(this.batch);
    this.batch.clear();
    this.transactions.committed();
    if (this.emptied === undefined) return;
    const { start, end, revision, keys } = this.emptied;
    this.emptied = undefined;
    this.tree.rememberEmpty(start, end, revision, keys);
  }

  /** Reports the batch to the observer of the node. */
  announce({ index }: AppliedMark): void {
    this.#wrote?.(index, this.batch.encoded());
  }

  /** Drops the prepared writes of a command that failed. */
  discard(): void {
    this.emptied = undefined;
    this.#outcomes = undefined;
    this.batch.clear();
    this.rows.entries.discard();
  }
}
