import type { IndexRecord, KeyspaceRecord, KeyspaceValues } from '@holdfast/catalog';
import type { IndexFieldOption, KeyspaceInfo } from '@holdfast/client';
import { compareBytes, EMPTY_BYTES, type KeyspaceId, utf8 } from '@holdfast/io';
import { HoldfastError, RestoreFlag, StoredRowsReader } from '@holdfast/wire';
import { bytesOf, hexOf } from './backup-checkpoint.ts';
import type { BackupInfo } from './backup-info.ts';
import { backupAt, latestBackup } from './choose-backup.ts';
import { mergeReplicas } from './cluster/leaderless-rows.ts';
import { LeaderlessWrites } from './cluster/leaderless-writes.ts';
import { isEmpty, NewCluster } from './cluster/new-cluster.ts';
import { RestoredRecords } from './cluster/restored-records.ts';
import { RestoredRows } from './cluster/restored-rows.ts';
import { SingleRows } from './cluster/single-rows.ts';
import { infoOf, type Manifest } from './format/manifest.ts';
import { momentOf, revisionAt } from './format/moment.ts';
import { readChain } from './format/read-manifests.ts';
import { blocksOf, rowsAt, type StreamedRow } from './format/row-stream.ts';
import { readStoredValue } from './format/stored-value.ts';
import { type SystemRows, systemRowsAt } from './format/system-rows.ts';
import { replicationSettings } from './replication-settings.ts';
import type { BackupWorld, Json, TaskOptions } from './task.ts';

export interface RestoreBackupOptions extends TaskOptions {
  /** Default: the latest one of this cluster. A new cluster gets that of another one. */
  readonly backup?: string | undefined;
  /** Restore the state at this time, in milliseconds since 1970. Needs increments. Default: the time of the backup. */
  readonly atMs?: number | undefined;
  /** Restore a part into a cluster in use. Default: everything, into a new cluster. */
  readonly part?: RestoredPart | undefined;
  /** For a part: write even if there are rows already. Rows with the same keys are replaced, and others stay. */
  readonly overwrite?: boolean | undefined;
  /** For everything: restore API keys too. A key that was revoked after the backup becomes valid again. */
  readonly apiKeys?: boolean | undefined;
}

export interface RestoredPart {
  readonly keyspace: string;
  /** Only keys with this prefix. */
  readonly prefix?: string | undefined;
  /** The target keyspace, which is created if it does not exist. Default: the original one. */
  readonly to?: string | undefined;
}

export interface RestoredBackup {
  readonly backup: BackupInfo;
  readonly rows: number;
  readonly bytes: number;
  /** All restored data are readable from this revision on. */
  readonly revision: number;
  readonly ms: number;
}

/** Size of the rows between two checkpoints, in bytes: into a cluster in use, and into a new one, which is faster. */
const CHECKPOINT_BYTES = { inUse: 64 * 1024 * 1024, new: 256 * 1024 * 1024 };

/** The progress of a restore: all keyspaces with smaller ids, and all rows up to a key. */
interface RestoreCheckpoint {
  /** The cluster that has these rows. */
  readonly cluster: string;
  readonly revision: number;
  readonly backup: string;
  readonly keyspace: number;
  readonly key: string;
  /** Of a complete restore: all rows are written. */
  readonly isWritten?: boolean;
  /** Of a part: the restore has created the keyspace. */
  readonly isNew?: boolean;
  /** The options that determine what is restored. */
  readonly asked: Pick<RestoreBackupOptions, 'part' | 'overwrite' | 'apiKeys'>;
}

/**
 * Writes the rows of a backup into a cluster.
 *
 * A complete restore needs a new cluster and keeps the revisions; the cluster rejects other writes until the end. A
 * part is restored into a cluster in use, with new revisions.
 *
 * @throws HoldfastError `HF_CONFLICT` when there are rows already; `HF_NOT_FOUND` when no backup covers the requested
 * time; DamagedObjectError with the name of a damaged object
 */
export async function restoreBackup(
  world: BackupWorld,
  given: RestoreBackupOptions = {},
): Promise<RestoredBackup> {
  const sinceMs = world.clock.monotonicMs();
  const checkpoint = given.checkpoint as unknown as RestoreCheckpoint | undefined;
  const options = checkpoint === undefined ? given : continued(world, given, checkpoint);
  const { chain, revision } =
    checkpoint === undefined
      ? await chainFor(world, options)
      : { chain: await readChain(world, checkpoint.backup), revision: checkpoint.revision };
  const run = new RestoreRun(world, options, chain, revision, checkpoint);
  const readableAt = options.part === undefined ? await run.everything() : await run.part(options.part);
  const { rows, bytes } = run;
  const ms = world.clock.monotonicMs() - sinceMs;
  return { backup: infoOf(chain[chain.length - 1]), rows, bytes, revision: readableAt, ms };
}

