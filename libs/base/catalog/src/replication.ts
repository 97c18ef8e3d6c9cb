import type { NodeId } from '@holdfast/io';

/**
 * Revisions have the place of the replica that assigns them in their lowest bits, so that no two replicas assign the same
 * one. A place is given again only after all others, and never while a replica has it.
 */
export const REPLICA_PLACES = 32;

/**
 * What becomes of the writes to a key of a leaderless keyspace. `latest`: the latest one counts. `counter`: values are integers,
 * and the increments of all replicas add up. `set`: values are sets of strings, and changes of their elements merge. `concurrent`:
 * a write replaces only what its client has seen, so that a key can have several values.
 */
export type KeyspaceValues = 'latest' | 'counter' | 'set' | 'concurrent';

/** What a caller chooses for a leaderless keyspace. */
export interface LeaderlessSettings {
  readonly mode: 'leaderless';
  /** Copies of each value: 1 .. LEADERLESS_REPLICAS_MAX. */
  readonly factor: number;
  /** Replicas that have a write on disk before it is acknowledged, unless the request names a level: 1 .. factor. */
  readonly write: number;
  /** Replicas that a read compares, unless the request names a level: 1 .. factor. */
  readonly read: number;
  /** Default `latest`. */
  readonly values?: Exclude<KeyspaceValues, 'latest'> | undefined;
}

export interface LeaderlessReplica {
  readonly node: NodeId;
  /** 0 .. REPLICA_PLACES - 1. Those of a new keyspace have 0 .. factor - 1. */
  readonly place: number;
  /** It was added later, and has to get what the others had. */
  readonly isLater?: true;
  /**
   * Absent for a regular replica. While a replica is `leaving`, quorums are joint: the old configuration has the regular and the
   * leaving replicas, the new one has the regular and the `joining` ones. A `standby` belongs to neither. It has handed its data
   * over, or its handover was cancelled. It keeps receiving writes until its node is removed, because its copy would otherwise
   * bring back deleted values when the node gets a place again.
   */
  readonly role?: 'leaving' | 'joining' | 'standby';
}

/** Leaderless replication as it is recorded: with the nodes. */
export interface LeaderlessReplication extends LeaderlessSettings {
  readonly replicas: readonly LeaderlessReplica[];
  /** How many places were given so far, modulo REPLICA_PLACES. */
  readonly placesGiven: number;
}

export type Replication = 'raft' | LeaderlessReplication;

/**
 * Gives a new keyspace its replicas: as many nodes as the factor says, or all if there are fewer. Keyspaces with consecutive
 * ids begin at consecutive nodes.
 */
export function placeKeyspace(
  settings: LeaderlessSettings,
  keyspace: number,
  nodes: readonly NodeId[],
): LeaderlessReplication {
  const sorted = nodes.toSorted((a, b) => a - b);
  const count = Math.min(settings.factor, sorted.length);
  const replicas = Array.from({ length: count }, (_, place) => ({
    node: sorted[(keyspace + place) % sorted.length],
    place,
  }));
  return { ...settings, replicas, placesGiven: count };
}

/** The replicas that serve clients: the old configuration during a handover. At most `factor`. */
export function servingReplicas({
  replicas,
}: Pick<LeaderlessReplication, 'replicas'>): readonly LeaderlessReplica[] {
  return replicas.filter(({ role }) => role === undefined || role === 'leaving');
}

/** The replicas that remain after a handover: the new configuration. At most `factor`. */
export function stayingReplicas({
  replicas,
}: Pick<LeaderlessReplication, 'replicas'>): readonly LeaderlessReplica[] {
  return replicas.filter(({ role }) => role === undefined || role === 'joining');
}

/** The state of the cluster that determines the replicas of a keyspace. */
export interface ReplicaCandidates {
  readonly isRemoved: (node: NodeId) => boolean;
  readonly isLeaving: (node: NodeId) => boolean;
  /** Nodes that can get a free place, in order of preference. */
  readonly spare: readonly NodeId[];
}

/**
 * The record after a change of members. It begins or cancels a handover, and gives free places to standbys and spare nodes.
 * Returns the same object when there is nothing to change.
 */
export function replaceReplicas(
  replication: LeaderlessReplication,
  { isRemoved, isLeaving, spare }: ReplicaCandidates,
): LeaderlessReplication {
  const members = replication.replicas.filter(({ node }) => !isRemoved(node));
  const isHandover = servingReplicas({ replicas: members }).some(({ node }) => isLeaving(node));
  let replicas = members.map((replica) => {
    const { node, role } = replica;
    if (role === 'joining') return isHandover && !isLeaving(node) ? replica : withRole(replica, 'standby');
    return role === 'standby' ? replica : withRole(replica, isLeaving(node) ? 'leaving' : undefined);
  });
  const roleByNode = new Map(replicas.map(({ node, role }) => [node, role]));
  const free = [
    ...spare.filter((node) => roleByNode.get(node) === 'standby'),
    ...spare.filter((node) => !roleByNode.has(node)),
  ];
  let { placesGiven } = replication;
  for (const node of free.slice(0, replication.factor - stayingReplicas({ replicas }).length)) {
    const taken = new Set(replicas.map(({ place }) => place));
    if (taken.size === REPLICA_PLACES) break;
    while (taken.has(placesGiven)) placesGiven = (placesGiven + 1) % REPLICA_PLACES;
    // A standby gets a new place too, which tells it that it has to catch up.
    const added = withRole({ node, place: placesGiven, isLater: true }, isHandover ? 'joining' : undefined);
    replicas = [...replicas.filter((replica) => replica.node !== node), added];
    placesGiven = (placesGiven + 1) % REPLICA_PLACES;
  }
  const before = replication.replicas;
  const isSame = replicas.length === before.length && replicas.every((replica, i) => replica === before[i]);
  // Clients can find a keyspace only through its replicas, so the last ones stay in the record until there is a successor.
  return isSame || servingReplicas({ replicas }).length === 0
    ? replication
    : { ...replication, replicas, placesGiven };
}

/** The record after these leaving replicas have handed their data over, or were given up. The last one ends the handover. */
export function releaseReplicas(
  replication: LeaderlessReplication,
  nodes: readonly NodeId[],
): LeaderlessReplication {
  const isOver = replication.replicas.every(({ node, role }) => role !== 'leaving' || nodes.includes(node));
  const replicas = replication.replicas.map((replica) => {
    if (nodes.includes(replica.node)) return withRole(replica, 'standby');
    return isOver && replica.role === 'joining' ? withRole(replica, undefined) : replica;
  });
  return { ...replication, replicas };
}

function withRole(replica: LeaderlessReplica, role: LeaderlessReplica['role']): LeaderlessReplica {
  if (replica.role === role) return replica;
  const { role: _, ...rest } = replica;
  return role === undefined ? rest : { ...rest, role };
}

/** The recorded replication. Undefined: written by a later release. */
export function readReplication(json: unknown): Replication | undefined {
  if (json === undefined || json === 'raft') return 'raft';
  if (typeof json !== 'object' || json === null || (json as { mode?: unknown }).mode !== 'leaderless')
    return undefined;
  return json as LeaderlessReplication;
}
