import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ImportCheckpoint } from './import-checkpoint.ts';

it('remembers the rejected rows, and does not continue in another keyspace of the same name', () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-import-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'rows.ndjson');
  writeFileSync(file, '');
  new ImportCheckpoint(file, 'users', 2).write(30, 1);
  expect(new ImportCheckpoint(file, 'users', 2).read()).toMatchObject({ rows: 30, refused: 1 });
  expect(() => new ImportCheckpoint(file, 'users', 3).read()).toThrow('was replaced');
});
