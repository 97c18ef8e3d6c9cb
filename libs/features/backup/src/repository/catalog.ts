import type { AbortSignalLike } from '@holdfast/client';
import type { BackupInfo } from '../backup-info.ts';
import { PARTS } from '../format/backup-id.ts';
import { DamagedObjectError } from '../objects/damaged-object-error.ts';
import { toBackupInfo, type Manifest, manifestName, type PartRecord } from '../format/manifest.ts';
import { brokenLink, findManifest, type ManifestSource } from '../format/read-manifests.ts';
import { isSegment, LOG_PARTS } from '../format/segment-id.ts';
import { listNames, listSizes } from '../objects/whole-objects.ts';

/** How often the repository is read while other processes change it. */
export const READS_MAX = 3;

export interface CatalogEntry extends BackupInfo {
  readonly marker?: Manifest['marker'];
  /** The id of the full backup at the start of its chain. */
  readonly root: string;
  /** Why it cannot be restored: a part or a base is missing. Undefined when all objects are there. */
  readonly damage: DamagedObjectError | undefined;
}

/** What a repository holds, of all clusters that use it. */
export interface Catalog {
  /** In ascending order of revisions, so a base precedes its increments. */
  readonly entries: readonly CatalogEntry[];
  /** The manifests that cannot be read, by the id of their backup. */
  readonly unreadable: ReadonlyMap<string, DamagedObjectError>;
}

type Source = Pick<ManifestSource, 'objects' | 'codec'>;

/**
 * Reads all manifests, and checks that their parts and bases exist. It needs no key and takes no lock, so a backup can
 * be gone by the time it is used.
 */
export async function readCatalog({ objects, codec }: Source, signal?: AbortSignalLike): Promise<Catalog> {
  const prefix = manifestName('');
  let names = await listNames(objects, prefix, signal);
  for (let reads = 1; ; reads++) {
    const ids = names.map((name) => name.slice(prefix.length));
    const catalog = await readEntries({ objects, codec }, ids, signal);
    const isSound = catalog.entries.filter(({ damage }) => damage === undefined).length === ids.length;
    if (isSound || reads === READS_MAX) return catalog;
    // A backup that is being deleted looks damaged, and the backup that replaces it may not have been listed.
    const before = names;
    names = await listNames(objects, prefix, signal);
    if (names.join() === before.join()) return catalog;
  }
}

async function readEntries(
  source: Source,
  ids: readonly string[],
  signal: AbortSignalLike | undefined,
): Promise<Catalog> {
  // Parts are written before their manifest, so they are listed after it.
  const sizes = await listSizes(source.objects, PARTS, signal);
  const found: CatalogEntry[] = [];
  const unreadable = new Map<string, DamagedObjectError>();
  for (const id of ids) {
    try {
      const manifest = await findManifest(source, id, signal);
      if (manifest === undefined) continue;
      found.push({
        ...toBackupInfo(manifest),
        marker: manifest.marker,
        root: id,
        damage: findMissingPart(manifest, sizes),
      });
    } catch (error) {
      if (!(error instanceof DamagedObjectError)) throw error;
      unreadable.set(id, error);
    }
  }
  const entries = new Map<string, CatalogEntry>();
  for (const entry of found.sort((a, b) => a.revision - b.revision)) {
    const base = entry.base === undefined ? undefined : entries.get(entry.base);
    const inherited =
      base?.damage && new DamagedObjectError(manifestName(entry.id), `its base ${base.id} is damaged`);
    const damage = entry.damage ?? brokenLink(entry, base) ?? inherited;
    entries.set(entry.id, { ...entry, root: base?.root ?? entry.id, damage });
  }
  return { entries: [...entries.values()], unreadable };
}

/** The first part of a backup that is absent from a listing, or has another size. */
export function findMissingPart(
  { parts }: Pick<Manifest, 'parts'>,
  sizes: ReadonlyMap<string, number>,
): DamagedObjectError | undefined {
  const part = parts.find(({ name, bytes }) => sizes.get(name) !== bytes);
  if (part === undefined) return undefined;
  const size = sizes.get(part.name);
  const problem = size === undefined ? 'it is missing' : `it has ${size} bytes instead of ${part.bytes}`;
  return new DamagedObjectError(part.name, problem);
}

/** @throws DamagedObjectError unless the repository has every part of these backups */
export async function requireParts(
  { objects }: Pick<Source, 'objects'>,
  manifests: readonly Manifest[],
  signal: AbortSignalLike | undefined,
): Promise<void> {
  const sizes = await listSizes(objects, PARTS, signal);
  const logSizes = manifests.some(isSegment) ? await listSizes(objects, LOG_PARTS, signal) : sizes;
  for (const manifest of manifests) {
    const damage = findMissingPart(manifest, isSegment(manifest) ? logSizes : sizes);
    if (damage !== undefined) throw damage;
  }
}

/** Reads a part, and compares it with its checksum. It needs no key. @throws DamagedObjectError, MissingObjectError */
export async function checkObject(
  { objects, codec }: Source,
  part: PartRecord,
  signal: AbortSignalLike | undefined,
): Promise<void> {
  const hash = codec.hash();
  let length = 0;
  for await (const chunk of objects.get(part.name, undefined, signal)) {
    hash.update(chunk);
    length += chunk.length;
  }
  if (length !== part.bytes) {
    throw new DamagedObjectError(part.name, `it has ${length} bytes instead of ${part.bytes}`);
  }
  if (hash.digest() !== part.sha256) {
    throw new DamagedObjectError(part.name, 'its checksum is not that of the manifest');
  }
}
