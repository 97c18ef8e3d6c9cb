import {
  decodeIndexRecord,
  decodeKeyspaceChanges,
  decodeKeyspaceRecord,
  decodeRetentionHold,
  encodeKeyspaceRecord,
  endedKeyspaceKey,
  INDEX_RECORDS,
  indexRecordInterval,
  KEYSPACE_CHANGES_KEY,
  KEYSPACE_RECORDS,
  type KeyspaceRecord,
  keyspaceRecordKey,
  type LeaderlessReplication,
  RETENTION_HOLDS,
  type RetentionHold,
} from '@holdfast/catalog';
import { isWithin, type KeyInterval, type KeyspaceId, type NodeId, utf8 } from '@holdfast/io';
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
  wallMsOfRevision,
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
import type { Retention } from './retention.ts';
import type { Session } from '../../base/peers/session.ts';
import { RecoveringKeyspaces } from './recovering-keyspaces.ts';
import { KeyspaceTable, type StoredKeyspace } from './keyspace-table.ts';

const JSON_TYPE = utf8('application/json');
const CHANGES = dataKey(SYSTEM_KEYSPACE, KEYSPACE_CHANGES_KEY);
const HOLDS = {
  start: dataKey(SYSTEM_KEYSPACE, RETENTION_HOLDS.start),
  end: dataKey(SYSTEM_KEYSPACE, RETENTION_HOLDS.end),
};
/** Queued bytes of a connection above which its map requests are rejected. */
const MAP_QUEUE_BYTES_MAX = 4 * 1024 * 1024;

/** Where the record of a keyspace lives: in the system keyspace, so in the `meta` range. */
export function keyspaceKey(name: string): Uint8Array {
  return dataKey(SYSTEM_KEYSPACE, keyspaceRecordKey(name));
}

export function encodeKeyspace(keyspace: KeyspaceRecord): Uint8Array {
  return encodeStoredValue(JSON_TYPE, encodeKeyspaceRecord(keyspace), 0);
}

/** The indexes of keyspaces with a zone are read at this interval, in ticks, and not with every change of `meta`. */
const INDEX_ZONES_TICKS = 100;

type CatalogContext = Pick<NodeContext, 'clock' | 'tree' | 'kernels' | 'buggify' | 'observer'>;

/** The cluster's map according to this node, for clients: a hint that wrong-range and not-leader errors correct. */
export class Catalog implements Service {
  readonly clientFrames = [
    [FrameType.rangeMapRequest, (session: Session, frame: Frame) => this.#request(session, frame)],
  ] as const;
  readonly #context: CatalogContext;
  readonly #ranges: Ranges;
  readonly #retention: Pick<Retention, 'learn'>;
  readonly #keyspaces = new KeyspaceTable();
  /** Applied index of `meta` that `#keyspaces` was read at. */
  #keyspacesAt = -1;
  /** Reads follow each other, because each continues from the previous one. */
  #reading: Promise<unknown> = Promise.resolve();
  readonly #clusterMap: ClusterMap;
  readonly #recovered: RecoveringKeyspaces;
  #leaderZones: ReadonlyMap<KeyspaceId, string> = new Map();
  /** Applied index of `meta` that `#leaderZones` was read at. */
  #zonesAt = -1;
  #zonesDueTicks = 0;
  #hasHolds = false;
  #feedPrefixes = new Map<number, Uint8Array[]>();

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
    this.#recovered = new RecoveringKeyspaces(context.tree, memberList);
    this.#clusterMap = new ClusterMap(context.clock, { ranges, memberList, records, isDead });
  }

  hasKeyspace(name: string): boolean {
    return this.#keyspaces.findByName(name) !== undefined;
  }

  /** Undefined: the keyspace does not exist, or this node has not read it yet. */
  keyspaceName(id: KeyspaceId): string | undefined {
    return this.#keyspaces.findById(id)?.record.name;
  }

