import type { MutationOutcome } from './outcome.ts';

/** Receives the outcome of each op of an applied command, in order. A transaction reports only its first op. */
export interface MutationSink {
  /** A write that read nothing was applied. */
  applied(op: number, revision: number): void;
  /** The outcome of any other op. */
  settled(op: number, outcome: MutationOutcome): void;
}
