import type { Address, NodeId, RangeId } from '@holdfast/io';
import type { ApplyFailure } from '../range/applier.ts';
import type { Replica } from '../range/replica.ts';
import type { ClockStatus } from '../base/time/node-time.ts';
import type { NodeState } from '../base/node-life.ts';
import type { Slowness } from '../base/observer.ts';

export interface RangeStatus {
  readonly id: RangeId;
  readonly role: string;
  readonly leader: NodeId | 0;
  /** Everything that was committed before the start of the node is applied. */
  readonly hasCaughtUp: boolean;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  readonly last: number;
  readonly lastTerm: number;
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** On the leader: entries that the slowest member lacks, of those that respond. Otherwise 0. */
  readonly missing: number;
  /** Absent unless an exception has stopped the replica. */
  readonly stopped?: ApplyFailure;
}

export interface NodeStatus {
  readonly id: NodeId;
  readonly address: Address;
  /** See `NodeOptions.machine`. */
  readonly machine: string | undefined;
  readonly state: NodeState;
  /**
   * Every range of this node has a leader that it knows, so strong operations are possible, and has caught up since the
   * start. A node that joins is not ready yet: others must not be stopped because of it. Nor is a node with a stopped replica,
   * although it serves its other ranges: a rolling upgrade must end at the first node that cannot apply its log.
   */
  readonly ready: boolean;
  /** The record of the cluster has this node as a full member. False while it joins. */
  readonly isMember: boolean;
  /** Where the other nodes connect to this one, according to that record. */
  readonly recordedAddress: Address | undefined;
  readonly ranges: readonly RangeStatus[];
  /** Peers with an open connection. */
  readonly connected: readonly NodeId[];
  /** The nodes that the last recovery of this directory has given up. */
  readonly lostNodes: readonly NodeId[];
  /** No stored credential has been accepted since a recovery. */
  readonly areCredentialsSuspended: boolean;
  /** Keyspaces that accept only deletions, because their unique indexes or schemas have not held since a recovery. */
  readonly recoveringKeyspaces: number;
  readonly requestsInFlight: number;
  /** Watches served by this node. */
  readonly watches: number;
  /** Age of the oldest lock of a transaction in the ranges that this node leads, in milliseconds; 0: none. */
  readonly oldestLockMs: number;
  readonly revision: number;
  readonly clock: ClockStatus;
  /** The disk is nearly full: writes that need space are rejected. */
  readonly isShortOfSpace: boolean;
  /** Age of the oldest open disk operation, without pauses of the process, in milliseconds; 0: none. */
  readonly oldestDiskOperationMs: number;
  /** That operation is so old that the node is not ready. */
  readonly isDiskStalled: boolean;
  /** Set while the node avoids leadership because it is much slower than its peers. */
  readonly slowness: Slowness | undefined;
}

/** The state of a node for observers. @param parts everything else */
export function nodeStatus(
  replicas: readonly Replica[],
  parts: Omit<NodeStatus, 'ready' | 'ranges'>,
): NodeStatus {
  const ranges = replicas.map(rangeStatus).sort((a, b) => a.id - b.id);
  return { ...parts, ready: isReady(replicas, parts), ranges };
}

/** See {@link NodeStatus.ready}. Allocates nothing, since a node can have thousands of ranges. */
export function isReady(
  replicas: Iterable<Pick<Replica, 'isMember' | 'leader' | 'hasCaughtUp' | 'applier'>>,
  { state, isMember, isDiskStalled }: Pick<NodeStatus, 'state' | 'isMember' | 'isDiskStalled'>,
): boolean {
  if (state !== 'serving' || !isMember || isDiskStalled) return false;
  for (const replica of replicas) {
    // Ranges that have moved to other nodes have no leader here, until their replicas are deleted.
    if (!replica.isMember) continue;
    if (replica.leader === 0 || !replica.hasCaughtUp || replica.applier.failure !== undefined) return false;
  }
  return true;
}

/** Ticks without a message after which a member counts as away: its log does not lag, it is down. */
const SILENT_TICKS = 20;

/** The state of one replica for observers. Allocates objects, so not for every request. */
function rangeStatus(replica: Replica): RangeStatus {
  const { raft } = replica;
  const { last, lastTerm, peers } = raft.status();
  const responding = peers.filter(({ silentTicks }) => silentTicks < SILENT_TICKS);
  return {
    id: replica.id,
    role: raft.role,
    leader: raft.leader,
    hasCaughtUp: replica.hasCaughtUp,
    term: raft.term,
    commit: raft.commit,
    applied: replica.applied.index,
    last,
    lastTerm,
    voters: replica.descriptor.conf.voters,
    learners: replica.descriptor.conf.learners,
    missing: responding.reduce((most, { match }) => Math.max(most, last - match), 0),
    ...(replica.applier.failure && { stopped: replica.applier.failure }),
  };
}
