import { REVISION_EPOCH_MS, REVISIONS_PER_MS, wallMsOfRevision } from '@holdfast/wire';

/** The highest possible revision of this millisecond. */
export function revisionAt(ms: number): number {
  return Math.max(0, (Math.floor(ms) + 1 - REVISION_EPOCH_MS) * REVISIONS_PER_MS - 1);
}

/** The time of a revision by the clock of the cluster, in milliseconds since 1970. */
export function revisionToMs(revision: number): number {
  return wallMsOfRevision(revision);
}

export function formatMoment(revision: number): string {
  return new Date(revisionToMs(revision)).toISOString();
}
