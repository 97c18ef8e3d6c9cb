import { randomHex } from '@holdfast/io';
import { findMarker } from '../cluster/history-marker.ts';
import { discardIdentity, ensureIdentity } from '../cluster/identity.ts';
import { formatMoment } from '../format/moment.ts';
import { findSegmentManifest, listSegments, withoutCovered } from '../log/segments.ts';
import type { BackupWorld, TaskOptions } from '../task.ts';
import type { Catalog } from './catalog.ts';

export interface OwnIdentity {
  readonly identity: string;
  /** The name of the history markers of this repository. */
  readonly markerName: string;
}

/**
 * The identity under which the cluster adds to a repository. A cluster that has lost the history of its latest backup or
 * log segment there draws a new one, as PostgreSQL begins a new timeline. So the two histories are never combined in a
 * restore, and no retention rule deletes the only copy of the lost writes.
 */
export async function resolveOwnIdentity(
  world: BackupWorld,
  { entries }: Catalog,
  { signal, onWarning }: Pick<TaskOptions, 'signal' | 'onWarning'>,
): Promise<OwnIdentity> {
  const identity = await ensureIdentity(world, signal);
  const segment = withoutCovered(await listSegments(world.objects, identity, signal)).at(-1);
  const ends = [
    segment && (await findSegmentManifest(world, segment, signal)),
    entries.findLast((entry) => entry.identity === identity),
  ];
  for (const end of ends) {
    if (end === undefined || (await findMarker(world, end.marker, signal)) !== 'lost') continue;
    await discardIdentity(world, identity, signal);
    const next = await ensureIdentity(world, signal);
    onWarning?.(
      `The cluster does not have the history that was backed up until ${formatMoment(end.revision)}, probably because its disk was returned to a snapshot. ` +
        `It continues with the new identity ${next}. The earlier backups are kept; restore them with the identity ${identity}.`,
    );
    return { identity: next, markerName: randomHex(world.random, 16) };
  }
  const known = ends.find((end) => end?.marker !== undefined)?.marker?.name;
  return { identity, markerName: known ?? randomHex(world.random, 16) };
}
