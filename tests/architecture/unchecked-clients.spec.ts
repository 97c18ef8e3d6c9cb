import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const source = join(import.meta.dirname, '../../apps/admin/src');

/** The types and functions through which code reaches rows without a caller. */
const UNCHECKED =
  /@holdfast\/client\/direct|\bClient\b[^;]*'@holdfast\/client'|\b(?:openCluster|ClusterConnection|BackupWorld)\b|\.world\(/;

it('gives the jobs and routes of the admin app no client but the handle of their caller', () => {
  const files = globSync('**/*.ts', { cwd: source, exclude: ['**/*.spec.ts'] });
  expect(files.filter((file) => UNCHECKED.test(readFileSync(join(source, file), 'utf8'))).sort()).toEqual([
    'access/caller-handle.ts',
    'access/caller-handles.ts',
    // Backups copy rows in their storage format. Their jobs are for administrators of the cluster, and report to the handle.
    'backups/backup-kinds.ts',
    'backups/backup-log.ts',
    'backups/backups.ts',
    // It reads the names and depths of queues. Their route shows them only to callers that may read the keyspace.
    'console/queue-monitor.ts',
    // Only for the records of idempotency keys.
    'jobs/jobs.ts',
    'start-admin.ts',
  ]);
});
