import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

const ROOT = dirname(dirname(import.meta.dirname));
const BUILDS = join(ROOT, '.holdfast', 'builds');
/** The package with the servers, in the source tree. */
const SERVERS = join('packages', 'server');

/** Why the build cannot be made here; undefined when it can. */
export function obstacleTo(source: string): string | undefined {
  if (isArchive(source)) return existsSync(source) ? undefined : `${source} does not exist`;
  try {
    git('rev-parse', '--quiet', '--verify', '--end-of-options', `${source}^{commit}`);
    return undefined;
  } catch {
    return `this clone has no commit ${source}: fetch its history (git fetch --unshallow)`;
  }
}

/**
 * The servers of another build of Holdfast, for `findEntryPoint`: in a directory below `.holdfast/builds`, where later calls find
 * them. They use the dependencies that are installed here, so this takes seconds instead of minutes.
 *
 * @param source an archive of the package `holdfast` (`npm run release`), or whatever git takes for a commit
 */
export function prepareBuild(source: string): string {
  return isArchive(source) ? unpacked(resolve(source)) : bundled(source);
}

/** The servers of this checkout as a next release: see `tools/bundle/next-version.ts`. */
export function buildNextVersion(): string {
  execFileSync(process.execPath, [join(ROOT, 'tools', 'bundle', 'bundle.mjs'), '--next-version'], {
    stdio: 'inherit',
  });
  return join(ROOT, '.holdfast', 'servers-next');
}

function isArchive(source: string): boolean {
  return source.endsWith('.tgz');
}

function unpacked(archive: string): string {
  const directory = join(BUILDS, basename(archive, '.tgz'));
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  execFileSync('tar', ['-xzf', archive, '-C', directory]);
  return join(directory, 'package');
}

function bundled(commit: string): string {
  const revision = git('rev-parse', '--verify', '--end-of-options', `${commit}^{commit}`);
  const tree = join(BUILDS, revision.slice(0, 12));
  const servers = join(tree, SERVERS);
  // The last file that the bundler's script copies.
  if (existsSync(join(servers, 'LICENSE'))) return servers;
  rmSync(tree, { recursive: true, force: true });
  mkdirSync(tree, { recursive: true });
  const archive = `${tree}.tar`;
  git('archive', '--output', archive, revision);
  execFileSync('tar', ['-xf', archive, '-C', tree]);
  rmSync(archive);
  linkDependencies(tree);
  execFileSync(process.execPath, [join('..', 'prepack.ts')], { cwd: servers, stdio: 'inherit' });
  return servers;
}

/** The installed packages of this tree, and the libraries of the other one. */
function linkDependencies(tree: string): void {
  const { packages } = JSON.parse(readFileSync(join(tree, 'package-lock.json'), 'utf8')) as {
    readonly packages: Readonly<Record<string, { readonly link?: boolean; readonly resolved?: string }>>;
  };
  const own = Object.entries(packages).filter(([, { link }]) => link === true);
  const scopes = new Set(own.map(([path]) => dirname(path)).filter((path) => path !== 'node_modules'));
  mkdirSync(join(tree, 'node_modules'));
  for (const name of readdirSync(join(ROOT, 'node_modules'))) {
    const path = join('node_modules', name);
    if (!scopes.has(path) && packages[path]?.link !== true) symlinkSync(join(ROOT, path), join(tree, path));
  }
  for (const scope of scopes) mkdirSync(join(tree, scope));
  for (const [path, { resolved = '' }] of own) symlinkSync(join(tree, resolved), join(tree, path));
}

function git(...args: readonly string[]): string {
  return execFileSync('git', ['-C', ROOT, ...args], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
  }).trim();
}
