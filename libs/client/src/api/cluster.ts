import {
  beginChange,
  cancelChange,
  decodeMembership,
  decodeRangeRecord,
  encodeMembership,
  type Membership,
  MEMBERSHIP_KEY,
  MEMBERSHIP_KEYSPACE,
  type MembershipChange,
  rangeRecordKey,
} from '@holdfast/catalog';
import {
  type Address,
  type Clock,
  type KeyspaceId,
  type NodeId,
  type RangeId,
  type Revision,
  utf8,
} from '@holdfast/io';
import { Condition, Consistency, HoldfastError, OpKind } from '@holdfast/wire';
import type { Operation, OpResult } from '../operation.ts';
import { readRangeKey } from '../routing/range-key.ts';
import type { Transport } from '../transport.ts';
import { keyBytes } from './key.ts';
import type { CallOptions } from './options.ts';
import { orderMove } from './move-range.ts';
import { execute } from './promise-sink.ts';

/** A node of the cluster. */
export interface ClusterMember {
  readonly id: NodeId;
  readonly address: Address;
  /**
   * `joining`: receives copies of all ranges, then becomes a voter. `leaving`: loses its vote and is then removed
   * permanently.
   */
  readonly state: 'voter' | 'joining' | 'leaving';
  /** It leads no ranges, and gets no new replicas. */
  readonly drained?: true;
}

/** Where a range lives, when there are more nodes than replicas. */
export interface RangePlacement {
  readonly voters: readonly NodeId[];
  /** Probable leader; 0 = unknown. */
  readonly leader: NodeId | 0;
  /** Why it was moved last; undefined: never. */
  readonly decision: { readonly reason: string; readonly at: Date } | undefined;
}

/** A part of the keys of the cluster, with a log and a leader of its own. */
export interface ClusterRange {
  readonly id: RangeId;
  /** Its first key. */
  readonly start: { readonly keyspace: KeyspaceId; readonly key: Uint8Array };
  /** The first key after it; undefined: it is the last one. */
  readonly end: ClusterRange['start'] | undefined;
  /** 0 = unknown. */
  readonly leader: NodeId | 0;
  /** The nodes that have it. */
  readonly nodes: readonly NodeId[];
}

/** The members of the cluster, and those that it had. */
export interface ClusterRecord {
  /** By id. */
  readonly members: readonly ClusterMember[];
  /** Ids of former members. They are never used again. */
  readonly removed: readonly NodeId[];
  /** The newest formats in use, as a protocol version. Nodes of releases without this version cannot start again. */
  readonly formats: number;
}

/** The current state of the cluster, as seen by a client. */
export interface ClusterStatus {
  /** By id. `connected`: this client, or its gateway, has a connection to the node. */
  readonly members: readonly (ClusterMember & { readonly connected: boolean })[];
  /** By id. The leader of each range; 0 = none was found. */
  readonly ranges: readonly { readonly id: RangeId; readonly leader: NodeId | 0 }[];
  /** As in {@link ClusterRecord}. */
  readonly formats: number;
  /** The nodes that answer have no majority: these are the members in the record of one of them. */
  readonly lacksMajority?: true;
}

/** Version 2 or older. */
export const FORMATS_BEFORE_RECORD = 2;
const KEYSPACE = MEMBERSHIP_KEYSPACE as KeyspaceId;
const TYPE = utf8('application/json');
/** The cluster updates the record too: it adds the disk ids of nodes. */
const TRIES_MAX = 20;
const POLL_MS = 100;
/** Time for the parts of a status that need a majority. */
const STATUS_MS = 2000;
const SETTLED_MS_DEFAULT = 60_000;
const asIs = (result: OpResult): OpResult => result;

/**
 * The members of the cluster. A change is requested and then runs by itself: new nodes get a copy of every range, and a
 * vote when they have caught up; leaving nodes are replaced in every range before they are removed, and hand over their leaderless
 * keyspaces. One change runs at
 * a time; requesting the same change again has no effect.
 *
 * Start a new node with an empty directory and `join`, before or after it is added. Ids are never reused.
 *
 * Over a gateway, {@link record} and the methods for ranges fail with `HF_UNSUPPORTED`.
 */
export class Cluster {
  readonly #transport: Transport;
  readonly #clock: Clock;

  constructor(transport: Transport, clock: Clock) {
    this.#transport = transport;
    this.#clock = clock;
  }

  /** The nodes, by id. */
  async members(): Promise<readonly ClusterMember[]> {
    return (await this.record()).members;
  }

