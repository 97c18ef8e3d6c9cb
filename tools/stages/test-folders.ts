/** The folder decides when a test runs: docs/TESTING.md#where-a-test-belongs. */
import { globSync } from 'node:fs';
import { ROOT } from '../root.ts';

const inPackages = (folder: string): string => `{apps/*,libs/*,libs/*/*}/test/${folder}/**/*.spec.ts`;
const inTests = (folder: string): string => `tests/${folder}/**/*.spec.ts`;
const inFolder = (folder: string): string[] => [inPackages(folder), inTests(folder)];
const files = (include: string[], exclude: string[] = []) => ({
  include,
  exclude: ['**/node_modules/**', '**/dist/**', ...exclude],
});

/** The files of each project of Vitest. A test outside of the named folders is a unit test. */
export const PROJECTS = {
  unit: files(
    ['{libs,apps,tests}/**/*.spec.ts'],
    [inTests('architecture'), ...inFolder('{integration,long,e2e,acceptance,release}')],
  ),
  layering: files([inTests('architecture')]),
  integration: files(inFolder('integration')),
  'long-unit': files([inPackages('long')]),
  'long-integration': files([inTests('long')]),
  e2e: files(inFolder('e2e')),
  browser: files([inTests('acceptance/browser')]),
  deployment: files([inTests('acceptance/deployment')]),
  features: files([inPackages('acceptance'), inTests('acceptance/features')]),
  guides: files([inTests('acceptance/guides')]),
  operations: files([inTests('acceptance/operations')]),
  packages: files([inTests('acceptance/packages')]),
  runtimes: files([inTests('acceptance/runtimes')]),
  upgrade: files([inTests('acceptance/upgrade')]),
  'release-tests': files(inFolder('release')),
};

export type Project = keyof typeof PROJECTS;

/** The tag of Vitest that `FULL_SCALE_ONLY` of `@holdfast/io/test-scale` gives a test. */
export const FULL_SCALE_TAG = 'full-scale-only';

/** The paths of a project's files, relative to the root of the checkout. */
export function listFiles(project: Project): string[] {
  const { include, exclude } = PROJECTS[project];
  return globSync(include, { cwd: ROOT, exclude });
}
