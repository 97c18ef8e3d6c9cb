import type { AbortSignalLike } from '@holdfast/client';
import { HoldfastError } from '@holdfast/wire';
import { backupOfPart, PARTS } from '../format/backup-id.ts';
import { DamagedObjectError } from '../objects/damaged-object-error.ts';
import { encodeManifest, type Manifest, manifestName } from '../format/manifest.ts';
import { readChain } from '../format/read-manifests.ts';
import { listNames, writeObject } from '../objects/whole-objects.ts';
import type { BackupWorld, TaskOptions } from '../task.ts';
import { requireParts } from './catalog.ts';
import { readLocks, RepositoryLock } from './lock.ts';

/** A backup that has no manifest yet. Retention deletes neither its parts nor its base. */
export class PendingBackup {
  readonly #world: BackupWorld;
  readonly #lock: RepositoryLock;

  private constructor(world: BackupWorld, lock: RepositoryLock) {
    this.#world = world;
    this.#lock = lock;
  }

  static async begin(
    world: BackupWorld,
    { id, base }: Pick<Manifest, 'id' | 'base'>,
    signal: AbortSignalLike | undefined,
  ): Promise<PendingBackup> {
    const lock = await RepositoryLock.take(world, 'use', base === undefined ? [id] : [id, base], signal);
    try {
      await lock.awaitDeletions(signal);
      return new PendingBackup(world, lock);
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /** Why a backup cannot be extended; undefined when its chain has all manifests and parts. */
  async checkBase(base: string, signal: AbortSignalLike | undefined): Promise<string | undefined> {
    try {
      await requireParts(this.#world, await readChain(this.#world, base, signal), signal);
      return undefined;
    } catch (error) {
      if (error instanceof DamagedObjectError) return `the previous backup is damaged (${error.message})`;
      if (error instanceof HoldfastError && error.code === 'HF_NOT_FOUND') return `${base} was deleted`;
      throw error;
    }
  }

  /**
   * Writes the manifest, with which the backup exists.
   *
   * @throws HoldfastError `HF_CONFLICT` when a base or a part was deleted meanwhile; there is no backup then
   */
  async commit(manifest: Manifest, signal: AbortSignalLike | undefined): Promise<void> {
    const { objects } = this.#world;
    const name = manifestName(manifest.id);
    await writeObject(objects, name, encodeManifest(manifest, this.#world), signal);
    // If this process was paused, its lock may have been taken for stale. A deletion that begins from now on sees the
    // manifest, and one that began earlier is awaited.
    await this.#lock.awaitDeletions(signal);
    const problem = await this.checkBase(manifest.id, signal);
    if (problem === undefined) return;
    await objects.delete(name, signal);
    const detail = `objects that ${manifest.id} needs were deleted while it was written: start it again`;
    throw new HoldfastError('HF_CONFLICT', { detail });
  }

  release(): Promise<void> {
    return this.#lock.release();
  }
}

/**
 * Discards the uploads that killed processes have left, which take space but are not listed as objects. A failure is
 * only a warning, because many buckets do not grant the permissions for this.
 */
export async function discardUploads(
  { objects }: Pick<BackupWorld, 'objects'>,
  { signal, onWarning }: TaskOptions,
): Promise<void> {
  try {
    const uploads = (await objects.uploads?.(PARTS, signal)) ?? [];
    if (uploads.length === 0) return;
    // A lock is written before the first upload, so it is read after the uploads.
    const locked = new Set((await readLocks({ objects }, signal)).flatMap(({ backups }) => backups));
    const complete = new Set(await listNames(objects, manifestName(''), signal));
    for (const upload of uploads) {
      const id = backupOfPart(upload.name);
      if (complete.has(manifestName(id)) || !locked.has(id)) await upload.discard(signal);
    }
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    onWarning?.(`Incomplete uploads of earlier backups were not removed: ${error.message}`);
  }
}
