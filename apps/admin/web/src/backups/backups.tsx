import type { BackupJson, ProvenJson } from '../../../src/backups/http/backup-schema.ts';
import { type Resource, useResource } from '../api/resource.ts';
import type { Job } from '../jobs/jobs.ts';
import { bytes, dateTime, duration } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';

export type Backup = BackupJson;

/** The response to `GET /v1/backups`. */
export interface BackupList {
  /** The newest first. */
  readonly backups: readonly Backup[];
  /** Manifests that cannot be read, and why. */
  readonly damaged?: readonly string[];
  /** The last successful restore drill. */
  readonly last_proven?: ProvenJson;
}

export function isAboutBackups({ kind }: { readonly kind: string }): boolean {
  return kind.startsWith('backup') || kind === 'restore';
}

/** Listing backups can be slow, so it is repeated only when a job may have changed them. */
export function useBackups(jobs: readonly Job[] = []): Resource<BackupList> {
  const finished = jobs.filter((job) => isAboutBackups(job) && job.state === 'done');
  return useResource('v1/backups', { version: finished.map(({ id }) => id).join() });
}

/** One sentence about the last successful restore drill. */
export function DrillStatus({ backups, last_proven: drill }: BackupList) {
  if (drill === undefined) {
    return (
      <p>
        <Icon name="warning" />{' '}
        {backups.length > 0
          ? 'No backup has been tested yet. “Test the latest backup” runs a restore drill.'
          : 'There is no backup. Data that is deleted by mistake is lost when its retention ends.'}
      </p>
    );
  }
  return (
    <p>
      <Icon name="healthy" /> The last restore drill was at {dateTime(drill.proven_at)}. It restored a backup
      of {bytes(drill.bytes)} in {duration(drill.restore_seconds)}, and every row matched.
    </p>
  );
}
