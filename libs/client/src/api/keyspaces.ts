import {
  decodeKeyspaceEnd,
  decodeKeyspaceRecord,
  decodeMembership,
  DROPPED_KEYSPACE_RECORDS,
  droppedKeyspaceRecordKey,
  encodeKeyspaceEnd,
  encodeKeyspaceRecord,
  endedKeyspaceKey,
  isKeyspaceName,
  KEYSPACE_CHANGES_KEY,
  KEYSPACE_END_KNOWN_MS,
  KEYSPACE_COUNTER_KEY,
  KEYSPACE_RECORDS,
  type KeyspaceRecord,
  keyspaceRecordKey,
  type KeyspaceValues,
  type LeaderlessSettings,
  MEMBERSHIP_KEY,
  placeKeyspace,
  type Replication,
  RETENTION_MS_MAX,
  type StagingState,
  wantedVoters,
} from '@holdfast/catalog';
import { EMPTY_BYTES, type KeyspaceId, type NodeId, type Revision } from '@holdfast/io';
import {
  DELETE_RANGE_KEYS_MAX,
  HoldfastError,
  KEY_BYTES_MAX,
  KEYSPACE_NAME_BYTES_MAX,
  LEADERLESS_REPLICAS_MAX,
  LEADERLESS_VERSION,
  OpKind,
  TTL_MS_MAX,
  VALUE_BYTES_MAX,
} from '@holdfast/wire';
import type { RequestedStep } from '../operation.ts';
import type { Transport } from '../transport.ts';
import type { CallOptions } from './options.ts';
import { dropPages } from './scan.ts';
import { leaseOf, WriteFences } from './write-fence.ts';
import { type KeyspaceRepair, LeaderlessReplicas, type ReplicaState } from './leaderless-replicas.ts';
import { type StoredRecord, ClusterRecords } from './cluster-records.ts';

/** A leaderless keyspace: any replica accepts reads and writes, and the latest revision of a key counts. */
interface LeaderlessOptions {
  readonly mode: 'async';
  /** Copies of each value, each on another node: 1 to LEADERLESS_REPLICAS_MAX. Default 3. */
  readonly factor?: number | undefined;
  /** Replicas that have a write on disk before it is acknowledged, unless the call names a level: 1 to `factor`. Default 1. */
  readonly write?: number | undefined;
  /** Replicas that a read compares, unless the call names a level: 1 to `factor`. Default 1. */
  readonly read?: number | undefined;
  /**
   * `latest`, the default: the latest write of a key counts. `counter`: values are integers that only `increment` changes, and
   * increments at all replicas add up. `set`: values are sets of strings that only `change` changes, and changes at all replicas
   * merge. `concurrent`: a write replaces only what its caller has seen, and the key keeps values that were written at the same
   * time.
   */
  readonly values?: KeyspaceValues | undefined;
}

/** Settings of a keyspace. */
export interface KeyspaceSettings {
  /** Default `raft`: strong. Otherwise a leaderless keyspace, which cannot become strong later. */
  readonly replication?: 'raft' | LeaderlessOptions | undefined;
  /** Default time to live of values in milliseconds, at most TTL_MS_MAX; 0 = no expiry, the default. */
  readonly defaultTtlMs?: number | undefined;
  /** Most bytes of a key that is written; 0 = KEY_BYTES_MAX, the default. */
  readonly keyBytesMax?: number | undefined;
  /** Most bytes of a value; 0 = VALUE_BYTES_MAX, the default. */
  readonly valueBytesMax?: number | undefined;
  /**
   * How long old versions stay readable and watches can resume, in milliseconds, at most RETENTION_MS_MAX; 0 = the
   * setting of the nodes (ten minutes), the default. On disk, a node keeps the versions of all keyspaces for the
   * longest of these times.
   */
  readonly retentionMs?: number | undefined;
}

/** A keyspace and its state. */
export interface KeyspaceInfo extends Required<Omit<KeyspaceSettings, 'replication'>> {
  /** With the nodes of a leaderless keyspace. */
  readonly replication:
    | 'raft'
    | (LeaderlessSettings & { readonly replicas: readonly { readonly node: NodeId }[] });
  readonly name: string;
  readonly id: number;
  /** `deleting`: not usable any more; see {@link Keyspaces.deleted}. */
  readonly state: 'active' | 'deleting';
  /** Revision of the last change of these settings. */
  readonly revision: Revision;
  /** Only of a temporary keyspace of a restore or a drill. Not reported over a gateway. */
  readonly staging?: StagingState | undefined;
}

