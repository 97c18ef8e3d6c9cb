/**
 * `npm run release -- test-upgrade <commit, or holdfast-*.tgz of a release>`: a cluster of that build becomes one of
 * this checkout under load, returns, and is upgraded for good. The checkout runs with a planted next version, so that
 * there is always something to finalize. Without an argument: from the checkout as it is.
 */
import { spawnSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { obstacleTo } from './prepare-build.ts';

const ROOT = dirname(dirname(import.meta.dirname));

function main([earlier]: readonly string[]): number {
  const obstacle = earlier === undefined ? undefined : obstacleTo(earlier);
  if (obstacle !== undefined) {
    console.error(obstacle);
    return 2;
  }
  const run = (...command: readonly string[]): number | null =>
    spawnSync(process.execPath, command, {
      cwd: ROOT,
      stdio: 'inherit',
      env: { ...process.env, ...(earlier !== undefined && { HOLDFAST_UPGRADE_FROM: earlier }) },
    }).status;
  if (run(join('tools', 'bundle', 'bundle.mjs')) !== 0) return 1;
  const vitest = join('node_modules', 'vitest', 'vitest.mjs');
  return run(vitest, 'run', '--project', 'e2e', 'tests/e2e/upgrade') ?? 1;
}

process.exitCode = main(process.argv.slice(2));
