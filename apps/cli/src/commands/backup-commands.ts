import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { join } from 'node:path';
import {
  type BackupInfo,
  createBackup,
  type Json,
  type Progress as TaskProgress,
  removeBackups,
  restoreBackup,
  type TaskOptions,
  verifyBackup,
  type VerifyDepth,
} from '@holdfast/backup';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { EXIT } from '../cluster-error.ts';
import { columns } from '../columns.ts';
import { connectionOptions } from '../connection.ts';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import { type BackupOptions, backupsOf, withBackups } from '../store/backup-place.ts';
import { UsageError } from '../usage-error.ts';
import { addBackupSchedule } from './backup-schedule-command.ts';
import { type KeepOptions, keepOptions, keepRulesOf } from './keep-options.ts';

interface TaskFlags extends BackupOptions {
  readonly resume?: boolean;
}
interface CreateFlags extends TaskFlags, KeepOptions {
  readonly to: string;
  readonly incremental?: boolean;
}
interface VerifyFlags extends BackupOptions {
  readonly backup?: string;
  readonly depth: VerifyDepth;
}
interface RestoreFlags extends TaskFlags {
  readonly backup?: string;
  readonly at?: number;
  readonly keyspace?: string;
  readonly prefix?: string;
  readonly to?: string;
  readonly overwrite?: boolean;
  readonly rollback?: boolean;
  readonly apiKeys?: boolean;
}

const PROOF: Readonly<Record<VerifyDepth, string>> = {
  objects: 'every file is there, with its checksum',
  rows: 'every row is readable and in order',
  restored: 'every row was restored and is the same',
};

/** `backup`: creates, verifies and restores backups. */
export function addBackupCommands(program: Command, output: Output): void {
  const backups = program.command('backup').description('back up a cluster, and verify and restore backups');

  keepOptions(taskOptions(backups.command('create'), 'backup'))
    .requiredOption('--to <directory>', 'where backups lie; made when it is missing')
    .option('--incremental', 'only what has changed since the last one')
    .description('copy the state of one moment, while writes continue')
    .action(({ to, ...flags }: CreateFlags) => {
      mkdirSync(to, { recursive: true });
      // Other processes of the machine have priority.
      setPriority(constants.priority.PRIORITY_BELOW_NORMAL);
      return runTask('backup', to, flags, output, async (options, world) => {
        const backup = await createBackup(world, { ...options, incremental: flags.incremental });
        const rules = keepRulesOf(flags);
        const { removed } =
          rules === undefined
            ? { removed: [] }
            : await removeBackups(world, backup.cluster, rules, options.signal);
        if (flags.json === true) output.json(backup);
        else output.line(backup.id);
        output.note(
          `${kindOf(backup)}, ${backup.rows.toLocaleString('en')} rows, ${sizeOf(backup.storedBytes)}`,
        );
        for (const id of removed) output.note(`${id} deleted`);
      });
    });

  placeOptions(backups.command('verify'))
    .option('--backup <id>', 'default: the newest')
    .addOption(
      new Option(
        '--depth <depth>',
        'objects: checksums; rows: also read all; restored: also restore and compare',
      )
        .choices(Object.keys(PROOF))
        .default('rows'),
    )
    .description('verify a backup; exits with 1 and names damaged objects')
    .action((directory: string, { backup, depth, ...flags }: VerifyFlags) =>
      withBackups(directory, flags, async (world) => {
        using progress = new Progress(output, 'verify', 0, 'rows');
        const onProgress = ({ rows }: TaskProgress): void => progress.update(0, rows);
        const verified = await verifyBackup(world, { backup, depth, onProgress });
        const { problems } = verified;
        if (problems.length > 0) process.exitCode = EXIT.refused;
        if (flags.json === true) return output.json(verified);
        if (problems.length === 0) output.line(`${verified.backup.id} is sound: ${PROOF[depth]}`);
        for (const { object, problem } of problems) output.line(`${object}\t${problem}`);
      }),
    );

  placeOptions(backups.command('list'))
    .description('the backups of a directory, the oldest first; needs no cluster')
    .action(async (directory: string, flags: BackupOptions) => {
      const { backups: found, damaged } = await backupsOf(directory);
      if (damaged.length > 0) process.exitCode = EXIT.refused;
      for (const { message } of damaged) output.note(message);
      if (flags.json === true) return output.json(found);
      const rows = found.map((backup) => [
        backup.id,
        new Date(backup.createdAtMs).toISOString(),
        backup.after === 0 ? 'everything' : 'increment',
        backup.rows,
        sizeOf(backup.storedBytes),
      ]);
      output.line(columns(['id', 'made', 'what', 'rows', 'size'], rows));
    });

  taskOptions(backups.command('restore').argument('<directory>', 'where the backups lie'), 'restore')
    .option('--backup <id>', 'default: the newest')
    .option('--at <time>', 'as it was at this moment, for example 2026-12-24T18:00:00Z', moment)
    .option('--keyspace <name>', 'only this one, into a cluster in use; default: everything, into a new one')
    .option('--prefix <prefix>', 'only keys that begin with this')
    .option('--to <name>', 'keyspace to restore into; made when there is none')
    .option('--overwrite', 'replace rows with the same keys, and keep the others')
    .option('--rollback', 'return to the state of the backup: also remove rows that were written later')
    .option('--api-keys', 'API keys too; those that were revoked since work again')
    .description('write a backup, or a part of it, into a cluster')
    .action((directory: string, flags: RestoreFlags) => {
      const { keyspace, prefix, to, backup, at: atMs, overwrite, rollback, apiKeys } = flags;
      if (keyspace === undefined && (prefix ?? to) !== undefined) {
        throw new UsageError('--prefix and --to need --keyspace');
      }
      const part = keyspace === undefined ? undefined : { keyspace, prefix, to };
      return runTask('restore', directory, flags, output, async (options, world) => {
        const restored = await restoreBackup(world, {
          ...options,
          backup,
          atMs,
          part,
          overwrite,
          rollback,
          apiKeys,
        });
        if (flags.json === true) output.json(restored);
        else output.line(`${restored.rows} rows restored`);
      });
    });
  addBackupSchedule(backups, output);
}

