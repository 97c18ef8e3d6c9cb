import { type Address, decodeUtf8, type NodeId, nodeId, type RangeId, rangeId, utf8 } from '@holdfast/io';
import { ADDRESS_BYTES_MAX, HoldfastError, PROTOCOL_VERSION_MAX, REPLICAS_MAX } from '@holdfast/wire';

/**
 * The members of a cluster: one record, in the `meta` range, under {@link MEMBERSHIP_KEY} of the keyspace with the
 * id {@link MEMBERSHIP_KEYSPACE}. It holds the desired state and is changed by compare-and-set. The leaders of the
 * ranges then move their replicas accordingly, and the leader of `meta` ends the change when all of them have moved.
 *
 * JSON, because it is read in dumps and changes rarely.
 */
export interface Membership {
  readonly nodes: readonly MemberRecord[];
  /** Ids of former members. They are never reused, because other nodes may remember votes under them. */
  readonly removed: readonly NodeId[];
  /** Every range of the cluster: a change is over when it is over in each. */
  readonly ranges: readonly RangeId[];
  /** Voters of each range. */
  readonly replicas: number;
  /** The newest formats in use: those that nodes with this protocol version can read. Nodes of older releases cannot return. */
  readonly formats: number;
  /** The revision of the last recovery from the loss of a majority. Writes before it may have been lost. */
  readonly recoveredAt?: number;
}

export interface MemberRecord {
  readonly id: NodeId;
  readonly address: Address;
  /**
   * - `voter`: a full member. With more nodes than replicas, it votes in some of the ranges only.
   * - `joining`: gets copies, then votes.
   * - `leaving`: other nodes take its replicas, then it leaves the record.
   */
  readonly state: 'voter' | 'joining' | 'leaving';
  /** The data directory of this node; 0 until it has connected. Nodes with another one are rejected. */
  readonly diskId: number;
  /** It leads no ranges and gets no new replicas, so that it can be stopped without a pause for clients. */
  readonly drained?: true;
  /** All its files are encrypted. That is final, because such a directory cannot be opened without its key. */
  readonly encrypted?: true;
}

/** Possible numbers of replicas. An even number tolerates no more failures than the odd one below. */
const REPLICA_COUNTS: readonly number[] = [1, 3, 5, 7];
export const REPLICAS_DEFAULT = 3;

export const MEMBERSHIP_KEYSPACE = 0;
export const MEMBERSHIP_KEY: Uint8Array = utf8('cluster/membership');
/** The record that names the history of the cluster in its backups. Deleting it begins a new history. */
export const CLUSTER_IDENTITY_KEY: Uint8Array = utf8('cluster-identity');
/** Ids in `removed`. A cluster that has replaced this many nodes takes no further change. */
const REMOVED_NODES_MAX = 100_000;

/** The change that an operator requests, in one step. */
export interface MembershipChange {
  readonly add?: readonly { readonly id: NodeId; readonly address: Address }[] | undefined;
  readonly remove?: readonly NodeId[] | undefined;
  /** Nodes that should lead no ranges and get no new replicas. */
  readonly drain?: readonly NodeId[] | undefined;
  /** Drained nodes that are in use again. */
  readonly undrain?: readonly NodeId[] | undefined;
  /** Voters of each range: 1, 3, 5 or 7. */
  readonly replicas?: number | undefined;
  /** Ends an upgrade: from now on the cluster uses the formats of this release. */
  readonly finalize?: true | undefined;
}

/** As it is stored: `diskId` has its first name. */
type MembershipJson = Omit<Membership, 'nodes'> & {
  readonly nodes: readonly (Omit<MemberRecord, 'diskId'> & { readonly storage: number })[];
};

export function encodeMembership(membership: Membership): Uint8Array {
  const nodes = membership.nodes.map(({ diskId, ...node }) => ({ ...node, storage: diskId }));
  return utf8(JSON.stringify({ ...membership, nodes }));
}

/** @throws HoldfastError `HF_CORRUPTION` when the bytes are not a membership. */
export function decodeMembership(bytes: Uint8Array): Membership {
  try {
    const json = JSON.parse(decodeUtf8(bytes) ?? '') as MembershipJson;
    return {
      nodes: json.nodes.map(({ id, address, state, storage, drained, encrypted }) => ({
        id: nodeId(id),
        address,
        state,
        diskId: storage,
        ...(drained === true && { drained }),
        ...(encrypted === true && { encrypted }),
      })),
      removed: json.removed.map(nodeId),
      ranges: json.ranges.map(rangeId),
      replicas: json.replicas,
      formats: json.formats,
      ...(json.recoveredAt !== undefined && { recoveredAt: json.recoveredAt }),
    };
  } catch (cause) {
    throw new HoldfastError('HF_CORRUPTION', {
      detail: 'the membership record cannot be read',
      cause,
    });
  }
}

/** Whether a change has begun and is not over. */
export function isChanging(membership: Membership): boolean {
  return membership.nodes.some(({ state }) => state !== 'voter');
}

