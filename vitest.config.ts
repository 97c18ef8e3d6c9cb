import { defineConfig } from 'vitest/config';

const specsEnding = (ending: string): string[] =>
  ['libs', 'apps', 'tests'].map((top) => `${top}/**/*${ending}`);
const architecture = 'tests/architecture/**/*.spec.ts';
const longIntegration = '**/*.{long,night}.int.spec.ts';
const never = ['**/node_modules/**', '**/dist/**'];

/** A limit for what hangs: far above what anything takes, so that a slow or busy machine fails no test. */
const HANGS_MS = 180_000;
const patient = { testTimeout: HANGS_MS, hookTimeout: HANGS_MS, expect: { poll: { timeout: HANGS_MS / 2 } } };

/** Files of tests share the modules of their worker: loading them anew took more time than most tests. */
const shared = { isolate: false };

/** What needs the machine for itself. */
const oneByOne = { fileParallelism: false };

const project = (name: string, include: string[], exclude: string[] = [], options = {}) => ({
  extends: true as const,
  test: { name, include, exclude: [...never, ...exclude], ...shared, ...patient, ...options },
});

/** Packages export their TypeScript under the `source` condition, so no test needs a build. */
// Not `module`: what Node.js loads by itself gets the same conditions, and some packages have files for bundlers there.
const conditions = ['source', 'node', 'development|production'];

export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions, externalConditions: ['source', 'node'] } },
  test: {
    environment: 'node',
    // By default, one core stays free, which is half of a small machine.
    maxWorkers: '100%',
    projects: [
      project('unit', specsEnding('.spec.ts'), [architecture, '**/*.{int,e2e,long}.spec.ts']),
      project('layering', [architecture]),
      project('integration', specsEnding('.int.spec.ts'), [longIntegration]),
      project('long-unit', [...specsEnding('.long.spec.ts'), 'libs/{raft,wire}/**/*.fuzz.spec.ts'], [], {
        env: { FUZZ_ROUNDS: '1000000', RAFT_FUZZ_RUNS: '100' },
      }),
      project('long-integration', specsEnding('.long.int.spec.ts'), [], oneByOne),
      project('night-integration', specsEnding('.night.int.spec.ts'), [], oneByOne),
      project('e2e', specsEnding('.e2e.spec.ts'), [], oneByOne),
    ],
  },
});
