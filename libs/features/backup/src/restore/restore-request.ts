/** What a restore is asked to do, and the checks that refuse a request before anything is written. */
import type { KeyspaceRecord } from '@holdfast/catalog';
import type { KeyspaceInfo } from '@holdfast/client';
import { HoldfastError } from '@holdfast/wire';
import type { BackupChoice } from '../repository/use-backup.ts';
import type { BackupWorld } from '../task.ts';
import { valueKind } from './write-rows.ts';

export interface RestoreBackupOptions extends BackupChoice {
  /**
   * Restore the state at this time, in milliseconds since 1970. Needs increments or the log. Default: the time of
   * the backup; for everything, unless a backup is named, the end of the log.
   */
  readonly atMs?: number | undefined;
  /** Instead of `atMs`: so many milliseconds before the present time of the cluster. */
  readonly agoMs?: number | undefined;
  /** Instead of `atMs`, the state just before the change with this revision, which a version of any key that it has changed shows. */
  readonly before?: number | undefined;
  /** The `asOf` of a dry run. It takes precedence over the three options above. */
  readonly revision?: number | undefined;
  /** Check the restore, also against the schema and the unique indexes, and return its `changes` and `effects` without writing a row. */
  readonly dryRun?: boolean | undefined;
  /** Restore a part into a cluster in use. Default: everything, into a new cluster. */
  readonly part?: RestoredPart | undefined;
  /** For a part: write even if there are rows already. Rows with the same keys are replaced, and others stay. */
  readonly overwrite?: boolean | undefined;
  /**
   * For a part: return to the state of the backup, which also removes the rows that were written later. Without a prefix, the
   * keyspace gets the settings, the indexes and the schema of the backup too.
   */
  readonly rollback?: boolean | undefined;
  /** For everything: restore API keys, DynamoDB credentials and webhooks too. What was revoked after the backup becomes valid again. */
  readonly apiKeys?: boolean | undefined;
}

/**
 * What a restore does with rows that the keyspace has under the prefix. `add`: there must be none. `overwrite`: those with keys of
 * the backup are replaced. `rollback`: all are replaced or removed.
 */
export type RestoreMode = 'add' | 'overwrite' | 'rollback';

export interface RestoredPart {
  readonly keyspace: string;
  /** Only keys with this prefix. */
  readonly prefix?: string | undefined;
  /** The target keyspace, which is created if it does not exist. Default: the original one. */
  readonly to?: string | undefined;
}

/** The options that a resumed restore must repeat, and those that it may omit, with their names in an error. */
const WHAT = { part: 'keyspace', overwrite: 'overwrite', rollback: 'rollback', apiKeys: 'API keys' } as const;
const WHEN = {
  backup: 'backup',
  fromCluster: 'cluster',
  atMs: 'time',
  agoMs: 'time ago',
  before: 'before',
} as const;

/** The progress of a restore: all keyspaces with smaller ids, and all rows up to a key. */
export interface RestoreCheckpoint {
  /** Random, and the same in all attempts. */
  readonly id: string;
  /** The cluster that has these rows. */
  readonly cluster: string;
  readonly revision: number;
  readonly backup: string;
  readonly keyspace: number;
  readonly key: string;
  /** The rows up to `key`, and their size. */
  readonly rows: number;
  readonly bytes: number;
  /** All rows of the backup are written. */
  readonly isWritten?: boolean;
  /** Of a part: the id of the keyspace that has the written rows, the target or a staging keyspace. */
  readonly into?: number;
  /** Of a restore into a strong keyspace in use: see {@link TouchedKeys.since}. */
  readonly since?: number | undefined;
  /** Of a part: the id of the keyspace that had the name of the target at first; 0: there was none. */
  readonly target?: number;
  /** The options that determine what is restored. */
  readonly asked: Pick<RestoreBackupOptions, keyof typeof WHAT | keyof typeof WHEN>;
}

export function checkMode({ part, overwrite, rollback, before, atMs, agoMs }: RestoreBackupOptions): void {
  if (before !== undefined && (atMs ?? agoMs) !== undefined) {
    const detail = 'a time and the revision of a change both name the moment: choose one';
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  if (overwrite === true && rollback === true) {
    const detail = 'overwriting keeps later rows and a rollback removes them: choose one';
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  if ((overwrite === true || rollback === true) && part === undefined) {
    const detail =
      'overwriting and a rollback need a keyspace: everything is restored only into an empty cluster';
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
}

/** What an interrupted restore wrote is completed: rows of another one must not follow. */
export function checkContinuation(
  { client }: Pick<BackupWorld, 'client'>,
  given: RestoreBackupOptions,
  { cluster, asked, backup }: RestoreCheckpoint,
): void {
  if (cluster !== client.topology?.cluster) {
    const detail = 'the interrupted restore was into another cluster: begin without its checkpoint';
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  const earlier = { ...asked, backup: asked.backup ?? backup };
  const show = (value: unknown): string =>
    value === undefined || value === false ? 'none' : JSON.stringify(value);
  const differences = (Object.entries({ ...WHAT, ...WHEN }) as [keyof typeof asked, string][])
    .filter(([option]) => option in WHAT || given[option] !== undefined)
    .filter(([option]) => show(given[option]) !== show(earlier[option]))
    .map(([option, name]) => {
      const { atMs } = earlier;
      return `${name}: ${option === 'atMs' && atMs !== undefined ? new Date(atMs).toISOString() : show(earlier[option])}`;
    });
  if (differences.length > 0) {
    const detail = `the interrupted restore had other options (${differences.join(', ')}): repeat them, or begin a new restore`;
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
}

/** @throws HoldfastError when the rows of `source` cannot be restored into `target` in this way */
export function checkTarget(
  source: KeyspaceRecord,
  target: KeyspaceInfo,
  mode: RestoreMode,
  prefix: string,
): void {
  const { name } = target;
  if (valueKind(target) !== valueKind(source)) {
    const detail = `the values of ${name} are ${valueKind(target)}, those of the backup are ${valueKind(source)}`;
    throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
  }
  const isStrong = target.replication === 'raft';
  if (mode === 'add' && !isStrong) {
    const detail = `${name} is leaderless, so a restored row would replace a concurrent write: overwrite its rows, or restore into a new keyspace`;
    throw new HoldfastError('HF_UNSUPPORTED', { detail });
  }
  if (mode !== 'rollback') return;
  if (prefix === '' && isStrong !== (source.replication === 'raft')) {
    const detail = `a rollback cannot change ${name} from a strong to a leaderless keyspace, or back`;
    throw new HoldfastError('HF_CONFLICT', { detail, retryable: false });
  }
  if (prefix !== '' && !isStrong) {
    const detail = 'a leaderless keyspace is rolled back as a whole: omit the prefix, or overwrite its rows';
    throw new HoldfastError('HF_UNSUPPORTED', { detail });
  }
}
