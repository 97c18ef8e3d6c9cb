import {
  decodeMembership,
  encodeMembership,
  type Membership,
  MEMBERSHIP_KEY,
  MEMBERSHIP_KEYSPACE,
  type MemberRecord,
  CREDENTIAL_SUSPENSION_KEY,
} from '@holdfast/catalog';
import { type Address, type NodeId, utf8 } from '@holdfast/io';
import { CorruptionError, type Tree } from '@holdfast/lsm';
import { encodeStoredValue, readStoredValue } from './stored-value.ts';
import { dataKey } from './tree-keys.ts';
import type { AppliedRecovery } from './identity.ts';

/** A node of the cluster and its address. */
export interface Member {
  readonly id: NodeId;
  readonly address: Address;
}

const TREE_KEY = dataKey(MEMBERSHIP_KEYSPACE, MEMBERSHIP_KEY);
const SUSPENSION_KEY = dataKey(MEMBERSHIP_KEYSPACE, utf8(CREDENTIAL_SUSPENSION_KEY));
export const MEMBERSHIP_TYPE: Uint8Array = utf8('application/json');

/** The record as a stored value. */
export function storedMembership(membership: Membership): Uint8Array {
  return encodeStoredValue(MEMBERSHIP_TYPE, encodeMembership(membership), 0);
}

export function membershipTreeKey(): Uint8Array {
  return TREE_KEY;
}

/** Most nodes with a later record; each costs a link. */
const AHEAD_MAX = 16;

/**
 * The members of the cluster, from the record that the local replica of `meta` has applied. Before there is one: the
 * configured members, and nodes that have connected.
 */
export class MemberList {
  readonly #tree: Tree;
  readonly #recovery: AppliedRecovery | undefined;
  readonly #contacts: Map<NodeId, Address>;
  #membership: Membership | undefined;
  #records: ReadonlyMap<NodeId, MemberRecord> = new Map();
  #removed: ReadonlySet<NodeId> = new Set();
  #revision = 0;
  /**
   * Nodes with a later record than this one. While this node was down, all members of its own record may have been
   * replaced: without these nodes it would never receive the new record.
   */
  readonly #ahead = new Map<NodeId, Address>();
  /** Members that have announced another address than the one in the record. */
  readonly #moved = new Map<NodeId, Address>();
  /** This node, if it has moved. */
  #movedSelf: NodeId | undefined;
  /** Applied index of `meta` at which the record was read last. */
  #readAt = -1;
  #reading = false;
  /** See {@link CREDENTIAL_SUSPENSION_KEY}. */
  areCredentialsSuspended = false;

  /** @param recovery that of this directory, which counts until the record has it too */
  constructor(tree: Tree, contacts: readonly Member[], recovery?: AppliedRecovery) {
    this.#recovery = recovery;
    this.#tree = tree;
    this.#contacts = new Map(contacts.map(({ id, address }) => [id, address]));
  }

  /** Undefined until this node has a replica of `meta`. */
  get membership(): Membership | undefined {
    return this.#membership;
  }

  /** Revision of the record: the condition of the next update, and a counter of its changes. */
  get revision(): number {
    return this.#revision;
  }