  /** The nodes, and the ids that no new node can have. */
  async record(): Promise<ClusterRecord> {
    return recordOf((await this.#read()).membership);
  }

  /**
   * The nodes, and the leader of each range. Takes some seconds while a range has no leader. Any node can answer, also
   * without a majority.
   */
  async status(): Promise<ClusterStatus> {
    const current = await this.#read(STATUS_MS).catch(() => undefined);
    const { membership } = current ?? (await this.#read(undefined, Consistency.eventual));
    const { members, formats } = recordOf(membership);
    // An operation on every range finds all leaders. It fails when a range has none, which is part of the result.
    const question = { kind: OpKind.lookup, keyspace: KEYSPACE, key: utf8('status'), deadlineMs: STATUS_MS };
    await this.#execute(question).catch(() => undefined);
    const { sight } = this.#transport;
    if (sight === undefined)
      throw new HoldfastError('HF_UNSUPPORTED', { detail: 'not available through a gateway' });
    const { connected, leaders } = sight;
    return {
      members: members.map((member) => ({ ...member, connected: connected.includes(member.id) })),
      ranges: leaders.map(({ range: id, leader }) => ({ id, leader })).sort((a, b) => a.id - b.id),
      formats,
      ...(current === undefined && { lacksMajority: true }),
    };
  }

  /** All ranges in the order of their keys, by the current map of this client: a recent split may be missing. */
  ranges(): readonly ClusterRange[] {
    const { sight } = this.#transport;
    if (sight === undefined)
      throw new HoldfastError('HF_UNSUPPORTED', { detail: 'not available through a gateway' });
    const leaders = new Map(sight.leaders.map(({ range, leader }) => [range, leader]));
    return sight.ranges.map(({ rangeId: id, start, end, replicas, leaderHint }) => ({
      id,
      start: readRangeKey(start),
      end: end.length === 0 ? undefined : readRangeKey(end),
      leader: leaders.get(id) ?? leaderHint,
      nodes: replicas,
    }));
  }

  /** Where a range lives, and why. Undefined: on every node. */
  async placementOf(range: RangeId): Promise<RangePlacement | undefined> {
    const { found, value } = await this.#execute({
      kind: OpKind.get,
      keyspace: KEYSPACE,
      key: rangeRecordKey(range),
    });
    if (!found) return undefined;
    const { voters, leader, decision } = decodeRangeRecord(value);
    return { voters, leader, decision: decision && { reason: decision.reason, at: new Date(decision.atMs) } };
  }

  /**
   * Divides the range of a key, so that a range begins at it. Succeeds at once if one does.
   *
   * @param key empty: the first key of the keyspace
   * @throws HoldfastError `HF_CONFLICT` while the range is being split at another key
   */
  async split(
    keyspace: string | KeyspaceId,
    key: string | Uint8Array,
    options: CallOptions = {},
  ): Promise<void> {
    await this.#changeBound(OpKind.splitRange, keyspace, key, options);
  }

  /**
   * Merges the range that begins at a key into the one before it. Succeeds at once if none begins there. Both must live
   * on the same nodes.
   *
   * @param key empty: the first key of the keyspace
   * @throws HoldfastError `HF_CONFLICT` when they live on different nodes, or while one of them is changing; `HF_UNSUPPORTED`
   * while a node of an earlier release has one of them
   */
  async merge(
    keyspace: string | KeyspaceId,
    key: string | Uint8Array,
    options: CallOptions = {},
  ): Promise<void> {
    await this.#changeBound(OpKind.mergeRange, keyspace, key, options);
  }

  /**
   * Moves a range to other nodes, in a cluster with more nodes than replicas. Resolves when the order is recorded; the move
   * takes as long as a copy of the data. The cluster can move the range again, to repair or to balance.
   *
   * @param nodes as many as the ranges have replicas
   * @throws HoldfastError `HF_BAD_REQUEST` when the range cannot live there; `HF_CONFLICT` in the first seconds after a split
   */
  async move(range: RangeId, nodes: readonly NodeId[]): Promise<void> {
    for (let tries = 1; tries <= TRIES_MAX; tries++) {
      const { membership } = await this.#read();
      const execute = (operation: Omit<Operation, 'keyspace'>): Promise<OpResult> =>
        this.#execute({ ...operation, keyspace: KEYSPACE });
      if (await orderMove(execute, membership, range, nodes)) return;
    }
    throw new HoldfastError('HF_CONFLICT', { detail: 'the cluster is moving many ranges: try again' });
  }

  async #changeBound(
    kind: OpKind,
    keyspace: string | KeyspaceId,
    key: string | Uint8Array,
    { deadlineMs, signal }: CallOptions,
  ): Promise<void> {
    const operation = { kind, keyspace, key: keyBytes(key), deadlineMs };
    await execute(this.#transport, operation, asIs, signal);
  }

  /** @throws HoldfastError as {@link change}. */
  addNode(id: NodeId, address: Address): Promise<void> {
    return this.change({ add: [{ id, address }] });
  }

  /** @throws HoldfastError as {@link change}. */
  removeNode(id: NodeId): Promise<void> {
    return this.change({ remove: [id] });
  }

  /**
   * Starts a change; {@link settled} waits for its end. Nodes that are added and removed in one change are exchanged in
   * one step.
   *
   * @throws HoldfastError `HF_CONFLICT` while another change runs, `HF_BAD_REQUEST` for an invalid change; with outcome
   * `unknown` when there was no response: requesting it again is safe.
   */
  change(change: MembershipChange): Promise<void> {
    return this.#update((membership) =>
      holds(membership, change) ? membership : beginChange(membership, change),
    );
  }

