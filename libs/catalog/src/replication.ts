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
  readonly mode: 'async';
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

/**
 * The record after nodes were lost for good or added: each free place goes to the first of `spare` that has no replica.
 * The same object when there is nothing to change.
 */
export function replaceReplicas(
  replication: LeaderlessReplication,
  isLost: (node: NodeId) => boolean,
  spare: readonly NodeId[],
): LeaderlessReplication {
  const replicas = replication.replicas.filter(({ node }) => !isLost(node));
  const free = spare.filter((node) => !isLost(node) && !replicas.some((replica) => replica.node === node));
  let { placesGiven } = replication;
  while (replicas.length < replication.factor && free.length > 0) {
    while (replicas.some(({ place }) => place === placesGiven))
      placesGiven = (placesGiven + 1) % REPLICA_PLACES;
    replicas.push({ node: free.shift()!, place: placesGiven, isLater: true });
    placesGiven = (placesGiven + 1) % REPLICA_PLACES;
  }
  // Without a successor, a lost node keeps its place in the record: its keys have one copy less either way.
  if (placesGiven === replication.placesGiven) return replication;
  return { ...replication, replicas, placesGiven };
}

/** The recorded replication. Undefined: written by a later release. */
export function readReplication(json: unknown): Replication | undefined {
  if (json === undefined || json === 'raft') return 'raft';
  if (typeof json !== 'object' || json === null || (json as { mode?: unknown }).mode !== 'async')
    return undefined;
  return json as LeaderlessReplication;
}
