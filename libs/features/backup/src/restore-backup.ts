import { governanceKey, isKeyspaceName, type KeyspaceRecord } from '@holdfast/catalog';
import type { KeyspaceInfo } from '@holdfast/client';
import { EMPTY_BYTES, equalBytes, fromHex, type KeyspaceId, toHex, utf8 } from '@holdfast/io';
import { isMigratedSince, mayHaveLostMigrations } from '@holdfast/migrate';
import {
  hasCode,
  HoldfastError,
  isInternalKeyspace,
  isStagingKeyspace,
  keyspaceNotFound,
  OpKind,
  RestoreFlag,
} from '@holdfast/wire';
import type { BackupInfo } from './backup-info.ts';
import { withClusterTime } from './cluster/cluster-time.ts';
import { isOwnMarker } from './cluster/history-marker.ts';
import { readIdentity } from './cluster/identity.ts';
import { mergeReplicas } from './cluster/leaderless-rows.ts';
import { isEmpty, ClusterRestore } from './cluster/cluster-restore.ts';
import { throwIfAborted, retrying } from './cluster/retry.ts';
import { RestoredRecords } from './cluster/restored-records.ts';
import { uniqueName } from './cluster/restored-rows.ts';
import type { Manifest } from './format/manifest.ts';
import { formatMoment, revisionAt } from './format/moment.ts';
import { rowsAt, type StreamedRow } from './format/row-stream.ts';
import { findLastBackup } from './format/segment-id.ts';
import { type SystemRows, systemRowsAt } from './format/system-rows.ts';
import { useBackup } from './repository/use-backup.ts';
import {
  type BackedUpRows,
  hasExpired,
  type SelectedBlock,
  selectedBlocks,
  selectedRows,
} from './restore/backed-up-rows.ts';
import { countEarlierChanges, type EarlierChanges } from './restore/earlier-changes.ts';
import { findMoment } from './restore/find-moment.ts';
import { previewChanges, type RestoreChanges } from './restore/preview-changes.ts';
import { previewEffects } from './restore/preview-effects.ts';
import { InheritedRecords } from './restore/inherited-records.ts';
import { KeyspaceReplacement } from './restore/keyspace-replacement.ts';
import { PrefixRestore } from './restore/prefix-restore.ts';
import {
  checkContinuation,
  checkMode,
  checkTarget,
  type RestoreBackupOptions,
  type RestoreCheckpoint,
  type RestoredPart,
  type RestoreMode,
} from './restore/restore-request.ts';
import { RestoredCompanion } from './restore/restored-companion.ts';
import { backedUpIndexes, buildIndexes, currentIndexes, hasClaims } from './restore/restored-indexes.ts';
import { checkRestoredRows, currentSchema, restoreSchema } from './restore/restored-schemas.ts';
import { createStaging, removeStaging, copySettings, stagingName } from './restore/staging.ts';
import { TouchedKeys } from './restore/touched-keys.ts';
import { listUnfinishedJobs } from './restore/unfinished-jobs.ts';
import { valueKind, writeAtOnce, writeRows } from './restore/write-rows.ts';
import type { BackupWorld, Json } from './task.ts';
import type { Attention } from './restore/attention.ts';
import { finishCluster, finishKeyspace } from './restore/list-attention.ts';
import { planContinuation } from './cluster/feed-continuation.ts';
import { listEndedWithKeyspace } from './restore/lost-secrets.ts';

/** From this difference between the clocks of the cluster and of this machine, a named moment gets a warning. Milliseconds. */
const CLOCKS_APART_MS = 5000;

export interface RestoredBackup {
  readonly backup: BackupInfo;
  readonly rows: number;
  readonly bytes: number;
  /** All restored data are readable from this revision on. */
  readonly revision: number;
  /** The revision of the backup whose state was restored. */
  readonly asOf: number;
  /** Compared with the rows at the start. Only of a dry run, and of the first attempt to overwrite or roll back a strong keyspace. */
  readonly changes?: RestoreChanges | undefined;
  /** Only of a dry run: sentences about the indexes, the schema, the feeds and the migrations that the restore would affect. */
  readonly effects?: readonly string[] | undefined;
  /** Only of a part before a change. */
  readonly earlier?: EarlierChanges | undefined;
  /** Only of a keyspace that has got its queues back: the messages that were added. */
  readonly messages?: number | undefined;
  readonly ms: number;
  /** What does not work until an operator acts, in the order in which the commands are to be run. */
  readonly attention: readonly Attention[];
}