  /**
   * Reverts a change in progress: joining nodes are removed, and leaving nodes stay.
   * @throws HoldfastError `HF_BAD_REQUEST` when none is in progress.
   */
  cancelChange(): Promise<void> {
    return this.#update(cancelChange);
  }

  /**
   * Resolves when no change is in progress.
   * @throws HoldfastError `HF_TIMEOUT` after `patienceMs` (60 s); the change continues.
   */
  async settled(patienceMs: number = SETTLED_MS_DEFAULT): Promise<void> {
    const deadlineMs = this.#clock.monotonicMs() + patienceMs;
    for (;;) {
      const under = (await this.members()).filter(({ state }) => state !== 'voter');
      if (under.length === 0) return;
      if (this.#clock.monotonicMs() > deadlineMs) {
        const detail = under.map(({ id, state }) => `node ${id} is ${state}`).join(', ');
        throw new HoldfastError('HF_TIMEOUT', {
          outcome: 'unknown',
          detail: `the change has not finished: ${detail}`,
        });
      }
      await new Promise<void>((resolve) => {
        this.#clock.schedule(POLL_MS, resolve);
      });
    }
  }

  async #update(next: (membership: Membership) => Membership): Promise<void> {
    for (let tries = 1; ; tries++) {
      const { membership, revision } = await this.#read();
      const wanted = next(membership);
      if (wanted === membership) return;
      try {
        await this.#execute({
          kind: OpKind.put,
          keyspace: KEYSPACE,
          key: MEMBERSHIP_KEY,
          value: encodeMembership(wanted),
          contentType: TYPE,
          condition: Condition.revisionEquals,
          revision,
        });
        return;
      } catch (error) {
        const lost = error instanceof HoldfastError && error.code === 'HF_PRECONDITION_FAILED';
        if (!lost || tries === TRIES_MAX) throw error;
      }
    }
  }

  async #read(
    deadlineMs?: number,
    consistency: Consistency = Consistency.strong,
  ): Promise<{ readonly membership: Membership; readonly revision: Revision }> {
    const { found, value, revision } = await this.#execute({
      kind: OpKind.get,
      keyspace: KEYSPACE,
      key: MEMBERSHIP_KEY,
      consistency,
      deadlineMs,
    });
    if (!found) throw new HoldfastError('HF_UNSUPPORTED', { detail: 'the cluster has no membership record' });
    return { membership: decodeMembership(value), revision };
  }

  #execute(operation: Operation): Promise<OpResult> {
    return execute(this.#transport, operation, asIs, undefined);
  }
}

function recordOf({ nodes, removed, formats = FORMATS_BEFORE_RECORD }: Membership): ClusterRecord {
  const members = nodes.map(({ id, address, state, drained }): ClusterMember => ({
    id,
    address,
    state,
    ...(drained === true && { drained }),
  }));
  return { members: members.sort((a, b) => a.id - b.id), removed, formats };
}

/** Whether the whole change was already requested or completed. */
function holds(
  { nodes, removed }: Membership,
  { add = [], remove = [], ...others }: MembershipChange,
): boolean {
  if (Object.keys(others).length > 0) return false;
  const comes = add.every(({ id, address }) =>
    nodes.some((node) => node.id === id && node.address === address && node.state !== 'leaving'),
  );
  const goes = remove.every(
    (id) => removed.includes(id) || nodes.some((node) => node.id === id && node.state === 'leaving'),
  );
  return comes && goes && add.length + remove.length > 0;
}