  /** See `Membership.recoveredAt`; 0: the cluster has never been recovered. */
  get recoveredAt(): number {
    return Math.max(this.#membership?.recoveredAt ?? 0, this.#recovery?.revision ?? 0);
  }

  /** The record of the members lacks the latest recovery, and so do the other records. */
  get isRecoveryPending(): boolean {
    if (this.#recovery === undefined || this.#membership === undefined) return false;
    const { isAlone, revision, lostNodes } = this.#recovery;
    // A cluster of one node loses none.
    if (isAlone === true) return (this.#membership.recoveredAt ?? 0) < revision;
    return lostNodes.some((node) => (this.record(node)?.state ?? 'leaving') !== 'leaving');
  }

  /** The unique indexes with older records are rebuilt. */
  get rebuildsBefore(): number {
    return this.isRecoveryPending ? Number.POSITIVE_INFINITY : (this.#membership?.recoveredAt ?? 0);
  }

  /**
   * Whether a node has been a member before a recovery whose survivors did not know of it. Its logs can contradict theirs.
   * @param revision of the record that the node has; 0: none
   */
  predatesRecovery(node: NodeId, revision: number): boolean {
    const isKnown =
      (this.record(node)?.diskId ?? 0) !== 0 || this.#recovery?.survivors.includes(node) === true;
    return !isKnown && revision > 0 && revision < this.recoveredAt;
  }

  get members(): readonly Member[] {
    const known =
      this.#membership?.nodes.map(({ id, address }) => ({ id, address: this.#moved.get(id) ?? address })) ??
      Array.from(this.#contacts, ([id, address]) => ({ id, address }));
    return [...known, ...Array.from(this.#ahead, ([id, address]) => ({ id, address }))];
  }

  /** The address of a node in the settings of this one, which can be newer than the record. */
  configuredAddress(node: NodeId): Address | undefined {
    return this.#contacts.get(node);
  }

  /** A member is at this address now. That counts until the record has a new address for it. */
  move(node: NodeId, address: Address): void {
    this.#moved.set(node, address);
  }

  /** Like {@link move} for this node, which knows its address better than any record. */
  moveSelf(node: NodeId, address: Address): void {
    this.#movedSelf = node;
    this.move(node, address);
  }

  /** Undefined for an unknown node. */
  getAddress(node: NodeId): Address | undefined {
    const known =
      this.#membership === undefined ? this.#contacts.get(node) : this.#records.get(node)?.address;
    return this.#moved.get(node) ?? known ?? this.#ahead.get(node);
  }

  record(node: NodeId): MemberRecord | undefined {
    return this.#records.get(node);
  }

  /** Whether the node can connect. */
  knows(node: NodeId): boolean {
    if (this.#ahead.has(node)) return true;
    return this.#membership === undefined ? this.#contacts.has(node) : this.#records.has(node);
  }

  /** The node was removed, and every range agreed when this was recorded. */
  wasRemoved(node: NodeId): boolean {
    return this.#removed.has(node);
  }

  /**
   * Processes the handshake of another node. Returns whether it changes anything here.
   * @param revision of the record that the node has; 0: none
   */
  introduce(node: NodeId, address: Address, revision: number): boolean {
    if (address === '') return false;
    if (this.#membership === undefined) return isNews(this.#contacts, node, address);
    if (revision <= this.#revision || this.#records.has(node) || this.#removed.has(node)) return false;
    if (this.#ahead.size >= AHEAD_MAX && !this.#ahead.has(node)) return false;
    return isNews(this.#ahead, node, address);
  }

  /**
   * Reads the record when `meta` has applied entries since the last call. Calls `changed` when there is a new one.
   * @throws HoldfastError `HF_CORRUPTION` when the record is not readable.
   */
  async refresh(metaApplied: number, changed: () => void): Promise<void> {
    if (this.#reading || metaApplied === this.#readAt) return;
    this.#reading = true;
    try {
      const [version, suspension] = await this.#tree.multiGet([TREE_KEY, SUSPENSION_KEY]);
      this.#readAt = metaApplied;
      this.areCredentialsSuspended = suspension !== undefined;
      if (version === undefined || version.revision === this.#revision) return;
      this.#membership = decodeMembership(readStoredValue(version.value).value);
      this.#revision = version.revision;
      for (const { id, address } of this.#membership.nodes) {
        if (id !== this.#movedSelf && address !== (this.#records.get(id)?.address ?? address))
          this.#moved.delete(id);
      }
      this.#records = new Map(this.#membership.nodes.map((node) => [node.id, node]));
      this.#removed = new Set(this.#membership.removed);
      // Nodes that still have a later record are added again at their next handshake.
      this.#ahead.clear();
      changed();
    } catch (error) {
      // The replica of `meta` will be repaired from another one. Until then the node uses what it knows.
      if (!(error instanceof CorruptionError) || this.#contacts.size < 2) throw error;
    } finally {
      this.#reading = false;
    }
  }
}

function isNews(known: Map<NodeId, Address>, node: NodeId, address: Address): boolean {
  if (known.get(node) === address) return false;
  known.set(node, address);
  return true;
}
