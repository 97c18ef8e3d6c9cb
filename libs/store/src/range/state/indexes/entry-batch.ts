import { type Tree, WriteBatch } from '@holdfast/lsm';
import type { Pacing } from '@holdfast/expression';
import { ENTRY_STEPS } from './paced-work.ts';

/** The entries are written to the tree when there are this many, or when they have this many bytes. */
const PIECE_ENTRIES = 512;
const PIECE_BYTES = 256 * 1024;

/**
 * Collects the index entries of one command. A few bytes of a command can add or remove thousands of entries, so they go to
 * the tree in pieces, ahead of the batch with the rows and the applied index. This bounds both the memory of a command and the
 * time for which it blocks the event loop.
 *
 * No reader sees a piece early: its revisions are not closed yet, or its index is being built, or its range is being restored.
 * A crash or a snapshot can keep pieces without their command. That command is committed and is the next one to be applied, and
 * it writes the same versions again, because entries depend on rows alone.
 */
export class EntryBatch {
  /** The current piece. Small at first: a node can have thousands of ranges without indexes. */
  readonly piece = new WriteBatch(64);
  readonly #tree: Tree;
  readonly #pacing: Pacing;

  constructor(tree: Tree, pacing: Pacing) {
    this.#tree = tree;
    this.#pacing = pacing;
  }

  /**
   * Call it before each piece of work, and wait for its result.
   * @param steps of that work, as in a `WorkBudget`
   */
  admit(steps: number): Promise<void> | undefined {
    const isFull = this.piece.count >= PIECE_ENTRIES || this.piece.byteLength >= PIECE_BYTES;
    if (isFull || this.#pacing.isOver) return this.#pause(isFull, steps);
    this.#pacing.charge(steps);
    return undefined;
  }

  async #pause(isFull: boolean, steps: number): Promise<void> {
    if (isFull) {
      await this.#tree.writable();
      if (this.#pacing.isOver) await this.#pacing.wait();
      this.#pacing.charge(ENTRY_STEPS * this.piece.count);
      this.#tree.apply(this.piece);
      this.piece.clear();
    }
    if (this.#pacing.isOver) await this.#pacing.wait();
    this.#pacing.charge(steps);
  }

  /** Moves the last piece, which is usually the only one, to the batch of the command. */
  finish(batch: WriteBatch): void {
    this.#pacing.charge(ENTRY_STEPS * this.piece.count);
    batch.append(this.piece);
    this.piece.clear();
  }
}
