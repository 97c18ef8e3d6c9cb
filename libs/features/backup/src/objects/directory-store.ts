import type { AbortSignalLike } from '@holdfast/client';
import {
  assert,
  type Disk,
  DiskError,
  type DiskFile,
  parentDirectory,
  isDiskFull,
  joinPath,
} from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import {
  isObjectName,
  MissingObjectError,
  type ObjectStore,
  type StoredObject,
  type UnfinishedUpload,
} from './object-store.ts';

const READ_BYTES = 1024 * 1024;
/** Prefix of unfinished files. Names of objects never begin with it. */
const UNFINISHED = '.';

/** Stores objects as files of a directory. */
export class DirectoryStore implements ObjectStore {
  readonly #disk: Disk;
  readonly #directory: string;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  /** @throws HoldfastError `HF_DISK_FULL` */
  async put(name: string, content: AsyncIterable<Uint8Array>, signal?: AbortSignalLike): Promise<void> {
    const path = this.#resolvePath(name);
    const folder = parentDirectory(path);
    const temporary = joinPath(folder, `${UNFINISHED}${path.slice(folder.length + 1)}`);
    await this.#disk.makeDirectory(folder);
    const file = await this.#disk.open(temporary, 'if-missing');
    try {
      await writeAll(file, content, signal);
    } catch (error) {
      await file.close();
      await this.#remove(temporary);
      if (!isDiskFull(error)) throw error;
      const detail = `no space is left for backups in ${this.#directory}`;
      throw new HoldfastError('HF_DISK_FULL', { detail, outcome: 'not_applied', cause: error });
    }
    await file.close();
    await this.#disk.rename(temporary, path);
    await this.#disk.syncDirectory(folder);
  }

  async *get(
    name: string,
    range?: { readonly start: number; readonly end: number },
    signal?: AbortSignalLike,
  ): AsyncGenerator<Uint8Array> {
    const file = await this.#open(name);
    try {
      const { start, end } = range ?? { start: 0, end: file.size };
      for (let at = start; at < end;) {
        throwIfAborted(signal);
        const chunk = new Uint8Array(Math.min(READ_BYTES, end - at));
        const length = await file.read(chunk, at);
        if (length < chunk.length) {
          throw new HoldfastError('HF_CORRUPTION', { detail: `${name} ends at ${at + length}` });
        }
        at += length;
        yield chunk;
      }
    } finally {
      await file.close();
    }
  }

  async *list(prefix: string, signal?: AbortSignalLike): AsyncGenerator<StoredObject> {
    const [folder, beginning] = prefix.split('/');
    assert(beginning !== undefined, 'a listing names a folder');
    for (const file of await this.#files(folder)) {
      const name = `${folder}/${file}`;
      if (!file.startsWith(beginning) || !isObjectName(name)) continue;
      throwIfAborted(signal);
      const bytes = await this.#disk.size(this.#resolvePath(name));
      if (bytes !== undefined) yield { name, bytes };
    }
  }

  async delete(name: string): Promise<void> {
    const path = this.#resolvePath(name);
    if (await this.#remove(path)) await this.#disk.syncDirectory(parentDirectory(path));
  }

  async uploads(prefix: string): Promise<readonly UnfinishedUpload[]> {
    const [folder, beginning] = prefix.split('/');
    return (await this.#files(folder))
      .filter((file) => file.startsWith(UNFINISHED + beginning))
      .map((file) => ({
        name: `${folder}/${file.slice(UNFINISHED.length)}`,
        discard: async () => void (await this.#remove(joinPath(this.#directory, folder, file))),
      }))
      .filter(({ name }) => isObjectName(name));
  }

  async #files(folder: string): Promise<readonly string[]> {
    try {
      return await this.#disk.list(joinPath(this.#directory, folder));
    } catch (error) {
      if (isMissing(error)) return [];
      throw error;
    }
  }

  #resolvePath(name: string): string {
    assert(isObjectName(name), 'an object has a name of two parts');
    return joinPath(this.#directory, name);
  }

  async #open(name: string): Promise<DiskFile> {
    try {
      return await this.#disk.open(this.#resolvePath(name), 'read-only');
    } catch (error) {
      throw isMissing(error) ? new MissingObjectError(name, { cause: error }) : error;
    }
  }

  /** False when the file did not exist. */
  async #remove(path: string): Promise<boolean> {
    try {
      await this.#disk.remove(path);
      return true;
    } catch (error) {
      if (isMissing(error)) return false;
      throw error;
    }
  }
}

async function writeAll(
  file: DiskFile,
  content: AsyncIterable<Uint8Array>,
  signal: AbortSignalLike | undefined,
): Promise<void> {
  await file.truncate(0);
  let at = 0;
  for await (const chunk of content) {
    throwIfAborted(signal);
    await file.write([chunk], at, false);
    at += chunk.length;
  }
  await file.sync();
}

function isMissing(error: unknown): boolean {
  return error instanceof DiskError && error.code === 'ENOENT';
}

function throwIfAborted(signal: AbortSignalLike | undefined): void {
  if (signal?.aborted === true) throw new HoldfastError('HF_CANCELLED', { cause: signal.reason });
}
