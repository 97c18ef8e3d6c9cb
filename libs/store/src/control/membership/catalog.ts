import {
  decodeKeyspaceRecord,
  decodeRetentionHold,
  encodeKeyspaceRecord,
  endedKeyspaceKey,
  KEYSPACE_CHANGES_KEY,
  KEYSPACE_RECORDS,
  type KeyspaceRecord,
  type LeaderlessReplication,
  keyspaceRecordKey,
  type Replication,
  RETENTION_HOLDS,
  servingReplicas,
} from '@holdfast/catalog';
import { type KeyspaceId, keyspaceId, type NodeId, utf8 } from '@holdfast/io';
import { isStorageError } from '@holdfast/lsm';
import {
  encodeError,
  encodeRangeMap,
  type Frame,
  FrameType,
  HoldfastError,
  type Keyspace,
  type RangeMapRequest,
  readRangeMapRequest,
} from '@holdfast/wire';
import { encodeStoredValue, readStoredValue } from '../../base/stored-value.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { ClusterMap } from './cluster-map.ts';
import type { MemberList } from '../../base/member-list.ts';
import type { PlacementRecords } from '../placement/placement-records.ts';
import { META_RANGE, SYSTEM_KEYSPACE } from '../../range/bootstrap.ts';
import { mayBreak } from '../../base/buggify.ts';
import type { NodeContext } from '../../base/node-context.ts';
import { type NodeObserver, reportException } from '../../base/observer.ts';
import type { Service } from '../../base/service.ts';
import type { Ranges } from '../../range/ranges.ts';
import { hasNext } from '../../base/cursor.ts';
import type { HeldVersions, KeyspaceRetention, Retention } from './retention.ts';
import type { Session } from '../../base/peers/session.ts';

const JSON_TYPE = utf8('application/json');
/** Queued bytes of a connection above which its map requests are rejected. */
const MAP_QUEUE_BYTES_MAX = 4 * 1024 * 1024;

/** Where the record of a keyspace lives: in the system keyspace, so in the `meta` range. */
export function keyspaceKey(name: string): Uint8Array {
  return dataKey(SYSTEM_KEYSPACE, keyspaceRecordKey(name));
}

export function encodeKeyspace(keyspace: KeyspaceRecord): Uint8Array {
  return encodeStoredValue(JSON_TYPE, encodeKeyspaceRecord(keyspace), 0);
}

/** What a node needs of the records of all active keyspaces. */
interface KeyspaceRecords {
  readonly keyspaces: readonly Keyspace[];
  readonly retentions: readonly KeyspaceRetention[];
  readonly leaderless: ReadonlyMap<KeyspaceId, LeaderlessReplication>;
  readonly restoring: ReadonlySet<number>;
  readonly nameFreed: ReadonlyMap<KeyspaceId, number>;
}

type CatalogContext = Pick<NodeContext, 'clock' | 'tree' | 'kernels' | 'buggify' | 'observer'>;

