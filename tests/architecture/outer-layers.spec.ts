import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { COMMANDS } from '../../tools/commands.ts';
import { ROOT } from '../../tools/root.ts';
import { findViolations } from './outer-layers.ts';

const text = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const find = (pattern: string): string[] =>
  globSync(pattern, { cwd: ROOT, exclude: ['**/node_modules', '**/dist'] });

it('tools and tests import only what their folder may import', () => {
  const files = find('{tools,tests}/**/*.{ts,mjs}');
  expect(files).toContain('tools/run.ts');
  expect(files.flatMap((path) => findViolations(path, text(path)))).toEqual([]);
});

it('no test has a suffix that names a stage, because only its folder decides when it runs', () => {
  expect(find('{libs,apps,tests}/**/*.{int,long,night,e2e}.spec.ts')).toEqual([]);
});

it('tools have no tests beside them, where no stage would find them', () => {
  expect(find('tools/**/*.spec.ts')).toEqual([]);
});

it('the project has at most 15 npm scripts, and every case of them has a program', () => {
  const { scripts } = JSON.parse(text('package.json')) as { readonly scripts: object };
  // npm runs `prepare` by itself.
  expect(Object.keys(scripts).filter((name) => name !== 'prepare').length).toBeLessThanOrEqual(15);
  const files = Object.values(COMMANDS).flatMap(({ cases }) => Object.values(cases).map(({ file }) => file));
  expect(files.filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
});

it.each([
  ['a tool that imports a test', 'tools/a.ts', '../tests/framework/launched-cluster.ts'],
  ['a tool that looks inside of a library', 'tools/a.ts', '../libs/replication/raft/src/raft.ts'],
  ['the framework importing from a stage', 'tests/framework/a.ts', '../long/jobs/b.ts'],
  ['one stage importing from another', 'tests/e2e/jobs/a.spec.ts', '../../long/jobs/b.ts'],
  ['a test that imports a test', 'tests/e2e/jobs/a.spec.ts', './b.spec.ts'],
  ['an unknown folder', 'tests/jobs/a.spec.ts', './b.ts'],
])('rejects %s', (_, path, specifier) => {
  expect(findViolations(path, `import type { B } from '${specifier}';`)).toHaveLength(1);
});
