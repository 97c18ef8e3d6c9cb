import { defineConfig } from 'vitest/config';
import { applyCanary, CANARY_VARIABLE, readCanary } from './libs/testing/sim/src/bin/canaries.ts';
import { FULL_SCALE_TAG, type Project, PROJECTS } from './tools/stages/test-folders.ts';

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

/**
 * By default, V8 collects the whole heap after every 64 MiB of new buffers, which is about one memtable, and the heap of a worker holds
 * the modules of hundreds of files. Projects with tests that bound the garbage of a server keep the default.
 */
const fewCollections = {
  // With the condition in this form, `startWorker` lets threads inherit these flags. They would reject them as explicit options.
  execArgv: [
    '--external-memory-accounted-in-global-limit',
    '--initial-old-space-size=512',
    '--conditions=holdfast-source',
  ],
};

/** What needs the machine for itself. Vitest refuses a run in which projects of one group have different numbers of workers. */
const oneByOne = { fileParallelism: false, sequence: { groupOrder: 1 } };

const OPTIONS: Readonly<Record<Project, object>> = {
  unit: { ...fewCollections, setupFiles: ['tests/framework/unit-setup.ts'] },
  layering: {},
  integration: fewCollections,
  'long-unit': { ...slow, ...fewCollections },
  'long-integration': slow,
  e2e: { ...oneByOne, ...slow },
  browser: slow,
  deployment: { ...oneByOne, ...slow },
  features: slow,
  guides: slow,
  operations: { ...oneByOne, ...slow },
  packages: { ...oneByOne, ...slow },
  runtimes: slow,
  upgrade: { ...oneByOne, ...slow },
  'release-tests': slow,
};

/** Packages export their TypeScript under the `holdfast-source` condition, so no test needs a build. */
// Not `module`: what Node.js loads by itself gets the same conditions, and some packages have files for bundlers there.
const conditions = ['holdfast-source', 'node', 'development|production'];

/** `npm run sim -- --canaries` runs some tests with a planted bug, and expects them to fail. */
const canaries = [process.env[CANARY_VARIABLE] ?? []].flat().map(readCanary);

/**
 * Node.js loads the sources of the libraries itself, because Vitest turns every use of an import into a call of a getter. The exception
 * is `@holdfast/testing`, which imports the decorators of the gateway. Vitest cannot plant a bug or mock an import in these files.
 */
const LIBRARIES = /\/libs\/(?!testing\/testing\/)([^/]+\/){1,2}src\/.*(?<!\.spec)\.ts$/;
/** The sources whose imports a test replaces. */
const MOCKED = [/\/positional-io\.ts$/];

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
    server: { deps: { external: canaries.length === 0 ? [LIBRARIES] : [], inline: MOCKED } },
    setupFiles: ['tests/framework/property-seed.ts'],
    // The summary of a run has only the message of each failure, which would otherwise end after 40 characters.
    chaiConfig: { truncateThreshold: 20_000 },
    // By default, one core stays free, which is half of a small machine.
    maxWorkers: '100%',
    tags: [{ name: FULL_SCALE_TAG }],
    projects: Object.entries(PROJECTS).map(([name, files]) => ({
      extends: true as const,
      test: { name, ...files, ...shared, ...timeouts, ...OPTIONS[name as Project] },
    })),
  },
});
