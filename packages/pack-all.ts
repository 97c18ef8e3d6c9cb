/**
 * `npm run package [-- name …]`: the published packages as `npm publish` would send them, in `.holdfast/packages`. A name is that of
 * a directory, such as `client`. Default: all.
 *
 * `npm run package -- --install <project>`: packs the client, the command and the test cluster, and installs them in that directory.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';

const ROOT = join(import.meta.dirname, '..');
export const PACKED: string = join(ROOT, '.holdfast', 'packages');

/** The directories of the packages that `--install` installs, with the client first. */
const FOR_PROJECTS = ['client', 'server', 'testing'].map((name) => join(ROOT, 'packages', name));
/** The directories of the published packages. */
export const PUBLISHED: readonly string[] = [...FOR_PROJECTS, join(ROOT, 'sdks', 'typescript')];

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

/** Installs the archive of the client as a dependency of a project, and the others for development. Creates a missing project. */
export function installArchives(project: string, [client, ...tools]: readonly string[]): void {
  mkdirSync(project, { recursive: true });
  const manifest = join(project, 'package.json');
  if (!existsSync(manifest)) writeFileSync(manifest, '{\n  "type": "module"\n}\n');
  const install = ['install', '--prefer-offline', '--no-audit', '--no-fund', '--loglevel=error'];
  // The client comes first, so that npm does not look in a registry for this dependency of the test cluster.
  for (const args of [[client], ['--save-dev', ...tools]])
    execFileSync('npm', [...install, ...args], { cwd: project, stdio: ['ignore', 'ignore', 'pipe'] });
}

if (import.meta.main) {
  const args = process.argv.slice(2);
  const known = PUBLISHED.map((path) => basename(path));
  if (args[0] === '--install' && args.length === 2) {
    // npm runs scripts in the root of the clone, and reports the directory of the user in this variable.
    const project = resolve(process.env['INIT_CWD'] ?? '', args[1]);
    console.log(
      `building @holdfast/client, holdfast and @holdfast/testing, and installing them in ${project}`,
    );
    installArchives(project, packAll(PACKED, FOR_PROJECTS));
  } else if (args.every((name) => known.includes(name))) {
    if (args.length === 0) rmSync(PACKED, { recursive: true, force: true });
    const chosen = PUBLISHED.filter((path) => args.length === 0 || args.includes(basename(path)));
    for (const path of packAll(PACKED, chosen)) console.log(relative(process.cwd(), path));
  } else {
    console.error(
      `usage: npm run package [-- ${known.join(' | ')} …]\n       npm run package -- --install <project>`,
    );
    process.exit(2);
  }
}
