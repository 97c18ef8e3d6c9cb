/** Backups and restores that the command runs itself, with a connection to the data nodes. */
import { appendEntries, type AuditEvent } from '@holdfast/audit';
import type { BackupWorld, Json, Progress as TaskProgress, TaskOptions } from '@holdfast/backup';
import { HoldfastError } from '@holdfast/client';
import type { Command } from 'commander';
import { auditOrigin } from '../connection.ts';
import { catchInterruption } from '../interruption.ts';
import type { Output } from '../output.ts';
import { Progress } from '../progress.ts';
import { type BackupOptions, withBackups } from './backup-place.ts';
import { SavedCheckpoint } from './saved-checkpoint.ts';

export interface TaskFlags extends BackupOptions {
  readonly resume?: boolean;
}

export const PLACE = 'a directory, or s3://bucket/prefix?endpoint=https://host&region=name';

export function keyOption(command: Command): Command {
  return command.option(
    '--key-file <file>',
    'encrypts and opens backups: 64 hexadecimal digits; further lines have old keys',
  );
}

export function warnings(output: Output): (warning: string) => void {
  return (warning) => output.note(`warning: ${warning}`);
}

/** Longest wait for the audit record of a task, in milliseconds. It outlasts an election. */
const AUDIT_MS_MAX = 30_000;

/** The place is left out, because its address can have credentials. */
export async function recordTask({ client }: BackupWorld, event: Omit<AuditEvent, 'outcome'>): Promise<void> {
  await appendEntries(client, [{ ...auditOrigin(), ...event, outcome: 'requested' }], {
    deadlineMs: AUDIT_MS_MAX,
  });
}

/** Runs a task that can be interrupted. Its progress is stored with the backups until it has ended. */
export function runTask<T>(
  what: 'backup' | 'restore',
  place: string,
  flags: TaskFlags & { readonly keyspace?: string; readonly to?: string },
  output: Output,
  work: (options: TaskOptions, world: BackupWorld) => Promise<T>,
): Promise<T> {
  return withBackups(place, flags, async (world) => {
    // A backup reads all data without changing a record. A restore is recorded once its backup is chosen.
    if (what === 'backup') await recordTask(world, { action: 'backup.create' });
    const saved = new SavedCheckpoint(world, what, flags.to ?? flags.keyspace);
    // A task that ends in order releases its lock.
    using interruption = catchInterruption();
    const { signal } = interruption;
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
    try {
      const checkpoint = flags.resume === true ? await saved.read(signal) : undefined;
      using progress = new Progress(output, what, 0, 'rows');
      const onProgress = ({ rows }: TaskProgress): void => progress.update(0, rows);
      const result = await work({ checkpoint, signal, onProgress, onWarning, onCheckpoint }, world);
      await saved.remove(signal).catch(onFailure);
      return result;
    } catch (error) {
      const code = error instanceof HoldfastError && !error.retryable ? error.code : undefined;
      // After a conflict, the checkpoint can be that of a later task.
      if (saved.isStored && !['HF_CONFLICT', 'HF_BAD_REQUEST', 'HF_BATCH_TOO_LARGE'].includes(code ?? ''))
        output.note(`the ${what} can go on with --resume`);
      throw error;
    }
  });
}
