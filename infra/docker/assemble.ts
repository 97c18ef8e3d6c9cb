/**
 * `node infra/docker/assemble.ts <directory>`: what the images contain. The bundles of the package `holdfast`, and the
 * modules that they import, in the versions of the lockfile.
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { copyModules } from './copy-modules.ts';

const ROOT = join(import.meta.dirname, '..', '..');

function assemble(directory: string): void {
  const from = join(ROOT, 'packages', 'server');
  execFileSync(process.execPath, [join(ROOT, 'packages', 'prepack.ts')], { cwd: from, stdio: 'inherit' });
  mkdirSync(directory, { recursive: true });
  for (const part of ['dist', 'package.json', 'LICENSE']) {
    cpSync(join(from, part), join(directory, part), { recursive: true });
  }
  copyModules({ root: ROOT, manifest: join(from, 'package.json'), to: directory });
}

const [to] = process.argv.slice(2);
if (to === undefined) throw new Error('assemble.ts <directory>');
assemble(join(to, 'server'));
copyFileSync(join(import.meta.dirname, 'health.mjs'), join(to, 'server', 'health.mjs'));
// The owner of a volume is that of the directory in the image.
mkdirSync(join(to, 'data'));
