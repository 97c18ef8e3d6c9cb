import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { HoldfastLevel } from '../../src/holdfast-level.ts';

const KEYS = 5_000;
const WRITER = join(import.meta.dirname, '..', '..', 'testing', 'writer.ts');

it.each(['exit', 'exception', 'SIGTERM', 'SIGKILL'])(
  'keeps every awaited put, without a sync, when the process ends by %s',
  async (end) => {
    const directory = await mkdtemp(join(tmpdir(), 'holdfast-level-'));
    try {
      const options = ['--conditions=holdfast-source', '--no-warnings'];
      await new Promise<void>((resolve) => {
        execFile(process.execPath, [...options, WRITER, directory, String(KEYS), end], () => resolve());
      });
      const db = new HoldfastLevel(directory);
      expect(await db.keys().all()).toHaveLength(KEYS);
      await db.close();
    } finally {
      await rm(directory, { recursive: true });
    }
  },
);