type Stored = StoredRecord<KeyspaceRecord>;

const DEFAULT_NAME = 'default';
const NAME_RULE = `a name has at most ${KEYSPACE_NAME_BYTES_MAX} letters, digits, ".", "_" and "-", a letter or digit first`;
const CHANGED: RequestedStep = { kind: OpKind.put, key: KEYSPACE_CHANGES_KEY, value: EMPTY_BYTES };

/**
 * The keyspaces of a cluster. Clients receive changes with their next map, and request one when they use an unknown
 * name. Over a gateway, {@link deleted} and {@link purge} fail with `HF_UNSUPPORTED`: gateways purge by themselves.
 *
 * When two callers change the same keyspace concurrently, one gets `HF_CONFLICT`.
 */
export class Keyspaces {
  readonly #transport: Transport;
  readonly #records: ClusterRecords<KeyspaceRecord>;
  /** @internal */
  readonly fences: WriteFences;

  constructor(transport: Transport) {
    this.#transport = transport;
    this.#records = new ClusterRecords(transport, decodeKeyspaceRecord);
    this.fences = new WriteFences(transport);
  }

  /**
   * Creates a keyspace. If one with this name and these settings exists, it is returned. First completes an interrupted
   * deletion of the same name.
   *
   * @throws HoldfastError `HF_KEYSPACE_INVALID`, `HF_KEYSPACE_EXISTS`, `HF_UNSUPPORTED`.
   */
  create(name: string, settings: KeyspaceSettings = {}, options: CallOptions = {}): Promise<KeyspaceInfo> {
    return this.#create(name, settings, {}, options);
  }

  /** Creates a keyspace that a restore or a drill fills. @internal */
  stage(
    name: string,
    settings: KeyspaceSettings,
    staging: 'restore' | 'drill',
    options: CallOptions = {},
  ): Promise<KeyspaceInfo> {
    return this.#create(name, settings, { staging }, options);
  }

