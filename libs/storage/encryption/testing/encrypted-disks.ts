import { randomBytes } from 'node:crypto';
import type { Disk } from '@holdfast/io';
import { EncryptedDirectory, MasterKeys } from '@holdfast/encryption';

export function newKey(): string {
  return randomBytes(32).toString('hex');
}

/** The first key is the active one. */
export function masterKeys(...keys: readonly string[]): MasterKeys {
  return MasterKeys.parse(keys.join(), 'a test');
}

/** Encrypts everything below `/` of a simulated disk, as a process that has just started. Tables are converted on request. */
export async function lockEncrypted(disk: Disk, keys: MasterKeys): Promise<EncryptedDirectory> {
  const directory = new EncryptedDirectory({
    disk,
    keys,
    clock: { schedule: () => () => undefined },
    directory: '/',
    entries: await disk.list('/'),
    isImmutable: (path) => path.endsWith('.sst'),
    bytesPerSecond: 0,
  });
  await directory.lock('/');
  return directory;
}

const KEYS = masterKeys(newKey());

/** For tests that run without and with encryption. `mount` is called once for each life of a process. */
export const DISK_KINDS: readonly { readonly kind: string; readonly mount: (disk: Disk) => Promise<Disk> }[] =
  [
    { kind: 'plain', mount: (disk) => Promise.resolve(disk) },
    { kind: 'encrypted', mount: (disk) => lockEncrypted(disk, KEYS) },
  ];
