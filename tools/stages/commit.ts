/** What a run takes from Git. Everything but uncommitted changes follows from the hash of the commit. */
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../root.ts';
import type { Changes, Checkout } from './inputs.ts';

/** Without a base, the changes of this time before the commit count: one push can have many commits. */
const RECENT_SECONDS = 12 * 3600;

/** The first 28 bits of the hash; 1 outside of a repository. */
export function readSeed(): number {
  const hash = git('rev-parse', 'HEAD');
  return hash === undefined ? 1 : Number.parseInt(hash.slice(0, 7), 16);
}

/** The number of commits in the history, so that consecutive commits have consecutive turns. Without history, the seed. */
export function readTurn(): number {
  if (git('rev-parse', '--is-shallow-repository') !== 'false') return readSeed();
  return Number(git('rev-list', '--count', '--first-parent', 'HEAD'));
}

/**
 * @param since the commit after which changes count. Default, and if the clone lacks it: those of the twelve hours before the
 * last commit.
 */
export function readChanges(since: string | undefined): Changes {
  const isKnown = since !== undefined && git('cat-file', '-e', `${since}^{commit}`) !== undefined;
  const fromSeconds = Number(git('log', '-1', '--format=%ct') ?? 0) - RECENT_SECONDS;
  const range = isKnown ? `${since}..HEAD` : `--max-age=${fromSeconds}`;
  const log = git('log', '--first-parent', '-m', '--name-only', '--no-renames', '--format=%x00', range) ?? '';
  const [, ...commits] = log.split('\0');
  const uncommitted = [git('diff', '--name-only', 'HEAD'), git('ls-files', '--others', '--exclude-standard')];
  const changes = new Map<string, number>();
  for (const [age, paths] of [uncommitted.join('\n'), ...commits].entries()) {
    for (const path of paths.split('\n')) if (path !== '' && !changes.has(path)) changes.set(path, age);
  }
  return changes;
}

export function openCheckout(): Checkout {
  const read = (path: string): string | undefined =>
    statSync(join(ROOT, path), { throwIfNoEntry: false })?.isFile() === true
      ? readFileSync(join(ROOT, path), 'utf8')
      : undefined;
  const packages = new Map(
    globSync('{apps/*,libs/*,libs/*/*}/package.json', { cwd: ROOT }).map((path) => [
      (JSON.parse(read(path)!) as { readonly name: string }).name,
      dirname(path),
    ]),
  );
  return { read, findPackage: (name) => packages.get(name) };
}

function git(...args: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync('git', args, { cwd: ROOT, encoding: 'utf8', maxBuffer: 2 ** 26 });
  return status === 0 ? stdout.trim() : undefined;
}
