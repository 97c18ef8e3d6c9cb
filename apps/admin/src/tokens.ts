/** Injection tokens of the objects that the composition root creates. */
export const NODE_TARGETS = Symbol('NodeTargets');
export const METRIC_SOURCES = Symbol('MetricSources');
export const BACKUPS = Symbol('Backups');
export const BACKUP_LEDGER = Symbol('BackupLedger');
export const JOBS = Symbol('Jobs');
export const SCHEDULES = Symbol('ScheduledJobs');
export const WEB_CONSOLE = Symbol('WebConsole');
export const RELYING_PARTY = Symbol('RelyingParty');
export const TEMPORARY_TOKENS = Symbol('TemporaryTokens');
export const LOG = Symbol('Logger');
export const IS_DEVELOPMENT = Symbol('IsDevelopment');
export const CALLER_HANDLES = Symbol('CallerHandles');