/**
 * Writes the rows of a backup into a cluster.
 *
 * A complete restore needs a new cluster and keeps the revisions; the cluster rejects other writes until the end. A
 * part is restored into a cluster in use, with new revisions; a whole strong keyspace is replaced atomically, and a
 * prefix is changed in place. When this resolves, all indexes are complete.
 *
 * @throws HoldfastError `HF_NOT_UNIQUE` when a restored row and one that stays have the same value of a unique index;
 * `HF_CONFLICT` when there are rows already; `HF_NOT_FOUND` when no backup covers the requested
 * time; DamagedObjectError with the name of a damaged object
 */
export async function restoreBackup(
  local: BackupWorld,
  options: RestoreBackupOptions = {},
): Promise<RestoredBackup> {
  const sinceMs = local.clock.monotonicMs();
  checkMode(options);
  const checkpoint = options.checkpoint as unknown as RestoreCheckpoint | undefined;
  if (checkpoint !== undefined) checkContinuation(local, options, checkpoint);
  const world = await withClusterTime(local, options.signal);
  const aheadMs = world.clock.wallMs() - local.clock.wallMs();
  if (options.atMs !== undefined && Math.abs(aheadMs) > CLOCKS_APART_MS) {
    const now = new Date(world.clock.wallMs()).toISOString();
    options.onWarning?.(
      `Moments are those of the cluster, whose clock differs from that of this machine: it shows ${now}.`,
    );
  }
  const wanted = {
    ...options,
    backup: checkpoint?.backup ?? options.backup,
    revision: checkpoint?.revision ?? options.revision ?? (await findMoment(world, options)),
    includesEarlier: options.part !== undefined,
    isNew: options.part === undefined,
    // A part is restored to undo something, and the end of the log has that too.
    followsLog: options.part === undefined,
  };
  return useBackup(world, wanted, async (open) => {
    const { backup, chain, revision } = open;
    const run = new RestoreRun(world, options, chain, revision, checkpoint);
    const readableAt = options.part === undefined ? await run.everything() : await run.part(options.part);
    const { rows, bytes, attention, changes, effects, earlier, messages } = run;
    const ms = world.clock.monotonicMs() - sinceMs;
    return {
      backup,
      rows,
      bytes,
      revision: readableAt,
      asOf: revision,
      ms,
      attention,
      ...(changes && { changes }),
      ...(effects && { effects }),
      ...(earlier && { earlier }),
      ...(messages !== undefined && { messages }),
    };
  });
}

