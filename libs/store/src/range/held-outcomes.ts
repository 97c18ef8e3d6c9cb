import type { MutationSink } from './state/writes/mutation-sink.ts';
import type { MutationOutcome } from './state/writes/outcome.ts';

/**
 * Keeps the outcomes of the ops of a command until all of it is in the tree. A later op can still throw, and an entry with an
 * acknowledged write could not be skipped.
 */
export class HeldOutcomes implements MutationSink {
  readonly #sink: MutationSink;
  readonly #ops: number[] = [];
  /** A number is the revision of a plain write. */
  readonly #outcomes: (MutationOutcome | number)[] = [];

  constructor(sink: MutationSink) {
    this.#sink = sink;
  }

  applied(op: number, revision: number): void {
    this.#ops.push(op);
    this.#outcomes.push(revision);
  }

  settled(op: number, outcome: MutationOutcome): void {
    const { payload } = outcome;
    this.#ops.push(op);
    // A payload can be a view that is valid only during the call.
    this.#outcomes.push(payload.length === 0 ? outcome : { ...outcome, payload: new Uint8Array(payload) });
  }

  deliver(): void {
    for (let i = 0; i < this.#ops.length; i++) {
      const outcome = this.#outcomes[i];
      if (typeof outcome === 'number') this.#sink.applied(this.#ops[i], outcome);
      else this.#sink.settled(this.#ops[i], outcome);
    }
  }
}
