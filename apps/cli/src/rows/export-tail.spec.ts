import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { readTail } from './export-tail.ts';
import { createRowCsvWriter, formatLine } from './row-format.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-tail-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it.each([
  ['ndjson', 1],
  ['ndjson', 40_000],
  ['csv', 1],
] as const)('finds the first row of the last key in %s with values of %i lines', async (format, count) => {
  const keys = ["'=a", "'=a", '=b', 'c', 'c', 'c'];
  const csv = format === 'csv' ? createRowCsvWriter(false) : undefined;
  const value = { bytes: Buffer.from('x\n'.repeat(count)), contentType: 'text/plain', revision: 1 };
  const lines = keys.map((key) => formatLine({ key: Buffer.from(key), ...value }, false, csv));
  const before = (rows: number): string => (csv?.formatHeader() ?? '') + lines.slice(0, rows).join('');
  const path = join(folder, 'cut');
  for (const [i, key] of keys.entries()) {
    for (const rest of ['', lines[0].slice(0, -1)]) {
      writeFileSync(path, before(i + 1) + rest);
      expect(await readTail(path, format)).toEqual({
        key: Buffer.from(key),
        bytes: Buffer.byteLength(before(keys.indexOf(key))),
      });
    }
  }
  writeFileSync(path, before(1).slice(0, -1));
  expect((await readTail(path, format)).key).toBeUndefined();
});

it.each([true, false])('resumes CSV only in the form in which it was begun (raw: %s)', async (isRaw) => {
  const path = join(folder, 'begun');
  writeFileSync(path, createRowCsvWriter(isRaw).formatHeader());
  await expect(readTail(path, 'csv', !isRaw)).rejects.toThrow('--raw');
});
