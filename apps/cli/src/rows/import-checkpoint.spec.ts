import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ImportCheckpoint } from './import-checkpoint.ts';

const TARGET = { keyspace: 'users', keyspaceId: 2, keyScope: 'first token' };

function createFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-import-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'rows.ndjson');
  writeFileSync(file, '');
  return file;
}

it('remembers the rejected rows, and does not continue in another keyspace of the same name', () => {
  const file = createFile();
  const first = new ImportCheckpoint(file, TARGET);
  first.settle(30, 1);
  first.write();
  expect(new ImportCheckpoint(file, TARGET).resume(false)).toMatchObject({ rows: 30, refused: 1 });
  expect(() => new ImportCheckpoint(file, { ...TARGET, keyspaceId: 3 }).resume(false)).toThrow(
    'was replaced',
  );
});

it('keeps rows unconfirmed over several interruptions, until they are settled', () => {
  const file = createFile();
  const resumeWithOtherToken = () =>
    new ImportCheckpoint(file, { ...TARGET, keyScope: 'second token' }).resume(false);
  const first = new ImportCheckpoint(file, TARGET);
  first.sending(1000);
  const second = new ImportCheckpoint(file, TARGET);
  expect(second.idempotencyKey(7)).not.toBe(first.idempotencyKey(7));
  second.resume(false);
  expect(second.idempotencyKey(7)).toBe(first.idempotencyKey(7));
  second.sending(10);
  second.settle(10, 0);
  second.write();
  expect(resumeWithOtherToken).toThrow('rows 11 to 1000 may have been written');
  second.settle(1000, 0);
  second.write();
  expect(resumeWithOtherToken()).toMatchObject({ rows: 1000 });
});

it.each([
  [{ skipLines: 1 }, { skipLines: 2 }, 'had --skip-lines 1'],
  [{ nullMarker: ['NA', ''] }, {}, "had --null NA --null ''"],
  [{ key: ['a', 'b'] }, { key: ['a'] }, 'had --key a,b'],
  [{}, { trim: true }, 'had no --trim'],
  [
    { columns: [{ name: 'a', type: 'string' }] },
    { columns: [{ name: 'a', type: 'number' }] },
    'had --type a=string',
  ],
])('names the option that differs between %j and %j', (before, now, message) => {
  const file = createFile();
  new ImportCheckpoint(file, TARGET, before).write();
  expect(() => new ImportCheckpoint(file, TARGET, now).resume(false)).toThrow(message);
});
