/**
 * `npm run package [-- name …]`: the published packages as `npm publish` would send them, in `.holdfast/packages`. A name is that of
 * a directory, such as `client`. Default: all.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { basename, join, relative } from 'node:path';

const ROOT = join(import.meta.dirname, '..');
export const PACKED: string = join(ROOT, '.holdfast', 'packages');

/** The directories of the published packages. */
export const PUBLISHED: readonly string[] = [
  ...['client', 'cli', 'keyv', 'nest', 'server', 'session', 'testing', 'unstorage'].map((name) =>
    join(ROOT, 'packages', name),
  ),
  join(ROOT, 'sdks', 'typescript'),
];

/** Packs into `directory` and returns the paths of the archives, in the order of `packages`. */
export function packAll(directory: string, packages = PUBLISHED): readonly string[] {
  mkdirSync(directory, { recursive: true });
  return packages.map((cwd) => {
    const args = ['pack', '--json', '--loglevel=error', '--pack-destination', directory];
    const report = execFileSync('npm', args, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
    const { filename } = (
      JSON.parse(report.slice(report.indexOf('['))) as [{ readonly filename: string }]
    )[0];
    return join(directory, filename);
  });
}

if (import.meta.main) {
  const names = process.argv.slice(2);
  const known = PUBLISHED.map((path) => basename(path));
  if (!names.every((name) => known.includes(name))) {
    console.error(`usage: npm run package [-- ${known.join(' | ')} …]`);
    process.exit(2);
  }
  if (names.length === 0) rmSync(PACKED, { recursive: true, force: true });
  const chosen = PUBLISHED.filter((path) => names.length === 0 || names.includes(basename(path)));
  for (const path of packAll(PACKED, chosen)) console.log(relative(process.cwd(), path));
}
