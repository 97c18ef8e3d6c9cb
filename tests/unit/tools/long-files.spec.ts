import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { longFiles } from '../../../tools/stages/long-files.ts';

it('lists sources longer than 500 lines, longest first, without generated ones', () => {
  const root = mkdtempSync(join(tmpdir(), 'holdfast-lines-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const write = (folder: string, name: string, lines: number): void => {
    mkdirSync(join(root, folder), { recursive: true });
    writeFileSync(join(root, folder, name), '\n'.repeat(lines));
  };
  write('libs/a/src', 'fits.ts', 500);
  write('libs/a/src', 'long.ts', 501);
  write('apps/b/src/deep', 'longer.ts', 700);
  write('libs/a/src/generated', 'table.ts', 900);
  expect(longFiles(root)).toEqual([
    { path: 'apps/b/src/deep/longer.ts', lines: 700 },
    { path: 'libs/a/src/long.ts', lines: 501 },
  ]);
});
