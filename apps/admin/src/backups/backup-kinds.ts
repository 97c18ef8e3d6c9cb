import {
  type ChosenBackup,
  createBackup,
  DamagedObjectError,
  type Json,
  listKeyVersions,
  type Progress,
  removeBackups,
  restoreBackup,
  type TaskOptions,
  type VerifiedBackup,
  verifyBackup,
  type VerifyBackupOptions,
} from '@holdfast/backup';
import { asError, type Clock, formatCount, parseAgoMs } from '@holdfast/io';
import type { Logger } from '@holdfast/telemetry';
import { HoldfastError, KEY_BYTES_MAX, KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import { z } from 'zod';
import type { JobContext, JobKind } from '../jobs/kinds/job-kind.ts';
import type { BackupLedger } from './backup-ledger.ts';
import type { Backups } from './backups.ts';
import { type NewBackup, newBackupSchema } from './http/backup-schema.ts';

/** Maximum number of damaged objects in an error message, and of warnings in a result. */
const NAMED_MAX = 5;
/** What the result of a restore lists of the things that need attention, in characters of JSON. The log has all of them. */
const ATTENTION_CHARS_MAX = 10_000;

const MOMENT = 'a time like 2026-12-24T18:00:00Z or "2m ago"';

const backupId = z.string().min(1).max(64).optional().describe('Default: the newest of this cluster.');
const fromCluster = z
  .string()
  .regex(/^[0-9a-f]{16}$/, '16 hexadecimal digits')
  .optional()
  .describe('Choose among the backups of the cluster with this identity, as `GET /v1/backups` shows it.');
const keyspaceName = z.string().min(1).max(KEYSPACE_NAME_BYTES_MAX);
const key = z.string().min(1).max(KEY_BYTES_MAX);
const restored = z
  .strictObject({
    backup: backupId,
    from_cluster: fromCluster,
    at: z
      .union(
        [
          z.iso.datetime({ offset: true }),
          z.string().refine((text) => parseAgoMs(text) !== undefined, MOMENT),
        ],
        MOMENT,
      )
      .optional()
      .describe('As it was at this moment, such as `2026-12-24T18:00:00Z` or `2m ago`.'),
    before: z
      .int()
      .min(1)
      .optional()
      .describe('As it was just before the change with this revision, which `backup-history` shows.'),
    revision: z.int().min(1).optional().describe('The `asOf` of a dry run, in place of `at` and `before`.'),
    dry_run: z
      .boolean()
      .optional()
      .describe('Change nothing. The result has the `changes` of rows, and the other `effects`.'),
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
      .describe(
        'With everything: API keys, DynamoDB credentials and webhooks too. Those that were revoked since the backup work again.',
      ),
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
  from_cluster: fromCluster,
  depth: z.enum(['objects', 'rows']).default('rows').describe('Checksums, or every row as well.'),
});

const searched = z.strictObject({ keyspace: keyspaceName, key, limit: z.int().min(1).max(50).default(10) });

/** The checkpoint of a drill, and that of a restore which has only chosen its backup. */
const chosenOnly = z.strictObject({ backup: z.string() });

export interface BackupKindsParts {
  readonly backups: Backups;
  readonly ledger: BackupLedger;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly log: Logger;
}

/**
 * Jobs that create, verify and restore backups. They need an administrator of the cluster, because backups have all
 * data.
 */
export function backupKinds({ backups, ledger, clock, log }: BackupKindsParts): readonly JobKind[] {
  const common: Pick<JobKind, 'permit' | 'checkConfigured'> = {
    permit: (caller) => caller.permitCluster('admin'),
    checkConfigured: () => void backups.demand(),
  };
  const create: BackupKind<NewBackup> = {
    name: 'backup',
    description: 'Copies the state of the cluster at one moment, while writes continue.',
    parameters: newBackupSchema,
    target: () => 'backups',
    ...common,
    async run(context, task) {
      const { incremental, keep } = context.parameters;
      await context.client.permitBulkRead();
      const world = await backups.world();
      const backup = await sound(createBackup(world, { ...task, incremental }));
      await ledger.made(backup);
      context.client.caller.usage?.bytes(0, backup.bytes);
      if (keep === undefined) return backup;
      return { ...backup, ...(await sound(removeBackups(world, backup, keep, task))) };
    },
  };
  const restore: BackupKind<z.output<typeof restored>> = {
    name: 'restore',
    description:
      'Writes a keyspace of a backup, or a part of it, into this cluster; without a keyspace everything, which needs an empty cluster.',
    parameters: restored,
    target: ({ keyspace, to = keyspace }) => (to === undefined ? 'restore' : `restore/${to}`),
    ...common,
    // A restore of everything clears the cluster before it can be refused.
    reportsOutcome: ({ keyspace }) => keyspace !== undefined,
    // The moment must not move while the job waits.
    complete(parameters) {
      const agoMs = parseAgoMs(parameters.at ?? '');
      if (agoMs === undefined) return Promise.resolve(parameters);
      const atMs = Math.max(0, clock.wallMs() - agoMs);
      return Promise.resolve({ ...parameters, at: new Date(atMs).toISOString() });
    },
    async run(context, task) {
      const { keyspace, prefix, to, backup, at, overwrite, rollback, api_keys: apiKeys } = context.parameters;
      const atMs = at === undefined ? undefined : Date.parse(at);
      const part = keyspace === undefined ? undefined : { keyspace, prefix, to };
      // "The newest backup" is that of the first attempt: a later one can contain what the restore is to undo.
      const chosen = chosenOnly.safeParse(context.checkpoint).data?.backup;
      const { before, revision, dry_run: dryRun } = context.parameters;
      const isOpenChoice =
        part !== undefined && (at ?? before ?? revision) === undefined && context.checkpoint === undefined;
      const options = {
        ...task,
        ...(chosen !== undefined && { checkpoint: undefined }),
        onChosen: isOpenChoice ? saveChoice(context) : undefined,
        fromCluster: context.parameters.from_cluster,
        part,
        backup: backup ?? chosen,
        atMs,
        before,
        revision,
        dryRun,
        overwrite,
        rollback,
        apiKeys,
      };
      const { caller } = context.client;
      if (keyspace !== undefined) {
        caller.noteAccess('read', keyspace);
        caller.noteAccess(dryRun === true ? 'read' : 'write', to ?? keyspace);
      }
      const { attention, ...result } = await sound(restoreBackup(await backups.world(), options));
      caller.usage?.bytes(result.bytes, 0);
      for (const { problem } of attention) log.warn({ kind: 'restore' }, problem);
      let chars = 0;
      const listed = attention.filter(
        (item) => (chars += JSON.stringify(item).length) <= ATTENTION_CHARS_MAX,
      );
      return { ...result, attention: listed, attention_count: attention.length };
    },
  };
  /** Records whether the backup is damaged. @throws HoldfastError HF_CORRUPTION with the names of damaged objects */
  const prove = async (options: VerifyBackupOptions): Promise<VerifiedBackup> => {
    const result = await sound(
      verifyBackup(await backups.world(), options).catch(async (error: unknown) => {
        if (error instanceof DamagedObjectError && options.backup !== undefined)
          await ledger.checked(options.backup, error.message);
        throw error;
      }),
    );
    const { problems, backup, depth } = result;
    if (problems.length === 0) {
      // Checksums alone do not refute what a deeper check has found.
      if (depth !== 'objects') await ledger.checked(backup.id, undefined);
      return result;
    }
    const named = problems.slice(0, NAMED_MAX).map(({ object, problem }) => `${object}: ${problem}`);
    const detail = `${backup.id} has ${formatCount(problems.length, 'damaged object')}: ${named.join('; ')}`;
    // A part can also belong to a base of this backup, or to the log.
    for (const id of new Set(problems.map(({ object }) => findOwner(object, backup.id))))
      if (id !== undefined) await ledger.checked(id, detail);
    throw new HoldfastError('HF_CORRUPTION', { detail, retryable: false });
  };
  const verify: BackupKind<z.output<typeof verified>> = {
    name: 'backup-verify',
    description: 'Reads a backup and compares it with its checksums.',
    parameters: verified,
    target: () => 'backup-verify',
    ...common,
    run(context, task) {
      const { backup, depth, from_cluster: identity } = context.parameters;
      return prove({ ...task, backup, depth, fromCluster: identity });
    },
  };
  const drill: BackupKind<object> = {
    name: 'backup-drill',
    description: 'Restores the newest backup beside the data, compares every row, and removes it again.',
    parameters: z.strictObject({}),
    target: () => 'backup-verify',
    ...common,
    async run(context, task) {
      await context.client.permitBulkRead();
      // After an interruption, the same backup is restored, which also removes the keyspaces of the first attempt.
      const backup = chosenOnly.safeParse(context.checkpoint).data?.backup;
      const options = { ...task, backup, onChosen: saveChoice(context), depth: 'restored' } as const;
      const result = await prove(options);
      await ledger.proven(result, clock.wallMs());
      return result;
    },
  };
  const history: BackupKind<z.output<typeof searched>> = {
    name: 'backup-history',
    description: 'Lists the versions of a key that the log backup has, the latest first.',
    parameters: searched,
    target: ({ keyspace }) => `backup-history/${keyspace}`,
    ...common,
    async run({ parameters, client }, task) {
      client.caller.noteAccess('read', parameters.keyspace);
      return { versions: await sound(listKeyVersions(await backups.world(), { ...task, ...parameters })) };
    },
  };
  const recordingFailures = <P>(name: 'backup' | 'backup-drill', kind: BackupKind<P>): BackupKind<P> => ({
    ...kind,
    run: (context, task) =>
      kind.run(context, task).catch(async (error: unknown) => {
        // The job reports its own error, also if the cluster cannot store this one.
        if (!context.signal.aborted)
          await ledger.failed(name, asError(error).message, clock.wallMs()).catch(() => undefined);
        throw error;
      }),
  });
  return [
    recordingFailures('backup', create),
    verify,
    recordingFailures('backup-drill', drill),
    restore,
    history,
  ].map((kind: BackupKind<object>) => toJobKind(kind, log));
}

interface BackupKind<P> extends Omit<JobKind<P>, 'run'> {
  run(context: JobContext<P>, task: TaskOptions): Promise<object>;
}

/** The warnings of a task go to the log, and the first ones into the result of its job. */
function toJobKind<P>(kind: BackupKind<P>, log: Logger): JobKind<P> {
  return {
    ...kind,
    async run(context) {
      const warnings: string[] = [];
      const onWarning = (warning: string): void => {
        log.warn({ kind: kind.name }, warning);
        if (warnings.length < NAMED_MAX) warnings.push(warning);
      };
      const result = await kind.run(context, { ...toTaskOptions(context), onWarning });
      return warnings.length === 0 ? result : { ...result, warnings };
    },
  };
}

/** The backup that a damaged object belongs to; undefined for the log. */
function findOwner(object: string, checked: string): string | undefined {
  return /^log(?:-parts)?\//.test(object) ? undefined : (/^parts\/([^.]+)\./.exec(object)?.[1] ?? checked);
}

function saveChoice(context: JobContext): (chosen: ChosenBackup) => Promise<void> {
  return ({ backup }) => context.save({ backup: backup.id });
}

function toTaskOptions(context: JobContext): TaskOptions {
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

/** @throws HoldfastError HF_CORRUPTION for a damaged object */
async function sound<T>(working: Promise<T>): Promise<T> {
  try {
    return await working;
  } catch (error) {
    if (!(error instanceof DamagedObjectError)) throw error;
    throw new HoldfastError('HF_CORRUPTION', { detail: error.message, retryable: false, cause: error });
  }
}
