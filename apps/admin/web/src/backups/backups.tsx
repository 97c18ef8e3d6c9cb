import type { BackupJson, ProvenJson } from '../../../src/backups/http/backup-schema.ts';
import { type Resource, useResource } from '../api/resource.ts';
import { isOpen, type Job } from '../jobs/jobs.ts';
import { state } from '../live/live.ts';
import { ago, bytes, dateTime, duration } from '../parts/format.ts';
import { Icon, type IconName } from '../parts/icon.tsx';

const POLL_MS = 60_000;

export type Backup = BackupJson;

/** The response to `GET /v1/backups`. */
export interface BackupList {
  /** The newest first. */
  readonly backups: readonly Backup[];
  /** That of this cluster. */
  readonly identity?: string;
  /** Manifests that cannot be read, and why. */
  readonly damaged?: readonly string[];
  /** The last successful restore drill. */
  readonly last_proven?: ProvenJson;
  readonly failed_drill?: { readonly failed_at: string; readonly message: string };
}

export function isAboutBackups({ kind }: { readonly kind: string }): boolean {
  return kind.startsWith('backup') || kind === 'restore';
}

/** Listing backups can be slow, so it is repeated rarely, and when a job or the health of the cluster suggests a change. */
export function useBackups(jobs: readonly Job[] = []): Resource<BackupList> {
  const ended = jobs.filter((job) => isAboutBackups(job) && !isOpen(job));
  const findings = state.value?.verdict.findings.filter(({ subjects }) => subjects?.[0]?.type === 'backups');
  const version = [ended.map(({ id }) => id), findings?.map(({ kind }) => kind)].join();
  return useResource('v1/backups', { version, pollMs: POLL_MS });
}

/** One sentence about restore drills. It has a tick only if the last one has succeeded, its backup still exists, and neither that nor the newest one is damaged. */
export function DrillStatus(list: BackupList) {
  const [icon, text] = describeDrill(list);
  return (
    <p>
      <Icon name={icon} /> {text}
    </p>
  );
}

function describeDrill({
  backups,
  identity,
  damaged = [],
  last_proven: drill,
  failed_drill: failed,
}: BackupList): readonly [IconName, string] {
  if (backups.length === 0)
    return [
      'warning',
      'There is no backup. Data that is deleted by mistake is lost when its retention ends.',
    ];
  if (failed !== undefined)
    return ['critical', `The last restore drill failed ${ago(failed.failed_at)}: ${failed.message}`];
  const damage = backups.find((one) => one.identity === identity)?.damage;
  if (damage !== undefined) return ['critical', `The newest backup is damaged: ${damage}`];
  const advice = '“Test the latest backup” runs a restore drill.';
  if (drill === undefined) return ['warning', `No backup has been tested yet. ${advice}`];
  const when = `The last restore drill was at ${dateTime(drill.proven_at)}`;
  const tested = backups.find(({ id }) => id === drill.backup);
  if (tested === undefined || tested.damage !== undefined)
    return ['warning', `${when}, but its backup is ${tested === undefined ? 'gone' : 'damaged'}. ${advice}`];
  return [
    damaged.length === 0 ? 'healthy' : 'warning',
    `${when}. It restored a backup of ${bytes(drill.bytes)} in ${duration(drill.restore_seconds)}, and every row matched.`,
  ];
}
