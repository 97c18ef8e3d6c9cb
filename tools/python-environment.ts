import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './root.ts';

const VERSIONS = join(ROOT, '.ci', 'requirements.txt');

/**
 * The interpreter of `.holdfast/python-<name>`, a virtual environment with these packages in the versions of
 * `.ci/requirements.txt`. It is created on demand, which needs `python3`.
 */
export function pythonWith(name: string, packages: readonly string[]): string {
  const directory = join(ROOT, '.holdfast', `python-${name}`);
  const python = join(directory, 'bin', 'python');
  const record = join(directory, 'installed.txt');
  const wanted = `${packages.join(' ')}\n${readFileSync(VERSIONS, 'utf8')}`;
  if (existsSync(record) && readFileSync(record, 'utf8') === wanted) return python;
  execFileSync('python3', ['-m', 'venv', directory], { stdio: 'inherit' });
  const options = ['--quiet', '--disable-pip-version-check', '--constraint', VERSIONS];
  execFileSync(python, ['-m', 'pip', 'install', ...options, ...packages], { stdio: 'inherit' });
  writeFileSync(record, wanted);
  return python;
}
