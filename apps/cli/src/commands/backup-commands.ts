import { appendEntries, type AuditEvent } from '@holdfast/audit';
import {
  type BackupInfo,
  type BackupWorld,
  type ChosenBackup,
  createBackup,
  deleteBackups,
  type Json,
  describeNeededKey,
  listBackups,
  formatMoment,
  type Progress as TaskProgress,
  removeBackups,
  restoreBackup,
  type TaskOptions,
  verifyBackup,
  type VerifyDepth,
} from '@holdfast/backup';
import { openRepository } from '@holdfast/backup/node';
import { HoldfastError } from '@holdfast/client';
import { formatField } from '@holdfast/io';
import { type Command, Option } from 'commander';
import { EXIT } from '../cluster-error.ts';
import { columns } from '../columns.ts';
import { auditOrigin, connectionOptions } from '../connection.ts';
import { formatAdvice } from '../format-advice.ts';
import { formatSize } from '../format-size.ts';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import { type BackupOptions, createPlace, withBackups, withPlace } from '../store/backup-place.ts';
import { SavedCheckpoint } from '../store/saved-checkpoint.ts';
import { UsageError } from '../usage-error.ts';
import { addBackupSchedule } from './backup-schedule-command.ts';
import { type KeepOptions, keepOptions, toKeepRules } from './keep-options.ts';
import { type Moment, moment } from '../moment.ts';

interface TaskFlags extends BackupOptions {
  readonly resume?: boolean;
}
interface CreateFlags extends TaskFlags, KeepOptions {
  readonly to: string;
  readonly incremental?: boolean;
}
interface VerifyFlags extends BackupOptions {
  readonly backup?: string;
  readonly fromCluster?: string;
  readonly depth: VerifyDepth;
}
interface RestoreFlags extends TaskFlags {
  readonly backup?: string;
  readonly fromCluster?: string;
  readonly at?: Moment;
  readonly keyspace?: string;
  readonly prefix?: string;
  readonly to?: string;
  readonly overwrite?: boolean;
  readonly rollback?: boolean;
  readonly apiKeys?: boolean;
}

const PLACE = 'a directory, or s3://bucket/prefix?endpoint=https://host&region=name';
const FROM_CLUSTER = 'choose among the backups of another cluster; `backup list` shows the identities';

const PROOF: Readonly<Record<VerifyDepth, string>> = {
  objects: 'every file is there, with its checksum',
  rows: 'every row is readable and in order',
  restored: 'every row was restored and is the same',
};