/** The cluster's map according to this node, for clients: a hint that wrong-range and not-leader errors correct. */
export class Catalog implements Service {
  readonly clientFrames = [
    [FrameType.rangeMapRequest, (session: Session, frame: Frame) => this.#request(session, frame)],
  ] as const;
  readonly #context: CatalogContext;
  readonly #ranges: Ranges;
  readonly #retention: Pick<Retention, 'learn'>;
  #keyspaces: readonly Keyspace[] = [];
  #names: ReadonlyMap<KeyspaceId, string> = new Map();
  /** Keyspaces with limits of their own. */
  #limited: ReadonlyMap<number, Keyspace> = new Map();
  #leaderless: ReadonlyMap<KeyspaceId, LeaderlessReplication> = new Map();
  #restoring: ReadonlySet<number> = new Set();
  #nameFreed: ReadonlyMap<KeyspaceId, number> = new Map();
  /** Applied index of `meta` that `#keyspaces` was read at. */
  #keyspacesAt = -1;
  /** Revision of the last change of a record. */
  #keyspacesRevision = 0;
  /** Only those that differ from the default. */
  #retentions: readonly KeyspaceRetention[] = [];
  /** Reads of the keyspaces are numbered as they begin. */
  #readsBegun = 0;
  #readInstalled = 0;
  readonly #clusterMap: ClusterMap;

  constructor(
    context: CatalogContext,
    ranges: Ranges,
    memberList: MemberList,
    retention: Pick<Retention, 'learn'>,
    records: Pick<PlacementRecords, 'ranges' | 'rangesRevision'>,
    isDead: (node: NodeId) => boolean,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#retention = retention;
    this.#clusterMap = new ClusterMap(context.clock, { ranges, memberList, records, isDead });
  }

  hasKeyspace(name: string): boolean {
    return this.#keyspaces.some((keyspace) => keyspace.name === name);
  }

  /** Undefined: the keyspace does not exist, or this node has not read it yet. */
  keyspaceName(id: KeyspaceId): string | undefined {
    return this.#names.get(id);
  }

  /**
   * The revision at which the deletion of an earlier keyspace freed the name of this one; 0 if there was none. Undefined: the
   * keyspace does not exist, or this node has not read it yet.
   */
  nameFreedAt(id: KeyspaceId): number | undefined {
    return id === SYSTEM_KEYSPACE ? 0 : this.#nameFreed.get(id);
  }

  /** The leaderless keyspaces, and their replicas. Another map after every change. */
  get leaderless(): ReadonlyMap<KeyspaceId, LeaderlessReplication> {
    return this.#leaderless;
  }

  /** Whether a complete restore is filling this leaderless keyspace. */
  isRestoring(id: KeyspaceId): boolean {
    return this.#restoring.has(id);
  }

  /** Whether a leaderless keyspace still depends on the node. True until the keyspaces have been read. */
  needsNode(node: NodeId): boolean {
    if (this.#keyspacesAt < 0) return true;
    return [...this.#leaderless.values()].some(({ replicas }) =>
      replicas.some((replica) => replica.node === node && replica.role !== 'standby'),
    );
  }

  /** Some keyspace has limits of its own. */
  get hasLimits(): boolean {
    return this.#limited.size > 0;
  }

  /** The limits of a keyspace according to this node; undefined: it has none. */
  readonly getLimits = (keyspace: number): Keyspace | undefined => this.#limited.get(keyspace);

  /** Resolves with true when every change that was complete before is known here; with false when `meta` has no leader. */
  current(): Promise<boolean> {
    const meta = this.#ranges.get(META_RANGE);
    if (meta === undefined) return Promise.resolve(false);
    return new Promise((resolve, reject) => {
      meta.read({
        minIndex: 0,
        readable: () => void this.#readKeyspaces().then(() => resolve(true), reject),
        failed: () => resolve(false),
      });
      this.#ranges.wake(meta);
    });
  }

  /** Checks whether keyspaces have changed. */
  tick(): void {
    if (this.#metaApplied !== this.#keyspacesAt) void this.refresh();
  }

  /** Resolves when the keyspaces are those that the local replica of `meta` has applied. */
  async refresh(): Promise<void> {
    // What cannot be read now is read with the next change of `meta`; until then old versions are kept.
    await this.#readKeyspaces().catch(() => undefined);
  }

  /** Answers a range map request, at once or when `meta` has been read. @throws ProtocolError */
  #request(session: Session, { payload, requestId }: Frame): void {
    void this.#answer(session, requestId, readRangeMapRequest(payload));
  }

  /** Never rejects: an error is returned as the response. */
  async #answer(session: Session, requestId: number, request: RangeMapRequest): Promise<void> {
    const { kernels, observer } = this.#context;
    const { version } = session;
    let answer: Uint8Array;
    try {
      const map = await this.#map(request);
      // A request has a few bytes, and thousands of them may have come at once.
      if (session.bytesQueued > MAP_QUEUE_BYTES_MAX) throw new HoldfastError('HF_OVERLOADED');
      answer = encodeRangeMap(kernels, version, requestId, map);
    } catch (error) {
      answer = encodeError(kernels, version, requestId, toFailure(observer, error));
    }
    session.reply(answer);
  }

  async #map({ generation, takesChanges, isLinearizable }: RangeMapRequest): Promise<Uint8Array> {
    mayBreak(this.#context.buggify, 'map-breaks');
    if (isLinearizable === true && !(await this.current())) throw new HoldfastError('HF_NO_QUORUM');
    await this.#readKeyspaces();
    const known = takesChanges === true ? generation : 0;
    // Both of one read, because the payload is cached under the revision, and reads can overlap.
    return this.#clusterMap.payload({ list: this.#keyspaces, revision: this.#keyspacesRevision }, known);
  }

  async #readHolds(): Promise<readonly HeldVersions[]> {
    const held: HeldVersions[] = [];
    const cursor = this.#context.tree.iterator({
      start: dataKey(SYSTEM_KEYSPACE, RETENTION_HOLDS.start),
      end: dataKey(SYSTEM_KEYSPACE, RETENTION_HOLDS.end),
    });
    try {
      while (await hasNext(cursor)) {
        const { value, expiresAtMs: untilMs } = readStoredValue(cursor.value);
        const hold = decodeRetentionHold(value);
        if (hold !== undefined) held.push({ ...hold, untilMs });
      }
    } finally {
      cursor.close();
    }
    return held;
  }

  /** The revision does not change while a keyspace has the name, so it is read once per keyspace. */
  async #readNamesFreed(keyspaces: readonly Keyspace[]): Promise<ReadonlyMap<KeyspaceId, number>> {
    const freed = new Map<KeyspaceId, number>();
    for (const { keyspaceId: id, name } of keyspaces) {
      // A staging keyspace gets another name.
      const known = this.keyspaceName(id) === name ? this.#nameFreed.get(id) : undefined;
      const end =
        known === undefined
          ? await this.#context.tree.get(dataKey(SYSTEM_KEYSPACE, endedKeyspaceKey(name)))
          : undefined;
      freed.set(id, known ?? end?.revision ?? 0);
    }
    return freed;
  }

  get #metaApplied(): number {
    return this.#ranges.get(META_RANGE)?.applied.index ?? 0;
  }

  async #readKeyspaces(): Promise<void> {
    const at = this.#metaApplied;
    if (at === this.#keyspacesAt) return;
    const read = ++this.#readsBegun;
    const changes = await this.#context.tree.get(dataKey(SYSTEM_KEYSPACE, KEYSPACE_CHANGES_KEY));
    const revision = changes?.revision ?? 0;
    // Most entries of `meta` are tokens, usage and audit records, whose cost must not grow with the number of keyspaces.
    // Before the first change, there is the default keyspace, or nothing while this node waits for its copy of `meta`.
    const isUnchanged = revision > 0 && revision === this.#keyspacesRevision;
    const records = isUnchanged ? undefined : await this.#readRecords();
    // A later read has overtaken this one.
    if (read < this.#readInstalled) return;
    this.#readInstalled = read;
    if (records !== undefined) this.#install(records, revision);
    this.#keyspacesAt = at;
    this.#retention.learn(this.#retentions, await this.#readHolds());
  }

  async #readRecords(): Promise<KeyspaceRecords> {
    const keyspaces: Keyspace[] = [];
    const retentions: KeyspaceRetention[] = [];
    const leaderless = new Map<KeyspaceId, LeaderlessReplication>();
    const restoring = new Set<number>();
    const cursor = this.#context.tree.iterator({
      start: dataKey(SYSTEM_KEYSPACE, KEYSPACE_RECORDS.start),
      end: dataKey(SYSTEM_KEYSPACE, KEYSPACE_RECORDS.end),
    });
    try {
      while (await hasNext(cursor)) {
        const record = decodeKeyspaceRecord(readStoredValue(cursor.value).value);
        if (record === undefined || record.state !== 'active') continue;
        const { id, name, replication, defaultTtlMs, keyBytesMax, valueBytesMax } = record;
        const keyspace = { keyspaceId: keyspaceId(id), name, ...replicationInMap(replication) };
        if (replication !== 'raft') leaderless.set(keyspace.keyspaceId, replication);
        if (record.isRestoring === true) restoring.add(id);
        keyspaces.push({ ...keyspace, defaultTtlMs, keyBytesMax, valueBytesMax });
        const { retentionMs, replacedAt } = record;
        if (retentionMs > 0 || replacedAt !== undefined)
          retentions.push({ keyspace: keyspace.keyspaceId, retentionMs, replacedAt });
      }
    } finally {
      cursor.close();
    }
    return { keyspaces, retentions, leaderless, restoring, nameFreed: await this.#readNamesFreed(keyspaces) };
  }

  #install(
    { keyspaces, retentions, leaderless, restoring, nameFreed }: KeyspaceRecords,
    revision: number,
  ): void {
    this.#nameFreed = nameFreed;
    this.#names = new Map(keyspaces.map(({ keyspaceId: id, name }) => [id, name]));
    this.#keyspacesRevision = revision;
    this.#keyspaces = keyspaces.map((keyspace) => ({
      ...keyspace,
      nameFreedAt: this.#nameFreed.get(keyspace.keyspaceId),
    }));
    const limited = keyspaces.filter(({ keyBytesMax, valueBytesMax }) => keyBytesMax + valueBytesMax > 0);
    this.#limited = new Map(limited.map((keyspace) => [keyspace.keyspaceId, keyspace]));
    if (leaderless.size + this.#leaderless.size > 0) this.#leaderless = leaderless;
    this.#restoring = restoring;
    this.#retentions = retentions;
  }
}

function replicationInMap(replication: Replication): Pick<Keyspace, 'replication' | 'factor' | 'replicas'> {
  if (replication === 'raft') return { replication, factor: 0 };
  const replicas = servingReplicas(replication).map(({ node }) => node);
  return { replication: 'leaderless', factor: replication.factor, replicas };
}

/** The error for a client when there is no map. */
function toFailure(observer: NodeObserver, error: unknown): HoldfastError {
  if (error instanceof HoldfastError) return error;
  if (isStorageError(error)) return new HoldfastError('HF_CORRUPTION', { detail: error.message });
  reportException(observer, 'map', error);
  return new HoldfastError('HF_INTERNAL');
}
