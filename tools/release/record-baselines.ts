/** `npm run gen -- baselines`: records the baselines of this version, unless it has been released (docs/compatibility.md). */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../root.ts';

const TESTS = join(ROOT, 'tests', 'long', 'compatibility');
const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string };
if (execFileSync('git', ['tag', '--list', `v${version}`], { cwd: ROOT }).length > 0)
  throw new Error(`Version ${version} has been released, so its baselines must not change.`);

const directory = join(TESTS, 'testdata', version);
rmSync(directory, { recursive: true, force: true });
mkdirSync(directory, { recursive: true });
execFileSync('vitest', ['run', '--maxWorkers=1', TESTS], {
  cwd: ROOT,
  env: { ...process.env, UPDATE: '1' },
  stdio: 'inherit',
});
