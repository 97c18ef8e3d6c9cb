import { type Membership, wantedVoters } from '@holdfast/catalog';
import type { NodeId, RangeId } from '@holdfast/io';

export interface RangeVoters {
  readonly id: RangeId;
  readonly generation: number;
  readonly voters: readonly NodeId[];
}

/** Numbers of ranges, with the meaning that CockroachDB gives these terms. */
export interface ReplicationHealth {
  /** Fewer voters are alive than the cluster is configured to have. This includes the unavailable ranges. */
  readonly underReplicated: number;
  /** No majority of the voters is alive. */
  readonly unavailable: number;
}

export function replicationHealth(
  ranges: Iterable<RangeVoters>,
  dead: ReadonlySet<NodeId>,
  membership: Membership | undefined,
): ReplicationHealth {
  const nodes = membership === undefined ? 0 : wantedVoters(membership).length;
  const wanted = Math.min(nodes, membership?.replicas ?? nodes);
  let underReplicated = 0;
  let unavailable = 0;
  for (const { voters } of ranges) {
    // A replica that waits for its first snapshot has no configuration.
    if (voters.length === 0) continue;
    const alive = voters.filter((node) => !dead.has(node)).length;
    if (alive < wanted) underReplicated++;
    if (2 * alive <= voters.length) unavailable++;
  }
  return { underReplicated, unavailable };
}