/** Whether there are more nodes than replicas of a range, so that each range lives on some of them. */
export function isPlaced(membership: Membership): boolean {
  return wantedVoters(membership).length > membership.replicas;
}

/** The record with another number of replicas. @throws HoldfastError `HF_BAD_REQUEST` unless it is 1, 3, 5 or 7. */
function withReplicas(membership: Membership, replicas: number): Membership {
  if (!REPLICA_COUNTS.includes(replicas)) throw bad(`a range has ${REPLICA_COUNTS.join(', ')} replicas`);
  return { ...membership, replicas };
}

/** The record with a node drained, or in use again. @throws HoldfastError `HF_BAD_REQUEST` for an unknown node. */
function withDrained(membership: Membership, id: NodeId, isDrained: boolean): Membership {
  if (!membership.nodes.some((node) => node.id === id)) throw bad(`node ${id} is not a member`);
  const nodes = membership.nodes.map((node): MemberRecord => {
    if (node.id !== id) return node;
    const { drained: _, ...rest } = node;
    return isDrained ? { ...rest, drained: true } : rest;
  });
  return { ...membership, nodes };
}

/** The members after the change, which are the voters of every range unless ranges are placed. */
export function wantedVoters({ nodes }: Membership): readonly NodeId[] {
  return nodes.flatMap(({ id, state }) => (state === 'leaving' ? [] : [id])).sort((a, b) => a - b);
}

/**
 * The record with which a change begins.
 *
 * @throws HoldfastError `HF_CONFLICT` for nodes that come or go while another change runs; `HF_BAD_REQUEST` for a change that makes no sense:
 *   an id or address that is taken, an id that was removed before, removal of an unknown node or of all nodes.
 */
export function beginChange(membership: Membership, change: MembershipChange): Membership {
  const { add = [], remove = [], drain = [], undrain = [], replicas, finalize } = change;
  const nodeCount = add.length + remove.length + drain.length + undrain.length;
  if (nodeCount === 0 && replicas === undefined && finalize !== true) throw bad('the change names no node');
  let next = finalize === true ? { ...membership, formats: PROTOCOL_VERSION_MAX } : membership;
  if (replicas !== undefined) next = withReplicas(next, replicas);
  for (const id of drain) next = withDrained(next, id, true);
  for (const id of undrain) next = withDrained(next, id, false);
  if (add.length + remove.length === 0) return next;
  if (isChanging(membership)) {
    throw new HoldfastError('HF_CONFLICT', { detail: 'another change of the membership is in progress' });
  }
  const known = new Map(next.nodes.map((node) => [node.id, node]));
  const addresses = new Set(membership.nodes.map(({ address }) => address));
  for (const { id, address } of add) {
    if (!Number.isInteger(id) || id < 1 || id > 0xffff_ffff) throw bad(`${id} is no id of a node`);
    if (utf8(address).length > ADDRESS_BYTES_MAX || !/^\S+:\d{1,5}$/.test(address)) {
      throw bad(`${address} is not host:port`);
    }
    if (membership.removed.includes(id)) throw bad(`node ${id} was removed: an id is never used again`);
    if (known.has(id)) throw bad(`node ${id} is a member`);
    if (addresses.has(address)) throw bad(`${address} belongs to another member`);
    known.set(id, { id, address, state: 'joining', diskId: 0 });
    addresses.add(address);
  }
  for (const id of remove) {
    const node = known.get(id);
    if (node?.state !== 'voter') throw bad(`node ${id} is not a member`);
    known.set(id, { ...node, state: 'leaving' });
  }
  const nodes = [...known.values()];
  if (nodes.length > REPLICAS_MAX) throw bad(`a cluster has at most ${REPLICAS_MAX} nodes`);
  if (membership.removed.length + remove.length > REMOVED_NODES_MAX)
    throw bad('too many nodes were removed before');
  if (!nodes.some(({ state }) => state !== 'leaving')) throw bad('a cluster needs at least one node');
  return { ...next, nodes };
}

/** Reverts a change in progress: joining nodes leave, leaving nodes stay. */
export function cancelChange(membership: Membership): Membership {
  if (!isChanging(membership)) throw bad('no change of the membership is under way');
  const nodes = membership.nodes.map((node): MemberRecord => {
    if (node.state === 'joining') return { ...node, state: 'leaving' };
    // A node without a disk id has never connected, and holds no data.
    return node.state === 'leaving' && node.diskId !== 0 ? { ...node, state: 'voter' } : node;
  });
  return { ...membership, nodes };
}

/** The record after a change: joining nodes are voters, and the ids of leaving nodes are never used again. */
export function finishChange(membership: Membership): Membership {
  const gone = membership.nodes.flatMap(({ id, state }) => (state === 'leaving' ? [id] : []));
  return {
    ...membership,
    nodes: membership.nodes
      .filter(({ state }) => state !== 'leaving')
      .map((node) => ({ ...node, state: 'voter' as const })),
    removed: [...membership.removed, ...gone].sort((a, b) => a - b),
  };
}

function bad(detail: string): HoldfastError {
  return new HoldfastError('HF_BAD_REQUEST', { detail });
}
