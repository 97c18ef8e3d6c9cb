import { relative } from 'node:path';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { applyCanary, CANARY_VARIABLE, readCanary } from './libs/testing/sim/src/bin/canaries.ts';
import { COMMITTED, readDurations } from './tools/stages/durations.ts';
import { FUZZERS, inFolder, inPackages, inTests, STAGE_FOLDERS } from './tools/stages/test-folders.ts';

const isolated = [
  // `vi.mock` has no effect on a module that the worker has loaded already.
  'tests/long/client/versions.spec.ts',
  // It computes for minutes, so it needs a worker without a shared cluster.
  'tests/long/webhooks/simulated.spec.ts',
];
const never = ['**/node_modules/**', '**/dist/**'];

/** A limit for what hangs: far above what anything takes, so that a slow or busy machine fails no test. */
const HANGS_MS = 180_000;
const timeouts = {
  testTimeout: HANGS_MS,
  hookTimeout: HANGS_MS,
  expect: { poll: { timeout: HANGS_MS / 2 } },
};

/** Tests of the slow stages can take minutes. They set their own timeout only if they need a longer one. */
const slow = { testTimeout: 5 * HANGS_MS, hookTimeout: 5 * HANGS_MS };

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

/** Starts the longest files of each project first, so that the workers end at about the same time. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const durations = readDurations(COMMITTED);
    const seconds = ({ moduleId }: TestSpecification): number =>
      durations.get(relative(import.meta.dirname, moduleId))?.[0] ?? 0;
    const projects = Map.groupBy(await super.sort(files), (file) => file.project).values();
    return [...projects].flatMap((own) => own.toSorted((a, b) => seconds(b) - seconds(a)));
  }
}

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
    sequence: { sequencer: LongestFirst },
    projects: [
      project(
        'unit',
        ['{libs,apps,tests}/**/*.spec.ts'],
        [inTests('architecture'), ...inFolder(STAGE_FOLDERS)],
        { setupFiles: ['tests/framework/unit-setup.ts'] },
      ),
      project('layering', [inTests('architecture')]),
      project('integration', inFolder('integration')),
      // Two projects, so that no test computes for a minute in a worker that has a shared cluster.
      project('long-unit', [inPackages('long'), ...FUZZERS], [], {
        env: { FUZZ_ROUNDS: '1000000', RAFT_FUZZ_RUNS: '100' },
        ...slow,
      }),
      project('long-integration', [inTests('long')], isolated, slow),
      project('long-isolated', isolated, [], { isolate: true, ...slow }),
      project('e2e', inFolder('e2e'), [], { ...oneByOne, ...slow }),
      project('nightly', inFolder('nightly'), [], slow),
    ],
  },
});
