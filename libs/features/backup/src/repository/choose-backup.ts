import { HoldfastError } from '@holdfast/wire';
import { formatMoment } from '../format/moment.ts';
import type { Segment } from '../format/segment-id.ts';
import { reach } from '../log/segments.ts';
import type { Catalog, CatalogEntry } from './catalog.ts';
import type { LogEntry } from './read-log.ts';

/** The number of clusters, or of intervals of time, that an error message names. */
const NAMED_MAX = 10;

/** Who asks for a backup without naming one. */
export interface Chooser {
  /** The identity of the cluster that the backup is for; undefined when it has none yet. */
  readonly identity: string | undefined;
  /** The identity of the cluster whose backups the operator has asked for. */
  readonly fromCluster?: string | undefined;
  /** The backup is to fill an empty cluster. */
  readonly isNew: boolean;
}

/**
 * The backups that a choice is made from: those of the named cluster, or else the cluster's own. Those of another
 * cluster are never chosen implicitly.
 *
 * @throws HoldfastError `HF_NOT_FOUND`; `HF_BAD_REQUEST` with the clusters that could be named; DamagedObjectError
 */
function candidates(
  { entries, unreadable }: Catalog,
  { identity, fromCluster, isNew }: Chooser,
): readonly CatalogEntry[] {
  const own = entries.filter((entry) => entry.identity === (fromCluster ?? identity));
  const hasOthers = own.length < entries.length;
  // A schedule may have backed up the empty cluster, and that is not what its operator wants back.
  const isAmbiguous = isNew && hasOthers && fromCluster === undefined;
  if (own.length > 0 && !isAmbiguous) return own;
  if (entries.length === 0) {
    const [damage] = unreadable.values();
    throw damage ?? new HoldfastError('HF_NOT_FOUND', { detail: 'there is no backup' });
  }
  const newest = [...new Map(entries.map((entry) => [entry.identity, entry])).values()].slice(-NAMED_MAX);
  const clusters = newest.map(
    (entry) =>
      `${entry.identity} (${entry.identity === identity ? 'this cluster' : `cluster id ${entry.cluster}`}, newest backup ${entry.id})`,
  );
  const problem =
    own.length > 0
      ? 'the backups are of several clusters'
      : `${fromCluster === undefined ? 'this cluster' : `the cluster ${fromCluster}`} has no backup here`;
  const detail = `${problem}. Name a backup, or the identity of one of these clusters: ${clusters.join(', ')}`;
  throw new HoldfastError(own.length > 0 ? 'HF_BAD_REQUEST' : 'HF_NOT_FOUND', { detail });
}

/**
 * The backup with the highest revision, even if it is damaged: an older state is never chosen silently.
 *
 * @throws as {@link candidates}; DamagedObjectError for an unreadable manifest that may be a later one
 */
export function latestBackup(catalog: Catalog, chooser: Chooser): CatalogEntry {
  const own = candidates(catalog, chooser);
  const latest = own[own.length - 1];
  // An id begins with the time of its revision, and ends with random digits.
  const [time] = latest.id.split('-');
  for (const [id, damage] of catalog.unreadable) if (id > time) throw damage;
  return latest;
}

/**
 * A backup whose chain has the state at a revision, or else the latest one from which the log leads there. It prefers a
 * backup that is complete and that the given keys can read.
 *
 * @throws as {@link candidates}
 */
export function backupAt(
  catalog: Catalog,
  chooser: Chooser,
  revision: number,
  log: readonly LogEntry[] = [],
  isReadable: (entry: CatalogEntry | LogEntry) => boolean = () => true,
): CatalogEntry {
  const own = candidates(catalog, chooser);
  const covering = own.filter((entry) => startRevision(entry) <= revision && revision <= entry.revision);
  covering.push(
    ...own.filter((entry) => entry.revision < revision && revision <= reach(log, entry.revision)).reverse(),
  );
  const sound = covering.filter(({ damage }) => damage === undefined);
  const chosen = sound.find(isReadable) ?? sound.at(0) ?? covering.at(0);
  if (chosen !== undefined) return chosen;
  const [damage] = catalog.unreadable.values();
  if (damage !== undefined) throw damage;
  const soundLog = log.filter((entry) => entry.damage === undefined);
  const known = describeIntervals(own.filter(isReadable), soundLog.filter(isReadable)) || 'nothing';
  // All times before the origin of revisions have revision 0.
  const moment = `${revision === 0 ? 'a time before ' : ''}${formatMoment(revision)}`;
  const coverage = [...own, ...soundLog].every(isReadable)
    ? `The backups cover ${known}`
    : `With the given keys, the backups cover ${known}. Other backups or parts of the log have another key, or none`;
  throw new HoldfastError('HF_NOT_FOUND', { detail: `no backup has the state of ${moment}. ${coverage}` });
}

/** The moments that the backups and the log of one identity can restore; empty if there are none. */
export function describeIntervals(own: readonly CatalogEntry[], log: readonly Segment[]): string {
  // A time names the end of its millisecond, which the last revision usually has not reached.
  return restorableIntervals(own, log)
    .slice(-NAMED_MAX)
    .map(({ from, to }) =>
      from === to
        ? `one moment within ${formatMoment(to)} (name the backup)`
        : `${formatMoment(from)} to just before ${formatMoment(to)}`,
    )
    .join(', ');
}

/** The lowest revision that a backup adds to its chain. */
function startRevision({ after, revision }: CatalogEntry): number {
  return after === 0 ? revision : after;
}

/** The revisions, inclusive, whose state the backups of one cluster have, in ascending order. */
function restorableIntervals(
  own: readonly CatalogEntry[],
  log: readonly Segment[],
): readonly { from: number; to: number }[] {
  const intervals: { from: number; to: number }[] = [];
  const sound = own.filter(({ damage }) => damage === undefined);
  for (const entry of sound.sort((a, b) => startRevision(a) - startRevision(b))) {
    const last = intervals.at(-1);
    const to = reach(log, entry.revision);
    if (last !== undefined && startRevision(entry) <= last.to) last.to = Math.max(last.to, to);
    else intervals.push({ from: startRevision(entry), to });
  }
  return intervals;
}

/**
 * The backup that an increment can extend: the newest one in the chain of the newest full backup.
 *
 * @returns the reason as a text when there is none
 */
export function chooseBase(
  { entries }: Catalog,
  identity: string,
  keyId: string | undefined,
): CatalogEntry | string {
  const own = entries.filter((entry) => entry.identity === identity);
  const full = own.findLast(({ after }) => after === 0);
  const base = own.findLast(({ root }) => root === full?.id);
  if (base === undefined) return 'this cluster has no full backup here';
  if (base.damage !== undefined) return `the previous backup is damaged (${base.damage.message})`;
  return base.keyId === keyId ? base : `the encryption key has changed since ${base.id}`;
}
