import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { buildImportGraph, findCycles, findLayerViolations, INNER_LAYERS } from './inner-layers.ts';
import { read } from './layers.ts';

const root = join(import.meta.dirname, '../..');
const paths = globSync('{libs,apps}/**/*.ts', {
  cwd: root,
  exclude: ['**/node_modules', '**/dist', '**/generated', '**/*.{spec,bench}.ts'],
});
const graph = buildImportGraph(paths, (path) => readFileSync(join(root, path), 'utf8'));

it.each(Object.entries(INNER_LAYERS))('keeps the order of the layers inside %s', (folder, layers) => {
  expect(paths.some((path) => path.startsWith(folder))).toBe(true);
  expect(findLayerViolations(graph, `${folder}/src/`, layers)).toEqual([]);
});

it('keeps SQL out of the state machine, and of every file that it imports', () => {
  const reached = new Set(paths.filter((path) => path.startsWith('libs/store/src/range/state/')));
  expect(reached.size).toBeGreaterThan(0);
  for (const path of reached) for (const target of graph.get(path) ?? []) reached.add(target);
  const importsQuery = (path: string): boolean =>
    read({ path, text: readFileSync(join(root, path), 'utf8') }).imports.some(({ specifier }) =>
      specifier.startsWith('@holdfast/query'),
    );
  expect([...reached].filter(importsQuery)).toEqual([]);
});

it('has no import cycle between files', () => {
  expect(findCycles(graph)).toEqual([]);
});

describe('the test itself', () => {
  const build = (files: Readonly<Record<string, string>>) =>
    buildImportGraph(Object.keys(files), (path) => files[path]);

  it.each([
    ['log/a.ts', '../base/b.ts', 0],
    ['range/a.ts', './state/b.ts', 0],
    ['range/state/a.ts', '../b.ts', 1],
    ['range/state/a.ts', '../../base/time/hybrid-clock.ts', 1],
    ['base/a.ts', '../node/b.ts', 1],
    ['new/a.ts', './b.ts', 1],
  ])('finds that %s importing a type of %s has %i violations', (path, target, count) => {
    const files = build({ [`src/${path}`]: `import type { B } from '${target}';` });
    expect(findLayerViolations(files, 'src/', INNER_LAYERS['libs/store'])).toHaveLength(count);
  });

  it('finds a cycle through an import of types', () => {
    const files = build({ 'a.ts': `import './b.ts';`, 'b.ts': `import type { A } from './a.ts';` });
    expect(findCycles(files)).toEqual(['a.ts -> b.ts -> a.ts']);
  });
});