/** `backup`: creates, verifies and restores backups. */
export function addBackupCommands(program: Command, output: Output): void {
  const backups = program.command('backup').description('back up a cluster, and verify and restore backups');

  keepOptions(taskOptions(backups.command('create'), 'backup'))
    .requiredOption('--to <place>', PLACE)
    .option('--incremental', 'only what has changed since the last one')
    .description('copy the state of one moment, while writes continue')
    .action(({ to, ...flags }: CreateFlags) => {
      createPlace(to);
      return runTask('backup', to, flags, output, async (options, world) => {
        const backup = await createBackup(world, { ...options, incremental: flags.incremental });
        if (flags.json === true) output.json(backup);
        else output.line(backup.id);
        output.note(
          `${describeKind(backup)}, ${backup.rows.toLocaleString('en')} records, ${formatSize(backup.storedBytes)}`,
        );
        const rules = toKeepRules(flags);
        if (rules === undefined) return;
        const { removed } = await removeBackups(world, backup, rules, options);
        for (const id of removed) output.note(`${id} deleted`);
      });
    });

  placeOptions(backups.command('verify'))
    .option('--backup <id>', 'default: the newest of this cluster')
    .option('--from-cluster <identity>', FROM_CLUSTER)
    .addOption(
      new Option(
        '--depth <depth>',
        'objects: checksums; rows: also read all; restored: also restore and compare',
      )
        .choices(Object.keys(PROOF))
        .default('rows'),
    )
    .description('verify a backup; exits with 1 and names damaged objects')
    .action((place: string, { backup, fromCluster, depth, ...flags }: VerifyFlags) =>
      withBackups(place, flags, async (world) => {
        using progress = new Progress(output, 'verify', 0, 'rows');
        const onProgress = ({ rows }: TaskProgress): void => progress.update(0, rows);
        const verified = await verifyBackup(world, {
          backup,
          fromCluster,
          depth,
          onProgress,
          onWarning: warnings(output),
        });
        const { problems } = verified;
        if (problems.length > 0) process.exitCode = EXIT.refused;
        if (flags.json === true) return output.json(verified);
        if (problems.length === 0) output.line(`${verified.backup.id} is sound: ${PROOF[depth]}`);
        for (const { object, problem } of problems)
          output.line(`${formatField(object)}\t${formatField(problem)}`);
      }),
    );

  placeOptions(backups.command('list'))
    .description('the backups of a place, the oldest first; needs no cluster')
    .action(async (place: string, flags: BackupOptions) => {
      const {
        backups: found,
        damaged,
        keys,
      } = await withPlace(place, (objects) => listBackups(openRepository(objects)));
      if (damaged.length > 0) process.exitCode = EXIT.refused;
      for (const { message } of damaged) output.note(message);
      const isShared = new Set(keys.map(({ identity }) => identity)).size > 1;
      for (const key of keys)
        output.note(`${describeNeededKey(key)}${isShared ? ` of cluster ${key.identity}` : ''}`);
      if (flags.json === true) return output.json(found);
      const hasKeys = found.some(({ encrypted }) => encrypted);
      const rows = found.map((backup) => [
        backup.id,
        new Date(backup.createdAtMs).toISOString(),
        backup.after === 0 ? 'everything' : 'increment',
        backup.rows,
        formatSize(backup.storedBytes),
        backup.identity,
        ...(hasKeys ? [backup.keyId ?? 'none'] : []),
      ]);
      output.line(
        columns(['id', 'made', 'what', 'records', 'size', 'cluster', ...(hasKeys ? ['key'] : [])], rows),
      );
    });

  backups
    .command('delete')
    .argument('<place>', PLACE)
    .argument('<ids...>', 'the backups to delete; name every increment that builds on them too')
    .description('delete backups by name, also damaged ones and those of other clusters; needs no cluster')
    .action((place: string, ids: readonly string[]) =>
      withPlace(place, async (objects) => {
        const { removed } = await deleteBackups(openRepository(objects), ids, {
          onWarning: warnings(output),
        });
        for (const id of removed) output.line(`${id} deleted`);
      }),
    );

  taskOptions(backups.command('restore').argument('<place>', PLACE), 'restore')
    .option('--backup <id>', 'default: the newest of this cluster')
    .option('--from-cluster <identity>', FROM_CLUSTER)
    .option('--at <time>', 'as it was at this moment, for example 2026-12-24T18:00:00Z or "2m ago"', moment)
    .option('--keyspace <name>', 'only this one, into a cluster in use; default: everything, into a new one')
    .option('--prefix <prefix>', 'only keys that begin with this')
    .option('--to <name>', 'keyspace to restore into; made when there is none')
    .option('--overwrite', 'replace rows with the same keys, and keep the others')
    .option('--rollback', 'return to the state of the backup: also remove rows that were written later')
    .option(
      '--api-keys',
      'API keys, DynamoDB credentials and webhooks too; those that were revoked since work again',
    )
    .description('write a backup, or a part of it, into a cluster')
    .action((place: string, flags: RestoreFlags) => {
      const { keyspace, prefix, to, backup, at, overwrite, rollback, apiKeys } = flags;
      if (keyspace === undefined && (prefix ?? to) !== undefined) {
        throw new UsageError('--prefix and --to need --keyspace');
      }
      if (keyspace !== undefined && apiKeys === true) {
        throw new UsageError('--api-keys is for a restore of everything, without --keyspace');
      }
      const part = keyspace === undefined ? undefined : { keyspace, prefix, to };
      return runTask('restore', place, flags, output, async (options, world) => {
        const restored = await restoreBackup(world, {
          ...options,
          ...toBackupChoice(flags, world, output),
          backup,
          ...at,
          part,
          overwrite,
          rollback,
          apiKeys,
        });
        if (flags.json === true) output.json(restored);
        else {
          output.line(`${restored.rows} rows restored`);
          for (const item of restored.attention) output.line(`\n${formatAdvice(item)}`);
        }
      });
    });
  addBackupSchedule(backups, output);
}

