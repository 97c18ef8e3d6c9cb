import type { AbortSignalLike } from '@holdfast/client';
import { backupOfPart } from '../format/backup-id.ts';
import { manifestName } from '../format/manifest.ts';
import { LOG_PARTS, parseSegment, type Segment, segmentsPrefix } from '../format/segment-id.ts';
import { listNames } from '../objects/whole-objects.ts';
import { type Repository, RepositoryLock } from '../repository/lock.ts';
import { listSegments, withoutCovered } from './segments.ts';

/**
 * Deletes the segments of a cluster that were merged into others or that end at or before `oldest`, unless they are in
 * use.
 *
 * @param oldest the revision of the oldest backup of the cluster
 */
export async function removeSegments(
  repository: Repository,
  identity: string,
  oldest: number,
  signal: AbortSignalLike | undefined,
): Promise<void> {
  const { objects } = repository;
  const segments = await listSegments(objects, identity, signal);
  const needed = new Set(withoutCovered(segments).filter(({ revision }) => revision > oldest));
  const ids = segments.filter((segment) => !needed.has(segment)).map(({ id }) => id);
  if (ids.length === 0) return;
  const deleted = new Set<string>();
  const lock = await RepositoryLock.take(repository, 'delete', ids, signal);
  try {
    const inUse = await lock.backupsInUse(signal);
    for (const id of ids) {
      if (inUse.has(id) || !lock.isHeld) continue;
      await objects.delete(manifestName(id), signal);
      deleted.add(id);
    }
  } finally {
    await lock.release();
  }
  const listed = new Set(segments.map(({ id }) => id));
  for (const name of await listNames(objects, LOG_PARTS + segmentsPrefix(identity), signal)) {
    const owner = parseSegment(backupOfPart(name));
    if (owner === undefined || (listed.has(owner.id) && !deleted.has(owner.id))) continue;
    // Without a manifest, the part may be of a segment that is being written. Nothing reads it if it is superfluous.
    const isSuperfluous = owner.revision <= oldest || [...needed].some((segment) => isWithin(owner, segment));
    if (deleted.has(owner.id) || isSuperfluous) await objects.delete(name, signal);
  }
}

/** Strictly: of two segments with the same bounds, either can be the one that is read. */
function isWithin(inner: Segment, outer: Segment): boolean {
  const isLonger = outer.revision - outer.after > inner.revision - inner.after;
  return isLonger && outer.after <= inner.after && inner.revision <= outer.revision;
}
