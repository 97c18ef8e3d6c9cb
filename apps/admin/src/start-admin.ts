import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { Auditor, createAccess, openCluster, SystemRecords } from '@holdfast/access';
import { Https } from '@holdfast/http';
import { MetricsTokens, type Running, viewCluster } from '@holdfast/service';
import { readIdentity } from '@holdfast/backup';
import type { Logger } from '@holdfast/telemetry';
import { CallerHandles } from './access/caller-handles.ts';
import { ADMIN_REQUESTS_PER_SECOND_MAX } from './access/caller-limits.ts';
import { addAdminHttp2, createAdminApp } from './admin-app.ts';
import { backupKinds } from './backups/backup-kinds.ts';
import { BackupLedger } from './backups/backup-ledger.ts';
import { BackupLog } from './backups/backup-log.ts';
import { BackupMetrics } from './backups/backup-metrics.ts';
import { Backups } from './backups/backups.ts';
import { MemberTargets } from './cluster/node-targets.ts';
import { openConsole } from './console/open-console.ts';
import { QueueMonitor } from './console/queue-monitor.ts';
import { BackupMonitor } from './health/backup-monitor.ts';
import { JobMetrics } from './jobs/job-metrics.ts';
import { Jobs } from './jobs/jobs.ts';
import { indexKinds } from './jobs/kinds/index-kinds.ts';
import { jobKinds } from './jobs/kinds/job-kind.ts';
import { purgeKind } from './jobs/kinds/purge-kind.ts';
import { schemaKind } from './jobs/kinds/schema-kind.ts';
import { replicaKinds } from './jobs/kinds/replica-kinds.ts';
import { statementKind } from './jobs/kinds/statement-kind.ts';
import { openQueue } from './jobs/queue/open-queue.ts';
import { ScheduledJobs } from './jobs/scheduled-jobs.ts';
import { addApiPages } from './openapi/api-pages.ts';
import type { Settings } from './settings.ts';
import { readOidcOptions } from './sign-in/oidc-settings.ts';

const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly version: string;
};

/** The composition root: creates every object of the process once, and starts it. @param connect opens a connection to the nodes */
export async function startAdmin(
  settings: Settings,
  log: Logger,
  connect: typeof openCluster = openCluster,
): Promise<Running> {
  const { httpHost, httpPort, auth, queueUrl, clusterId, jobLeaseMs, jobConcurrency } = settings;
  const cluster = connect(settings, { log, agent: `holdfast-admin/${version}`, exactlyOnce: true });
  const { client, clock, random } = cluster;
  const records = new SystemRecords(client);
  const { limitRequestsPerSecond = ADMIN_REQUESTS_PER_SECOND_MAX } = settings;
  const access = createAccess({ ...settings, limitRequestsPerSecond }, client, clock, log);
  const { accounts, usage } = access.management;
  const auditor = new Auditor({ client, keys: access.management, clock, log, process: cluster.name });
  const jobLimits = { requestsPerSecond: settings.limitRequestsPerSecond };
  const handles = new CallerHandles({ client, accounts, clock, jobLimits, auditor });
  const ledger = new BackupLedger(records, () => readIdentity({ client, clock }));
  const backups = new Backups({
    place: settings.backupTo,
    keys: settings.backupKey,
    connect: () => connect(settings, { log, agent: `holdfast-backup/${version}` }),
  });
  const name = `${hostname()}-${process.pid}-${randomUUID().slice(0, 8)}`;
  if (settings.backupLog) backups.demand();
  const backupLogs = settings.backupLog ? [new BackupLog({ backups, records, clock, log, name })] : [];
  const kinds = jobKinds([
    ...indexKinds(),
    ...backupKinds({ backups, ledger, clock, log }),
    schemaKind(),
    statementKind(clock, random),
    purgeKind(),
    ...replicaKinds(() => clock.monotonicMs()),
  ]);
  const jobMetrics = new JobMetrics(kinds.keys(), () => jobs.runningCount);
  const jobs = new Jobs({
    recordedCalls: client.recordedCalls,
    records,
    kinds,
    owners: access.owners,
    handles,
    queue: await openQueue(queueUrl, clusterId, log),
    clock,
    random,
    leaseMs: jobLeaseMs,
    concurrency: jobConcurrency,
    name,
    log,
    ended: (job) => jobMetrics.ended(job),
  });
  const schedules = new ScheduledJobs({
    jobs,
    schedules: client.jobSchedules,
    records,
    owners: access.owners,
    clock,
    log,
  });
  const nodes = new MemberTargets({
    // The status is slower, but available without a majority.
    members: () => client.cluster.members().catch(async () => (await client.cluster.status()).members),
    configured: settings.nodes.map(({ id, value }) => ({ id, url: value })),
    httpPort: settings.nodeHttpPort,
    view: (targets) => viewCluster(targets, 1000),
    now: () => clock.monotonicMs(),
  });
  const metricsTokens = new MetricsTokens(settings, log);
  const https = new Https(settings, log);
  const webConsole = openConsole(settings, nodes, new URL('./web/', import.meta.url), {
    tokens: () => cluster.tokens(),
    metricsToken: () => metricsTokens.current?.[0],
    ownMetrics: [auditor, jobMetrics, ...cluster.metrics, https],
    clock,
    queues: new QueueMonitor(client, () => clock.monotonicMs()),
    listKeyspaces: () => client.keyspaceAdmin.listLastKnown({ deadlineMs: 2000 }),
    backups: new BackupMonitor({
      ledger,
      backups: settings.backupTo === undefined ? undefined : backups,
      log: backupLogs.at(0),
      schedules,
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => clock.wallMs(),
    }),
    log,
  });
  const oidc = readOidcOptions(settings);
  // Only loaded where it is used, because the library takes memory and time.
  const relyingParty = oidc && new (await import('./sign-in/relying-party.ts')).RelyingParty(oidc);
  const app = await createAdminApp({
    nodes,
    access,
    auditor,
    metrics: [
      auditor,
      jobMetrics,
      webConsole.options.collector,
      new BackupMetrics(ledger, clock),
      ...backupLogs,
      ...cluster.metrics,
      https,
    ],
    metricsTokens,
    nonces: records,
    handles,
    work: { jobs, schedules, backups, ledger },
    webConsole,
    relyingParty,
    isDevelopment: settings.env === 'development',
    log,
  });
  addApiPages(app, version);
  if (https.isEnabled) addAdminHttp2(app, access.authenticator, log);
  https.attach(app.getHttpAdapter().getInstance());
  await app.listen(httpPort, httpHost);
  webConsole.start();
  const usageWriter = usage.writePeriodically(clock);
  log.info({ http: `${httpHost}:${httpPort}`, https: https.isEnabled, auth }, 'serving');
  return {
    async stop() {
      webConsole.close();
      metricsTokens.close();
      await app.close();
      https.close();
      access.close();
      schedules.close();
      await jobs.close();
      for (const backupLog of backupLogs) await backupLog.close();
      await backups.close();
      await Promise.all([usageWriter.close(), auditor.close()]);
      await cluster.close();
    },
  };
}
