import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { objectStoreConformance } from '@holdfast/backup/conformance';
import { FileDisk } from '@holdfast/io-node';
import { SimDisk } from '@holdfast/sim';
import { DirectoryStore } from './directory-store.ts';

objectStoreConformance('a directory', async () => {
  return new DirectoryStore(new FileDisk(), await mkdtemp(join(tmpdir(), 'holdfast-objects-')));
});

objectStoreConformance('a simulated directory', () => {
  return Promise.resolve(new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
});
