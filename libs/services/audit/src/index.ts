export { AuditLog, type AuditPage, type AuditQuery, SCANNED_RECORDS_MAX } from './audit-log.ts';
export {
  AUDIT_RETENTION_DAYS_MAX,
  AUDITED_KEYSPACES_MAX,
  type AuditSettings,
  type AuditSettingsChange,
  DATA_ACCESS_LEVELS,
} from './audit-settings.ts';
export { AuditingTransport } from './auditing-transport.ts';
export { ChainVerifier, type Verification } from './chain.ts';
export { EventSummarizer } from './event-summarizer.ts';
export { toOtlpLogs } from './otlp.ts';
export {
  ACTOR_TYPES,
  AUDIT_OUTCOMES,
  type AuditActor,
  type AuditEntry,
  type AuditEvent,
  type AuditOrigin,
  type AuditRecord,
  type ChainLink,
} from './record.ts';
export { appendEntries, appendStep } from './rows.ts';
export { containsToken, REDACTED } from './secrets.ts';
