import { type Caller, CurrentCaller, RequireCluster } from '@holdfast/access';
import { Endpoint, Resource } from '@holdfast/http';
import { type Json, problem, ref, REQUEST_ID, toJsonSchema, success, text } from '@holdfast/http/openapi';
import { Body, Controller, Get, Headers, Inject, Post, Res } from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { z } from 'zod';
import { jobJson, type JobJson } from '../../jobs/http/job-schema.ts';
import type { Jobs } from '../../jobs/jobs.ts';
import { ACCESS_PROBLEMS } from '../../openapi/access-problems.ts';
import { BACKUP_LEDGER, BACKUPS, JOBS } from '../../tokens.ts';
import { type BackupLedger, spreadDamage } from '../backup-ledger.ts';
import type { Backups } from '../backups.ts';
import {
  backupJson,
  type BackupJson,
  backupSchema,
  newBackupSchema,
  provenJson,
  type ProvenJson,
  provenSchema,
} from './backup-schema.ts';
import { checkIdempotencyKey, IDEMPOTENCY_KEY } from '../../jobs/http/job-docs.ts';

const BACKUP_SCHEMAS: Readonly<Record<string, Json>> = {
  Backup: toJsonSchema(backupSchema, 'output'),
  ProvenBackup: toJsonSchema(provenSchema, 'output'),
};
const PROBLEMS: Json = {
  ...ACCESS_PROBLEMS,
  501: problem('No place for backups is set.'),
  503: problem('The cluster does not answer; see `outcome`.'),
};

/** The body can be left out. */
const bodySchema = z.preprocess((body) => body ?? {}, newBackupSchema);

/** `/v1/backups`: for administrators of the cluster. */
@Controller('v1/backups')
@Resource({ tag: 'Backups', schemas: BACKUP_SCHEMAS })
export class BackupController {
  constructor(
    @Inject(BACKUPS) private readonly backups: Backups,
    @Inject(BACKUP_LEDGER) private readonly ledger: BackupLedger,
    @Inject(JOBS) private readonly jobs: Jobs,
  ) {}

  /** The newest first. */
  @Get()
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'listBackups',
    summary: 'List backups',
    description: 'For administrators of the cluster.',
    parameters: [REQUEST_ID],
    responses: {
      ...PROBLEMS,
      200: success('The newest first, and the last one that was proven.', {
        type: 'object',
        required: ['backups'],
        properties: {
          backups: { type: 'array', items: ref('Backup') },
          identity: {
            ...text,
            description:
              'The identity of this cluster, once it has one. Backups with another one were made by other clusters.',
          },
          damaged: { type: 'array', items: text, description: 'Manifests that cannot be read, and why.' },
          missing_keys: {
            type: 'array',
            items: text,
            description:
              'Fingerprints of the keys that backups or the log of this cluster need, and that the admin app lacks.',
          },
          last_proven: ref('ProvenBackup'),
          failed_drill: {
            type: 'object',
            description: 'The last restore drill, if it has failed.',
            required: ['failed_at', 'message'],
            properties: { failed_at: { ...text, format: 'date-time' }, message: text },
          },
        },
      }),
    },
  })
  async list(): Promise<{
    readonly backups: readonly BackupJson[];
    readonly identity?: string | undefined;
    readonly damaged?: readonly string[] | undefined;
    readonly missing_keys?: readonly string[] | undefined;
    readonly last_proven?: ProvenJson | undefined;
    readonly failed_drill?: { readonly failed_at: string; readonly message: string } | undefined;
  }> {
    const [{ backups, identity, damaged, missingKeys }, { proven }, { 'backup-drill': drill }] =
      await Promise.all([this.backups.list(), this.ledger.read(), this.ledger.readFailures()]);
    const damage = spreadDamage(await this.ledger.readDamage(), backups);
    return {
      backups: backups
        .toReversed()
        .map((backup) => ({ ...backupJson(backup), damage: damage.get(backup.id) })),
      identity,
      damaged: damaged.length === 0 ? undefined : damaged.map(({ message }) => message),
      missing_keys: missingKeys.length === 0 ? undefined : missingKeys.map(({ keyId }) => keyId),
      last_proven: proven === undefined ? undefined : provenJson(proven),
      failed_drill: drill && { failed_at: new Date(drill.failedAtMs).toISOString(), message: drill.message },
    };
  }

  /** Starts a job of the kind `backup`. */
  @Post()
  @RequireCluster('admin')
  @Endpoint({
    operationId: 'startBackup',
    summary: 'Make a backup',
    description: 'For administrators of the cluster. The same as a job of the kind `backup`.',
    parameters: [IDEMPOTENCY_KEY, REQUEST_ID],
    responses: {
      ...PROBLEMS,
      400: problem('The request is malformed.'),
      201: success('The job that makes it.', ref('Job')),
    },
  })
  async create(
    @Body({ schema: bodySchema }) parameters: z.output<typeof bodySchema>,
    @CurrentCaller() caller: Caller,
    @Headers('idempotency-key') key: string | undefined,
    @Res({ passthrough: true }) reply: FastifyReply,
  ): Promise<JobJson> {
    const job = await this.jobs.start(caller, 'backup', parameters, {
      idempotencyKey: checkIdempotencyKey(key),
    });
    void reply.header('location', `/v1/jobs/${job.id}`);
    return jobJson(job);
  }
}
