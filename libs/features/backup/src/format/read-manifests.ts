import type { AbortSignalLike } from '@holdfast/client';
import { assert } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { BackupInfo } from '../backup-info.ts';
import { isObjectName, type ObjectStore } from '../objects/object-store.ts';
import { readObject } from '../objects/whole-objects.ts';
import { DamagedObjectError } from '../objects/damaged-object-error.ts';
import {
  decodeManifest,
  type Manifest,
  MANIFEST_BYTES_MAX,
  type ManifestCodec,
  manifestName,
} from './manifest.ts';
import { isSegment } from './segment-id.ts';

/** The requirements for reading manifests. */
export interface ManifestSource extends ManifestCodec {
  readonly objects: ObjectStore;
}

/**
 * @returns undefined when there is no such backup
 * @throws as {@link decodeManifest}
 */
export async function findManifest(
  source: ManifestSource,
  id: string,
  signal?: AbortSignalLike,
): Promise<Manifest | undefined> {
  const name = manifestName(id);
  if (!isObjectName(name)) return undefined;
  const bytes = await readObject(source.objects, name, MANIFEST_BYTES_MAX, signal);
  return bytes === undefined ? undefined : decodeManifest(name, bytes, source);
}

/** @throws HoldfastError `HF_NOT_FOUND`; as {@link decodeManifest} */
export async function readManifest(
  source: ManifestSource,
  id: string,
  signal?: AbortSignalLike,
): Promise<Manifest> {
  const manifest = await findManifest(source, id, signal);
  if (manifest !== undefined) return manifest;
  throw new HoldfastError('HF_NOT_FOUND', { detail: `there is no backup ${JSON.stringify(id)}` });
}

/**
 * Reads the manifests of a backup and of those that it is based on, the full backup first. Revisions decrease along a
 * chain, so it cannot be a cycle.
 *
 * @throws HoldfastError `HF_NOT_FOUND`; DamagedObjectError
 */
export async function readChain(
  source: ManifestSource,
  id: string,
  signal?: AbortSignalLike,
): Promise<readonly Manifest[]> {
  if (isSegment({ id })) {
    throw new HoldfastError('HF_NOT_FOUND', { detail: `${id} is a segment of the log, not a backup` });
  }
  const chain = [await readManifest(source, id, signal)];
  while (chain[0].base !== undefined) {
    const base = await findManifest(source, chain[0].base, signal);
    const damage = brokenLink(chain[0], base);
    if (damage !== undefined) throw damage;
    assert(base !== undefined, 'a missing base is a broken link');
    chain.unshift(base);
  }
  return chain;
}

/** Undefined for a full backup, and for an increment that continues exactly where `base` ends. */
export function brokenLink(backup: BackupInfo, base: BackupInfo | undefined): DamagedObjectError | undefined {
  if (backup.base === undefined) return undefined;
  if (base?.revision === backup.after && base.identity === backup.identity) return undefined;
  const problem =
    base === undefined ? `its base ${backup.base} is missing` : `it does not continue its base ${base.id}`;
  return new DamagedObjectError(manifestName(backup.id), problem);
}
