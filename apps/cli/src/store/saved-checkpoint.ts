import { type BackupWorld, type Json, readObject, writeObject } from '@holdfast/backup';
import { crc32, decodeUtf8, utf8 } from '@holdfast/io';
import { UsageError } from '../usage-error.ts';

const BYTES_MAX = 256 * 1024 * 1024;

/**
 * The progress of a backup or restore, stored with the backups so that any machine can resume the task. It contains
 * keys of rows, so it is encrypted if the backups are.
 */
export class SavedCheckpoint {
  readonly #world: BackupWorld;
  readonly #what: string;
  readonly #name: string;
  /** Whether the stored checkpoint is of this task. */
  isStored = false;

  /** @param target the keyspace that a restore writes. Each has a checkpoint of its own, so that restores can run concurrently */
  constructor(world: BackupWorld, what: 'backup' | 'restore', target: string | undefined) {
    this.#world = world;
    this.#what = what;
    const suffix = target === undefined ? '' : `-${crc32(utf8(target)).toString(16)}`;
    this.#name = `checkpoints/${what}-${world.client.topology?.cluster ?? ''}${suffix}`;
  }

  /** @throws UsageError when there is none, or when it was written with another key */
  async read(signal: AbortSignal): Promise<Json> {
    const { objects, cipher } = this.#world;
    const stored = await readObject(objects, this.#name, BYTES_MAX, signal);
    if (stored === undefined)
      throw new UsageError(
        `no such ${this.#what} of this cluster has saved its progress here: repeat its options, or omit --resume to begin again`,
      );
    const bytes = cipher === undefined ? stored : cipher.open(stored, this.#name);
    try {
      const checkpoint = JSON.parse((bytes && decodeUtf8(bytes)) ?? '') as Json;
      this.isStored = true;
      return checkpoint;
    } catch {
      const difference =
        cipher === undefined ? 'used a key, which was not given' : 'used another key, or none';
      throw new UsageError(`the interrupted ${this.#what} ${difference}, or ${this.#name} is damaged`);
    }
  }

  async write(checkpoint: Json, signal: AbortSignal): Promise<void> {
    const { objects, cipher } = this.#world;
    const bytes = utf8(JSON.stringify(checkpoint));
    await writeObject(objects, this.#name, cipher?.seal(bytes, this.#name) ?? bytes, signal);
    this.isStored = true;
  }

  async remove(signal: AbortSignal): Promise<void> {
    if (this.isStored) await this.#world.objects.delete(this.#name, signal);
    this.isStored = false;
  }
}
