import { execFileSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { pythonWith } from '../python-environment.ts';
import { ROOT } from '../root.ts';

/** Builds the source archive of the Python client, and from that its wheel. Returns the wheel and the archive. */
export function packPython(directory: string): readonly string[] {
  const build = ['-m', 'build', '--no-isolation', '--outdir', directory, join(ROOT, 'sdks', 'python')];
  execFileSync(pythonWith('packaging', ['build', 'flit_core']), build, {
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  return ['holdfast_kv-*.whl', 'holdfast_kv-*.tar.gz']
    .flatMap((pattern) => globSync(pattern, { cwd: directory }))
    .map((name) => join(directory, name));
}
