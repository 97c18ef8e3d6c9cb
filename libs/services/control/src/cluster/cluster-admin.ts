import {
  beginChange,
  cancelChange,
  decodeKeyspaceRecord,
  decodeMembership,
  decisionRecordKey,
  decodeDecisionRecord,
  decodeRangeRecord,
  encodeMembership,
  isKeyspaceName,
  keyspaceRecordKey,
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
import { compareAndSet, CONFLICT } from '@holdfast/transactions';
import {
  asIs,
  type CallOptions,
  type ClusterTopology,
  execute,
  keyBytes,
  type Operation,
  type OperationWithout,
  type OpResult,
  readRangeKey,
  type Transport,
} from '@holdfast/transport';
import { Condition, Consistency, HoldfastError, keyspaceNotFound, OpKind } from '@holdfast/wire';
import { orderMove } from './move-range.ts';
import {
  awaitSettled,
  type ClusterMember,
  type ClusterRange,
  type ClusterRecord,
  type ClusterStatus,
  type DirectCluster,
  type PlacementDecision,
  type RangePlacement,
} from './cluster.ts';
import { ClusterRecords } from '../cluster-records.ts';
const KEYSPACE = MEMBERSHIP_KEYSPACE as KeyspaceId;
const TYPE = utf8('application/json');
/** Time for the parts of a status that need a majority. */
const STATUS_MS = 2000;
/** A smaller offset of the clock can be the delay of a response. */
const WRONG_CLOCK_MS = 30_000;
/** Time for a node to accept a connection before a status reports it as not connected. */
const CONNECT_MS = 1000;

/** Changes the record of members and the bounds of ranges, over connections to the nodes. */
export class ClusterAdmin implements DirectCluster {
  readonly #transport: Transport;
  readonly #clock: Clock;

  constructor(transport: Transport) {
    this.#transport = transport;
    this.#clock = transport.clock;
  }

  async members(): Promise<readonly ClusterMember[]> {
    return (await this.record()).members;
  }

  async record(): Promise<ClusterRecord> {
    return toClusterRecord((await this.#read()).membership);
  }

  async status(): Promise<ClusterStatus> {
    const current = await this.#read(STATUS_MS).catch(() => undefined);
    const { membership } = current ?? (await this.#read(undefined, Consistency.eventual));
    const { members, removed, formats } = toClusterRecord(membership);
    // A node that leads no range gets no operations, so nothing else would reconnect to it.
    await Promise.all([this.#askAllRanges(), this.#transport.connectAll(CONNECT_MS)]);
    const { connected, relayed, leaders, clockOffsetMs = 0 } = this.#topology;
    return {
      members: members.map((member) => {
        const relay = relayed.find(({ node }) => node === member.id);
        return {
          ...member,
          connected: connected.includes(member.id),
          ...(relay && { relayedVia: relay.via }),
        };
      }),
      ranges: leaders.map(({ range: id, leader }) => ({ id, leader })).sort((a, b) => a.id - b.id),
      ...(removed.length > 0 && { removed }),
      formats,
      ...(current === undefined && { lacksMajority: true }),
      ...(Math.abs(clockOffsetMs) > WRONG_CLOCK_MS && { clockOffsetMs: Math.round(clockOffsetMs) }),
    };
  }

  /** An operation on every range reveals leaders, splits and merges. It fails when a range has no leader, which the map shows. */
  async #askAllRanges(): Promise<void> {
    const request = { kind: OpKind.lookup, keyspace: KEYSPACE, key: utf8('status'), deadlineMs: STATUS_MS };
    await this.#execute(request).catch(() => undefined);
  }

  get #topology(): ClusterTopology {
    const { topology } = this.#transport;
    if (topology !== undefined) return topology;
    throw new HoldfastError('HF_UNSUPPORTED', { detail: 'not available through a gateway' });
  }

  async fetchRanges(): Promise<readonly ClusterRange[]> {
    await this.#askAllRanges();
    return this.ranges();
  }

  ranges(): readonly ClusterRange[] {
    const topology = this.#topology;
    const leaders = new Map(topology.leaders.map(({ range, leader }) => [range, leader]));
    return topology.ranges.map(({ rangeId: id, start, end, replicas, leaderHint }) => ({
      id,
      start: readRangeKey(start),
      end: end.length === 0 ? undefined : readRangeKey(end),
      leader: leaders.get(id) ?? leaderHint,
      nodes: replicas,
    }));
  }

  async explain(range: RangeId): Promise<PlacementDecision | undefined> {
    const isKnown = (ranges: readonly ClusterRange[]): boolean => ranges.some(({ id }) => id === range);
    if (!isKnown(this.ranges()) && !isKnown(await this.fetchRanges()))
      throw new HoldfastError('HF_NOT_FOUND', { detail: `there is no range ${range}` });
    return await this.#readDecision(range);
  }

  async #readDecision(range: RangeId): Promise<PlacementDecision | undefined> {
    const key = decisionRecordKey(range);
    const { found, value } = await this.#execute({ kind: OpKind.get, keyspace: KEYSPACE, key });
    if (!found) return undefined;
    const { reason, atMs } = decodeDecisionRecord(value);
    return { reason, at: new Date(atMs) };
  }

  async getPlacement(range: RangeId): Promise<RangePlacement | undefined> {
    const { found, value } = await this.#execute({
      kind: OpKind.get,
      keyspace: KEYSPACE,
      key: rangeRecordKey(range),
    });
    if (!found) return undefined;
    const { voters, leader } = decodeRangeRecord(value);
    return { voters, leader, decision: await this.#readDecision(range) };
  }

  async split(
    keyspace: string | KeyspaceId,
    key: string | Uint8Array,
    options: CallOptions = {},
  ): Promise<void> {
    await this.#changeBound(OpKind.splitRange, keyspace, key, options);
  }

  async merge(
    keyspace: string | KeyspaceId,
    key: string | Uint8Array,
    options: CallOptions = {},
  ): Promise<void> {
    await this.#changeBound(OpKind.mergeRange, keyspace, key, options);
  }

  async move(range: RangeId, nodes: readonly NodeId[]): Promise<void> {
    return compareAndSet(this.#transport, {}, async () => {
      const { membership } = await this.#read();
      const execute = (operation: OperationWithout<'keyspace'>): Promise<OpResult> =>
        this.#execute({ ...operation, keyspace: KEYSPACE });
      return (await orderMove(execute, membership, range, nodes)) ? undefined : CONFLICT;
    });
  }

  async #changeBound(
    kind: typeof OpKind.splitRange | typeof OpKind.mergeRange,
    keyspace: string | KeyspaceId,
    key: string | Uint8Array,
    { deadlineMs, signal }: CallOptions,
  ): Promise<void> {
    const bound = keyBytes(key);
    // A range also takes a bound among the keys of a deleted keyspace, so it would not report a stale map.
    const keyspaceId =
      typeof keyspace === 'string' ? await this.#readKeyspaceId(keyspace, { deadlineMs, signal }) : 0;
    const operation = { kind, keyspace, keyspaceId, key: bound, deadlineMs };
    await execute(this.#transport, operation, asIs, signal);
  }

  async #readKeyspaceId(name: string, options: CallOptions): Promise<number> {
    const records = new ClusterRecords(this.#transport, decodeKeyspaceRecord);
    // The names of internal keyspaces begin with an underscore.
    const stored = isKeyspaceName(name.replace(/^_/, ''))
      ? await records.read(keyspaceRecordKey(name), options)
      : undefined;
    if (stored?.record.state !== 'active') throw keyspaceNotFound(name);
    return stored.record.id;
  }

  addNode(id: NodeId, address: Address): Promise<void> {
    return this.change({ add: [{ id, address }] });
  }

  removeNode(id: NodeId): Promise<void> {
    return this.change({ remove: [id] });
  }

  change(change: MembershipChange): Promise<void> {
    return this.#update((membership) =>
      holds(membership, change) ? membership : beginChange(membership, change),
    );
  }

  cancelChange(): Promise<void> {
    return this.#update(cancelChange);
  }

  async settled(timeoutMs?: number): Promise<void> {
    await awaitSettled(this, this.#clock, timeoutMs);
  }

  async #update(next: (membership: Membership) => Membership): Promise<void> {
    return compareAndSet(this.#transport, {}, async () => {
      const { membership, revision } = await this.#read();
      const wanted = next(membership);
      if (wanted === membership) return undefined;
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
        return undefined;
      } catch (error) {
        if (error instanceof HoldfastError && error.code === 'HF_PRECONDITION_FAILED') return CONFLICT;
        throw error;
      }
    });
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

function toClusterRecord({ nodes, removed, formats }: Membership): ClusterRecord {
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
