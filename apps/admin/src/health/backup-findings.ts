import { have } from './backlog-findings.ts';
import type { Finding } from './verdict.ts';

/** The lag of the log backup that is reported, in milliseconds. */
const LOG_LAG_MS_MAX = 300_000;
const DAY_MS = 86_400_000;
/** The time without a backup, and without a restore drill, that is reported, in days. */
const DAYS_MAX = { backup: 2, drill: 14 } as const;

/** What protects the data of a cluster against accidents. */
export interface BackupState {
  /** Of the state in the last backup, and of the last drill that has succeeded. In milliseconds since 1970. */
  readonly madeAtMs?: number | undefined;
  readonly provenAtMs?: number | undefined;
  /** When an admin app first ran. Only while one of the two is missing. */
  readonly watchedSinceMs?: number | undefined;
  /** Why the last job of each kind has failed, unless it has succeeded. */
  readonly backupFailure?: string | undefined;
  readonly drillFailure?: string | undefined;
  /** Why no backup can be restored, although one was made. */
  readonly loss?: string | undefined;
  /** What a check has found in the newest backup. */
  readonly damage?: string | undefined;
  readonly logLagMs?: number | undefined;
  readonly stoppedSchedules: readonly { readonly name: string; readonly failure: string }[];
}

export function* findBackupProblems(state: BackupState, nowMs: number): Iterable<Finding> {
  const { backupFailure, drillFailure, loss, damage, logLagMs = 0, stoppedSchedules } = state;
  const about = (reason?: string): Pick<Finding, 'level' | 'subjects'> => ({
    level: 'warning',
    subjects: [{ type: 'backups', name: 'Backups', reason }],
  });
  const { madeAtMs, provenAtMs, watchedSinceMs = nowMs } = state;
  const daysSince = (atMs = watchedSinceMs): number => (nowMs - atMs) / DAY_MS;
  if (daysSince(madeAtMs) > DAYS_MAX.backup) {
    yield {
      ...about(),
      kind: madeAtMs === undefined ? 'backup-missing' : 'backup-old',
      title: `No backup has been made for ${Math.floor(daysSince(madeAtMs))} days`,
      effect: 'If all nodes are lost, so is everything that has changed since then.',
      advice: 'Make a backup, and schedule the next ones.',
    };
  }
  if (madeAtMs !== undefined && daysSince(provenAtMs) > DAYS_MAX.drill) {
    yield {
      ...about(),
      kind: 'backup-unproven',
      title: `No backup has been tested for ${Math.floor(daysSince(provenAtMs))} days`,
      effect: 'A restore may fail.',
      advice: 'Run a restore drill, and schedule the next ones.',
    };
  }
  if (loss !== undefined) {
    yield {
      ...about(loss),
      kind: 'backups-lost',
      title: 'The backups of this cluster cannot be found',
      effect: 'Nothing can be restored.',
      advice: 'Check the place that HOLDFAST_BACKUP_TO names, or make a new backup.',
    };
  }
  if (damage !== undefined) {
    yield {
      ...about(damage),
      kind: 'backup-damaged',
      title: 'The newest backup is damaged',
      effect: 'It cannot be restored completely.',
      advice: 'Make a full backup, and test it.',
    };
  }
  if (backupFailure !== undefined) {
    yield {
      ...about(backupFailure),
      kind: 'backup-failed',
      title: 'The last backup has failed',
      effect: 'No backup has the changes since the one before it.',
      advice: 'Correct the cause, and make a backup.',
    };
  }
  if (drillFailure !== undefined) {
    yield {
      ...about(drillFailure),
      kind: 'drill-failed',
      title: 'The last restore drill has failed',
      effect: 'A restore may fail too.',
      advice: 'Make a full backup, and test it.',
    };
  }
  if (logLagMs > LOG_LAG_MS_MAX) {
    yield {
      ...about(),
      kind: 'backup-log-behind',
      title: `The log backup is ${Math.floor(logLagMs / 60_000)} minutes behind`,
      effect: 'Later changes cannot be restored.',
      advice: 'The log of the admin app has the cause.',
    };
  }
  if (stoppedSchedules.length > 0) {
    yield {
      kind: 'job-schedule-stopped',
      level: 'warning',
      title: `${have(stoppedSchedules.length, 'job schedule')} stopped`,
      effect: 'A stopped schedule starts no further jobs, such as backups.',
      advice: 'Correct the cause and set the schedule again, or delete it.',
      subjects: stoppedSchedules.map(({ name, failure }) => ({
        type: 'job-schedule',
        name,
        reason: failure,
      })),
    };
  }
}
