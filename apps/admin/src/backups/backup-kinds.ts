import {
  createBackup,
  DamagedObjectError,
  type Json,
  type Progress,
  restoreBackup,
  type TaskOptions,
  type VerifiedBackup,
  verifyBackup,
} from '@holdfast/backup';
import type { Clock } from '@holdfast/io';
import { HoldfastError, KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { z } from 'zod';
import type { JobContext, JobKind } from '../jobs/kinds/job-kind.ts';
import type { BackupLedger } from './backup-ledger.ts';
import type { Backups } from './backups.ts';
import { type NewBackup, newBackupSchema } from './http/backup-schema.ts';

/** Maximum number of damaged objects in an error message. */
const NAMED_MAX = 5;

const backupId = z.string().min(1).max(64).optional().describe('Default: the newest of this cluster.');
const keyspaceName = z.string().min(1).max(KEYSPACE_NAME_BYTES_MAX);
const restored = z
  .strictObject({
    backup: backupId.describe('Default: the newest of this cluster; for everything, that of another one.'),
    at: z.iso.datetime().optional().describe('As it was at this moment, where increments reach it.'),
    keyspace: keyspaceName
      .optional()
      .describe('Only this keyspace, into this cluster. Without it: everything, into a new, empty cluster.'),
    prefix: z.string().optional().describe('Only keys that begin with this.'),
    to: keyspaceName.optional().describe('Keyspace to restore into; made when there is none.'),
    overwrite: z.boolean().default(false).describe('Replace rows with the same keys, and keep the others.'),
    rollback: z
      .boolean()
      .default(false)
      .describe('Return to the state of the backup: also remove rows that were written later.'),
    api_keys: z
      .boolean()
      .default(false)
      .describe('With everything: API keys too. Those that were revoked since the backup work again.'),
  })
  .refine(({ keyspace, prefix, to, overwrite, rollback }) => {
    return keyspace !== undefined || (prefix === undefined && to === undefined && !overwrite && !rollback);
  }, '`prefix`, `to`, `overwrite` and `rollback` need `keyspace`: everything is restored only into an empty cluster')
  .refine(({ overwrite, rollback }) => !overwrite || !rollback, '`overwrite` or `rollback`, but not both')
  .refine(({ keyspace, api_keys: apiKeys }) => keyspace === undefined || !apiKeys, {
    message: '`api_keys` is for everything, without `keyspace`',
  });
const verified = z.strictObject({
  backup: backupId,
  depth: z.enum(['objects', 'rows']).default('rows').describe('Checksums, or every row as well.'),
});

/** The checkpoint of a drill. */
const drilled = z.object({ backup: z.string() });

export interface BackupKindsParts {
  readonly backups: Backups;
  readonly ledger: BackupLedger;
  readonly clock: Pick<Clock, 'wallMs'>;
}

/**
 * Jobs that create, verify and restore backups. They need an administrator of the cluster, because backups have all
 * data.
 */
export function backupKinds({ backups, ledger, clock }: BackupKindsParts): readonly JobKind[] {
  const permit: JobKind['permit'] = (caller) => {
    caller.permitCluster('admin');
    backups.demand();
  };
  const create: JobKind<NewBackup> = {
    name: 'backup',
    description: 'Copies the state of the cluster at one moment, while writes continue.',
    parameters: newBackupSchema,
    target: () => 'backups',
    permit,
    async run(context) {
      // No other job is writing to this place now.
      await backups.tidy();
      const { incremental, keep } = context.parameters;
      const backup = await sound(createBackup(await backups.world(), { ...taskOf(context), incremental }));
      await ledger.made(backup);
      if (keep === undefined) return backup;
      return { ...backup, removed: await sound(backups.remove(keep, context.signal)) };
    },
  };
  const restore: JobKind<z.output<typeof restored>> = {
    name: 'restore',
    description:
      'Writes a keyspace of a backup, or a part of it, into this cluster; without a keyspace everything, which needs an empty cluster.',
    parameters: restored,
    target: ({ keyspace, to = keyspace }) => (to === undefined ? 'restore' : `restore/${to}`),
    permit,
    async run(context) {
      const { keyspace, prefix, to, backup, at, overwrite, rollback, api_keys: apiKeys } = context.parameters;
      const atMs = at === undefined ? undefined : Date.parse(at);
      const part = keyspace === undefined ? undefined : { keyspace, prefix, to };
      const options = { ...taskOf(context), part, backup, atMs, overwrite, rollback, apiKeys };
      return sound(restoreBackup(await backups.world(), options));
    },
  };
  const verify: JobKind<z.output<typeof verified>> = {
    name: 'backup-verify',
    description: 'Reads a backup and compares it with its checksums.',
    parameters: verified,
    target: () => 'backup-verify',
    permit,
    async run(context) {
      return proven(verifyBackup(await backups.world(), { ...taskOf(context), ...context.parameters }));
    },
  };
  const drill: JobKind<object> = {
    name: 'backup-drill',
    description: 'Restores the newest backup beside the data, compares every row, and removes it again.',
    parameters: z.strictObject({}),
    target: () => 'backup-verify',
    permit,
    async run(context) {
      // After an interruption, the same backup is restored, which also removes the keyspaces of the first attempt.
      const begun = drilled.safeParse(context.checkpoint).data;
      const backup = begun?.backup ?? (await sound(backups.latest())).id;
      await context.save({ backup });
      const options = { ...taskOf(context), backup, depth: 'restored' } as const;
      const result = await proven(verifyBackup(await backups.world(), options));
      await ledger.proven(result, clock.wallMs());
      return result;
    },
  };
  return [create, verify, drill, restore];
}

function taskOf(context: JobContext): TaskOptions {
  return {
    signal: context.signal,
    checkpoint: context.checkpoint as Json | undefined,
    onProgress: ({ bytes, totalBytes }: Progress) =>
      context.progress({ done: bytes, unit: 'bytes', ...(totalBytes === 0 ? {} : { total: totalBytes }) }),
    async onCheckpoint(checkpoint) {
      try {
        await context.save(checkpoint);
      } catch (error) {
        // A checkpoint that is too large is skipped. After an interruption, the task continues from an earlier one.
        if (!(error instanceof HoldfastError) || error.code !== 'HF_VALUE_TOO_LARGE') throw error;
      }
    },
  };
}

/** @throws HoldfastError HF_CORRUPTION with the names of damaged objects */
async function proven(verifying: Promise<VerifiedBackup>): Promise<VerifiedBackup> {
  const result = await sound(verifying);
  const { problems, backup } = result;
  if (problems.length === 0) return result;
  const named = problems.slice(0, NAMED_MAX).map(({ object, problem }) => `${object}: ${problem}`);
  const detail = `${backup.id} has ${problems.length} damaged objects: ${named.join('; ')}`;
  throw new HoldfastError('HF_CORRUPTION', { detail, retryable: false });
}

/** @throws HoldfastError HF_CORRUPTION for a damaged object */
async function sound<T>(working: Promise<T>): Promise<T> {
  try {
    return await working;
  } catch (error) {
    if (!(error instanceof DamagedObjectError)) throw error;
    throw new HoldfastError('HF_CORRUPTION', { detail: error.message, retryable: false, cause: error });
  }
}
