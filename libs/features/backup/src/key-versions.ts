import { decodeKeyspaceRecord, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { decodeUtf8, keySuccessor, utf8 } from '@holdfast/io';
import { hasCode, HoldfastError, OpKind } from '@holdfast/wire';
import { execute } from './cluster/retry.ts';
import { formatMoment } from './format/moment.ts';
import { iterateBlocks, VersionStream } from './format/row-stream.ts';
import { readStoredValue } from './format/stored-value.ts';
import { systemRowsAt } from './format/system-rows.ts';
import { awaitLog, LOG_LAG_MS_MAX } from './log/await-log.ts';
import { readIdleTime } from './log/idle-log.ts';
import { type OpenBackup, useBackup } from './repository/use-backup.ts';
import type { BackupWorld, TaskOptions } from './task.ts';

/** How often one search for the versions of a key reads a complete backup with its log. */
const BACKUPS_READ_MAX = 8;
const EXCERPT_CHARS = 100;

export interface KeyVersion {
  readonly revision: number;
  /** RFC 3339. */
  readonly time: string;
  /**
   * An expiry is a deletion too, and so is that of the keyspace. `restore`: a restore has replaced the keyspace, with or without the key. `lost`: a recovery of the
   * cluster has undone the change before it.
   */
  readonly change: 'put' | 'delete' | 'restore' | 'lost';
  /** The beginning of the value, if that is text. */
  readonly excerpt?: string | undefined;
}

export interface KeyVersionsOptions extends Pick<TaskOptions, 'signal' | 'onWarning'> {
  readonly keyspace: string;
  readonly key: string;
  readonly limit: number;
}

/**
 * The versions of a key that the backups and the log have, the latest first.
 *
 * @throws HoldfastError `HF_NOT_FOUND` if they have none, or lack the latest change; `HF_UNSUPPORTED` for a
 * leaderless keyspace; DamagedObjectError
 */
export async function listKeyVersions(
  world: BackupWorld,
  options: KeyVersionsOptions,
): Promise<readonly KeyVersion[]> {
  const { keyspace, key, signal } = options;
  const get = { kind: OpKind.getRevision, keyspace, key: utf8(key) };
  const present = await execute(world, get, signal).catch((cause: unknown) => {
    if (!hasCode(cause, 'HF_KEYSPACE_NOT_FOUND')) throw cause;
    const detail = `there is no keyspace ${keyspace}. If the keyspace was deleted, restore it with --before and the revision from: holdfast audit --action keyspace.delete --keyspace ${keyspace} --json`;
    throw new HoldfastError('HF_NOT_FOUND', { detail, cause });
  });
  for (let hasWaited = false; ; hasWaited = true) {
    const { versions, hasValue, hasLog } = await search(world, options);
    const latest = versions.at(0);
    const isCurrent = present.found
      ? (latest?.revision ?? 0) >= present.revision
      : latest !== undefined && !hasValue;
    if (isCurrent) return versions;
    if (hasLog && !hasWaited) {
      // Even an unknown key can have been written and deleted after the end of the log.
      const scan = { ...get, kind: OpKind.scan, endKey: keySuccessor(get.key), keysOnly: true, pinned: true };
      await awaitLog(world, (await execute(world, scan, signal)).revision, LOG_LAG_MS_MAX, signal);
      continue;
    }
    const subject = `${JSON.stringify(key)} in ${keyspace}`;
    const missing =
      present.found || latest !== undefined
        ? `the backups and the log do not have the latest change of ${subject}: check that the log backup runs`
        : `neither the cluster nor its backups have ${subject}: check the key`;
    const detail = hasLog
      ? missing
      : 'the backups have only single moments, because the log backup is off: restore one of those';
    throw new HoldfastError('HF_NOT_FOUND', { detail });
  }
}

/** `hasValue` is that of the latest version. */
async function search(
  world: BackupWorld,
  options: KeyVersionsOptions,
): Promise<{
  readonly versions: readonly KeyVersion[];
  readonly hasValue: boolean;
  readonly hasLog: boolean;
}> {
  const { keyspace, key, limit, signal, onWarning } = options;
  const found = new Map<number, KeyVersion>();
  const withValue = new Set<number>();
  // The log of an idle cluster can be without segments.
  let hasLog = (await readIdleTime(world, signal)) !== undefined;
  /**
   * What was read last: from which revision on, whether the keyspace was deleted at that one, and the revision of the key in its
   * complete backup; 0: it has no value.
   */
  let later:
    | {
        readonly from: number;
        readonly isDeleted: boolean;
        readonly identity: string;
        readonly revision: number;
      }
    | undefined;
  const add = (revision: number, change: KeyVersion['change'], value?: Uint8Array): void => {
    if (countSince(revision) >= limit) return;
    const excerpt = value && decodeUtf8(value)?.slice(0, EXCERPT_CHARS).toWellFormed();
    found.set(revision, { revision, time: formatMoment(revision), change, excerpt });
    if (value !== undefined) withValue.add(revision);
  };
  const read = async (open: OpenBackup): Promise<void> => {
    const [backup] = open.chain;
    hasLog ||= open.chain.at(-1)?.id !== open.backup.id;
    const { keyspaces } = await systemRowsAt(world, open.chain, open.revision, signal);
    const record = keyspaces.find(({ name }) => name === keyspace);
    const isStrong = record?.replication === 'raft';
    if (record !== undefined && !isStrong && later === undefined)
      throw new HoldfastError('HF_UNSUPPORTED', { detail: 'a leaderless keyspace has no history' });
    const replacedAt = (isStrong && record.replacedAt) || 0;
    if (replacedAt > backup.revision) add(replacedAt, 'restore');
    let [last, first] = [undefined as number | undefined, 0];
    for await (const { revision, value } of isStrong
      ? readVersions(world, open, record.id, key, signal)
      : []) {
      last ??= value === undefined ? 0 : revision;
      if (revision <= backup.revision && value !== undefined) first ||= revision;
      // Earlier versions are those of the staging keyspace, which no client has seen.
      if (revision <= replacedAt) {
        add(replacedAt, 'restore', value);
        break;
      }
      add(revision, value === undefined ? 'delete' : 'put', value);
    }
    if (later?.isDeleted === true && (last ?? 0) > 0) add(later.from, 'delete');
    // A recovery gives the cluster another identity.
    if (later !== undefined && later.identity !== backup.identity) {
      const isLost = later.revision <= open.revision && later.revision !== (last ?? 0);
      if (isLost) add(open.revision + 1, 'lost');
    }
    const deletedAt = await findDeletion(world, open, keyspace, signal);
    const from = Math.max(backup.revision, replacedAt, deletedAt);
    later = { from, isDeleted: from === deletedAt, identity: backup.identity, revision: first };
  };
  const countSince = (revision: number): number => [...found.keys()].filter((one) => one > revision).length;
  for (let backups = 0; backups < BACKUPS_READ_MAX; backups++) {
    const revision = later && later.from - 1;
    if (revision !== undefined && countSince(revision) >= limit) break;
    const wanted = { revision, orEarlier: true, followsLog: true, includesEarlier: true, signal, onWarning };
    try {
      await useBackup(world, wanted, read);
    } catch (error) {
      if (!hasCode(error, 'HF_NOT_FOUND') || backups === 0) throw error;
      break;
    }
  }
  const versions = [...found.values()].sort((a, b) => b.revision - a.revision).slice(0, limit);
  return { versions, hasValue: withValue.has(versions.at(0)?.revision ?? 0), hasLog };
}

/** The revision at which a keyspace with this name was last deleted, and not replaced by a restore; 0 if the backup has none. */
async function findDeletion(
  world: BackupWorld,
  open: OpenBackup,
  name: string,
  signal: TaskOptions['signal'],
): Promise<number> {
  let deletedAt = 0;
  for await (const { revision, value } of readVersions(
    world,
    open,
    SYSTEM_KEYSPACE_ID,
    `keyspace/${name}`,
    signal,
  )) {
    const record = value && decodeKeyspaceRecord(value);
    if (record?.state === 'active' && deletedAt > 0) return deletedAt;
    deletedAt = record?.state === 'active' || record?.successor !== undefined ? 0 : revision;
  }
  return 0;
}

/** The versions of a key up to the revision of a backup, the latest first. A value is valid until the next one. */
async function* readVersions(
  world: BackupWorld,
  { chain, revision }: OpenBackup,
  keyspace: number,
  name: string,
  signal: TaskOptions['signal'],
): AsyncGenerator<{ readonly revision: number; readonly value: Uint8Array | undefined }> {
  const key = utf8(name);
  let below = revision + 1;
  for (const manifest of chain.toReversed()) {
    const rows = new VersionStream(iterateBlocks(world, manifest, keyspace, signal));
    try {
      await rows.next();
      for (let row = await rows.seek(key); row !== undefined; row = await rows.seek(key)) {
        if (row.revision < below) {
          below = row.revision;
          yield { revision: below, value: row.isValue ? readStoredValue(row.value).value : undefined };
        }
        await rows.next();
      }
    } finally {
      rows.close();
    }
  }
}
