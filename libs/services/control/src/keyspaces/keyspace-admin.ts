import {
  companionName,
  decodeKeyspaceEnd,
  decodeKeyspaceRecord,
  decodeMembership,
  DROPPED_KEYSPACE_RECORDS,
  droppedKeyspaceRecordKey,
  encodeKeyspaceChanges,
  encodeKeyspaceEnd,
  encodeKeyspaceRecord,
  endedKeyspaceKey,
  isKeyspaceName,
  KEYSPACE_CHANGES_KEY,
  KEYSPACE_COUNTER_KEY,
  KEYSPACE_END_KNOWN_MS,
  KEYSPACE_RECORDS,
  type KeyspaceRecord,
  keyspaceRecordKey,
  KEYSPACES_MAX,
  LEASES_KEYSPACE,
  MEMBERSHIP_KEY,
  placeKeyspace,
  type Replication,
  schemaRecordKey,
  type TableRecord,
  wantedVoters,
  schemaUsersKey,
  findExceededBound,
} from '@holdfast/catalog';
import { assert, type KeyspaceId, type NodeId, type Revision } from '@holdfast/io';
import { compareAndSet, CONFLICT, checkVersion } from '@holdfast/transactions';
import type { RequestedStep, Transport, CallOptions } from '@holdfast/transport';
import {
  afterChange,
  Consistency,
  DELETE_RANGE_KEYS_MAX,
  HoldfastError,
  isInternalKeyspace,
  keyspaceNotFound,
  OpKind,
  wallMsOfRevision,
} from '@holdfast/wire';
import { dropPages } from './drop-pages.ts';
import { addSizes } from './sizes.ts';
import { leaseStep, WriteFences } from './write-fence.ts';
import { type KeyspaceRepair, LeaderlessReplicas, type ReplicaState } from './leaderless-replicas.ts';
import {
  checkNotRestoring,
  ClusterRecords,
  type StoredRecord,
  type ConditionalOptions,
} from '../cluster-records.ts';
import {
  type KeyspaceSettings,
  type KeyspaceInfo,
  type DescribeOptions,
  type DirectKeyspaces,
  type Chosen,
  changeSettings,
  checkKeyspaceName,
  checkedSettings,
} from './keyspaces.ts';
import { readKeyspace } from './read-keyspace.ts';

type Stored = StoredRecord<KeyspaceRecord>;

const DEFAULT_NAME = 'default';

/**
 * Changes the records of keyspaces in the system keyspace. Beyond {@link Keyspaces}, it has the steps of restores,
 * and the internal keyspaces, which the methods of {@link Keyspaces} neither show nor change.
 */
export class KeyspaceAdmin implements DirectKeyspaces {
  readonly #transport: Transport;
  readonly #records: ClusterRecords<KeyspaceRecord>;
  readonly fences: WriteFences;

  constructor(transport: Transport) {
    this.#transport = transport;
    this.#records = new ClusterRecords(transport, decodeKeyspaceRecord);
    this.fences = new WriteFences(transport);
  }

  create(name: string, settings: KeyspaceSettings = {}, options: CallOptions = {}): Promise<KeyspaceInfo> {
    return this.#create(name, settings, {}, options);
  }

  /**
   * Creates a keyspace with default settings that is a table of DynamoDB. If one with these settings exists, it is returned as it is.
   *
   * @param define gets the id of the keyspace
   */
  createTable(
    name: string,
    define: (id: number) => TableRecord,
    { owner, ...options }: CallOptions & Pick<KeyspaceRecord, 'owner'>,
  ): Promise<KeyspaceInfo> {
    return this.#create(name, {}, { define, ...(owner && { owner }) }, options);
  }

