import { HoldfastError } from '@holdfast/wire';

/** Which accesses to the data of a keyspace are recorded. */
export const DATA_ACCESS_LEVELS = ['off', 'writes', 'all'] as const;
type DataAccessLevel = (typeof DATA_ACCESS_LEVELS)[number];

/** Longest retention of records, in days. */
export const AUDIT_RETENTION_DAYS_MAX = 3650;
/** Most keyspaces whose data access is audited. */
export const AUDITED_KEYSPACES_MAX = 1000;

export interface AuditSettings {
  /** Older records are removed. */
  readonly retention_days: number;
  /** By the name of the keyspace, so that the setting outlasts a restore or a deletion. Without `off`. */
  readonly data_access: Readonly<Record<string, DataAccessLevel>>;
}

/** Absent members and keyspaces stay as they are. */
export interface AuditSettingsChange {
  readonly retention_days?: number | undefined;
  readonly data_access?: AuditSettings['data_access'] | undefined;
}

export const DEFAULT_SETTINGS: AuditSettings = { retention_days: 365, data_access: {} };

/** @throws HoldfastError `HF_BAD_REQUEST` for too many keyspaces */
export function changeSettings(before: AuditSettings, change: AuditSettingsChange): AuditSettings {
  const levels = Object.entries({ ...before.data_access, ...change.data_access });
  const audited = levels.filter(([, level]) => level !== 'off');
  if (audited.length > AUDITED_KEYSPACES_MAX) {
    const detail = `data access would be audited in ${audited.length} keyspaces; the limit is ${AUDITED_KEYSPACES_MAX}`;
    throw new HoldfastError('HF_BAD_REQUEST', { detail });
  }
  return {
    retention_days: change.retention_days ?? before.retention_days,
    data_access: Object.fromEntries(audited),
  };
}
