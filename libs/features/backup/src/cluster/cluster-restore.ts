import {
  CLUSTER_IDENTITY_KEY,
  CLUSTER_RESTORE_KEY,
  decodeKeyspaceRecord,
  encodeIndexRecord,
  encodeKeyspaceRecord,
  encodeSchemaJson,
  INDEX_RECORDS,
  indexRecordKey,
  initialProgress,
  JOBS_KEYSPACE,
  KEYSPACE_CHANGES_KEY,
  KEYSPACE_COUNTER_KEY,
  keyspaceRecordKey,
  PRODUCERS_KEYSPACE,
  type RestoreRecord,
  SCHEMA_PROGRESS_RECORDS,
  SCHEMA_RECORDS,
  schemaProgressKey,
  type SchemaRecord,
  schemaRecordKey,
  SYSTEM_KEYSPACE_ID,
} from '@holdfast/catalog';
import {
  type AbortSignalLike,
  type KeyspaceInfo,
  MAP_AGE_WRITES_MS,
  type OpResult,
  readInterval,
  type RequestedStep,
} from '@holdfast/client';
import {
  decodeUtf8,
  EMPTY_BYTES,
  equalBytes,
  type KeyInterval,
  type KeyspaceId,
  type RangeId,
  sleep,
  utf8,
} from '@holdfast/io';
import {
  Condition,
  encodeRestoreRequest,
  HoldfastError,
  isInternalKeyspace,
  OpKind,
  RESTORE_STATES,
  type RestoreRequest,
  type RestoreState,
} from '@holdfast/wire';
import { formatMoment } from '../format/moment.ts';
import type { SystemRow, SystemRows } from '../format/system-rows.ts';
import { awaitIndexes, backedUpIndexes } from '../restore/restored-indexes.ts';
import { checkReplicas } from '../restore/staging.ts';
import type { BackupWorld } from '../task.ts';
import { execute, RETRY_TIMEOUT_MS } from './retry.ts';
import {
  readRestoreRecord,
  replaceRestoreRecord,
  type StoredRestoreRecord,
  unlessPreconditionFailed,
} from './restore-record.ts';
import type { FeedContinuation } from './feed-continuation.ts';

/** Contains the metadata of the cluster, which is not restored. */
const META_RANGE = 1;
const DEFAULT_KEYSPACE = 'default';
const JSON_TYPE = utf8('application/json');
/** Most conditional writes to open one leaderless keyspace. */
const OPEN_ATTEMPTS_MAX = 100;
const TAKEOVER_MS = 2000;
const SYSTEM = SYSTEM_KEYSPACE_ID as KeyspaceId;

type Cluster = Pick<BackupWorld, 'client' | 'clock'>;

/**
 * A new cluster that takes over a complete backup with its revisions. It rejects other writes from `open` to `close`.
 *
 * A process can be suspended anywhere while a later restore takes over. So its changes of the system keyspace are conditional on
 * its {@link RestoreRecord}, and those of ranges carry the epoch of that record.
 */
export class ClusterRestore {
  readonly #cluster: Cluster;
  readonly #signal: AbortSignalLike | undefined;
  #restore: Omit<RestoreRecord, 'state' | 'epoch'>;

  constructor(
    cluster: Cluster,
    restore: Omit<RestoreRecord, 'state' | 'epoch'>,
    signal: AbortSignalLike | undefined,
  ) {
    this.#restore = restore;
    this.#cluster = cluster;
    this.#signal = signal;
  }

