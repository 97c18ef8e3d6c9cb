/** The golden files that the commit of a release has are never changed or deleted, so the tests that read them cannot be bent. */
import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { obstacleTo } from '../../../tools/release/prepare-build.ts';
import { RELEASES } from '../../../tools/release/releases.ts';
import { ROOT } from '../../../tools/root.ts';

/** A golden file has the version of its format in its path, or is a baseline. */
const GOLDEN = /^tests\/long\/compatibility\/testdata\/|[-/]v\d+[-./]/;
const SOURCE = /\.(ts|md|py)$/;

const git = (...args: string[]): string[] =>
  execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).split('\0').slice(0, -1);
const isGolden = (path: string): boolean => GOLDEN.test(path) && !SOURCE.test(path);

it.each(RELEASES)('the golden files of $version are unchanged', ({ commit }) => {
  expect(obstacleTo(commit)).toBeUndefined();
  expect(git('ls-tree', '-rz', '--name-only', commit).filter(isGolden).length).toBeGreaterThan(40);
  const changed = git('diff', '-z', '--name-only', '--no-renames', '--diff-filter=a', commit);
  expect(changed.filter(isGolden), 'undo these changes, and begin a new format instead').toEqual([]);
});
