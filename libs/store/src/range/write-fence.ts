/**
 * A range refuses the writes to a keyspace while a restore builds its unique indexes or replaces it. Fences are part of the
 * descriptor, and end at a revision, so every replica refuses the same writes and no client has to lift them.
 */
export interface WriteFence {
  readonly keyspace: number;
  /** Writes with a lower revision are refused. */
  readonly until: number;
}

/** Undefined stands for none, so that a write usually costs one comparison. */
export type WriteFences = readonly WriteFence[] | undefined;

export function isFenced(fences: WriteFences, keyspace: number, revision: number): boolean {
  return fences?.some((fence) => fence.keyspace === keyspace && revision < fence.until) === true;
}

/** Replaces the fence of a keyspace at `revision`, and drops those that have ended. */
export function withFence(fences: WriteFences, fence: WriteFence, revision: number): WriteFences {
  const others = fences?.filter(({ keyspace }) => keyspace !== fence.keyspace) ?? [];
  return inForce([...others, fence], revision);
}

/** The fences of two ranges that are merged at `revision`. */
export function joinFences(left: WriteFences, right: WriteFences, revision: number): WriteFences {
  return inForce([...(left ?? []), ...(right ?? [])], revision);
}

function inForce(fences: readonly WriteFence[], revision: number): WriteFences {
  const remaining = fences.filter(({ until }) => until > revision);
  return remaining.length === 0 ? undefined : remaining;
}