/** What an interrupted restore wrote is completed: rows of another one must not follow. */
function continued(
  { client }: Pick<BackupWorld, 'client'>,
  given: RestoreBackupOptions,
  { cluster, asked }: RestoreCheckpoint,
): RestoreBackupOptions {
  if (cluster !== client.sight?.cluster) {
    const detail = 'the interrupted restore was into another cluster: begin without its checkpoint';
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  if (given.part !== undefined && JSON.stringify(given.part) !== JSON.stringify(asked.part)) {
    const { keyspace = 'everything', to = keyspace } = asked.part ?? {};
    const detail = `the interrupted restore was of ${keyspace} to ${to}: complete it first, or begin without its checkpoint`;
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  const { part, overwrite, apiKeys } = asked;
  return { ...given, part, overwrite, apiKeys };
}

/** The backup that covers the requested time, with those that it is based on. */
async function chainFor(
  world: BackupWorld,
  { backup, atMs, part, signal }: RestoreBackupOptions,
): Promise<{ readonly chain: readonly Manifest[]; readonly revision: number }> {
  const chooser = { cluster: world.client.sight?.cluster, isNew: part === undefined };
  if (atMs === undefined) {
    const chain = await readChain(world, backup ?? (await latestBackup(world, chooser, signal)), signal);
    return { chain, revision: chain[chain.length - 1].revision };
  }
  const revision = revisionAt(atMs);
  if (backup === undefined) return { chain: await backupAt(world, atMs, chooser, signal), revision };
  const chain = await readChain(world, backup, signal);
  if (chain[0].revision > revision || chain[chain.length - 1].revision < revision) {
    throw new HoldfastError('HF_NOT_FOUND', {
      detail: `${backup} does not have the state of ${momentOf(revision)}`,
    });
  }
  return { chain, revision };
}

class RestoreRun {
  readonly #world: BackupWorld;
  readonly #options: RestoreBackupOptions;
  readonly #chain: readonly Manifest[];
  readonly #revision: number;
  readonly #from: RestoreCheckpoint | undefined;
  readonly #name: string;
  #isNew = false;
  rows = 0;
  bytes = 0;

  constructor(
    world: BackupWorld,
    options: RestoreBackupOptions,
    chain: readonly Manifest[],
    revision: number,
    from: RestoreCheckpoint | undefined,
  ) {
    this.#world = world;
    this.#options = options;
    this.#chain = chain;
    this.#revision = revision;
    this.#from = from;
    this.#name = `restore-${world.random.nextU32()}-${world.random.nextU32()}`;
  }

  async everything(): Promise<number> {
    const { signal, apiKeys = false } = this.#options;
    const cluster = new NewCluster(this.#world, signal);
    const system = await this.#system();
    if (this.#from === undefined) {
      await cluster.open(this.#chain[this.#chain.length - 1].revision);
      await cluster.describe(system);
    }
    if (this.#from?.isWritten !== true) {
      const records = system.keyspaces.toSorted((a, b) => a.id - b.id);
      for (const record of records) {
        if (record.id < (this.#from?.keyspace ?? 0)) continue;
        const target = { ...record, id: record.id as KeyspaceId };
        await this.#keyspace(record, target, RestoreFlag.keepRevisions, EMPTY_BYTES);
      }
      await this.#records(records.map(({ id }) => id));
      // From here on, ranges accept no rows of the backup any more.
      await this.#checkpoint(0, EMPTY_BYTES, true);
    }
    const readableAt = await cluster.close();
    if (apiKeys) await cluster.addApiKeys(system);
    return readableAt;
  }

  async part({ keyspace, prefix = '', to = keyspace }: RestoredPart): Promise<number> {
    const { overwrite = false, signal } = this.#options;
    const system = await this.#system();
    const source = system.keyspaces.find(({ name }) => name === keyspace);
    if (source === undefined) {
      const detail = `the backup has no keyspace ${keyspace} at ${momentOf(this.#revision)}`;
      throw new HoldfastError('HF_KEYSPACE_NOT_FOUND', { detail });
    }
    const { target, isNew } = await this.#target(to, source, system.indexes);
    if (valuesOf(target) !== valuesOf(source)) {
      const detail = `the values of ${to} are ${valuesOf(target)}, those of the backup are ${valuesOf(source)}`;
      throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
    }
    // So that the rows get later revisions than everything that is there.
    if (target.replication !== 'raft') await mergeReplicas(this.#world, target.id as KeyspaceId, signal);
    const start = utf8(prefix);
    if (!overwrite && this.#from === undefined && !(await isEmpty(this.#world, to, start, signal))) {
      const where = prefix === '' ? to : `${to} under ${prefix}`;
      const detail = `${where} has rows: allow overwriting, or restore into another keyspace`;
      throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
    }
    // After this, the keyspace can contain rows of this restore: without a checkpoint, a retry would refuse them.
    this.#isNew = this.#from?.isNew ?? isNew;
    if (this.#from === undefined) await this.#checkpoint(source.id, EMPTY_BYTES);
    const flags = overwrite ? 0 : RestoreFlag.onlyAbsent;
    const { client } = this.#world;
    const isUnique = (await client.indexes.list(to)).some(({ unique }) => unique);
    const readableAt = await this.#keyspace(source, target, flags, start, isUnique);
    // After the rows, which are written faster without them.
    for (const index of system.indexes) {
      if (!this.#isNew || index.keyspace !== source.id || index.claims === undefined) continue;
      await client.indexes.create(to, index.name, index.fields.map(fieldOf), { unique: true });
    }
    return readableAt;
  }

  #system(): Promise<SystemRows> {
    return systemRowsAt(this.#world, this.#chain, this.#revision, this.#options.signal);
  }

  /** The target keyspace. A new one gets the settings and the indexes of the original; the unique ones later. */
  async #target(
    name: string,
    { id, replication, defaultTtlMs, keyBytesMax, valueBytesMax, retentionMs }: KeyspaceRecord,
    indexes: readonly IndexRecord[],
  ): Promise<{ readonly target: KeyspaceInfo; readonly isNew: boolean }> {
    const { client } = this.#world;
    const existing = await client.keyspaces.describe(name);
    if (existing?.state === 'active') return { target: existing, isNew: false };
    const target = await client.keyspaces.create(name, {
      replication: replicationSettings({ replication }),
      defaultTtlMs,
      keyBytesMax,
      valueBytesMax,
      retentionMs,
    });
    for (const index of indexes) {
      if (index.keyspace !== id || index.claims !== undefined) continue;
      await client.indexes.create(name, index.name, index.fields.map(fieldOf));
    }
    return { target, isNew: true };
  }

  /** @returns the revision of the last write */
  async #keyspace(
    { id: source, replication }: KeyspaceRecord,
    target: Pick<KeyspaceInfo, 'id' | 'replication'>,
    flags: number,
    prefix: Uint8Array,
    isUnique = false,
  ): Promise<number> {
    const { signal } = this.#options;
    const from = this.#from?.keyspace === source ? bytesOf(this.#from.key) : undefined;
    const id = target.id as KeyspaceId;
    const restored = new RestoredRows(this.#world, id, flags, this.#name, signal);
    const singles =
      target.replication !== 'raft'
        ? new LeaderlessWrites(this.#world, id, valuesOf(target), signal)
        : isUnique
          ? new SingleRows(this.#world, id, flags, this.#name, signal)
          : undefined;
    // Each backup has all of a leaderless keyspace.
    const chain = replication === 'raft' ? this.#chain : [newestAt(this.#chain, this.#revision)];
    const nowMs = this.#world.clock.wallMs();
    const isNew = flags === RestoreFlag.keepRevisions;
    let sinceCheckpoint = 0;
    /** Everything up to `key` was sent. */
    const reached = (key: Uint8Array, size: number): Promise<void> | undefined => {
      sinceCheckpoint += size;
      if (sinceCheckpoint < (isNew ? CHECKPOINT_BYTES.new : CHECKPOINT_BYTES.inUse)) return undefined;
      sinceCheckpoint = 0;
      return (singles ?? restored).finish().then(() => this.#checkpoint(source, key));
    };
    const use = (row: StreamedRow): Promise<void> | undefined => {
      const { key, value, revision } = row;
      if (!startsWith(key, prefix)) return undefined;
      if (from !== undefined && compareBytes(key, from) <= 0) return undefined;
      if (hasExpired(value, nowMs)) return undefined;
      const size = key.length + value.length;
      this.rows++;
      this.bytes += size;
      const added = singles === undefined ? restored.add(key, value, revision) : singles.add(key, value);
      return added === undefined ? reached(key, size) : added.then(() => reached(key, size));
    };
    const [whole] = chain;
    if (chain.length === 1) {
      for await (const block of blocksOf(this.#world, whole, source, signal)) {
        const { first, last, rows, expires } = extentOf(block);
        if (prefix.length > 0 && compareBytes(first.subarray(0, prefix.length), prefix) > 0) break;
        const isNext = from === undefined || compareBytes(first, from) > 0;
        const isWanted = startsWith(first, prefix) && startsWith(last, prefix);
        const isWhole = singles === undefined && isNext && isWanted && !expires;
        const sent = isWhole && restored.addBlock(block, first, last);
        if (sent === false) {
          for (const each = new StoredRowsReader(block, true); each.next();) await use(each);
          continue;
        }
        await sent;
        this.rows += rows;
        this.bytes += block.length;
        this.#progress();
        await reached(last, block.length);
      }
    } else {
      await rowsAt(this.#world, chain, source, this.#revision, use, signal);
    }
    await (singles ?? restored).finish();
    this.#progress();
    return (singles ?? restored).revision;
  }

  /** Repeated requests from before the backup get their original responses. */
  async #records(keyspaces: readonly number[]): Promise<void> {
    const { signal } = this.#options;
    const nowMs = this.#world.clock.wallMs();
    const restored = new RestoredRecords(this.#world, keyspaces, signal);
    const use = (row: StreamedRow): Promise<void> | undefined =>
      hasExpired(row.value, nowMs) ? undefined : restored.add(row);
    await rowsAt(this.#world, this.#chain, undefined, this.#revision, use, signal);
    await restored.finish();
  }

  async #checkpoint(keyspace: number, key: Uint8Array, isWritten = false): Promise<void> {
    this.#progress();
    const { part, overwrite, apiKeys } = this.#options;
    const checkpoint: RestoreCheckpoint = {
      cluster: this.#world.client.sight?.cluster ?? '',
      revision: this.#revision,
      backup: this.#chain[this.#chain.length - 1].id,
      keyspace,
      key: hexOf(key),
      ...(isWritten && { isWritten }),
      ...(this.#isNew && { isNew: true }),
      asked: { part, overwrite, apiKeys },
    };
    await this.#options.onCheckpoint?.(JSON.parse(JSON.stringify(checkpoint)) as Json);
  }

  #progress(): void {
    const { rows, bytes } = this;
    const totalBytes = this.#chain.length === 1 ? this.#chain[0].bytes : 0;
    this.#options.onProgress?.({ phase: 'writing', rows, bytes, totalBytes });
  }
}

/** The first and the last key of a block, and whether one of its rows can have expired. */
function extentOf(block: Uint8Array): {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
  readonly rows: number;
  readonly expires: boolean;
} {
  // The node that leads the range checks the rows.
  const reader = new StoredRowsReader(block, true);
  let first: Uint8Array | undefined;
  let [rows, expires] = [0, false];
  for (; reader.next(); rows++) {
    first ??= reader.key;
    expires ||= reader.expires;
  }
  return { first: first ?? EMPTY_BYTES, last: first === undefined ? EMPTY_BYTES : reader.key, rows, expires };
}

/** What becomes of several writes to one key. */
export function valuesOf({ replication }: Pick<KeyspaceInfo, 'replication'>): KeyspaceValues {
  return replication === 'raft' ? 'latest' : (replication.values ?? 'latest');
}

/** The latest backup of a chain that was made by this revision. */
export function newestAt(chain: readonly Manifest[], revision: number): Manifest {
  return chain.findLast((manifest) => manifest.revision <= revision) ?? chain[0];
}

function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  return compareBytes(key.subarray(0, prefix.length), prefix) === 0;
}

function hasExpired(stored: Uint8Array, nowMs: number): boolean {
  if (stored[0] === 0) return false;
  const { expiresAtMs } = readStoredValue(stored);
  return expiresAtMs !== 0 && expiresAtMs <= nowMs;
}

function fieldOf(field: string): IndexFieldOption {
  return { path: field.slice(1), order: field.startsWith('-') ? 'desc' : 'asc' };
}
