import { globSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../../tools/root.ts';
import { GROUPS, STAGES } from '../../tools/stages/stages.ts';
import { listFiles } from '../../tools/stages/test-folders.ts';

const COMMANDS = ['ci', 'acceptance', 'release'];

it('runs every test file in CI, in the acceptance tests or in the release check, and in one project', () => {
  const stages = STAGES.filter(({ name }) => COMMANDS.some((group) => GROUPS[group].includes(name)));
  const projects = new Set(stages.flatMap((stage) => stage.projects ?? []));
  const present = globSync('**/*.{spec,test}.{ts,tsx,mts,js,mjs}', {
    cwd: ROOT,
    exclude: (path) => ['node_modules', 'dist'].includes(basename(path)),
  });
  expect(present).toContain('tests/architecture/test-files.spec.ts');
  expect([...projects].flatMap(listFiles).toSorted()).toEqual(present.toSorted());
});