function placeOptions(command: Command): Command {
  return keyOption(connectionOptions(command.argument('<place>', PLACE)));
}

function taskOptions(command: Command, what: string): Command {
  return keyOption(connectionOptions(command)).option(
    '--resume',
    `go on with the ${what} that was interrupted`,
  );
}

function keyOption(command: Command): Command {
  return command.option(
    '--key-file <file>',
    'encrypts and opens backups: 64 hexadecimal digits; further lines have old keys',
  );
}

function warnings(output: Output): (warning: string) => void {
  return (warning) => output.note(`warning: ${warning}`);
}

/** Says and records which backup is used before anything is written. */
function toBackupChoice(
  { fromCluster, keyspace, to, prefix, overwrite = false, rollback = false, apiKeys = false }: RestoreFlags,
  world: BackupWorld,
  output: Output,
): { readonly fromCluster: string | undefined; readonly onChosen: (chosen: ChosenBackup) => Promise<void> } {
  return {
    fromCluster,
    onChosen: ({ backup, revision }) => {
      output.note(`using backup ${backup.id} of cluster ${backup.identity}, as of ${formatMoment(revision)}`);
      return recordTask(world, {
        action: 'backup.restore',
        resource: backup.id,
        keyspace: to ?? keyspace,
        details: {
          cluster: backup.identity,
          revision,
          from_keyspace: keyspace,
          has_prefix: prefix !== undefined,
          overwrite,
          rollback,
          api_keys: apiKeys,
        },
      });
    },
  };
}

/** Longest wait for the audit record of a task, in milliseconds. It outlasts an election. */
const AUDIT_MS_MAX = 30_000;

/** The place is left out, because its address can have credentials. */
async function recordTask({ client }: BackupWorld, event: Omit<AuditEvent, 'outcome'>): Promise<void> {
  await appendEntries(client, [{ ...auditOrigin(), ...event, outcome: 'requested' }], {
    deadlineMs: AUDIT_MS_MAX,
  });
}

/** Runs a task that can be interrupted. Its progress is stored with the backups until it has ended. */
function runTask(
  what: 'backup' | 'restore',
  place: string,
  flags: TaskFlags & Pick<RestoreFlags, 'keyspace' | 'to'>,
  output: Output,
  work: (options: TaskOptions, world: BackupWorld) => Promise<void>,
): Promise<void> {
  return withBackups(place, flags, async (world) => {
    // A backup reads all data without changing a record. A restore is recorded once its backup is chosen.
    if (what === 'backup') await recordTask(world, { action: 'backup.create' });
    const saved = new SavedCheckpoint(world, what, flags.to ?? flags.keyspace);
    const abort = new AbortController();
    const { signal } = abort;
    const interrupt = (): void => abort.abort();
    const onWarning = warnings(output);
    // The sections of a backup report concurrently, and an older checkpoint must not replace a newer one.
    let saving = Promise.resolve();
    let hasFailed = false;
    // A restore must work from storage that cannot be written.
    const onFailure = (error: Error): void => {
      if (!hasFailed && !signal.aborted)
        onWarning(`The progress of this ${what} is not saved: ${error.message}`);
      hasFailed = true;
    };
    const onCheckpoint = (reached: Json): Promise<void> =>
      (saving = saving.then(() => saved.write(reached, signal)).catch(onFailure));
    // A task that ends in order releases its lock.
    process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
    try {
      const checkpoint = flags.resume === true ? await saved.read(signal) : undefined;
      using progress = new Progress(output, what, 0, 'rows');
      const onProgress = ({ rows }: TaskProgress): void => progress.update(0, rows);
      await work({ checkpoint, signal, onProgress, onWarning, onCheckpoint }, world);
      await saved.remove(signal).catch(onFailure);
    } catch (error) {
      const code = error instanceof HoldfastError && !error.retryable ? error.code : undefined;
      // After a conflict, the checkpoint can be that of a later task.
      if (saved.isStored && code !== 'HF_CONFLICT' && code !== 'HF_BAD_REQUEST')
        output.note(`the ${what} can go on with --resume`);
      throw error;
    } finally {
      process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
    }
  });
}

function describeKind({ after, base }: BackupInfo): string {
  return after === 0 ? 'everything' : `changes since ${base ?? ''}`;
}