  /**
   * The revision at which the deletion of an earlier keyspace freed the name of this one; 0 if there was none. Undefined: the
   * keyspace does not exist, or this node has not read it yet.
   */
  nameFreedAt(id: KeyspaceId): number | undefined {
    return id === SYSTEM_KEYSPACE ? 0 : this.#keyspaces.findById(id)?.nameFreedAt;
  }

  /** The leaderless keyspaces, and their replicas. Another map after every change of one of them. */
  get leaderless(): ReadonlyMap<KeyspaceId, LeaderlessReplication> {
    return this.#keyspaces.leaderless;
  }

  /** The zones that keyspaces have named for their leaders, also for the keyspaces of their unique and global indexes. */
  get leaderZones(): ReadonlyMap<KeyspaceId, string> {
    return this.#leaderZones;
  }

  /** Whether a complete restore is filling this leaderless keyspace. */
  isRestoring(id: KeyspaceId): boolean {
    return this.#keyspaces.findById(id)?.record.isRestoring === true;
  }

  /** Whether a leaderless keyspace still depends on the node. True until the keyspaces have been read. */
  needsNode(node: NodeId): boolean {
    if (this.#keyspacesAt < 0) return true;
    return [...this.leaderless.values()].some(({ replicas }) =>
      replicas.some((replica) => replica.node === node && replica.role !== 'standby'),
    );
  }

  /** Some retention hold exists. */
  get hasHolds(): boolean {
    return this.#hasHolds;
  }

  /** The key prefix of each change feed and stream, by the id of its keyspace. */
  get feedPrefixes(): ReadonlyMap<number, readonly Uint8Array[]> {
    return this.#feedPrefixes;
  }

  /** Some keyspace has a quota on its size. */
  get hasQuotas(): boolean {
    return this.#keyspaces.hasQuotas;
  }

  /** See {@link KeyspaceTable.findFull}. */
  findFull(id: number): KeyspaceRecord | undefined {
    return this.#keyspaces.findFull(id);
  }

  /** Some keyspace has limits of its own for keys or values, is full, or waits for a unique index or a schema. */
  get hasLimits(): boolean {
    return this.#keyspaces.hasLimits || this.#recovered.refusals.size > 0;
  }

  /** The number of keyspaces that accept no values after a recovery. */
  get recoveringCount(): number {
    return this.#recovered.refusals.size;
  }

  /** Why a keyspace accepts no values after a recovery; undefined: it does. */
  findRecovering(id: number): string | undefined {
    return this.#recovered.refusals.get(id);
  }

  /** Must resolve before the node accepts writes. */
  open(): Promise<void> {
    return this.#recovered.read();
  }

  /** The limits of a keyspace according to this node; undefined: it has none. */
  readonly getLimits = (keyspace: number): Keyspace | undefined => this.#keyspaces.findLimits(keyspace);

  /** In milliseconds; 0: none. Undefined: the keyspace does not exist, or this node has not read it yet. */
  getDefaultTtl(keyspace: number): number | undefined {
    return this.#keyspaces.findById(keyspace)?.record.defaultTtlMs;
  }

  /** See {@link KeyspaceTable.isStaged}. */
  isStaged(id: number): boolean {
    return this.#keyspaces.isStaged(id);
  }

  /** See {@link KeyspaceTable.isFenced}. */
  isFenced(id: number): boolean {
    return this.#keyspaces.isFenced(id);
  }

  /** According to the local replica of `meta`. */
  async hasIndex(keyspace: number): Promise<boolean> {
    let isFound = false;
    await this.#visitRecords(indexRecordInterval(keyspace), () => (isFound = true));
    return isFound;
  }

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
    if (this.#recovered.isOutdated) this.#keyspacesAt = -1;
    if (this.#metaApplied !== this.#keyspacesAt) void this.refresh();
    if (--this.#zonesDueTicks > 0 || this.#zonesAt === this.#keyspacesAt) return;
    this.#zonesDueTicks = Infinity;
    // A damaged block or a closing tree: a later tick tries again.
    void this.#readZones()
      .catch(() => undefined)
      .then(() => (this.#zonesDueTicks = this.#leaderZones.size === 0 ? 0 : INDEX_ZONES_TICKS));
  }

  async #readZones(): Promise<void> {
    const at = this.#keyspacesAt;
    const named = this.#keyspaces.leaderZones;
    const zones = new Map(named);
    if (named.size > 0) {
      await this.#visitRecords(INDEX_RECORDS, ({ value }) => {
        const { keyspace = 0, claims } = decodeIndexRecord(value) ?? {};
        const zone = named.get(keyspace as KeyspaceId);
        if (zone !== undefined && claims !== undefined) zones.set(claims as KeyspaceId, zone);
      });
    }
    this.#leaderZones = zones;
    this.#zonesAt = at;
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

  async #map({ generation, isLinearizable }: RangeMapRequest): Promise<Uint8Array> {
    mayBreak(this.#context.buggify, 'map-breaks');
    if (isLinearizable === true && !(await this.current())) throw new HoldfastError('HF_NO_QUORUM');
    await this.#readKeyspaces();
    // A client asks for such a map before it reports that a keyspace does not exist. It waits until the name is back.
    if (isLinearizable === true && this.#keyspaces.isSwitching)
      throw new HoldfastError('HF_UNAVAILABLE', { detail: 'a restore is replacing a keyspace' });
    return this.#clusterMap.payload(this.#keyspaces, generation);
  }

  /** The time of the oldest unresolved transaction that writes a hold; infinite without one. It may have committed already. */
  #findLockedHolds(): number {
    const locks = this.#ranges.get(META_RANGE)?.locks.held.values() ?? [];
    return locks
      .filter(({ writes }) => writes.some((key) => isWithin(HOLDS, key)))
      .reduce((oldestMs, { offer }) => Math.min(oldestMs, wallMsOfRevision(offer)), Infinity);
  }

  async #readHolds(): Promise<readonly RetentionHold[]> {
    const holds: RetentionHold[] = [];
    await this.#visitRecords(RETENTION_HOLDS, ({ value }) => {
      const hold = decodeRetentionHold(value);
      if (hold !== undefined) holds.push(hold);
    });
    return holds;
  }