  /** Replaces the definition of a table. @returns the new revision of the record; undefined if it no longer has this one */
  async changeTable(
    name: string,
    revision: number,
    table: TableRecord,
    options: CallOptions,
  ): Promise<Revision | undefined> {
    await checkNotRestoring(this.#transport, options);
    const { record } = await this.#active(name, options);
    return this.#change({ ...record, table }, revision, options);
  }

  /**
   * Returns the name of the internal keyspace with all leases, and creates it if needed. The deadline applies to each step.
   *
   * @throws HoldfastError `HF_CONFLICT` while a backup is restored into the cluster
   */
  async openLeases(options: CallOptions): Promise<string> {
    if (await this.#open(LEASES_KEYSPACE, undefined, options)) return LEASES_KEYSPACE;
    throw new HoldfastError('HF_CONFLICT');
  }

  /** As {@link openLeases}, for another internal keyspace that belongs to the whole cluster. */
  async openInternal(name: string, options: CallOptions): Promise<string> {
    if (await this.#open(name, undefined, options)) return name;
    throw new HoldfastError('HF_CONFLICT');
  }

  /** Whether an internal keyspace exists, and its deletion has not begun. */
  async isActive(name: string, options: CallOptions): Promise<boolean> {
    return (await this.#readInternal(name, options))?.record.state === 'active';
  }

  /** Whether {@link openCompanion} has created the companion of a keyspace. */
  async hasCompanion(name: string, options: CallOptions): Promise<boolean> {
    const { record } = await this.#active(name, options);
    return record.staging === undefined && this.isActive(companionName(record), options);
  }

  /**
   * Returns the name of the companion of a keyspace, and creates it if needed. The companion is the internal keyspace with its
   * locks, queues and rate limits, and is deleted with it. The deadline applies to each step.
   *
   * @param grantedId the id in a grant: the keyspace must have it, or have had it before a restore
   * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`; `HF_UNSUPPORTED` for a leaderless keyspace; `HF_CONFLICT` as {@link openLeases}
   */
  async openCompanion(name: string, grantedId: number | undefined, options: CallOptions): Promise<string> {
    return compareAndSet(this.#transport, options, async () => {
      const owner = await this.#active(name, options);
      const { id, origin = id, staging, replication } = owner.record;
      // A staging keyspace can take over the origin of another one, and would leave its companion behind.
      if (staging !== undefined || (grantedId !== undefined && (grantedId < origin || grantedId > id)))
        throw keyspaceNotFound(name);
      if (replication !== 'raft') {
        const detail = 'locks, elections, queues and rate limits need a strong keyspace';
        throw new HoldfastError('HF_UNSUPPORTED', { detail });
      }
      const companion = companionName(owner.record);
      return (await this.#open(companion, owner, options)) ? companion : CONFLICT;
    });
  }

  /** As {@link openCompanion}, also for a staging keyspace that will get a free name, and so keeps its companion. @returns its id */
  async openRestoredCompanion(
    { name, id }: Pick<KeyspaceInfo, 'name' | 'id'>,
    options: CallOptions,
  ): Promise<number> {
    const owner = await this.#read(name, options);
    if (owner?.record.id !== id || owner.record.state !== 'active') throw keyspaceNotFound(name);
    const companion = companionName(owner.record);
    const opened =
      (await this.#open(companion, owner, options)) && (await this.#readInternal(companion, options));
    if (!opened) throw new HoldfastError('HF_CONFLICT');
    return opened.record.id;
  }

  /** Whether the internal keyspace is usable. It is created only while `owner` is unchanged, so no deletion misses it. */
  async #open(name: string, owner: Stored | undefined, options: CallOptions): Promise<boolean> {
    const existing = await this.#readInternal(name, options);
    if (existing !== undefined) return existing.record.state === 'active';
    await checkNotRestoring(this.#transport, options);
    const id = (await this.#records.count(KEYSPACE_COUNTER_KEY, options)) + 1;
    const record: KeyspaceRecord = {
      id,
      name,
      state: 'active',
      ...checkedSettings({}),
      replication: 'raft',
      tracksMigrations: true,
    };
    if ((await this.#write(name, 0, [putStep(record)], options, owner)) !== undefined) return true;
    return this.isActive(name, options);
  }

  /** Creates a keyspace that a restore or a drill fills. @param name one for which `isStagingKeyspace` is true */
  stage(
    name: string,
    { table, owner, ...settings }: KeyspaceSettings & Pick<KeyspaceRecord, 'table' | 'owner'>,
    staging: 'restore' | 'drill',
    options: CallOptions = {},
  ): Promise<KeyspaceInfo> {
    return this.#create(name, settings, { staging, define: () => table, ...(owner && { owner }) }, options);
  }

  /**
   * Refuses the writes to a keyspace until the staging keyspace has replaced it or is deleted. The caller renews its lease, without
   * which {@link abortStalledRestores} deletes the staging keyspace. The deadline applies to each step.
   *
   * @throws HoldfastError `HF_CONFLICT` when the staging keyspace has been deleted
   */
  async fence(
    staged: Pick<KeyspaceInfo, 'name' | 'id'>,
    keyspace: number,
    options: CallOptions = {},
  ): Promise<void> {
    const { record, revision } = await this.#staged(staged, options);
    // The record comes first, so that every fence is known to whoever deletes its owner.
    const steps = [putStep({ ...record, fenced: keyspace }), leaseStep(record.id)];
    if ((await this.#write(record.name, revision, steps, options)) === undefined) throw restoreConflict();
    await afterChange('the fence is recorded', () =>
      this.fences.change('fence', keyspace, record.id, options),
    );
  }

  /** Begins the deletion of staging keyspaces that hold a fence without a lease. {@link purge} completes it. */
  async abortStalledRestores(options: CallOptions = {}): Promise<void> {
    for (const { record, revision } of await this.#records.list(KEYSPACE_RECORDS, options)) {
      const { id, state, staging, fenced } = record;
      if (state !== 'active' || staging !== 'restore' || fenced === undefined) continue;
      if (!(await this.fences.hasLease(id, options)))
        await this.#change({ ...record, state: 'deleting' }, revision, options);
    }
  }

  async #staged({ name, id }: Pick<KeyspaceInfo, 'name' | 'id'>, options: CallOptions): Promise<Stored> {
    const stored = await this.#read(name, options);
    if (stored?.record.id === id && stored.record.state === 'active' && stored.record.staging === 'restore')
      return stored;
    throw restoreConflict();
  }

  /**
   * Gives a staging keyspace its final name. A keyspace with that name is closed in all its ranges first, so that none
   * acknowledges a write after the switch; meanwhile requests for the name wait. The switch is final after its first step, and whoever
   * completes deletions completes it too.
   *
   * @param replaced the id of the keyspace that has the name; undefined: the name must be free
   * @throws HoldfastError `HF_CONFLICT` when one of the keyspaces is not the expected one
   */
  async publish(
    staged: Pick<KeyspaceInfo, 'name' | 'id'>,
    name: string,
    replaced: number | undefined,
    options: CallOptions = {},
  ): Promise<void> {
    checkKeyspaceName(name);
    const staging = await this.#staged(staged, options);
    const old = await this.#read(name, options);
    const conflict = restoreConflict();
    if (old?.record.id !== replaced || old?.record.state === 'deleting') throw conflict;
    if (old === undefined) {
      const steps = renaming(staging.record, name);
      if ((await this.#write(name, 0, steps, options, staging)) === undefined) throw conflict;
      return;
    }
    const record: KeyspaceRecord = { ...old.record, state: 'deleting', successor: staged.name };
    const steps = [putStep(record), putStep({ ...staging.record, staging: 'switching' })];
    const revision = await this.#write(name, old.revision, steps, options, staging);
    if (revision === undefined) throw conflict;
    await afterChange('the keyspace is being replaced', () => this.#close({ record, revision }, options));
  }

  async #create(
    name: string,
    settings: KeyspaceSettings,
    {
      define,
      ...marks
    }: Pick<KeyspaceRecord, 'staging' | 'owner'> & {
      readonly define?: (id: number) => TableRecord | undefined;
    },
    options: CallOptions,
  ): Promise<KeyspaceInfo> {
    if (marks.staging === undefined) checkKeyspaceName(name);
    const wanted = checkedSettings(settings);
    const existing = await this.#read(name, options);
    if (existing?.record.state === 'active') return sameOrThrow(existing, wanted);
    if (existing !== undefined) await this.#close(existing, options);
    await checkNotRestoring(this.#transport, options);
    const id = (await this.#records.count(KEYSPACE_COUNTER_KEY, options)) + 1;
    const replication = await this.place(wanted.replication, id, options);
    const table = define?.(id);
    const record: KeyspaceRecord = {
      id,
      name,
      state: 'active',
      ...wanted,
      replication,
      ...marks,
      tracksMigrations: true,
      ...(table && { table }),
    };
    const revision = await this.#insert(record, options);
    if (revision !== undefined) return toKeyspaceInfo({ record, revision });
    const winner = await this.#read(name, options);
    if (winner?.record.state !== 'active') throw new HoldfastError('HF_CONFLICT');
    return sameOrThrow(winner, wanted);
  }

  /** Writes the record of a new keyspace, within the limit of the cluster and the share of its owner. Undefined after a concurrent change. */
  async #insert(record: KeyspaceRecord, options: CallOptions): Promise<Revision | undefined> {
    const { id, name, owner, staging } = record;
    const couldExceed = (count: number): boolean =>
      findExceededBound(KEYSPACES_MAX, { total: count, ofTenant: count }, owner) !== undefined;
    if (staging !== undefined || !couldExceed(id)) return this.#change(record, 0, options);
    // Counting reads all records. A new map can lag, but not by a tenth of the limit.
    await this.#records.refreshMap(options);
    const mapped = this.#transport.knownKeyspaces?.keyspaceCount ?? id;
    if (!couldExceed(mapped + KEYSPACES_MAX / 10)) return this.#change(record, 0, options);
    const changes = await new ClusterRecords(this.#transport, () => true).read(KEYSPACE_CHANGES_KEY, options);
    const all = await this.list(options);
    const ofTenant = all.filter((other) => other.owner?.tenant === owner?.tenant).length;
    const bound = findExceededBound(KEYSPACES_MAX, { total: all.length + 1, ofTenant: ofTenant + 1 }, owner);
    const limit = `a cluster has at most ${KEYSPACES_MAX} keyspaces`;
    if (bound !== undefined) {
      const detail =
        bound === 'limit' ? limit : `${limit}, and this tenant has used its share of them with ${ofTenant}`;
      throw new HoldfastError('HF_KEYSPACE_INVALID', { detail });
    }
    if (owner === undefined || owner.isAdministrator === true) return this.#change(record, 0, options);
    // Concurrent requests of tenants must not pass the count together.
    const changed = {
      kind: OpKind.put,
      key: KEYSPACE_CHANGES_KEY,
      value: encodeKeyspaceChanges([keyspaceRecordKey(name)]),
    };
    const counted = { key: KEYSPACE_CHANGES_KEY, revision: changes?.revision ?? 0 };
    return this.#records.write(keyspaceRecordKey(name), 0, [putStep(record), changed], options, counted);
  }

  /** Advances {@link KeyspaceRecord.restoredAt} to at least this revision, unless the keyspace has been deleted or replaced. */
  async recordRestore(
    { name, id }: Pick<KeyspaceInfo, 'name' | 'id'>,
    revision: number,
    options: CallOptions = {},
  ): Promise<void> {
    return compareAndSet(this.#transport, options, async () => {
      const stored = await this.#read(name, options);
      if (stored?.record.id !== id || stored.record.state !== 'active') return undefined;
      const restoredAt = Math.max(revision, (stored.record.restoredAt ?? 0) + 1);
      const record = { ...stored.record, restoredAt };
      return (await this.#change(record, stored.revision, options)) === undefined ? CONFLICT : undefined;
    });
  }

  /** Records whether a keyspace exceeds its quota, unless its record has changed since this revision. */
  async setFull({ name, revision }: KeyspaceInfo, isFull: boolean): Promise<void> {
    await checkNotRestoring(this.#transport, {});
    const stored = await this.#read(name, {});
    if (stored !== undefined)
      await this.#change({ ...stored.record, isFull: isFull || undefined }, revision, {});
  }

  async list(options: DescribeOptions = {}): Promise<readonly KeyspaceInfo[]> {
    const all = (await this.listAll(options)).filter(isOfUser);
    return options.sizes === true ? this.addSizes(all, options) : all;
  }

  /** The keyspaces with their {@link KeyspaceInfo.size}, as far as that is known within the deadline. */
  addSizes(keyspaces: readonly KeyspaceInfo[], options: CallOptions): Promise<readonly KeyspaceInfo[]> {
    return addSizes(this.#transport, keyspaces, options);
  }

  /** The keyspace of a user with this id. It reads all keyspaces only if the map of this client lacks it. */
  async findById(id: KeyspaceId, options: CallOptions = {}): Promise<KeyspaceInfo | undefined> {
    const name = this.#transport.knownKeyspaces?.keyspace(id)?.name;
    const stored = name === undefined ? undefined : await this.#read(name, options);
    const all =
      stored?.record.id === id ? [toKeyspaceInfo(stored)].filter(isOfUser) : await this.list(options);
    return all.find((info) => info.id === id);
  }

  /** As {@link list}, with the internal keyspaces. */
  async listAll(options: CallOptions = {}): Promise<readonly KeyspaceInfo[]> {
    return (await this.#records.list(KEYSPACE_RECORDS, options)).map(toKeyspaceInfo);
  }

  /** As {@link listAll}, from any replica. It needs no majority, and can lack the latest changes. */
  async listLastKnown(options: CallOptions = {}): Promise<readonly KeyspaceInfo[]> {
    const level = { consistency: Consistency.eventual };
    return (await this.#records.list(KEYSPACE_RECORDS, options, level)).map(toKeyspaceInfo);
  }

  async deleted(options: CallOptions = {}): Promise<readonly KeyspaceInfo[]> {
    const interrupted = (await this.list(options)).filter(({ state }) => state === 'deleting');
    return [
      ...interrupted,
      ...(await this.#records.list(DROPPED_KEYSPACE_RECORDS, options)).map(toKeyspaceInfo).filter(isOfUser),
    ];
  }

  async describe(name: string, options: DescribeOptions = {}): Promise<KeyspaceInfo | undefined> {
    const stored = await this.#read(name, options);
    if (stored === undefined) return undefined;
    const info = toKeyspaceInfo(stored);
    return options.sizes === true ? (await this.addSizes([info], options))[0] : info;
  }

  async update(
    name: string,
    settings: KeyspaceSettings,
    options: ConditionalOptions = {},
  ): Promise<KeyspaceInfo> {
    await checkNotRestoring(this.#transport, options);
    const stored = await this.#active(name, options);
    checkVersion('the keyspace', options.ifVersion, stored.revision);
    const wanted = checkedSettings(changeSettings(stored.record, settings));
    const replication = changedReplication(stored.record.replication, wanted.replication);
    const { leaderZone: _, quotaBytes = 0, isFull, ...kept } = stored.record;
    // A higher quota admits writes at once, until the next measurement.
    const staysFull = isFull === true && (wanted.quotaBytes ?? Number.POSITIVE_INFINITY) <= quotaBytes;
    const record = { ...kept, ...wanted, replication, ...(staysFull && { isFull }) };
    const revision = await this.#change(record, stored.revision, options);
    if (revision === undefined)
      throw new HoldfastError(options.ifVersion === undefined ? 'HF_CONFLICT' : 'HF_PRECONDITION_FAILED');
    // Every write that begins after this call relies on the node that accepts it.
    const nodes = [...listReplicaNodes(record), ...this.#records.listServingNodes()];
    const [lagging] = await this.#records.spread(revision, nodes, options);
    if (lagging !== undefined) {
      const detail = `the settings are stored, but node ${lagging} still applies the previous ones: repeat the change when it reaches the other nodes again`;
      throw new HoldfastError('HF_UNAVAILABLE', { detail, outcome: 'unknown' });
    }
    await this.#records.refreshMap(options);
    return toKeyspaceInfo({ record, revision });
  }

  async delete(name: string, options: CallOptions = {}): Promise<KeyspaceInfo> {
    if (name === DEFAULT_NAME)
      throw new HoldfastError('HF_KEYSPACE_INVALID', { detail: 'the default keyspace cannot be deleted' });
    await checkNotRestoring(this.#transport, options);
    const stored = await this.#read(name, options);
    if (stored === undefined) throw keyspaceNotFound(name);
    if (stored.record.staging === 'switching') {
      throw new HoldfastError('HF_CONFLICT', { detail: 'this keyspace is about to replace another one' });
    }
    if (stored.record.successor !== undefined) {
      await this.#close(stored, options);
      return this.delete(name, options);
    }
    if (stored.record.table?.isProtected === true && stored.record.staging === undefined) {
      const detail = 'this table of DynamoDB has deletion protection: disable it with UpdateTable first';
      throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
    }
    const deleting = stored.record.state === 'active' ? await this.#markDeleting(stored, options) : stored;
    await afterChange('the keyspace is being deleted', () => this.#close(deleting, options));
    return toKeyspaceInfo(deleting);
  }

  async replicas(name: string, options: CallOptions = {}): Promise<readonly ReplicaState[]> {
    return (await this.#leaderless(name, options)).states(options);
  }

  async repair(name: string, options: CallOptions = {}): Promise<KeyspaceRepair> {
    return (await this.#leaderless(name, options)).repair(options);
  }

  async purge(name: string, options: CallOptions = {}): Promise<number> {
    const stored = await this.#read(name, options);
    return afterChange('the keyspace is being purged', () => this.#purge(name, stored, options));
  }

  async #purge(name: string, stored: Stored | undefined, options: CallOptions): Promise<number> {
    if (stored?.record.state === 'deleting') await this.#close(stored, options);
    let keys = 0;
    const dropped = (await this.#records.list(DROPPED_KEYSPACE_RECORDS, options)).map(({ record }) => record);
    for (const record of dropped.filter((one) => isOfUser(one) && one.name === name)) {
      // The companion comes first, because only the record of its owner tells a purger that work remains.
      const companion = dropped.find((one) => one.name === companionName(record));
      if (companion !== undefined) await this.#removeData(companion, options);
      keys += await this.#removeData(record, options);
    }
    return keys;
  }

  async #removeData({ id }: KeyspaceRecord, options: CallOptions): Promise<number> {
    const keys = await dropPages(this.#transport, id as KeyspaceId, DELETE_RANGE_KEYS_MAX, options);
    for (const key of [schemaRecordKey(id), schemaUsersKey(id)]) await this.#records.delete(key, options);
    await this.#records.delete(droppedKeyspaceRecordKey(id), options);
    return keys;
  }

  /** Removes the name from all new maps. */
  async #markDeleting({ record, revision }: Stored, options: CallOptions): Promise<Stored> {
    const deleting: KeyspaceRecord = { ...record, state: 'deleting' };
    const changed = await this.#change(deleting, revision, options);
    if (changed === undefined) throw new HoldfastError('HF_CONFLICT');
    return { record: deleting, revision: changed };
  }

  /**
   * Closes the id of a `deleting` keyspace in every range, and then frees its name or gives it to the successor. Can be
   * repeated, also concurrently.
   */
  async #close({ record, revision }: Stored, options: CallOptions): Promise<void> {
    assert(record.state === 'deleting', 'a keyspace is closed only after its deletion is recorded');
    await dropPages(this.#transport, record.id as KeyspaceId, 0, options);
    if (record.fenced !== undefined) await this.fences.change('unfence', record.fenced, record.id, options);
    // Leaderless replicas have no log in which they could be closed, and would acknowledge writes that are then lost.
    await this.#records.spread(revision, listReplicaNodes(record), options);

    if (record.successor !== undefined) return this.#switch({ record, revision }, record.successor, options);
    await this.#closeCompanion(record, options);
    const free = { kind: OpKind.delete, key: keyspaceRecordKey(record.name) };
    // A local clock that is behind must not leave the tokens of this keyspace valid for the next one of its name.
    const endedMs = Math.max(this.#transport.clock.wallMs(), wallMsOfRevision(revision));
    const steps = [free, ...ending(record, endedMs)];
    await this.#write(record.name, revision, steps, options);
  }

  /** Deletes the companion of a `deleting` keyspace, which cannot get a new one. Can be repeated, also concurrently. */
  async #closeCompanion(owner: KeyspaceRecord, options: CallOptions): Promise<void> {
    assert(owner.successor === undefined, 'a companion passes to the successor of its keyspace');
    const name = companionName(owner);
    let stored = await this.#readInternal(name, options);
    if (stored?.record.state === 'active') {
      // The only concurrent change is the same one.
      await this.#change({ ...stored.record, state: 'deleting' }, stored.revision, options);
      stored = await this.#readInternal(name, options);
    }
    if (stored !== undefined) await this.#close(stored, options);
  }

  /** Gives the name of a closed keyspace to its successor. */
  async #switch({ record, revision }: Stored, successor: string, options: CallOptions): Promise<void> {
    const { name, id, origin = id } = record;
    const ends = new ClusterRecords(this.#transport, decodeKeyspaceEnd);
    // Tokens stay valid, so the time is that of the last deletion. Watches compare the revision, and cannot resume.
    const endedMs = (await ends.read(endedKeyspaceKey(name), options))?.record.endedMs ?? 0;
    const staging = await this.#read(successor, options);
    if (staging?.record.staging === 'switching') {
      const next = { ...staging.record, origin, replacedAt: revision };
      const steps = [...renaming(next, name), ...ending(record, endedMs)];
      if ((await this.#write(name, revision, steps, options, staging)) !== undefined) return;
    }
    // Either another client has made the switch, or the replicas of the successor were changed.
    if ((await this.#read(name, options))?.record.id === id) throw new HoldfastError('HF_CONFLICT');
  }

  /** Chooses the nodes of a leaderless keyspace. It can be one of another cluster, which is restored. */
  async place(
    replication: Chosen['replication'],
    id: number,
    options: CallOptions = {},
  ): Promise<KeyspaceRecord['replication']> {
    if (replication === 'raft') return replication;
    const members = new ClusterRecords(this.#transport, decodeMembership);
    const membership = (await members.read(MEMBERSHIP_KEY, options))?.record;
    if (membership === undefined) {
      throw new HoldfastError('HF_UNSUPPORTED', { detail: 'the cluster has no record of its members' });
    }
    return placeKeyspace(replication, id, wantedVoters(membership));
  }

  async #leaderless(name: string, options: CallOptions): Promise<LeaderlessReplicas> {
    const { record } = await this.#active(name, options);
    if (record.replication !== 'raft')
      return new LeaderlessReplicas(this.#transport, name, record.replication);
    throw new HoldfastError('HF_UNSUPPORTED', { detail: 'a strong keyspace has no replicas of its own' });
  }

  async #active(name: string, options: CallOptions): Promise<Stored> {
    const stored = isKeyspaceName(name) ? await readKeyspace(this.#transport, name, options) : undefined;
    if (stored?.record.state !== 'active') throw keyspaceNotFound(name);
    return stored;
  }

  #readInternal(name: string, options: CallOptions): Promise<Stored | undefined> {
    return this.#records.read(keyspaceRecordKey(name), options);
  }

  /** An invalid name belongs to no keyspace of a user. */
  async #read(name: string, options: CallOptions): Promise<Stored | undefined> {
    if (!isKeyspaceName(name)) return undefined;
    return this.#records.read(keyspaceRecordKey(name), options);
  }

  /** Replaces a record, and returns its revision; undefined after a concurrent change. */
  #change(record: KeyspaceRecord, before: number, options: CallOptions): Promise<Revision | undefined> {
    return this.#write(record.name, before, [putStep(record)], options);
  }

  #write(
    name: string,
    before: number,
    steps: readonly RequestedStep[],
    options: CallOptions,
    unchanged?: Stored,
  ): Promise<Revision | undefined> {
    const other = unchanged && {
      key: keyspaceRecordKey(unchanged.record.name),
      revision: unchanged.revision,
    };
    const value = encodeKeyspaceChanges(steps.map(({ key }) => key));
    const changed = { kind: OpKind.put, key: KEYSPACE_CHANGES_KEY, value };
    return this.#records.write(keyspaceRecordKey(name), before, [...steps, changed], options, other);
  }
}

/** The nodes of a leaderless keyspace. A strong one has none of its own. */
function listReplicaNodes({ replication }: KeyspaceRecord): readonly NodeId[] {
  return replication === 'raft' ? [] : replication.replicas.map(({ node }) => node);
}

function isOfUser({ name }: Pick<KeyspaceRecord, 'name'>): boolean {
  return !isInternalKeyspace(name);
}

function restoreConflict(): HoldfastError {
  const detail =
    'the keyspace or its staging keyspace was changed during the restore, so nothing was restored: try again';
  return new HoldfastError('HF_CONFLICT', { detail, retryable: false });
}

function putStep(record: KeyspaceRecord): RequestedStep {
  return { kind: OpKind.put, key: keyspaceRecordKey(record.name), value: encodeKeyspaceRecord(record) };
}

/** The steps that make a staging keyspace an ordinary one. */
function renaming(staged: KeyspaceRecord, name: string): readonly RequestedStep[] {
  assert(staged.staging !== undefined, 'only a staging keyspace is renamed');
  return [
    { kind: OpKind.delete, key: keyspaceRecordKey(staged.name) },
    putStep({ ...staged, name, staging: undefined, fenced: undefined }),
  ];
}

/** The steps that leave a closed keyspace to the purger. */
function ending(record: KeyspaceRecord, endedMs: number): readonly RequestedStep[] {
  const end = encodeKeyspaceEnd({ id: record.id, endedMs });
  return [
    { kind: OpKind.put, key: droppedKeyspaceRecordKey(record.id), value: encodeKeyspaceRecord(record) },
    { kind: OpKind.put, key: endedKeyspaceKey(record.name), value: end, ttlMs: KEYSPACE_END_KNOWN_MS },
  ];
}

function isSameReplication(a: Chosen['replication'], b: Chosen['replication']): boolean {
  if (a === 'raft' || b === 'raft') return a === b;
  return a.values === b.values && a.factor === b.factor && a.write === b.write && a.read === b.read;
}

/** A keyspace keeps its kind, because the other one has other promises, and its factor. */
function changedReplication(before: Replication, wanted: Chosen['replication']): Replication {
  if (
    before !== 'raft' &&
    wanted !== 'raft' &&
    before.factor === wanted.factor &&
    before.values === wanted.values
  )
    return { ...before, ...wanted };
  if (isSameReplication(before, wanted)) return before;
  const detail = 'the replication of a keyspace cannot be changed, except for its write and read levels';
  throw new HoldfastError('HF_UNSUPPORTED', { detail });
}

function sameOrThrow(stored: Stored, wanted: Chosen): KeyspaceInfo {
  const { record } = stored;
  const same =
    record.defaultTtlMs === wanted.defaultTtlMs &&
    record.keyBytesMax === wanted.keyBytesMax &&
    record.valueBytesMax === wanted.valueBytesMax &&
    record.retentionMs === wanted.retentionMs &&
    record.leaderZone === wanted.leaderZone &&
    record.quotaBytes === wanted.quotaBytes &&
    isSameReplication(record.replication, wanted.replication);
  if (same) return toKeyspaceInfo(stored);
  throw new HoldfastError('HF_KEYSPACE_EXISTS');
}

function toKeyspaceInfo({ record: stored, revision }: Stored): KeyspaceInfo {
  const { tracksMigrations: _, ...record } = stored;
  const { replication } = record;
  if (replication === 'raft') return { ...record, revision };
  const replicas = replication.replicas.filter(({ role }) => role !== 'standby');
  return { ...record, replication: { ...replication, replicas }, revision };
}