function placeOptions(command: Command): Command {
  return keyOption(connectionOptions(command.argument('<directory>', 'where the backups lie')));
}

function taskOptions(command: Command, what: string): Command {
  return keyOption(connectionOptions(command)).option(
    '--resume',
    `go on with the ${what} that was interrupted`,
  );
}

function keyOption(command: Command): Command {
  return command.option('--key-file <file>', 'encrypts and opens backups: 64 hexadecimal digits');
}

/** Runs a task that can be interrupted. Its progress is stored in the directory until it has ended. */
async function runTask(
  what: 'backup' | 'restore',
  directory: string,
  flags: TaskFlags,
  output: Output,
  work: (options: TaskOptions, world: Parameters<typeof createBackup>[0]) => Promise<void>,
): Promise<void> {
  const file = join(directory, `unfinished-${what}.json`);
  if (flags.resume === true && !existsSync(file))
    throw new UsageError(`${directory}: no ${what} was interrupted`);
  const checkpoint = flags.resume === true ? (JSON.parse(readFileSync(file, 'utf8')) as Json) : undefined;
  // An older file may be of another task.
  let isStored = flags.resume === true;
  const abort = new AbortController();
  const interrupt = (): void => abort.abort();
  process.once('SIGINT', interrupt);
  try {
    await withBackups(directory, flags, async (world) => {
      using progress = new Progress(output, what, 0, 'rows');
      await work(
        {
          checkpoint,
          signal: abort.signal,
          onProgress: ({ rows }) => progress.update(0, rows),
          onCheckpoint: (reached) => {
            writeFileSync(`${file}.tmp`, JSON.stringify(reached), { flush: true });
            renameSync(`${file}.tmp`, file);
            isStored = true;
          },
        },
        world,
      );
    });
    rmSync(file, { force: true });
  } catch (error) {
    if (isStored) output.note(`the ${what} can go on with --resume`);
    throw error;
  } finally {
    process.off('SIGINT', interrupt);
  }
}

function kindOf({ after, base }: BackupInfo): string {
  return after === 0 ? 'everything' : `changes since ${base ?? ''}`;
}

function sizeOf(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}

function moment(text: string): number {
  const ms = Date.parse(text);
  if (Number.isNaN(ms)) throw new InvalidArgumentError('a time like 2026-12-24T18:00:00Z.');
  return ms;
}
