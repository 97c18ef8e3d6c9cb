import { accessSettings, clusterSettings, tokenSettings } from '@holdfast/access';
import { checkHttps, httpsSettings } from '@holdfast/http';
import {
  insecureSettings,
  requireInProduction,
  isWholeTls,
  listSetting,
  logSettings,
  metricsSettings,
  millisecondsSetting,
  numberedSetting,
  portSetting,
  WHOLE_TLS,
} from '@holdfast/service';
import { z } from 'zod';
import { ADMIN_REQUESTS_PER_SECOND_MAX } from './access/caller-limits.ts';
import { backupKeySetting, backupPlaceSetting } from './backups/backup-place.ts';
import { queueUrlSetting } from './jobs/queue/open-queue.ts';
import { BACKLOG_WARNING_MS_DEFAULT } from './health/backlog-findings.ts';
import { checkOidcSettings, oidcSettings } from './sign-in/oidc-settings.ts';

const httpUrl = z.string().regex(/^https?:\/\/[^/?#\s]+$/, 'http://host:port');

/** The configuration of the admin app: `httpPort` is set by `HOLDFAST_HTTP_PORT`, and so on. */
export const settingsSchema = z
  .object({
    httpHost: z.string().min(1).default('127.0.0.1').describe('Host or IP address that serves HTTP.'),
    httpPort: portSetting.default(7800).describe('Port that serves HTTP.'),
    ...httpsSettings,
    nodes: listSetting(numberedSetting(httpUrl))
      .default([])
      .describe(
        'HTTP addresses of data nodes that do not serve HTTP at the host of their cluster address: 1=http://host:port,2=http://host:port. Which nodes exist is always read from the cluster.',
      ),
    nodeHttpPort: portSetting
      .default(7721)
      .describe('HTTP port of at least one data node. That node reports the ports of the others.'),
    gateways: listSetting(httpUrl)
      .optional()
      .describe(
        'Addresses of gateways. The console shows their requests, and its data browser uses the first that answers. For https://, HOLDFAST_TLS_CA is trusted in addition to the default authorities.',
      ),
    ...clusterSettings,
    ...tokenSettings,
    ...oidcSettings,
    ...insecureSettings,
    limitRequestsPerSecond: accessSettings.limitRequestsPerSecond.describe(
      `Limit of requests per second for each principal at this process, and of operations per second for its jobs. The token can set another limit; the root key has none. Default: ${ADMIN_REQUESTS_PER_SECOND_MAX} requests, and no limit for jobs.`,
    ),
    queueUrl: queueUrlSetting
      .default('auto')
      .describe(
        'What hands jobs to the admin processes: `auto`, the cluster itself; or a server for queues, `redis://host:port` (Redis, Valkey) or `postgres://user:password@host/database`.',
      ),
    jobConcurrency: z.coerce
      .number()
      .int()
      .min(1)
      .max(64)
      .default(4)
      .describe('Jobs that this process runs at the same time.'),
    jobLeaseMs: z.coerce
      .number()
      .int()
      .min(1000)
      .max(600_000)
      .default(15_000)
      .describe(
        'How long the jobs of a killed admin process wait until another one continues them, in milliseconds. The same for all processes.',
      ),
    backlogWarningMs: z.coerce
      .number()
      .int()
      .min(1000)
      .default(BACKLOG_WARNING_MS_DEFAULT)
      .describe(
        'The console reports the cluster as degraded when a ready message has waited for longer, a feed or a schedule is further behind, or a webhook has failed for longer, in milliseconds.',
      ),
    backupTo: backupPlaceSetting
      .optional()
      .describe(
        'Where the jobs of this process keep backups: an absolute path that all admin processes share, or s3://bucket/prefix?endpoint=https://host&region=name with credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.',
      ),
    backupLog: z
      .stringbool()
      .default(false)
      .describe(
        'Write all changes to HOLDFAST_BACKUP_TO every five seconds, so that any moment since the oldest backup can be restored.',
      ),
    backupKey: backupKeySetting
      .optional()
      .describe(
        'Encrypts backups: 64 hexadecimal digits, from `openssl rand -hex 32`. Without the key, they cannot be read. Further keys, after commas or line breaks, only read older backups. Read it from a file with HOLDFAST_BACKUP_KEY_FILE.',
      ),
    drainMs: millisecondsSetting
      .default(5000)
      .describe('Longest wait for open requests during shutdown, in milliseconds.'),
    ...metricsSettings,
    ...logSettings,
  })
  .refine(isWholeTls, WHOLE_TLS)
  .superRefine(checkOidcSettings)
  .check(
    checkHttps,
    requireInProduction(
      'unencrypted-backups',
      'backupKey',
      ({ backupTo, backupKey }) => backupTo === undefined || backupKey !== undefined,
    ),
    requireInProduction('open-metrics', 'metricsToken'),
    requireInProduction('plain-tcp', 'tlsCert'),
    requireInProduction('plain-http', 'httpsCert'),
    requireInProduction('plain-http', 'gateways', ({ gateways = [] }) =>
      gateways.every((url) => url.startsWith('https:')),
    ),
  );

export type Settings = z.output<typeof settingsSchema>;