class RestoreRun {
  readonly #world: BackupWorld;
  readonly #options: RestoreBackupOptions;
  readonly #chain: readonly Manifest[];
  readonly #revision: number;
  readonly #from: RestoreCheckpoint | undefined;
  readonly #id: string;
  /** Of a part: its keyspace in the backup, and the record of the migrations that governed it. */
  #source: (KeyspaceRecord & { readonly governance: Uint8Array | undefined }) | undefined;
  #targetId: number | undefined;
  /** The caller has a checkpoint. */
  #isResumable: boolean;
  attention: readonly Attention[] = [];
  changes: RestoreChanges | undefined;
  effects: readonly string[] | undefined;
  earlier: EarlierChanges | undefined;
  messages: number | undefined;
  /** Including the rows that an interrupted attempt has written, if they are kept. */
  rows: number;
  bytes: number;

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
    this.#isResumable = from !== undefined;
    this.#id = from?.id ?? uniqueName(world);
    this.rows = from?.rows ?? 0;
    this.bytes = from?.bytes ?? 0;
  }

  async everything(): Promise<number> {
    const { signal, onWarning, apiKeys = false } = this.#options;
    const cluster = new ClusterRestore(
      this.#world,
      { id: this.#id, backup: findLastBackup(this.#chain).id, revision: this.#revision },
      signal,
    );
    const system = await this.#system();
    if (this.#options.dryRun === true) {
      await cluster.check(system);
      let added = 0;
      for (const record of system.keyspaces) {
        const selection = await this.#selection(record, EMPTY_BYTES);
        for await (const { count } of selectedBlocks(this.#world, selection, undefined, signal))
          added += count;
      }
      this.changes = { added, replaced: 0, removed: 0 };
      return 0;
    }
    const isWritten = (await cluster.resumeOpening()) || this.#from?.isWritten === true;
    if (isWritten && this.#from === undefined)
      onWarning?.('An interrupted restore has written all rows already. It is completed.');
    if (!isWritten && this.#from === undefined) {
      await cluster.open(this.#chain[this.#chain.length - 1].revision, system);
      await cluster.describe(system);
    }
    if (!isWritten) {
      const records = system.keyspaces.toSorted((a, b) => a.id - b.id);
      const { epoch } = await cluster.readOwnRecord();
      try {
        for (const record of records) {
          if (record.id < (this.#from?.keyspace ?? 0)) continue;
          const after = this.#from?.keyspace === record.id ? fromHex(this.#from.key) : undefined;
          await writeRows(this.#world, await this.#selection(record, EMPTY_BYTES), record, {
            signal,
            flags: RestoreFlag.keepRevisions,
            epoch,
            after,
            onBlock: this.#count,
            onReached: (key) => this.#checkpoint(record.id, key),
          });
        }
        await this.#records(
          records.map(({ id }) => id),
          epoch,
        );
      } catch (error) {
        // The nodes cannot tell why they refuse the rows.
        if (error instanceof HoldfastError && error.code === 'HF_CONFLICT') await cluster.readOwnRecord();
        throw error;
      }
      // From here on, ranges accept no rows of the backup any more.
      await this.#checkpoint(0, EMPTY_BYTES, { isWritten: true });
    }
    if ((await cluster.readOwnRecord()).state === 'done')
      onWarning?.('This restore is complete already, so nothing was changed.');
    // A copy of a cluster must not send signed requests to the receivers of the original.
    else if (!apiKeys && system.webhooks.length + system.dynamoDbCredentials.length > 0)
      onWarning?.('API keys are not restored, and neither are webhooks and DynamoDB credentials.');
    const secrets = apiKeys ? [...system.apiKeys, ...system.dynamoDbCredentials, ...system.webhooks] : [];
    const state = { chain: this.#chain, revision: this.#revision, keyspaces: system.keyspaces };
    const revision = await cluster.close(
      system,
      [...secrets, ...listUnfinishedJobs(system, this.#world.clock.wallMs()).flatMap(({ rows }) => rows)],
      () => planContinuation(this.#world, state, signal),
      onWarning,
    );
    this.attention = await finishCluster(this.#world, system, this.#options);
    return revision;
  }

  async part({ keyspace, prefix = '', to = keyspace }: RestoredPart): Promise<number> {
    const world = this.#world;
    const { overwrite, rollback, signal } = this.#options;
    const mode: RestoreMode = rollback === true ? 'rollback' : overwrite === true ? 'overwrite' : 'add';
    const system = await this.#system();
    const source = system.keyspaces.find(({ name }) => name === keyspace);
    if (source === undefined || isInternalKeyspace(keyspace)) {
      const detail = `the backup has no keyspace ${keyspace} at ${formatMoment(this.#revision)}`;
      throw new HoldfastError('HF_KEYSPACE_NOT_FOUND', { detail });
    }
    const selection = await this.#selection(source, utf8(prefix));
    const target = await this.#target(to);
    const governance = system.governance.find(({ key }) => equalBytes(key, utf8(governanceKey(keyspace))));
    this.#source = { ...source, governance: governance?.value };
    this.#targetId = this.#from?.target ?? target?.id ?? 0;
    if (target !== undefined && target.id !== this.#targetId && target.id !== this.#from?.into) {
      const detail = `${to} has been replaced since the interrupted attempt, which may have taken effect: begin a new restore if you still want it`;
      throw new HoldfastError('HF_CONFLICT', { detail, outcome: 'unknown', retryable: false });
    }
    await this.#checkRows(selection, target, mode);
    if (this.#options.before !== undefined && source.replication === 'raft')
      this.earlier = await countEarlierChanges(world, selection, signal);
    // A copy must not repeat the work of the original.
    const returns = to === keyspace && (target?.replication ?? 'raft') === 'raft';
    const found = returns ? await RestoredCompanion.find(world, selection, system, signal) : undefined;
    const companion = target === undefined || (await found?.isMissingIn(target)) ? found : undefined;
    await companion?.checkFormat();
    const { dryRun = false } = this.#options;
    if (dryRun || (target !== undefined && mode !== 'add' && this.#from === undefined))
      this.changes = await previewChanges(world, selection, target, mode, dryRun, signal).catch(
        (error: unknown) => {
          // A restore is the remedy for rows that cannot be read, so it does without their counts.
          if (dryRun || !(error instanceof HoldfastError)) throw error;
          return undefined;
        },
      );
    if (dryRun) {
      if (target?.replication === 'raft')
        this.effects = [
          ...(await previewEffects(world, selection, system, { target, mode }, signal)),
          ...((await this.#keepsMigratedState(target)) || !(await isMigratedSince(world.client, to, 0))
            ? []
            : ['Its migrations would be in doubt.']),
        ];
      return 0;
    }
    const revision =
      target === undefined
        ? await this.#staged(selection, to, undefined, mode, system, companion)
        : await this.#intoExisting(selection, target, mode, system);
    if (target !== undefined && companion !== undefined) await this.#addCompanion(companion, to);
    if (this.#targetId === 0 && to !== keyspace) return revision;
    // After the switch of an interrupted attempt, only the backup tells what the keyspace had.
    const before = target?.id === this.#targetId ? target : { ...source, name: to };
    const isExact = prefix === '' && (mode === 'rollback' || this.#targetId === 0);
    const jobs = listUnfinishedJobs(system, world.clock.wallMs()).flatMap((job) =>
      job.keyspace === keyspace && to === keyspace ? (job.ofKeyspace(selection.prefix, isExact) ?? []) : [],
    );
    const ended = this.#targetId === 0 ? listEndedWithKeyspace(system, to, world.clock.wallMs()) : [];
    this.attention = [...ended, ...jobs, ...(await finishKeyspace(world, before, signal))];
    return revision;
  }

  /** Refuses a restore that cannot be meant for the rows of the target, or that has nothing to do, as after a mistyped prefix. */
  async #checkRows(
    selection: BackedUpRows,
    target: KeyspaceInfo | undefined,
    mode: RestoreMode,
  ): Promise<void> {
    const world = this.#world;
    const { signal, part: { prefix = '' } = {} } = this.#options;
    const isResumed = target !== undefined && this.#from?.into === target.id;
    if (target !== undefined) checkTarget(selection.keyspace, target, mode, prefix);
    if (isResumed) return;
    const hasRows = async (): Promise<boolean> =>
      target !== undefined && !(await isEmpty(world, target.name, selection.prefix, signal));
    if (mode === 'add' && (await hasRows())) {
      const detail = `${target?.name}${prefix === '' ? '' : ` under ${prefix}`} has rows: overwrite them, roll them back, or restore into another keyspace`;
      throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
    }
    if (prefix === '' || (mode === 'rollback' && (await hasRows()))) return;
    for await (const _ of selectedBlocks(world, selection, undefined, signal)) return;
    const detail = `${selection.keyspace.name} had no rows under ${prefix} at ${formatMoment(this.#revision)}, or they have expired since`;
    throw new HoldfastError('HF_NOT_FOUND', { detail });
  }

  /** @param name of a keyspace in use, which has the restored rows */
  async #addCompanion(companion: RestoredCompanion, name: string): Promise<void> {
    try {
      const target = await this.#world.client.keyspaces.describe(name, { signal: this.#options.signal });
      if (target === undefined) throw keyspaceNotFound(name);
      this.messages = await companion.restoreInto(target);
    } catch (cause) {
      if (!(cause instanceof HoldfastError)) throw cause;
      const detail = `${name} has the rows, but not all its messages, schedules and feeds (${cause.detail ?? cause.info.title}): resume the restore`;
      throw new HoldfastError(cause.code, { detail, outcome: 'unknown', cause });
    }
  }

  async #intoExisting(
    selection: BackedUpRows,
    target: KeyspaceInfo,
    mode: RestoreMode,
    system: SystemRows,
  ): Promise<number> {
    const [world, to] = [this.#world, target.name];
    const { signal, part: { prefix = '' } = {} } = this.#options;
    const isResumed = this.#from?.into === target.id;
    // The process has ended between the switch, or the last write, and its own end.
    if (isResumed && this.#from?.isWritten === true) return target.revision;
    const id = target.id as KeyspaceId;
    const addInPlace = (): Promise<number> =>
      this.#tracked(selection, target, (touched) => this.#inPlace(selection, target, touched));
    if (prefix !== '' && target.replication === 'raft') {
      const refusesRows = async (): Promise<boolean> =>
        (await currentSchema(world, id, signal)) !== undefined ||
        (await currentIndexes(world, id, signal)).some(hasClaims);
      return mode !== 'add' || (await refusesRows())
        ? this.#tracked(selection, target, (touched) => this.#prefix(selection, mode, target, touched))
        : addInPlace();
    }
    if (mode === 'rollback') return this.#staged(selection, to, target, mode, system);
    if (target.replication !== 'raft') return this.#inPlace(selection, target);
    if (mode === 'overwrite') {
      const revision = await this.#atOnce(selection, target);
      if (revision === undefined) return this.#staged(selection, to, target, mode, system);
      await this.#recordWritten(selection, target, revision);
      return revision;
    }
    // With a schema, a row could be refused after others have been written.
    if (!isResumed && (await currentSchema(world, id, signal)) !== undefined)
      return this.#staged(selection, to, target, mode, system);
    if (!(await currentIndexes(world, id, signal)).some(hasClaims)) return addInPlace();
    if (!isResumed) return this.#staged(selection, to, target, mode, system);
    const detail = `${to} may have a part of the rows, and has got a unique or global index since the interrupted attempt: delete the index and resume, or begin a new restore that overwrites the rows`;
    throw new HoldfastError('HF_CONFLICT', { detail, outcome: 'unknown', retryable: false });
  }

  /** The keyspace with this name, after an interrupted deletion or switch has been completed. */
  async #target(name: string): Promise<KeyspaceInfo | undefined> {
    const { keyspaces } = this.#world.client;
    const options = { signal: this.#options.signal };
    if (!isKeyspaceName(name) || isStagingKeyspace(name)) {
      throw new HoldfastError('HF_KEYSPACE_INVALID', {
        detail: `${JSON.stringify(name)} is not a name of a keyspace`,
      });
    }
    const found = await keyspaces.describe(name, options);
    if (found?.state !== 'deleting') return found;
    await keyspaces.purge(name, options);
    return keyspaces.describe(name, options);
  }

  /** The write has the id of the restore as its idempotency key, so that a later attempt does not undo what clients wrote after it. */
  async #atOnce(selection: BackedUpRows, target: KeyspaceInfo): Promise<number | undefined> {
    const { signal } = this.#options;
    // An attempt that has begun to fill a staging keyspace is continued.
    if (this.#from?.into !== undefined) return undefined;
    if (this.#from === undefined) await this.#checkpoint(selection.keyspace.id, EMPTY_BYTES);
    const earlier = this.#from && (await this.#world.client.operation(this.#id, { signal }));
    if (earlier === undefined || earlier.refusal !== undefined)
      return writeAtOnce(
        this.#world,
        selection,
        target.id as KeyspaceId,
        this.#id,
        { signal, onBlock: this.#count },
        async () => {
          await checkRestoredRows(this.#world, selection, target, signal);
          await this.#record(target, 0);
        },
      );
    for await (const block of selectedBlocks(this.#world, selection, undefined, signal)) this.#count(block);
    return earlier.revision;
  }

  /** Runs a restore in place, whose later attempts leave out the keys that were written or deleted since the first one began. */
  async #tracked(
    selection: BackedUpRows,
    target: KeyspaceInfo,
    restore: (touched: TouchedKeys) => Promise<number>,
  ): Promise<number> {
    const place = { restore: this.#id, keyspace: target.id, prefix: selection.prefix };
    const since = this.#from?.since;
    const touched = await TouchedKeys.open(this.#world, place, since, this.#options.signal);
    let isComplete = false;
    try {
      const revision = await restore(touched);
      isComplete = true;
      return revision;
    } catch (cause) {
      if (since === undefined || !hasCode(cause, 'HF_COMPACTED')) throw cause;
      const detail =
        'the cluster no longer knows which rows were deleted since the interrupted attempt: begin a new restore that overwrites the rows or rolls them back';
      throw new HoldfastError('HF_CONFLICT', { detail, outcome: 'unknown', retryable: false, cause });
    } finally {
      await touched.close(isComplete || !this.#isResumable);
    }
  }

  async #prefix(
    selection: BackedUpRows,
    mode: RestoreMode,
    target: KeyspaceInfo,
    touched: TouchedKeys,
  ): Promise<number> {
    const restore = new PrefixRestore(this.#world, selection, mode, { target, touched }, this.#options);
    const earlier = this.#from?.since === undefined ? undefined : this.#from;
    const save = (stage: Pick<RestoreCheckpoint, 'isWritten'>): Promise<void> =>
      this.#checkpoint(selection.keyspace.id, EMPTY_BYTES, {
        into: target.id,
        since: touched.since,
        ...stage,
      });
    [this.rows, this.bytes] = [0, 0];
    // This also notices a damaged backup before the first write.
    for await (const block of selectedBlocks(this.#world, selection, undefined, this.#options.signal))
      this.#count(block);
    await restore.check(earlier !== undefined);
    if (earlier === undefined) await save({});
    await this.#record(target, 0);
    const revision = await restore.write(earlier !== undefined);
    await this.#recordWritten(selection, target, revision);
    await save({ isWritten: true });
    return revision || touched.latest();
  }

  /**
   * Writes into a keyspace in use that can refuse no row. The rows appear one after the other.
   *
   * @param touched of a strong keyspace, which only gets rows that it lacks
   */
  async #inPlace(selection: BackedUpRows, target: KeyspaceInfo, touched?: TouchedKeys): Promise<number> {
    const world = this.#world;
    const { signal } = this.#options;
    const after = this.#from?.into === target.id ? fromHex(this.#from.key) : undefined;
    // So that the rows get later revisions than everything that is there.
    if (target.replication !== 'raft') await mergeReplicas(world, target.id as KeyspaceId, signal);
    const onReached = (key: Uint8Array): Promise<void> =>
      this.#checkpoint(selection.keyspace.id, key, { into: target.id, since: touched?.since });
    let hasRows = after !== undefined;
    if (after === undefined) {
      this.#discardProgress();
      // A damaged backup must be noticed before the first write.
      for await (const _ of selectedRows(world, selection, signal)) {
        throwIfAborted(signal);
        hasRows = true;
      }
      // After this, the keyspace can contain rows of this restore: without a checkpoint, a retry would refuse them.
      await onReached(EMPTY_BYTES);
    }
    if (hasRows) await this.#record(target, 0);
    const revision = await writeRows(world, selection, target, {
      signal,
      flags: touched && RestoreFlag.onlyAbsent,
      skips: touched?.has,
      after,
      onBlock: this.#count,
      onReached,
    }).catch((error: unknown) => {
      if (!(error instanceof HoldfastError)) throw error;
      const detail = `${target.name} may have a part of the rows: ${error.detail ?? error.info.title}`;
      throw new HoldfastError(error.code, {
        detail,
        outcome: 'unknown',
        retryable: error.retryable,
        cause: error,
      });
    });
    await this.#recordWritten(selection, target, revision);
    await this.#checkpoint(selection.keyspace.id, EMPTY_BYTES, { into: target.id, isWritten: true });
    return revision;
  }

  /**
   * Lets migrations notice that rows are older than they expect. A restore in place does so before its first write, because it can be
   * interrupted, and again after its last one, because the doubts can have been resolved in between.
   *
   * @param written the revision of the last write of this attempt; 0: none
   */
  async #record(target: KeyspaceInfo, written: number): Promise<void> {
    // No statement changes the rows of a leaderless keyspace.
    if (target.replication !== 'raft' || (await this.#keepsMigratedState(target))) return;
    const { client, clock } = this.#world;
    const revision = written || revisionAt(clock.wallMs());
    await retrying(this.#world, this.#options.signal, (options) =>
      client.keyspaceAdmin.recordRestore(target, revision, options),
    );
  }

  /** Whether the rows come from the past of this very keyspace, and no migration has changed it since. */
  async #keepsMigratedState({ name, id, origin = id, restoredAt }: KeyspaceInfo): Promise<boolean> {
    const [world, source, { signal }] = [this.#world, this.#source, this.#options];
    if (name !== source?.name || source.id < origin || source.id > id) return false;
    if (await retrying(world, signal, () => isMigratedSince(world.client, name, this.#revision)))
      return false;
    if (await this.#hasSameIdentity()) return true;
    // A backup from before a recovery can have migrations and restores that the cluster has forgotten.
    return (
      source.restoredAt === restoredAt &&
      (await isOwnMarker(world, this.#chain[0].marker, signal)) &&
      !(await retrying(world, signal, () => mayHaveLostMigrations(world.client, name, source.governance)))
    );
  }

  async #hasSameIdentity(): Promise<boolean> {
    return this.#chain[0].identity === (await readIdentity(this.#world, this.#options.signal));
  }

  async #recordWritten(selection: BackedUpRows, target: KeyspaceInfo, written: number): Promise<void> {
    if (this.rows === 0 && written === 0) return;
    try {
      await this.#inheritRecords(selection, target.name, target);
      await this.#record(target, written);
    } catch (cause) {
      if (!(cause instanceof HoldfastError)) throw cause;
      const detail = `${target.name} has the rows, but the restore is not recorded (${cause.detail ?? cause.info.title}): resume it`;
      throw new HoldfastError(cause.code, { detail, outcome: 'unknown', cause });
    }
  }

  /** Fills a staging keyspace, which then gets the name in one step. @param target the keyspace that has the name */
  async #staged(
    selection: BackedUpRows,
    name: string,
    target: KeyspaceInfo | undefined,
    mode: RestoreMode,
    { indexes, schemas }: SystemRows,
    companion?: RestoredCompanion,
  ): Promise<number> {
    const world = this.#world;
    const keyspaces = world.client.keyspaceAdmin;
    const { signal, onCheckpoint } = this.#options;
    const source = selection.keyspace;
    const kept = mode === 'rollback' ? undefined : target;
    const { table: restored } = kept ?? source;
    const isProtected = target?.table?.isProtected === true;
    if (isProtected && restored === undefined) {
      const detail = `${name} is a table of DynamoDB with deletion protection, and the backup is not a table`;
      throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
    }
    const table = restored && (isProtected ? { ...restored, isProtected } : restored);
    // Once there is a staging keyspace, the restore can be resumed, if only by starting again.
    if (this.#from === undefined) await this.#checkpoint(source.id, EMPTY_BYTES);
    const temporary = stagingName('restore', name);
    const left = await keyspaces.describe(temporary, { signal });
    // Rows that were copied from the target may have changed since, so that phase begins with a new staging keyspace.
    const from =
      left?.state === 'active' && left.id === this.#from?.into && this.#from.isWritten !== true
        ? this.#from
        : undefined;
    const staging =
      (from && left) ??
      (await createStaging(
        world,
        temporary,
        'restore',
        { ...copySettings(kept ?? source), table, owner: (kept ?? source).owner },
        signal,
      ));
    if (from === undefined) this.#discardProgress();
    const into = staging.id;
    let isResumable = from !== undefined;
    try {
      const written = await writeRows(world, selection, staging, {
        signal,
        after: from && fromHex(from.key),
        onBlock: this.#count,
        onReached: async (key) => {
          await this.#checkpoint(source.id, key, { into });
          isResumable = onCheckpoint !== undefined;
        },
      });
      isResumable = false;
      await this.#checkpoint(source.id, EMPTY_BYTES, { into, isWritten: true });
      const keepsState = target !== undefined && (await this.#keepsMigratedState(target));
      const restoredAt = keepsState ? target.restoredAt : Math.max(staging.revision, written);
      if (restoredAt !== undefined) await keyspaces.recordRestore(staging, restoredAt, { signal });
      // A companion copies these in one pass with its own.
      if (companion === undefined) await this.#inheritRecords(selection, name, staging);
      const replacement =
        target?.replication === 'raft' && staging.replication === 'raft'
          ? new KeyspaceReplacement(world, selection, mode, { target, staging }, this.#options)
          : undefined;
      if (kept !== undefined && replacement !== undefined) {
        await replacement.copyAndSwitch();
      } else {
        const schema = schemas.find(({ keyspace }) => keyspace === source.id)?.definition?.text;
        if (staging.replication === 'raft')
          await buildIndexes(
            world,
            { id: into, name, schema },
            backedUpIndexes(indexes, source.id),
            this.#options,
          );
        // Otherwise a read from one replica could miss a row after the switch.
        else await mergeReplicas(world, into as KeyspaceId, signal);
        await restoreSchema(world, into, schema, signal);
        this.messages = await companion?.restoreInto(staging);
        await (replacement?.switch() ?? keyspaces.publish(staging, name, target?.id));
      }
      await this.#awaitName(name, into);
      // A migration can have begun since.
      if (keepsState)
        await this.#record({ ...target, id: into, origin: target.origin ?? target.id }, written);
      return Math.max(written, (await keyspaces.describe(name))?.revision ?? 0);
    } catch (error) {
      // If this fails too, the next restore into the keyspace removes it.
      if (!isResumable) await removeStaging(world, staging).catch(() => undefined);
      if (
        !(error instanceof HoldfastError) ||
        error.code !== 'HF_KEYSPACE_NOT_FOUND' ||
        error.outcome !== 'not_applied'
      )
        throw error;
      const detail = `the restore was aborted, because ${name} or ${temporary} was deleted meanwhile: try again`;
      throw new HoldfastError('HF_CONFLICT', { detail, retryable: false, cause: error });
    }
  }

  /** A write whose effect returns with the backup must not be applied again. A copy under another name gets no repetitions. */
  async #inheritRecords(selection: BackedUpRows, name: string, heir: KeyspaceInfo): Promise<void> {
    const { signal } = this.#options;
    const source = selection.keyspace;
    if (name !== source.name || heir.replication !== 'raft') return;
    const isSame = heir.id === source.id && (await this.#hasSameIdentity());
    if (!isSame)
      await InheritedRecords.copyFromBackup(this.#world, selection, new Map([[source.id, heir.id]]), signal);
  }

  /** Makes the client learn the new id of the name, so that its next operation does not go to the replaced keyspace. */
  async #awaitName(keyspace: string, keyspaceId: number): Promise<void> {
    const scan = { kind: OpKind.scan, keyspace, keyspaceId, key: EMPTY_BYTES, limit: 1, keysOnly: true };
    await this.#world.client.execute(scan).catch(() => undefined);
  }

  #system(): Promise<SystemRows> {
    return systemRowsAt(this.#world, this.#chain, this.#revision, this.#options.signal);
  }

  /** The keyspace whose rows are restored. Leaderless keyspaces have no history, so they get those of the last backup before the moment. */
  async #resolveSource(keyspace: KeyspaceRecord): Promise<KeyspaceRecord> {
    const { name, replication, replacedAt = 0 } = keyspace;
    const { id, revision } = findLastBackup(
      this.#chain.filter((one, i) => i === 0 || one.revision <= this.#revision),
    );
    if (replication === 'raft' || revision >= this.#revision) return keyspace;
    const { part, overwrite, rollback, signal, onWarning } = this.#options;
    const earlier = (await systemRowsAt(this.#world, this.#chain, revision, signal)).keyspaces;
    // A restore gives a keyspace a new id. One that was deleted and created again is another keyspace.
    const source = earlier.find((other) =>
      replacedAt <= revision
        ? other.id === keyspace.id
        : other.name === name && valueKind(other) === valueKind(keyspace),
    );
    if (source !== undefined && source.replication !== 'raft') {
      if (overwrite === true || rollback === true) {
        const detail = `the leaderless keyspace ${name} is saved only at the time of each backup, so writes from before ${formatMoment(this.#revision)} would be undone too. To return to the state of ${id}, name that backup and no time`;
        throw new HoldfastError('HF_UNSUPPORTED', { detail });
      }
      onWarning?.(`The leaderless keyspace ${name} gets only the rows that it had in ${id}.`);
      return source;
    }
    const detail = `the leaderless keyspace ${name} was created after ${id}, so no backup has its rows at that moment`;
    if (part !== undefined) throw new HoldfastError('HF_NOT_FOUND', { detail });
    onWarning?.(`A keyspace stays empty: ${detail}.`);
    return keyspace;
  }

  async #selection(keyspace: KeyspaceRecord, prefix: Uint8Array): Promise<BackedUpRows> {
    return {
      chain: this.#chain,
      revision: this.#revision,
      keyspace: await this.#resolveSource(keyspace),
      prefix,
      nowMs: this.#world.clock.wallMs(),
      keepsLeased: this.#options.part === undefined,
    };
  }

  #discardProgress(): void {
    if (this.#from !== undefined)
      this.#options.onWarning?.('The rows of the interrupted attempt cannot be reused, so it starts again.');
    [this.rows, this.bytes] = [0, 0];
  }

  readonly #count = ({ count, rows }: SelectedBlock): void => {
    this.rows += count;
    this.bytes += rows.length;
    this.#progress();
  };

  /** Repeated requests from before the backup get their original responses. */
  async #records(keyspaces: readonly number[], epoch: number): Promise<void> {
    const { signal } = this.#options;
    const nowMs = this.#world.clock.wallMs();
    const restored = new RestoredRecords(this.#world, keyspaces, epoch, signal);
    const use = (row: StreamedRow): Promise<void> | undefined =>
      hasExpired(row.value, nowMs) ? undefined : restored.add(row);
    await rowsAt(this.#world, this.#chain, undefined, this.#revision, use, signal);
    await restored.finish();
  }

  async #checkpoint(
    keyspace: number,
    key: Uint8Array,
    stage: Pick<RestoreCheckpoint, 'into' | 'isWritten' | 'since'> = {},
  ): Promise<void> {
    this.#progress();
    const { part, overwrite, rollback, apiKeys, backup, fromCluster, atMs, agoMs, before } = this.#options;
    const checkpoint: RestoreCheckpoint = {
      id: this.#id,
      cluster: this.#world.client.topology?.cluster ?? '',
      revision: this.#revision,
      backup: findLastBackup(this.#chain).id,
      keyspace,
      key: toHex(key),
      rows: this.rows,
      bytes: this.bytes,
      ...stage,
      ...(this.#targetId !== undefined && { target: this.#targetId }),
      asked: { part, overwrite, rollback, apiKeys, backup, fromCluster, atMs, agoMs, before },
    };
    this.#isResumable = this.#options.onCheckpoint !== undefined;
    await this.#options.onCheckpoint?.(JSON.parse(JSON.stringify(checkpoint)) as Json);
  }

  #progress(): void {
    const { rows, bytes } = this;
    const totalBytes =
      this.#chain.length === 1 && this.#options.part === undefined ? this.#chain[0].bytes : 0;
    this.#options.onProgress?.({ phase: 'writing', rows, bytes, totalBytes });
  }
}