  /**
   * Whether an interrupted restore of the same state has written all rows. This one then takes its place, and continues with
   * {@link close}.
   *
   * @throws HoldfastError `HF_CONFLICT` when the rows are those of another backup or moment
   */
  async resumeOpening(): Promise<boolean> {
    const record = await readRestoreRecord(this.#cluster, this.#signal);
    if (record?.state !== 'opening') return false;
    const { id, backup, revision } = record;
    if (backup !== this.#restore.backup || revision !== this.#restore.revision) {
      const detail = `the restore of ${backup} at ${formatMoment(revision)} has written all rows, and the cluster may have accepted writes since: repeat that restore to complete it, or use a cluster with empty data directories`;
      throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
    }
    this.#restore = { id, backup, revision };
    return true;
  }

  /** Changes nothing. @throws as {@link resumeOpening} and {@link open} */
  async check(system: SystemRows): Promise<void> {
    if (await this.resumeOpening()) return;
    const latest = await readRestoreRecord(this.#cluster, this.#signal);
    const earlier = latest?.state === 'writing' ? latest : undefined;
    await this.#checkFits(system, earlier, earlier !== undefined);
  }

  /** @param isOurs all rows are those of the interrupted restore `earlier` */
  async #checkFits(system: SystemRows, earlier: RestoreRecord | undefined, isOurs: boolean): Promise<void> {
    for (const keyspace of system.keyspaces) await checkReplicas(this.#cluster, keyspace);
    if (!isOurs) await this.#checkEmpty();
    // Rows from an interrupted restore of the same backup are simply written again.
    if (earlier?.backup !== this.#restore.backup) await this.#checkUnusedIds(system.keyspaces);
    await this.#checkKnownIds(system);
  }

  /**
   * @param revision the highest one of the backup
   * @throws HoldfastError `HF_CONFLICT` when the cluster has data that were not left by an interrupted restore
   */
  async open(revision: number, system: SystemRows): Promise<void> {
    const latest = await readRestoreRecord(this.#cluster, this.#signal);
    if (latest?.state === 'opening') throw superseded();
    const earlier = latest?.state === 'writing' ? latest : undefined;
    // Ends an interrupted restore that had not removed anything yet; otherwise without effect. A cluster in use must
    // not reject writes.
    const states = await this.#step({ step: 'abandon', revision: 0 });
    // `cleared`: the cluster was empty when that restore began, and has accepted no other writes since.
    const isOurs = states.includes('cleared');
    await this.#checkFits(system, earlier, isOurs);
    const epoch = (latest?.epoch ?? 0) + 1;
    const { client } = this.#cluster;
    if (!isOurs) await this.#purgeDeleted();
    const ranges = (): string => client.topology?.leaders.map(({ range }) => range).join() ?? '';
    try {
      // Ranges that have begun are neither split nor merged, but one can have been split just before.
      for (let before = ''; before !== ranges();) {
        before = ranges();
        await this.#step({ step: 'begin', revision });
        // The second check is conclusive, because other writes are rejected now.
        if (!isOurs) await this.#checkEmpty();
      }
      const record = { ...this.#restore, epoch, state: 'writing' } as const;
      if (!(await replaceRestoreRecord(this.#cluster, latest, record, this.#signal))) throw superseded();
    } catch (error) {
      await new ClusterRestore(this.#cluster, this.#restore, undefined).#step({
        step: 'abandon',
        revision: 0,
      });
      throw error;
    }
    const own = await this.readOwnRecord();
    if (earlier !== undefined) {
      // The clearing removes the indexes and schemas from the ranges. Another backup can use their ids for others.
      for (const records of [INDEX_RECORDS, SCHEMA_RECORDS, SCHEMA_PROGRESS_RECORDS])
        await this.#deleteRecords(own, records);
      // Whoever has just read one of these records is about to define its index in the ranges.
      await sleep(this.#cluster.clock, TAKEOVER_MS);
    }
    const count = Math.max(await this.#keyspaceCount(), ...system.counters.map(readKeyspaceCount));
    await this.#step({
      step: 'clear',
      revision: 0,
      epoch,
      lastKeyspace: count + 1,
      keyspaces: listUsedIds(system),
    });
  }

  async #deleteRecords(own: StoredRestoreRecord, records: KeyInterval): Promise<void> {
    const keys: Uint8Array[] = [];
    await readInterval(
      records,
      (page) => execute(this.#cluster, { ...page, keyspace: SYSTEM }, this.#signal),
      ({ key }) => void keys.push(key),
    );
    for (const key of keys) await this.#write(own, { kind: OpKind.delete, key });
  }

  /** @throws HoldfastError `HF_CONFLICT` when another restore has begun since {@link open} */
  async readOwnRecord(): Promise<StoredRestoreRecord> {
    const record = await readRestoreRecord(this.#cluster, this.#signal);
    if (record?.id !== this.#restore.id) throw superseded();
    return record;
  }

  /** Clients may know the present keyspaces, and would use another one under their names. */
  async #checkKnownIds(system: SystemRows): Promise<void> {
    const used = new Set(listUsedIds(system));
    for (const { id, name, replication } of await this.#cluster.client.keyspaces.list()) {
      const next = system.keyspaces.find((keyspace) => keyspace.id === id);
      if (
        !used.has(id) ||
        (next?.name === name && (next.replication === 'raft') === (replication === 'raft'))
      )
        continue;
      const detail = `the backup needs the id that the keyspace ${name} has in this cluster for another one: restore into a cluster with empty data directories`;
      throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
    }
  }

  /**
   * Leaderless replicas cannot be cleared at one revision: they would keep rows of an earlier keyspace with the same id, or hide the
   * restored ones behind its deletion.
   */
  async #checkUnusedIds(keyspaces: SystemRows['keyspaces']): Promise<void> {
    const lastId = (await this.#keyspaceCount()) + 1;
    // Internal keyspaces are strong, so no leaderless replica has rows with their ids.
    const internal = new Set((await this.#listInternal()).map(({ id }) => id));
    const reused = keyspaces.find(
      ({ id, replication }) => replication !== 'raft' && id <= lastId && !internal.has(id),
    );
    if (reused === undefined) return;
    const detail = `the leaderless keyspace ${reused.name} needs an id that this cluster has used before: restore into a cluster with empty data directories`;
    throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
  }

  async #listInternal(): Promise<readonly KeyspaceInfo[]> {
    const all = await this.#cluster.client.keyspaceAdmin.listAll();
    return all.filter(({ name }) => isInternalKeyspace(name));
  }

  /** The number of keyspaces that were ever created, besides the default one. */
  async #keyspaceCount(): Promise<number> {
    const get = { kind: OpKind.get, keyspace: SYSTEM, key: KEYSPACE_COUNTER_KEY };
    const { found, value } = await execute(this.#cluster, get, this.#signal);
    return found ? Number(decodeUtf8(value)) : 0;
  }

  /** A later purge would remove the restored keyspaces that have the same ids. */
  async #purgeDeleted(): Promise<void> {
    const { keyspaces, indexes } = this.#cluster.client;
    await indexes.settle();
    for (const { name } of await keyspaces.deleted()) await keyspaces.purge(name);
  }

  /** Writes the keyspaces with their ids, the schemas and the indexes. The rows will fill the indexes. */
  async describe(system: SystemRows): Promise<void> {
    const { keyspaces, indexes, counters } = system;
    const own = await this.readOwnRecord();
    const used = new Set(listUsedIds(system));
    const reassignsId = (await this.#listInternal()).some(
      ({ id, name }) => used.has(id) && !keyspaces.some((next) => next.id === id && next.name === name),
    );
    const put = (row: PutRow): Promise<void> => this.#write(own, putStep(row));
    const count = await this.#keyspaceCount();
    for (const row of counters) {
      // Ids that this cluster has used stay used.
      const isBehind = equalBytes(row.key, KEYSPACE_COUNTER_KEY) && readKeyspaceCount(row) < count;
      if (!isBehind) await put(row);
    }
    // Before the keyspaces: nodes and gateways read the end of a name once for each of them.
    await this.#addMissing(own, system.keyspaceEnds);
    await this.#addMissing(own, system.auditSettings);
    for (const row of system.governance) await put(row);
    for (const record of keyspaces) {
      const replication = await this.#cluster.client.keyspaceAdmin.place(record.replication, record.id);
      const isRestoring = replication === 'raft' ? undefined : true;
      const value = encodeKeyspaceRecord({ ...record, replication, isRestoring });
      await put({ key: keyspaceRecordKey(record.name), value });
    }
    await this.#removeOthers(own, new Set(keyspaces.map(({ name }) => name)));
    await this.#announceChanges();
    // A client that knows the old id of an internal keyspace would write into another one. After this time it needs a new map.
    if (reassignsId) await sleep(this.#cluster.clock, MAP_AGE_WRITES_MS + TAKEOVER_MS);
    for (const record of indexes) {
      // A unique index is complete when the restored rows have their claims, which are not part of the backup.
      const value = encodeIndexRecord({
        ...record,
        state: record.state === 'failed' ? 'failed' : 'defining',
        isBuilt: undefined,
        isRecovering: undefined,
        replaces: undefined,
      });
      await put({ key: indexRecordKey(record), value });
    }
    if (indexes.length > 0) await this.#cluster.client.indexes.settle();
    for (const record of system.schemas) await this.#enforceSchema(own, record);
  }

  /** The ranges get a schema before they accept writes. Its record stays unfinished, so the rows are validated after the restore. */
  async #enforceSchema(own: StoredRestoreRecord, record: SchemaRecord): Promise<void> {
    const { definition } = record;
    const [keyspace, key] = [record.keyspace as KeyspaceId, schemaRecordKey(record.keyspace)];
    await this.#write(
      own,
      putStep({ key: schemaProgressKey(keyspace), value: encodeSchemaJson(initialProgress(keyspace)) }),
    );
    await this.#write(own, putStep({ key, value: encodeSchemaJson(record) }));
    const { revision: version } = await execute(
      this.#cluster,
      { kind: OpKind.get, keyspace: SYSTEM, key },
      this.#signal,
    );
    // If another process has completed the restore, the record can be that of a later change.
    if ((await this.readOwnRecord()).writtenAt !== own.writtenAt) return;
    const change = { kind: OpKind.schema, keyspace, value: encodeSchemaJson({ version, definition }) };
    for (let from: Uint8Array | undefined = EMPTY_BYTES; from !== undefined;) {
      const result: OpResult = await execute(this.#cluster, { ...change, key: from }, this.#signal);
      from = result.resumeKey?.slice();
    }
  }

  /** Removes internal keyspaces, and those that an interrupted restore of another backup has left. They have no rows. */
  async #removeOthers(own: StoredRestoreRecord, names: ReadonlySet<string>): Promise<void> {
    for (const { name } of await this.#cluster.client.keyspaceAdmin.listAll()) {
      if (!names.has(name)) await this.#write(own, { kind: OpKind.delete, key: keyspaceRecordKey(name) });
    }
  }

  /**
   * Opens the cluster for writes, and waits until all indexes are complete. A keyspace with a unique index stays fenced until all
   * its rows have their claims, because the index would accept a duplicate of a row without them. Can be repeated.
   *
   * @param last records that must not take effect in a partly restored cluster: webhooks, API keys and jobs. One that the cluster has stays
   * @returns the revision from which on all data are readable
   */
  async close(
    { keyspaces, indexes, schemas }: SystemRows,
    last: readonly SystemRow[],
    planFeeds: () => Promise<FeedContinuation>,
    onWarning?: (warning: string) => void,
  ): Promise<number> {
    const [cluster, signal] = [this.#cluster, this.#signal];
    const record = await this.#advance('opening');
    if (record.state === 'done') return record.writtenAt;
    const all = keyspaces.map(({ id, name }) => ({
      id: id as KeyspaceId,
      name,
      own: backedUpIndexes(indexes, id),
    }));
    const feeds = await planFeeds();
    const fenced = all.filter(({ id, own }) => feeds.keyspaces.has(id) || own.some(({ unique }) => unique));
    const { fences } = cluster.client.keyspaceAdmin;
    const options = { signal, deadlineMs: RETRY_TIMEOUT_MS };
    for (const { id } of fenced) await fences.change('fence', id, 0, options);
    // A new history begins. Rows that were restored with their old revisions are in no increment, so no earlier backup may be extended.
    await this.#write(record, { kind: OpKind.delete, key: CLUSTER_IDENTITY_KEY });
    let readableAt = 0;
    await this.#step(
      { step: 'end', revision: 0 },
      (revision) => (readableAt = Math.max(readableAt, revision)),
    );
    for (const { name, replication } of keyspaces)
      if (replication !== 'raft') await this.#openLeaderless(name);
    await feeds.resume();
    for (const keyspace of all) {
      await awaitIndexes(cluster, keyspace, keyspace.own, { signal, onWarning });
      if (fenced.includes(keyspace)) await fences.change('unfence', keyspace.id, 0, options);
    }
    if (fenced.length > 0) await cluster.client.indexes.settle();
    await this.#addMissing(record, last);
    await this.#advance('done');
    // If this fails, gateways do it.
    if (schemas.length > 0) await cluster.client.schemas.settle(options).catch(() => undefined);
    return readableAt;
  }

  /** Writes those rows that the cluster lacks, for the rest of their lifetimes. */
  async #addMissing(own: StoredRestoreRecord, rows: readonly SystemRow[]): Promise<void> {
    for (const { expiresAtMs, ...row } of rows) {
      const ttlMs = expiresAtMs === 0 ? 'never' : Math.ceil(expiresAtMs - this.#cluster.clock.wallMs());
      if (ttlMs === 'never' || ttlMs > 0)
        await this.#write(own, { ...putStep(row), ttlMs }, Condition.absent);
    }
  }

  /** Moves the record to `state`, unless it is there or beyond. @throws as {@link readOwnRecord} */
  async #advance(state: 'opening' | 'done'): Promise<StoredRestoreRecord> {
    for (;;) {
      const record = await this.readOwnRecord();
      if (record.state === state || record.state === 'done') return record;
      // Each failed condition means that the record has another id or a later state.
      await replaceRestoreRecord(
        this.#cluster,
        record,
        { ...this.#restore, epoch: record.epoch, state },
        this.#signal,
      );
    }
  }

  /** The write is conditional, because the nodes change the record too when they move replicas. */
  async #openLeaderless(name: string): Promise<void> {
    const place = { keyspace: SYSTEM, key: keyspaceRecordKey(name) };
    for (let attempt = 0; attempt < OPEN_ATTEMPTS_MAX; attempt++) {
      const found = await execute(this.#cluster, { kind: OpKind.get, ...place }, this.#signal);
      const record = found.value === undefined ? undefined : decodeKeyspaceRecord(found.value);
      if (record?.isRestoring !== true) return this.#announceChanges();
      const value = encodeKeyspaceRecord({ ...record, isRestoring: undefined });
      const put = {
        kind: OpKind.put,
        ...place,
        value,
        contentType: JSON_TYPE,
        condition: Condition.revisionEquals,
        revision: found.revision,
      };
      await execute(this.#cluster, put, this.#signal).catch(unlessPreconditionFailed);
    }
    throw new HoldfastError('HF_CONFLICT', {
      detail: `the record of the keyspace ${name} keeps changing; repeat the restore`,
    });
  }

  async #announceChanges(): Promise<void> {
    const put = { kind: OpKind.put, keyspace: SYSTEM, key: KEYSPACE_CHANGES_KEY, value: EMPTY_BYTES };
    await execute(this.#cluster, put, this.#signal);
  }

  /** Sends the step to every range. Returns the previous state of each. */
  async #step(
    request: RestoreRequest,
    onDone?: (revision: number) => void,
  ): Promise<readonly RestoreState[]> {
    const { client } = this.#cluster;
    const value = encodeRestoreRequest(request);
    const states: RestoreState[] = [];
    for (const { range } of client.topology?.leaders ?? []) {
      if (range === META_RANGE) continue;
      states.push(await this.#sendRequest(range, value, onDone));
    }
    return states;
  }

  async #sendRequest(
    range: RangeId,
    value: Uint8Array,
    onDone?: (revision: number) => void,
  ): Promise<RestoreState> {
    const operation = { kind: OpKind.restoreStep, keyspace: SYSTEM, key: EMPTY_BYTES, range, value };
    const result = await execute(this.#cluster, operation, this.#signal);
    onDone?.(result.revision);
    return RESTORE_STATES[result.count];
  }

  async #checkEmpty(): Promise<void> {
    const { client } = this.#cluster;
    const others = (await client.keyspaces.list()).filter(({ name }) => name !== DEFAULT_KEYSPACE);
    let hasNothing = others.length === 0 && (await client.indexes.list(DEFAULT_KEYSPACE)).length === 0;
    hasNothing &&= (await client.schemas.describe(DEFAULT_KEYSPACE)) === undefined;
    // An installation can schedule its backups at once. Any other producer also has rows in a companion.
    const internal = (await this.#listInternal())
      .map((info) => info.name)
      .filter((name) => name !== JOBS_KEYSPACE && name !== PRODUCERS_KEYSPACE);
    for (const name of [DEFAULT_KEYSPACE, ...internal])
      hasNothing &&= await isEmpty(this.#cluster, name, EMPTY_BYTES, this.#signal);
    if (hasNothing) return;
    const detail =
      'the cluster is not empty, it has keyspaces, indexes, schemas, rows, leases or queues: restore everything into a new one, or one keyspace into this one';
    throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
  }

  /**
   * Changes the system keyspace if the record of the restore is still `own`, and the key meets `condition`.
   *
   * @throws as {@link readOwnRecord}
   */
  async #write(
    own: StoredRestoreRecord,
    step: RequestedStep,
    condition?: typeof Condition.absent,
  ): Promise<void> {
    const checks = [
      { key: CLUSTER_RESTORE_KEY, condition: Condition.revisionEquals, revision: own.writtenAt },
      ...(condition === undefined ? [] : [{ key: step.key, condition }]),
    ];
    const transaction = { checks, success: [step], failure: [] };
    const operation = { kind: OpKind.transaction, keyspace: SYSTEM, key: CLUSTER_RESTORE_KEY, transaction };
    // With the same id, another process has continued this restore beyond the step.
    if (!(await execute(this.#cluster, operation, this.#signal)).succeeded) await this.readOwnRecord();
  }
}

type PutRow = Pick<SystemRow, 'key' | 'value'> & Partial<Pick<SystemRow, 'contentType'>>;

function putStep({ key, value, contentType = JSON_TYPE }: PutRow): RequestedStep {
  return { kind: OpKind.put, key, value, contentType };
}

/** The ids of the keyspaces, including those in which unique indexes keep their claims. */
function listUsedIds({ keyspaces, indexes }: SystemRows): readonly number[] {
  return [...keyspaces.map(({ id }) => id), ...indexes.flatMap(({ claims }) => claims ?? [])];
}

/** 0 for another counter. */
function readKeyspaceCount({ key, value }: SystemRow): number {
  return equalBytes(key, KEYSPACE_COUNTER_KEY) ? Number(decodeUtf8(value)) : 0;
}

function superseded(): HoldfastError {
  const detail = 'another restore into this cluster has begun, so this one was abandoned';
  return new HoldfastError('HF_CONFLICT', { detail, retryable: false });
}

/** Whether a keyspace has no key that begins with `prefix`. */
export async function isEmpty(
  cluster: Cluster,
  keyspace: string,
  prefix: Uint8Array,
  signal: AbortSignalLike | undefined,
): Promise<boolean> {
  const end = prefix.length === 0 ? EMPTY_BYTES : endOfPrefix(prefix);
  for (let key: Uint8Array | undefined = prefix; key !== undefined;) {
    const scan = { kind: OpKind.scan, keyspace, key, endKey: end, limit: 1, keysOnly: true };
    const page = await execute(cluster, scan, signal);
    if (page.rowCount > 0) return false;
    key = page.resumeKey?.slice();
  }
  return true;
}

function endOfPrefix(prefix: Uint8Array): Uint8Array {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === 0xff) length--;
  const end = prefix.slice(0, length);
  if (length > 0) end[length - 1]++;
  return end;
}