  /** Reads an interval of the system keyspace. The bytes of a record are valid only during its visit. */
  async #visitRecords(
    { start, end }: KeyInterval,
    visit: (stored: ReturnType<typeof readStoredValue>) => void,
  ): Promise<void> {
    const cursor = this.#context.tree.iterator({
      start: dataKey(SYSTEM_KEYSPACE, start),
      end: dataKey(SYSTEM_KEYSPACE, end),
    });
    try {
      while (await hasNext(cursor)) visit(readStoredValue(cursor.value));
    } finally {
      cursor.close();
    }
  }

  get #metaApplied(): number {
    return this.#ranges.get(META_RANGE)?.applied.index ?? 0;
  }

  #readKeyspaces(): Promise<void> {
    const wanted = this.#metaApplied;
    if (wanted === this.#keyspacesAt) return Promise.resolve();
    const read = this.#reading.then(() => (wanted === this.#keyspacesAt ? undefined : this.#readChanges()));
    this.#reading = read.catch(() => undefined);
    return read;
  }

  /** Most entries of `meta` are tokens, usage and audit records, whose cost must not grow with the number of keyspaces. */
  async #readChanges(): Promise<void> {
    const at = this.#metaApplied;
    if (at === this.#keyspacesAt) return;
    const revision = (await this.#context.tree.get(CHANGES))?.revision ?? 0;
    // Before the first change, there is the default keyspace, or nothing while this node waits for its copy of `meta`.
    if (revision === 0 || revision !== this.#keyspaces.revision) {
      const names = await this.#readChangedNames(revision);
      const records = await (names === undefined
        ? this.#readAllRecords()
        : this.#readRecords(names, revision));
      const changed = new Map<string, StoredKeyspace | undefined>();
      for (const [name, record] of records)
        changed.set(name, record?.state === 'active' ? await this.#addNameFreed(record) : undefined);
      this.#keyspaces.update(changed, revision);
    }
    await this.#recovered.read();
    // Locks first: a transaction that is resolved in between is then seen twice, instead of not at all.
    const lockedMs = this.#findLockedHolds();
    const holds = await this.#readHolds();
    this.#hasHolds = holds.length > 0;
    this.#feedPrefixes = new Map();
    for (const { keyspace, feedPrefix } of holds) {
      if (keyspace === undefined || feedPrefix === undefined) continue;
      this.#feedPrefixes.set(keyspace, [...(this.#feedPrefixes.get(keyspace) ?? []), utf8(feedPrefix)]);
    }
    // The space of a deleted keyspace must not wait for the expiry of its holds.
    const held = holds.filter(
      ({ keyspace }) => keyspace === undefined || this.#keyspaces.findById(keyspace) !== undefined,
    );
    this.#keyspacesAt = at;
    this.#retention.learn(this.#keyspaces.retentions, held, lockedMs);
  }

  /** From the versions of {@link KEYSPACE_CHANGES_KEY} since the last read. Undefined if they do not tell. */
  async #readChangedNames(revision: number): Promise<ReadonlySet<string> | undefined> {
    const { tree } = this.#context;
    const known = this.#keyspaces.revision;
    if (known === 0 || known > revision) return undefined;
    const names = new Set<string>();
    for (let upTo = revision; ;) {
      const [version] = await tree.multiGet([CHANGES], upTo);
      // The versions below the horizon can have gaps.
      if (upTo < tree.horizon || version === undefined || version.revision < known) return undefined;
      if (version.revision === known) return names;
      const changed = decodeKeyspaceChanges(readStoredValue(version.value).value);
      if (changed === undefined) return undefined;
      for (const name of changed) names.add(name);
      upTo = version.revision - 1;
    }
  }

  /** At the revision of the changes. A later state can have the new name of a keyspace whose old one is not among `names`. */
  async #readRecords(
    names: Iterable<string>,
    revision: number,
  ): Promise<ReadonlyMap<string, KeyspaceRecord | undefined>> {
    const stored = await this.#context.tree.multiGet(Array.from(names, keyspaceKey), revision);
    return new Map(
      Array.from(names, (name, i) => [
        name,
        stored[i] && decodeKeyspaceRecord(readStoredValue(stored[i].value).value),
      ]),
    );
  }

  /** Includes the known names that have no record any more. */
  async #readAllRecords(): Promise<ReadonlyMap<string, KeyspaceRecord | undefined>> {
    const records = new Map<string, KeyspaceRecord | undefined>(
      Array.from(this.#keyspaces.names, (name) => [name, undefined]),
    );
    await this.#visitRecords(KEYSPACE_RECORDS, ({ value }) => {
      const record = decodeKeyspaceRecord(value);
      if (record !== undefined) records.set(record.name, record);
    });
    return records;
  }

  /** The revision does not change while a keyspace has the name, so it is read once per keyspace. */
  async #addNameFreed(record: KeyspaceRecord): Promise<StoredKeyspace> {
    const known = this.#keyspaces.findByName(record.name);
    if (known?.record.id === record.id) return { record, nameFreedAt: known.nameFreedAt };
    const end = await this.#context.tree.get(dataKey(SYSTEM_KEYSPACE, endedKeyspaceKey(record.name)));
    return { record, nameFreedAt: end?.revision ?? 0 };
  }
}

/** The error for a client when there is no map. */
function toFailure(observer: NodeObserver, error: unknown): HoldfastError {
  if (error instanceof HoldfastError) return error;
  if (isStorageError(error)) return new HoldfastError('HF_CORRUPTION', { detail: error.message });
  reportException(observer, 'map', error);
  return new HoldfastError('HF_INTERNAL');
}
