import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { baseImages } from '../../../infra/docker/base-images.ts';
import { evidencePage, gather } from '../../../tools/release/evidence.ts';
import { extractNotes } from '../../../tools/release/notes.ts';

it('the evidence of a release has the end of each check, also of a failed one', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-evidence-'));
  const check = (name: string, code: string) =>
    ({ name, title: name, command: [process.execPath, '-e', code] }) as const;
  const results = await gather(
    [check('good', 'for (let i = 0; i < 9; i++) console.log(i)'), check('bad', 'process.exitCode = 3')],
    directory,
  );
  expect(results.map(({ passed, result }) => ({ passed, result }))).toEqual([
    { passed: true, result: '5\n6\n7\n8' },
    { passed: false, result: '' },
  ]);
  expect(readFileSync(join(directory, 'good.log'), 'utf8')).toBe('0\n1\n2\n3\n4\n5\n6\n7\n8\n');
  expect(evidencePage(results)).toMatch(/### good\n\nPassed in \d s: [^]*### bad\n\n\*\*Failed\*\*/);
  rmSync(directory, { recursive: true });
});

it('the notes of a release are its section of the changelog', () => {
  const changelog =
    '# Changelog\n\n## 1.2.30\n\nlater\n\n## 1.2.3 (2027-01-01)\n\n### API\n\n- new\n\n## 1.2.2\n\nold\n';
  expect(extractNotes(changelog, '1.2.3')).toBe('### API\n\n- new');
  expect(() => extractNotes(changelog, '9.9.9')).toThrow('no section for 9.9.9');
});

it('every base image of the Dockerfile can be pinned', () => {
  const dockerfile = readFileSync(join(import.meta.dirname, '../../../infra/docker/Dockerfile'), 'utf8');
  const froms = [...dockerfile.matchAll(/^FROM \$\{(\w+)\}/gm)].map(([, name = '']) => name);
  expect([...baseImages(dockerfile).keys()].toSorted()).toEqual([...new Set(froms)].toSorted());
});
