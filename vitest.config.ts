import { defineConfig } from 'vitest/config';
import { applyCanary, CANARY_VARIABLE, readCanary } from './libs/sim/src/bin/canaries.ts';

/** The folder decides when a test runs: docs/TESTING.md. A test outside of these folders is a unit test. */
const STAGE_FOLDERS = '{integration,long,e2e,nightly}';
const inPackages = (folder: string): string => `{libs,apps}/*/test/${folder}/**/*.spec.ts`;
const inTests = (folder: string): string => `tests/${folder}/**/*.spec.ts`;
const inFolder = (folder: string): string[] => [inPackages(folder), inTests(folder)];
/** Unit tests that run a second time among the long ones, with more rounds. */
const fuzzers = ['libs/raft/src/safety.fuzz.spec.ts', 'libs/wire/src/wire.fuzz.spec.ts'];
/** Tests that replace a module with `vi.mock`, which has no effect on a module that the worker has loaded already. */
const replaceModules = ['tests/long/client/versions.spec.ts'];
const never = ['**/node_modules/**', '**/dist/**'];

/** A limit for what hangs: far above what anything takes, so that a slow or busy machine fails no test. */
const HANGS_MS = 180_000;
const timeouts = {
  testTimeout: HANGS_MS,
  hookTimeout: HANGS_MS,
  expect: { poll: { timeout: HANGS_MS / 2 } },
};

/** Files of tests share the modules of their worker: loading them anew took more time than most tests. */
const shared = { isolate: false };

/** What needs the machine for itself. */
const oneByOne = { fileParallelism: false };

const project = (name: string, include: string[], exclude: string[] = [], options = {}) => ({
  extends: true as const,
  test: { name, include, exclude: [...never, ...exclude], ...shared, ...timeouts, ...options },
});

/** Packages export their TypeScript under the `holdfast-source` condition, so no test needs a build. */
// Not `module`: what Node.js loads by itself gets the same conditions, and some packages have files for bundlers there.
const conditions = ['holdfast-source', 'node', 'development|production'];

/** `npm run sim -- --canaries` runs some tests with a planted bug, and expects them to fail. */
const canaries = [process.env[CANARY_VARIABLE] ?? []].flat().map(readCanary);

export default defineConfig({
  plugins: canaries.map((canary) => ({
    // The cache of transformed modules distinguishes plugins by their names.
    name: `canary ${JSON.stringify(canary)}`,
    enforce: 'pre' as const,
    transform: (source: string, file: string) => applyCanary(canary, file, source),
  })),
  resolve: { conditions },
  ssr: { resolve: { conditions, externalConditions: ['holdfast-source', 'node'] } },
  test: {
    environment: 'node',
    setupFiles: ['tests/framework/property-seed.ts'],
    // The summary of a run has only the message of each failure, which would otherwise end after 40 characters.
    chaiConfig: { truncateThreshold: 20_000 },
    // By default, one core stays free, which is half of a small machine.
    maxWorkers: '100%',
    projects: [
      project(
        'unit',
        ['{libs,apps,tests}/**/*.spec.ts'],
        [inTests('architecture'), ...inFolder(STAGE_FOLDERS)],
      ),
      project('layering', [inTests('architecture')]),
      project('integration', inFolder('integration')),
      // Two projects, so that no test computes for a minute in a worker that has a shared cluster.
      project('long-unit', [inPackages('long'), ...fuzzers], [], {
        env: { FUZZ_ROUNDS: '1000000', RAFT_FUZZ_RUNS: '100' },
      }),
      project('long-integration', [inTests('long')], replaceModules),
      project('long-isolated', replaceModules, [], { isolate: true }),
      project('e2e', inFolder('e2e'), [], oneByOne),
      project('night-integration', inFolder('nightly'), [], oneByOne),
    ],
  },
});
