import type { BackupInfo } from '../backup-info.ts';

/** Which backups are kept: the union of all rules. Days, weeks (from Monday) and months are those of UTC. */
export interface KeepRules {
  /** The newest ones. */
  readonly last?: number | undefined;
  /** The newest of each of so many days with backups. */
  readonly daily?: number | undefined;
  readonly weekly?: number | undefined;
  readonly monthly?: number | undefined;
}

const DAY_MS = 24 * 60 * 60 * 1000;
/** 1 January 1970 was a Thursday. */
const DAYS_SINCE_MONDAY = 3;

type Period = (ms: number, position: number) => number;
const PERIODS: Readonly<Record<keyof KeepRules, Period>> = {
  last: (_, position) => position,
  daily: (ms) => Math.floor(ms / DAY_MS),
  weekly: (ms) => Math.floor((ms / DAY_MS + DAYS_SINCE_MONDAY) / 7),
  monthly: (ms) => new Date(ms).getUTCFullYear() * 12 + new Date(ms).getUTCMonth(),
};

/**
 * Ids of the backups that the rules keep, of one cluster. It always has the newest one by revision, the newest full
 * one, which later increments extend, and every backup that a kept increment is based on.
 */
export function keptBackups(
  backups: readonly Pick<BackupInfo, 'id' | 'createdAtMs' | 'revision' | 'base'>[],
  rules: KeepRules,
): ReadonlySet<string> {
  // Concurrent backups can have the same revision, and every process must prefer the same one.
  const newestFirst = backups.toSorted((a, b) => b.revision - a.revision || (a.id < b.id ? 1 : -1));
  const kept = new Set(
    [newestFirst.at(0), newestFirst.find(({ base }) => base === undefined)].flatMap(
      (backup) => backup?.id ?? [],
    ),
  );
  for (const [rule, periodOf] of Object.entries(PERIODS) as [keyof KeepRules, Period][]) {
    const seen = new Set<number>();
    for (const [position, { id, createdAtMs }] of newestFirst.entries()) {
      const period = periodOf(createdAtMs, position);
      if (seen.has(period)) continue;
      if (seen.size >= (rules[rule] ?? 0)) break;
      seen.add(period);
      kept.add(id);
    }
  }
  // A base is older than its increments.
  for (const { id, base } of newestFirst) if (kept.has(id) && base !== undefined) kept.add(base);
  return kept;
}
