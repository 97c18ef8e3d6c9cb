import type { AbortSignalLike } from '@holdfast/client';
import { canRead, type ManifestCodec } from '../format/manifest.ts';
import type { ManifestSource } from '../format/read-manifests.ts';
import { findSegmentManifest, listSegments, withoutCovered } from '../log/segments.ts';
import type { Catalog } from './catalog.ts';

/** An encryption key without which some backups of a cluster, or some moments of its log, cannot be restored. */
export interface NeededKey {
  /** The fingerprint of the key. */
  readonly keyId: string;
  /** The identity of the cluster. */
  readonly identity: string;
  /** The number of backups that are encrypted with it. */
  readonly backups: number;
  /** The number of segments of the log that are encrypted with it. */
  readonly segments: number;
}

/** The key of each segment, by its id. Segments never change, so a caller that asks repeatedly keeps this between calls. */
export type SegmentKeys = Map<string, string | undefined>;

/**
 * The keys that the backups of a catalog and their logs are encrypted with. It needs no key,
 * and reads the manifest of each segment that `known` lacks. Afterwards, `known` has exactly the present segments.
 */
export async function listNeededKeys(
  source: Pick<ManifestSource, 'objects' | 'codec'>,
  { entries }: Pick<Catalog, 'entries'>,
  signal: AbortSignalLike | undefined,
  known: SegmentKeys = new Map(),
): Promise<readonly NeededKey[]> {
  const needed: NeededKey[] = [];
  const present = new Set<string>();
  for (const [identity, backups] of Map.groupBy(entries, (entry) => entry.identity)) {
    // Whoever has a key reads only encrypted backups (see `canRead`). Without one of those, no key makes the log restorable.
    if (!backups.some(({ encrypted }) => encrypted)) continue;
    const uses = backups.map(({ keyId }) => ({ keyId, isSegment: false }));
    let reached = 0;
    for (const segment of withoutCovered(await listSegments(source.objects, identity, signal))) {
      const { id, after, revision } = segment;
      // No restore reads a segment that continues neither a backup nor a needed segment.
      if (
        after > reached &&
        !backups.some((backup) => after <= backup.revision && backup.revision < revision)
      )
        continue;
      reached = revision;
      present.add(id);
      const manifest = known.has(id) ? undefined : await findSegmentManifest(source, segment, signal);
      if (manifest !== undefined) known.set(id, manifest.keyId);
      uses.push({ keyId: known.get(id), isSegment: true });
    }
    for (const [keyId, own] of Map.groupBy(uses, (use) => use.keyId)) {
      if (keyId === undefined) continue;
      const segments = own.filter(({ isSegment }) => isSegment).length;
      needed.push({ keyId, identity, backups: own.length - segments, segments });
    }
  }
  for (const id of known.keys()) if (!present.has(id)) known.delete(id);
  return needed;
}

/** The keys of one cluster that are needed and not given. */
export function findMissingKeys(
  given: Pick<ManifestCodec, 'cipher'>,
  needed: readonly NeededKey[],
  identity: string | undefined,
): readonly NeededKey[] {
  return needed.filter((key) => key.identity === identity && !canRead(given, key.keyId));
}

/** For example, `key 5c1f09e2a7b3d480 is needed for 1 backup and for the log`. */
export function describeNeededKey({ keyId, backups, segments }: NeededKey): string {
  const users = [
    backups > 0 && `${backups} ${backups === 1 ? 'backup' : 'backups'}`,
    segments > 0 && 'the log',
  ].filter((user) => user !== false);
  return `key ${keyId} is needed for ${users.join(' and for ')}`;
}
