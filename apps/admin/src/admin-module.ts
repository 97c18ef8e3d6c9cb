import { type Access, type Auditor, RightsGuard, type SystemRecords } from '@holdfast/access';
import { ProblemFilter, provideGlobally, SchemaPipe } from '@holdfast/http';
import type { MetricsTokens } from '@holdfast/service';
import type { Logger, MetricSource } from '@holdfast/telemetry';
import { type DynamicModule, Module, type Type } from '@nestjs/common';
import { APP_FILTER, APP_GUARD, APP_PIPE } from '@nestjs/core';
import type { CallerHandles } from './access/caller-handles.ts';
import type { BackupLedger } from './backups/backup-ledger.ts';
import { BackupsModule } from './backups/backups-module.ts';
import type { Backups } from './backups/backups.ts';
import type { NodeTargets } from './cluster/node-targets.ts';
import { NodesModule } from './cluster/nodes-module.ts';
import { ConsoleModule } from './console/console-module.ts';
import type { WebConsole } from './console/web-console.ts';
import { HealthModule } from './health/health-module.ts';
import { JobsModule } from './jobs/jobs-module.ts';
import type { Jobs } from './jobs/jobs.ts';
import type { ScheduledJobs } from './jobs/scheduled-jobs.ts';
import type { RelyingParty } from './sign-in/relying-party.ts';
import { SignInModule } from './sign-in/sign-in-module.ts';
import {
  BACKUP_LEDGER,
  BACKUPS,
  CALLER_HANDLES,
  WEB_CONSOLE,
  IS_DEVELOPMENT,
  JOBS,
  LOG,
  METRIC_SOURCES,
  NODE_TARGETS,
  RELYING_PARTY,
  SCHEDULES,
  TEMPORARY_TOKENS,
} from './tokens.ts';

export interface AdminParts {
  readonly nodes: NodeTargets;
  readonly access: Access;
  readonly metrics: readonly MetricSource[];
  /** The tokens of which `/metrics` requires one. Default: it is public. */
  readonly metricsTokens?: MetricsTokens;
  readonly log: Logger;
  /** Without it, neither denials nor the callers of changes are recorded. */
  readonly auditor?: Auditor;
  /** Without them, no route reaches data. */
  readonly handles?: CallerHandles;
  /** Where the nonces of the console's requests are stored. Without it, a browser's copy of a request is executed. */
  readonly nonces?: SystemRecords;
  /** Without it, there are no routes for jobs and backups. */
  readonly work?: {
    readonly jobs: Jobs;
    readonly schedules: ScheduledJobs;
    readonly backups: Backups;
    readonly ledger: BackupLedger;
  };
  /** Without it, there is no console. */
  readonly webConsole?: WebConsole;
  /** Without it, there is no single sign-on. */
  readonly relyingParty?: RelyingParty | undefined;
  /** A link with a key signs in to the console. */
  readonly isDevelopment?: boolean;
}

/** The modules of all resources, in the order of the API document. */
export const RESOURCE_MODULES: readonly Type[] = [
  JobsModule,
  BackupsModule,
  NodesModule,
  ConsoleModule,
  SignInModule,
  HealthModule,
];

/** The root module: the resources, the objects that they inject, and the guard, pipe and filter of all routes. */
@Module({
  providers: [
    { provide: APP_GUARD, useClass: RightsGuard },
    { provide: APP_PIPE, useClass: SchemaPipe },
  ],
})
export class AdminModule {
  static forRoot({
    nodes,
    access,
    metrics,
    log,
    handles,
    work,
    webConsole,
    relyingParty,
    isDevelopment = false,
  }: AdminParts): DynamicModule {
    const omitted = new Set<Type>([
      ...(work === undefined ? [JobsModule, BackupsModule] : []),
      ...(webConsole === undefined ? [ConsoleModule] : []),
    ]);
    const dependencies = provideGlobally([
      [LOG, log],
      [CALLER_HANDLES, handles ?? null],
      [NODE_TARGETS, nodes],
      [METRIC_SOURCES, metrics],
      [JOBS, work?.jobs],
      [SCHEDULES, work?.schedules],
      [BACKUPS, work?.backups],
      [BACKUP_LEDGER, work?.ledger],
      [WEB_CONSOLE, webConsole],
      [RELYING_PARTY, relyingParty ?? null],
      [IS_DEVELOPMENT, isDevelopment],
      [TEMPORARY_TOKENS, access.management.tokens],
    ]);
    return {
      module: AdminModule,
      imports: [dependencies, ...RESOURCE_MODULES.filter((module) => !omitted.has(module))],
      providers: [{ provide: APP_FILTER, useValue: new ProblemFilter(log) }],
    };
  }
}
