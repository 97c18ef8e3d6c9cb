import type { LiveVersion } from './command-overlay.ts';
import type { MutationOutcome } from './outcome.ts';
import type { PlannedWrite } from './planned-write.ts';

/** The writes and the outcome of a mutation. `writes` is empty unless it was applied. */
export interface Decision {
  readonly outcome: MutationOutcome;
  /** In order. */
  readonly writes: readonly PlannedWrite[];
}

/** Reads the state before a mutation. A version that was not returned as a promise is valid until the next call. */
export type ReadLive = (key: Uint8Array) => LiveVersion | Promise<LiveVersion>;
