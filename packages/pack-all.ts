/** Packs the published packages, and installs their archives. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '..');
export const PACKED: string = join(ROOT, '.holdfast', 'packages');

/** The directories of the packages that `--install` installs, with the client first. */
export const FOR_PROJECTS: readonly string[] = ['client', 'server', 'testing'].map((name) =>
  join(ROOT, 'packages', name),
);
/** The directories of the published packages. */
export const PUBLISHED: readonly string[] = [...FOR_PROJECTS, join(ROOT, 'sdks', 'typescript')];

/** Packs into `directory` and returns the paths of the archives, in the order of `packages`. */
export function packAll(directory: string, packages = PUBLISHED): readonly string[] {
  mkdirSync(directory, { recursive: true });
  // One process bundles all, so that they share the compiler's work.
  const prepack = join(import.meta.dirname, 'prepack.ts');
  execFileSync(process.execPath, [...process.execArgv, prepack, ...packages], { stdio: ['ignore', 2, 2] });
  const args = ['pack', '--json', '--ignore-scripts', '--loglevel=error', '--pack-destination', directory];
  const report = execFileSync('npm', [...args, ...packages], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return (JSON.parse(report) as readonly { readonly filename: string }[]).map(({ filename }) =>
    join(directory, filename),
  );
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
