import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';

const root = join(import.meta.dirname, '..', '..', '..');
const BUILD_MS_MAX = 240_000;
/** Bounded by the run itself; this only catches one that hangs. */
const RUN_MS_MAX = 8 * 60_000;

function node(args: readonly string[], timeout: number) {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    cwd: root,
    encoding: 'utf8',
    timeout,
  });
  return { status, output: `${stdout}${stderr}` };
}

// The processes run what is built.
beforeAll(() => {
  const { status, output } = node(
    [join('node_modules', '@typescript', 'native', 'bin', 'tsc'), '-b', 'tsconfig.build.json'],
    BUILD_MS_MAX,
  );
  expect(status, output).toBe(0);
});

/** CI derives the seed from the commit, so that each one sees other faults, one of two sizes of storage, and encryption or none. */
it('three nodes hold under faults', () => {
  const seed = Number(process.env['CHAOS_SEED'] ?? 1);
  const { status, output } = node(
    ['--conditions=holdfast-source', join('tests', 'chaos', 'chaos.ts')].concat(
      ['--minutes', '0.5', '--seed', String(seed)],
      ['--faults', 'all', '--storage', seed % 2 === 0 ? 'app' : 'small'],
    ),
    RUN_MS_MAX,
  );
  console.log(output);
  expect(status, output).toBe(0);
});
