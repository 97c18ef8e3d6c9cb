/** `npm run gen -- baselines`: records the missing baselines of the latest release, with the build of its commit. */
import { execFileSync } from 'node:child_process';
import { ROOT } from '../root.ts';

execFileSync('vitest', ['run', 'tests/long/compatibility/record.spec.ts'], {
  cwd: ROOT,
  env: { ...process.env, UPDATE: '1' },
  stdio: 'inherit',
});
