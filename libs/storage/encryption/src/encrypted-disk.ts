import { randomBytes } from 'node:crypto';
import { type Disk, DiskError, type DiskFile, type DiskLock, type DiskSpace } from '@holdfast/io';
import { EncryptedFile } from './encrypted-file.ts';
import { encodeHeader, isHeaderCopy, readHeader, readKeyId } from './file-header.ts';
import { EncryptionKeyError, KEY_BYTES, type MasterKeys } from './master-keys.ts';
import { PlaintextFile } from './plaintext-file.ts';
import { SECTOR_BYTES } from './sector-layout.ts';

export type OpenMode = Parameters<Disk['open']>[1];

/**
 * Encrypts the files of another disk, each with a data key of its own that is stored in its header (ADR 0108). Names and
 * sizes are not hidden, and the content is not authenticated. Files that are not encrypted can be read, but not changed.
 *
 * The disk has no state, so each thread can have its own. `open` and `size` also fail with an `EncryptionKeyError`.
 */
export class EncryptedDisk implements Disk {
  readonly #disk: Disk;
  readonly #keys: MasterKeys;

  constructor(disk: Disk, keys: MasterKeys) {
    this.#disk = disk;
    this.#keys = keys;
  }

  async open(path: string, create: OpenMode): Promise<DiskFile> {
    const file = await this.#disk.open(path, create);
    const isNew = (create === 'exclusive' || create === 'if-missing') && file.size === 0;
    try {
      if (isNew) {
        const header = encodeHeader(this.#keys, randomBytes(KEY_BYTES));
        await file.write([header.bytes], 0, false);
        return new EncryptedFile(file, header);
      }
      const header = await readHeader(file, this.#keys);
      return header === undefined ? new PlaintextFile(file) : new EncryptedFile(file, header);
    } catch (error) {
      await file.close();
      // Otherwise a second attempt would find a file without a header.
      if (isNew) await this.#disk.remove(path).catch(() => undefined);
      throw error;
    }
  }

  async size(path: string): Promise<number | undefined> {
    let file: DiskFile;
    try {
      file = await this.open(path, 'read-only');
    } catch (error) {
      // The path is missing, or a directory.
      if (error instanceof DiskError && (error.code === 'ENOENT' || error.code === 'EINVAL'))
        return this.#disk.size(path);
      throw error;
    }
    const { size } = file;
    await file.close();
    return size;
  }

  list(directory: string): Promise<readonly string[]> {
    return this.#disk.list(directory);
  }

  makeDirectory(path: string): Promise<void> {
    return this.#disk.makeDirectory(path);
  }

  rename(from: string, to: string): Promise<void> {
    return this.#disk.rename(from, to);
  }

  link(existing: string, path: string): Promise<void> {
    return this.#disk.link(existing, path);
  }

  remove(path: string): Promise<void> {
    return this.#disk.remove(path);
  }

  syncDirectory(directory: string): Promise<void> {
    return this.#disk.syncDirectory(directory);
  }

  space(directory: string): Promise<DiskSpace> {
    return this.#disk.space(directory);
  }

  lock(directory: string): Promise<DiskLock> {
    return this.#disk.lock(directory);
  }
}

/**
 * For a process without keys, which would take an encrypted file for a damaged one. A missing file is accepted.
 * @throws EncryptionKeyError when the file is encrypted; DiskError
 */
export async function refuseEncryptedFile(disk: Disk, path: string): Promise<void> {
  if ((await disk.size(path)) === undefined) return;
  const file = await disk.open(path, 'read-only');
  try {
    const bytes = new Uint8Array(SECTOR_BYTES);
    await file.read(bytes, 0);
    if (!isHeaderCopy(bytes)) return;
    throw new EncryptionKeyError(
      `${path} is encrypted with master key ${readKeyId(bytes)}, and no key is configured: set HOLDFAST_ENCRYPTION_KEY_FILE or HOLDFAST_ENCRYPTION_KEY_COMMAND`,
    );
  } finally {
    await file.close();
  }
}
