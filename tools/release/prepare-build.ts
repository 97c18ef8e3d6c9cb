import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../root.ts';

const BUILDS = join(ROOT, '.holdfast', 'builds');

/** Another commit of Holdfast, with the dependencies of its own lockfile. */
export interface Build {
  readonly tree: string;
  /** Its package `holdfast`, for `findEntryPoint`. */
  readonly servers: string;
}

/** Why the commit cannot be built here; undefined when it can. */
export function obstacleTo(commit: string): string | undefined {
  try {
    resolveCommit(commit);
    return undefined;
  } catch {
    return `this clone has no commit ${commit}: fetch its history (git fetch --unshallow)`;
  }
}

/** Builds a commit in a directory below `.holdfast/builds`, where later calls find it. The first call takes a minute or two. */
export function prepareBuild(commit: string): Build {
  const obstacle = obstacleTo(commit);
  if (obstacle !== undefined) throw new Error(obstacle);
  const revision = resolveCommit(commit);
  const tree = join(BUILDS, revision.slice(0, 12));
  const servers = join(tree, 'packages', 'server');
  // The last file that the bundler's script copies.
  if (existsSync(join(servers, 'LICENSE'))) return { tree, servers };
  rmSync(tree, { recursive: true, force: true });
  mkdirSync(tree, { recursive: true });
  const archive = `${tree}.tar`;
  git('archive', '--output', archive, revision);
  execFileSync('tar', ['-xf', archive, '-C', tree]);
  rmSync(archive);
  execFileSync(process.execPath, [join('tools', 'bootstrap.mjs'), 'install'], {
    cwd: tree,
    stdio: 'inherit',
  });
  execFileSync(process.execPath, [join('..', 'prepack.ts')], { cwd: servers, stdio: 'inherit' });
  return { tree, servers };
}

function resolveCommit(commit: string): string {
  return git('rev-parse', '--verify', '--end-of-options', `${commit}^{commit}`);
}

function git(...args: readonly string[]): string {
  return execFileSync('git', ['-C', ROOT, ...args], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
  }).trim();
}
