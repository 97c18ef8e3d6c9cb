/** When hints for a node that is away are given up. */
export interface HintLimits {
  /** Longest time from the first hint that is not delivered yet, in milliseconds. */
  readonly windowMs: number;
  /** Bytes of hints for one node. */
  readonly bytesMax: number;
}

/**
 * Whether hints for a node are still kept. The time counts from the oldest hint, not from the last connection: a node that
 * comes back for moments only would otherwise collect hints for ever. What is given up is found by comparing replicas.
 */
export function keepsHints(
  { sinceMs, bytes }: { readonly sinceMs: number; readonly bytes: number },
  nowMs: number,
  { windowMs, bytesMax }: HintLimits,
): boolean {
  return nowMs - sinceMs <= windowMs && bytes <= bytesMax;
}
