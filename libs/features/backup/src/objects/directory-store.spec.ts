import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { objectStoreConformance } from '@holdfast/backup/conformance';
import { FileDisk } from '@holdfast/io-node';
import { SimDisk } from '@holdfast/sim';
import { afterAll } from 'vitest';
import { DirectoryStore } from './directory-store.ts';

const root = await mkdtemp(join(tmpdir(), 'holdfast-objects-'));
afterAll(() => rm(root, { recursive: true }));

objectStoreConformance('a directory', async () => {
  return new DirectoryStore(new FileDisk(), await mkdtemp(join(root, 'store-')));
});

objectStoreConformance('a simulated directory', () => {
  return Promise.resolve(new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
});
