import type { NodeId } from '@holdfast/io';

/** `suspect`: does not answer, and has time to refute this. `dead`: has not refuted it. */
export type Verdict = 'alive' | 'suspect' | 'dead';

/** In the order in which they replace each other within one incarnation. */
export const VERDICTS: readonly Verdict[] = ['alive', 'suspect', 'dead'];

/** A statement about a member. Members forward the latest one. */
export interface Claim {
  readonly node: NodeId;
  /**
   * Counted by the member itself, which alone increases it: at its start, to refute a suspicion, and when its facts
   * change.
   */
  readonly incarnation: number;
  readonly verdict: Verdict;
  /** The member that suspects it; 0 for `alive`. */
  readonly accuser: NodeId | 0;
  /** Only with `alive`; opaque. */
  readonly facts: Uint8Array | undefined;
}

type Position = Pick<Claim, 'incarnation' | 'verdict'>;

/**
 * Whether `a` replaces `b`: it has a higher incarnation, or a worse verdict about the same one. This order is total, so
 * all members end with the same claim, whatever the order of arrival.
 */
export function replaces(a: Position, b: Position): boolean {
  if (a.incarnation !== b.incarnation) return a.incarnation > b.incarnation;
  return VERDICTS.indexOf(a.verdict) > VERDICTS.indexOf(b.verdict);
}
