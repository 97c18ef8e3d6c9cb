import type { BackupInfo } from '@holdfast/backup';
import { z } from 'zod';
import type { ProvenBackup } from '../backup-ledger.ts';

const time = z.iso.datetime();

const COUNT_MAX = 10_000;
const count = z.int().min(1).max(COUNT_MAX).optional();

/** The body of `POST /v1/backups`, and the parameters of its job. */
export const newBackupSchema = z.strictObject({
  incremental: z.boolean().default(false).describe('Only what has changed since the last one.'),
  keep: z
    .strictObject({
      last: count.describe('So many of the newest.'),
      daily: count.describe('The newest of each of so many days (UTC).'),
      weekly: count.describe('The newest of each of so many weeks.'),
      monthly: count.describe('The newest of each of so many months.'),
    })
    .refine((rules) => Object.values(rules).some((rule) => rule !== undefined), 'at least one rule')
    .optional()
    .describe(
      'Afterwards, delete all older backups of this cluster that no rule keeps. What a kept increment builds on stays.',
    ),
});
export type NewBackup = z.output<typeof newBackupSchema>;

/** A backup in responses. */
export const backupSchema = z.object({
  id: z.string(),
  created_at: time.describe('It shows the cluster as it was then.'),
  revision: z.int(),
  identity: z.string().describe('The random identity of the cluster that made it.'),
  base: z.string().optional().describe('Of an increment: the backup that it builds on.'),
  rows: z.int(),
  bytes: z.int().describe('Keys and values.'),
  stored_bytes: z.int(),
  encrypted: z.boolean(),
  key_id: z.string().optional().describe('Of an encrypted backup: a fingerprint of its key.'),
  damage: z.string().optional().describe('What a verification or a drill has found, until one succeeds.'),
});
export type BackupJson = z.output<typeof backupSchema>;

/** The last backup that was restored successfully. */
export const provenSchema = z.object({
  backup: z.string(),
  created_at: time,
  proven_at: time,
  rows: z.int(),
  bytes: z.int(),
  restore_seconds: z.number().describe('How long it took to restore these bytes.'),
});
export type ProvenJson = z.output<typeof provenSchema>;

export function backupJson(backup: BackupInfo): BackupJson {
  const { id, createdAtMs, revision, identity, base, rows, bytes, storedBytes, encrypted, keyId } = backup;
  const created_at = new Date(createdAtMs).toISOString();
  return {
    id,
    created_at,
    revision,
    identity,
    base,
    rows,
    bytes,
    stored_bytes: storedBytes,
    encrypted,
    key_id: keyId,
  };
}

export function provenJson({ createdAtMs, provenAtMs, restoreMs, ...rest }: ProvenBackup): ProvenJson {
  return {
    ...rest,
    created_at: new Date(createdAtMs).toISOString(),
    proven_at: new Date(provenAtMs).toISOString(),
    restore_seconds: restoreMs / 1000,
  };
}