  /**
   * Refuses the writes to a keyspace until the staging keyspace has replaced it or is deleted. The caller renews its lease, without
   * which {@link abortStalledRestores} deletes the staging keyspace. The deadline applies to each step.
   *
   * @throws HoldfastError `HF_CONFLICT` when the staging keyspace has been deleted
   * @internal
   */
  async fence(
    staged: Pick<KeyspaceInfo, 'name' | 'id'>,
    keyspace: number,
    options: CallOptions = {},
  ): Promise<void> {
    const { record, revision } = await this.#staged(staged, options);
    // The record comes first, so that every fence is known to whoever deletes its owner.
    const steps = [putOf({ ...record, fenced: keyspace }), leaseOf(record.id)];
    if ((await this.#write(record.name, revision, steps, options)) === undefined) throw restoreConflict();
    await this.fences.change('fence', keyspace, record.id, options);
  }

  /** Begins the deletion of staging keyspaces that hold a fence without a lease. {@link purge} completes it. @internal */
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
   * acknowledges a write after the switch; meanwhile the name is not found. The switch is final after its first step, and whoever
   * completes deletions completes it too.
   *
   * @param replaced the id of the keyspace that has the name; undefined: the name must be free
   * @throws HoldfastError `HF_CONFLICT` when one of the keyspaces is not the expected one
   * @internal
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
    const steps = [putOf(record), putOf({ ...staging.record, staging: 'switching' })];
    const revision = await this.#write(name, old.revision, steps, options, staging);
    if (revision === undefined) throw conflict;
    try {
      await this.#close({ record, revision }, options);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      const detail = `the keyspace is being replaced; this step failed and will be retried: ${error.message}`;
      throw new HoldfastError(error.code, { outcome: 'unknown', detail, cause: error });
    }
  }

  async #create(
    name: string,
    settings: KeyspaceSettings,
    marks: Pick<KeyspaceRecord, 'staging'>,
    options: CallOptions,
  ): Promise<KeyspaceInfo> {
    checkKeyspaceName(name);
    const wanted = checkedSettings(settings);
    const existing = await this.#read(name, options);
    if (existing?.record.state === 'active') return sameOrThrow(existing, wanted);
    if (existing !== undefined) await this.#close(existing, options);
    const id = (await this.#records.count(KEYSPACE_COUNTER_KEY, options)) + 1;
    const replication = await this.place(wanted.replication, id, options);
    const record: KeyspaceRecord = { id, name, state: 'active', ...wanted, replication, ...marks };
    const revision = await this.#change(record, 0, options);
    if (revision !== undefined) return infoOf({ record, revision });
    const winner = await this.#read(name, options);
    if (winner?.record.state !== 'active') throw new HoldfastError('HF_CONFLICT');
    return sameOrThrow(winner, wanted);
  }

  /** All keyspaces by name, including those whose deletion has not reached every range. */
  async list(options: CallOptions = {}): Promise<readonly KeyspaceInfo[]> {
    return (await this.#records.list(KEYSPACE_RECORDS, options)).map(infoOf);
  }

  /** Deleted keyspaces with remaining data. Their names can belong to new keyspaces. */
  async deleted(options: CallOptions = {}): Promise<readonly KeyspaceInfo[]> {
    const interrupted = (await this.list(options)).filter(({ state }) => state === 'deleting');
    return [...interrupted, ...(await this.#records.list(DROPPED_KEYSPACE_RECORDS, options)).map(infoOf)];
  }

  /** Undefined if there is none with this name. */
  async describe(name: string, options: CallOptions = {}): Promise<KeyspaceInfo | undefined> {
    const stored = await this.#read(name, options);
    return stored === undefined ? undefined : infoOf(stored);
  }

  /**
   * Changes the given settings. Existing values keep their time to live.
   *
   * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`, `HF_KEYSPACE_INVALID`, `HF_CONFLICT`, `HF_UNSUPPORTED`.
   */
  async update(name: string, settings: KeyspaceSettings, options: CallOptions = {}): Promise<KeyspaceInfo> {
    const stored = await this.#active(name, options);
    const given = Object.entries(settings).filter(([, value]) => value !== undefined);
    const wanted = checkedSettings({ ...stored.record, ...Object.fromEntries(given) });
    const replication = changedReplication(stored.record.replication, wanted.replication);
    const record = { ...stored.record, ...wanted, replication };
    const revision = await this.#change(record, stored.revision, options);
    if (revision === undefined) throw new HoldfastError('HF_CONFLICT');
    return infoOf({ record, revision });
  }

  /**
   * Deletes a keyspace. When this resolves, it is neither readable nor writable, its watches have ended, and its name
   * is free. A {@link purge} by a gateway or by the caller removes its data. The deadline applies to each step.
   *
   * The deletion is final after the first step. After a later failure the outcome is `unknown` and the keyspace is not
   * found any more; the same call, {@link create} or a purge completes the deletion.
   *
   * @returns the deleted keyspace
   * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`, `HF_CONFLICT`; `HF_KEYSPACE_INVALID` for the default keyspace.
   */
  async delete(name: string, options: CallOptions = {}): Promise<KeyspaceInfo> {
    if (name === DEFAULT_NAME)
      throw new HoldfastError('HF_KEYSPACE_INVALID', { detail: 'the default keyspace cannot be deleted' });
    const stored = await this.#read(name, options);
    if (stored === undefined) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
    if (stored.record.staging === 'switching') {
      throw new HoldfastError('HF_CONFLICT', { detail: 'this keyspace is about to replace another one' });
    }
    if (stored.record.successor !== undefined) {
      await this.#close(stored, options);
      return this.delete(name, options);
    }
    const doomed = stored.record.state === 'active' ? await this.#doom(stored, options) : stored;
    try {
      await this.#close(doomed, options);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      const detail = `the keyspace is being deleted; this step failed and will be retried: ${error.message}`;
      throw new HoldfastError(error.code, { outcome: 'unknown', detail, cause: error });
    }
    return infoOf(doomed);
  }

  /**
   * The replicas of a leaderless keyspace, with what they lack.
   * @throws HoldfastError `HF_KEYSPACE_NOT_FOUND`; `HF_UNSUPPORTED` for strong keyspaces
   */
  async replicas(name: string, options: CallOptions = {}): Promise<readonly ReplicaState[]> {
    return (await this.#leaderless(name, options)).states(options);
  }

  /**
   * Makes the replicas of a leaderless keyspace equal. They also do this by themselves. The deadline applies to each node; what
   * a node has begun continues after it.
   * @throws HoldfastError as {@link replicas}
   */
  async repair(name: string, options: CallOptions = {}): Promise<KeyspaceRepair> {
    return (await this.#leaderless(name, options)).repair(options);
  }

  /**
   * Removes the remaining data of deleted keyspaces of this name. After an interruption, call it again from any client:
   * it continues. Returns the number of removed keys; the deadline applies to each step.
   */
  async purge(name: string, options: CallOptions = {}): Promise<number> {
    const stored = await this.#read(name, options);
    if (stored?.record.state === 'deleting') await this.#close(stored, options);
    let keys = 0;
    for (const { record } of await this.#records.list(DROPPED_KEYSPACE_RECORDS, options)) {
      if (record.name !== name) continue;
      const id = record.id as KeyspaceId;
      keys += await dropPages(this.#transport, id, DELETE_RANGE_KEYS_MAX, options);
      await this.#records.delete(droppedKeyspaceRecordKey(id), options);
    }
    return keys;
  }

  /** Removes the name from all new maps. */
  async #doom({ record, revision }: Stored, options: CallOptions): Promise<Stored> {
    const doomed: KeyspaceRecord = { ...record, state: 'deleting' };
    const changed = await this.#change(doomed, revision, options);
    if (changed === undefined) throw new HoldfastError('HF_CONFLICT');
    return { record: doomed, revision: changed };
  }

  /**
   * Closes the id of a `deleting` keyspace in every range, and then frees its name or gives it to the successor. Can be
   * repeated, also concurrently.
   */
  async #close({ record, revision }: Stored, options: CallOptions): Promise<void> {
    await dropPages(this.#transport, record.id as KeyspaceId, 0, options);
    if (record.fenced !== undefined) await this.fences.change('unfence', record.fenced, record.id, options);
    // Leaderless replicas have no log in which they could be closed, and would acknowledge writes that are then lost.
    const { replicas = [] } = record.replication === 'raft' ? {} : record.replication;
    await this.#records.spread(
      revision,
      replicas.map(({ node }) => node),
      options,
    );
    if (record.successor !== undefined) return this.#switch({ record, revision }, record.successor, options);
    const free = { kind: OpKind.delete, key: keyspaceRecordKey(record.name) };
    const steps = [free, ...ending(record, this.#transport.clock.wallMs())];
    await this.#write(record.name, revision, steps, options);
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

  /** Chooses the nodes of a leaderless keyspace. @internal also for one of another cluster, which is restored */
  async place(
    replication: Chosen['replication'],
    id: number,
    options: CallOptions = {},
  ): Promise<KeyspaceRecord['replication']> {
    if (replication === 'raft') return replication;
    const members = new ClusterRecords(this.#transport, decodeMembership);
    const membership = (await members.read(MEMBERSHIP_KEY, options))?.record;
    // Nodes of older releases would take it for a strong keyspace.
    if (membership === undefined || (membership.formats ?? 0) < LEADERLESS_VERSION) {
      throw new HoldfastError('HF_UNSUPPORTED', { detail: 'the upgrade of the cluster is not finalized' });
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
    const stored = await this.#read(name, options);
    if (stored?.record.state !== 'active') throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
    return stored;
  }

  /** An invalid name belongs to no keyspace. */
  async #read(name: string, options: CallOptions): Promise<Stored | undefined> {
    if (!isKeyspaceName(name)) return undefined;
    return this.#records.read(keyspaceRecordKey(name), options);
  }

  /** Undefined after a concurrent change. */
  #change(record: KeyspaceRecord, before: number, options: CallOptions): Promise<Revision | undefined> {
    return this.#write(record.name, before, [putOf(record)], options);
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
    return this.#records.write(keyspaceRecordKey(name), before, [...steps, CHANGED], options, other);
  }
}

function restoreConflict(): HoldfastError {
  const detail =
    'the keyspace or its staging keyspace was changed during the restore, so nothing was restored: try again';
  return new HoldfastError('HF_CONFLICT', { detail, retryable: false });
}

function putOf(record: KeyspaceRecord): RequestedStep {
  return { kind: OpKind.put, key: keyspaceRecordKey(record.name), value: encodeKeyspaceRecord(record) };
}

/** The steps that make a staging keyspace an ordinary one. */
function renaming(staged: KeyspaceRecord, name: string): readonly RequestedStep[] {
  return [
    { kind: OpKind.delete, key: keyspaceRecordKey(staged.name) },
    putOf({ ...staged, name, staging: undefined, fenced: undefined }),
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

const MERGING_VALUES = ['counter', 'set', 'concurrent'] as const;

interface Chosen extends Pick<
  KeyspaceRecord,
  'defaultTtlMs' | 'keyBytesMax' | 'valueBytesMax' | 'retentionMs'
> {
  readonly replication: 'raft' | LeaderlessSettings;
}

/** @throws HoldfastError `HF_KEYSPACE_INVALID` */
export function checkKeyspaceName(name: string): void {
  if (!isKeyspaceName(name)) throw new HoldfastError('HF_KEYSPACE_INVALID', { detail: NAME_RULE });
}

/** The settings with their defaults. @throws HoldfastError `HF_KEYSPACE_INVALID` */
export function checkedSettings(settings: KeyspaceSettings): Chosen {
  const { defaultTtlMs = 0, keyBytesMax = 0, valueBytesMax = 0 } = settings;
  const { retentionMs = 0 } = settings;
  const replication = checkedReplication(settings.replication);
  if (replication !== 'raft' && retentionMs !== 0) {
    const detail = 'a leaderless keyspace keeps no old versions: retentionMs must be 0';
    throw new HoldfastError('HF_KEYSPACE_INVALID', { detail });
  }
  const mayExpire =
    replication === 'raft' || (replication.values !== 'counter' && replication.values !== 'set');
  if (!mayExpire && defaultTtlMs !== 0) {
    throw new HoldfastError('HF_KEYSPACE_INVALID', { detail: 'counters and sets that merge do not expire' });
  }
  if (replication !== 'raft' && replication.values === 'set' && valueBytesMax !== 0) {
    const detail = 'sets that merge can exceed any limit that each replica keeps: valueBytesMax must be 0';
    throw new HoldfastError('HF_KEYSPACE_INVALID', { detail });
  }
  const limits: readonly (readonly [string, number, number])[] = [
    ['defaultTtlMs', defaultTtlMs, TTL_MS_MAX],
    ['keyBytesMax', keyBytesMax, KEY_BYTES_MAX],
    ['valueBytesMax', valueBytesMax, VALUE_BYTES_MAX],
    ['retentionMs', retentionMs, RETENTION_MS_MAX],
  ];
  for (const [field, value, max] of limits) {
    if (Number.isSafeInteger(value) && value >= 0 && value <= max) continue;
    throw new HoldfastError('HF_KEYSPACE_INVALID', {
      detail: `${field} must be an integer from 0 to ${max}`,
    });
  }
  return { replication, defaultTtlMs, keyBytesMax, valueBytesMax, retentionMs };
}

function checkedReplication(replication: KeyspaceSettings['replication'] = 'raft'): Chosen['replication'] {
  if (replication === 'raft') return replication;
  const { mode, factor = 3, write = 1, read = 1, values = 'latest' } = replication;
  const isCount = (value: number, max: number): boolean =>
    Number.isInteger(value) && value >= 1 && value <= max;
  if (mode !== 'async' || !isCount(factor, LEADERLESS_REPLICAS_MAX)) {
    throw new HoldfastError('HF_KEYSPACE_INVALID', {
      detail: `replication is "raft", or has mode "async" and a factor from 1 to ${LEADERLESS_REPLICAS_MAX}`,
    });
  }
  if (!isCount(write, factor) || !isCount(read, factor)) {
    const detail = `write and read must be integers from 1 to the factor, ${factor}`;
    throw new HoldfastError('HF_KEYSPACE_INVALID', { detail });
  }
  if (values === 'latest') return { mode, factor, write, read };
  if (MERGING_VALUES.includes(values)) return { mode, factor, write, read, values };
  const detail = 'values are latest, counter, set or concurrent';
  throw new HoldfastError('HF_KEYSPACE_INVALID', { detail });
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
    isSameReplication(record.replication, wanted.replication);
  if (same) return infoOf(stored);
  throw new HoldfastError('HF_KEYSPACE_EXISTS');
}

function infoOf({ record, revision }: Stored): KeyspaceInfo {
  const { replication } = record;
  if (replication === 'raft') return { ...record, revision };
  const replicas = replication.replicas.filter(({ role }) => role !== 'standby');
  return { ...record, replication: { ...replication, replicas }, revision };
}
