/** How many replicas have to take part in an operation. */
export type Level = 'one' | 'quorum' | 'all';

/** Two quorums have a replica in common. */
export function quorumSize(factor: number): number {
  return Math.floor(factor / 2) + 1;
}

export function requiredReplicas(level: Level, factor: number): number {
  if (level === 'one') return 1;
  return level === 'all' ? factor : quorumSize(factor);
}

/** The strongest level that this many replicas reach. */
export function toLevel(replicas: number, factor: number): Level {
  if (replicas >= factor) return 'all';
  return replicas >= quorumSize(factor) ? 'quorum' : 'one';
}
