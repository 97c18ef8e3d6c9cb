/** All stages. Phases run one after the other, their lanes concurrently, and the stages of a lane in the order of this file. */
import { globSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../root.ts';
import { runCanaries, runCommand, runVitest, SIMULATOR, type Stage } from './stage.ts';
import { ALL_TESTS, NOT_SOURCES } from './test-folders.ts';

const SOURCE = ['node', '--conditions=holdfast-source', '--disable-warning=ExperimentalWarning'];
const CORES = availableParallelism();
/** The share of their cases that tests run in `npm test`. */
const QUICK_SCALE = '0.05';
const CANARY_PARTS = ['canaries-1', 'canaries-2', 'canaries-3', 'canaries-4'];

type Lane = Omit<Stage, 'name' | 'run'>;

const SERVERS = ['page', 'bundles'];
const INSTALL: Lane = { phase: 0, lane: 'install' };
const BUILD: Lane = { phase: 0, lane: 'build' };
const STATIC: Lane = { phase: 0, lane: 'static' };
const QUICK_COMPUTE: Lane = { phase: 1, lane: 'compute', needs: SERVERS };
const QUICK_PROCESSES: Lane = { phase: 1, lane: 'processes', needs: SERVERS };
/** Tests with real processes often wait. */
const PROCESSES: Lane = { phase: 2, lane: 'processes', needs: ['types', ...SERVERS] };
/** What only computes takes the processor time that they leave. */
const COMPUTE: Lane = { phase: 2, lane: 'compute', isBackground: true };
/** Measurements need an idle machine. */
const ALONE: Lane = { ...PROCESSES, phase: 3, lane: 'alone' };

export const STAGES: readonly Stage[] = [
  command('programs', INSTALL, () => ['bash', '.ci/programs']),
  // Before the bundles, because the command line runs the newer of both builds, and a bundle starts faster.
  command('types', BUILD, () => ['tsc', '-b']),
  command('page', BUILD, () => ['node', 'apps/admin/web/build.mjs']),
  command('bundles', BUILD, () => ['node', 'tools/bundle/bundle.mjs']),
  command('packages', BUILD, () => ['node', 'packages/pack-all.ts']),
  command('format', STATIC, () => ['oxfmt', '--check', '.']),
  command('lint', STATIC, () => ['oxlint', '--type-aware', '--deny-warnings', '.']),
  vitest('layering', STATIC, 1),

  quick('unit-changed', { ...QUICK_COMPUTE, needs: [] }, 'unit', '--changed', '--passWithNoTests'),
  quick('unit', QUICK_COMPUTE, 'unit'),
  quick('integration', QUICK_PROCESSES, 'integration'),

  // The seed also chooses one of two sizes of storage, and encryption or none.
  script(
    'chaos',
    PROCESSES,
    'tests/chaos/chaos.ts',
    (seed) => `--minutes 0.5 --seed ${seed} --faults all --storage ${seed % 2 === 0 ? 'app' : 'small'}`,
  ),
  vitest('e2e', { ...PROCESSES, needs: ['types', ...SERVERS, 'packages'] }, 1),
  {
    name: 'full-scale',
    ...PROCESSES,
    run: (context) =>
      runVitest(context, ['unit', 'integration'], CORES, ['/integration/', ...listScaledFiles()]),
  },
  vitest('long-integration', PROCESSES, CORES + 1),

  // First, because its tests have timeouts, and the first stages of the other lane leave a core free.
  vitest('long-unit', COMPUTE, CORES),
  vitest('next-version', COMPUTE, 1),

  simulate('sim-repeatable', 'cluster', 4),
  simulate('sim-large', 'large', 3, '--once'),
  simulate('sim-model', 'model', 6),
  simulate('sim-leaderless', 'leaderless', 40),
  simulate('sim-dynamodb', 'dynamodb', 20, '--once'),
  simulate('sim-raft', 'raft', 400),
  script('site', COMPUTE, 'tools/site/main.ts'),
  // Last, because its many short seeds keep every core busy after the other lane has ended.
  // A batch of 200 seeds or more fails if a workload or a kind of fault has never run.
  simulate('sim-cluster', 'cluster', 260, '--once'),

  ...CANARY_PARTS.map((name, part): Stage => ({
    name,
    ...ALONE,
    run: (context) => runCanaries(context, CORES, (index) => index % CANARY_PARTS.length === part),
  })),
  vitest('release-tests', ALONE, CORES),
  script('cost', ALONE, 'tests/cost/cost.ts', (seed) => `--minutes 0.5 --seed ${seed} --block-ms 150`),
  script('cold-reads', ALONE, 'tools/bench/cold/main.ts', () => '--rows 30000 --rounds 1 --seconds 2'),
  script('gate', ALONE, 'tools/bench/gate/main.ts'),
];

const NAMES = STAGES.map(({ name }) => name);
const MEASUREMENTS = ['cost', 'cold-reads', 'gate'];
const RELEASE = [...CANARY_PARTS, 'release-tests', ...MEASUREMENTS];

/** Names for several stages. A new stage is a part of CI unless it is listed in the release check. */
export const GROUPS: Readonly<Record<string, readonly string[]>> = {
  check: ['format', 'lint', 'types', 'layering', 'unit-changed'],
  quick: ['unit', 'integration'],
  seeds: ['chaos', ...NAMES.filter((name) => name.startsWith('sim-'))],
  ci: NAMES.filter((name) => name !== 'unit-changed' && !RELEASE.includes(name)),
  measurements: MEASUREMENTS,
  release: RELEASE,
};

/** The files that can do more at the full scale than in `npm test`. */
function listScaledFiles(): string[] {
  return globSync(ALL_TESTS, { cwd: ROOT, exclude: NOT_SOURCES }).filter((path) =>
    readFileSync(join(ROOT, path), 'utf8').includes("from '@holdfast/io/test-scale'"),
  );
}

function command(name: string, lane: Lane, words: (seed: number) => readonly string[]): Stage {
  return { name, ...lane, run: (context) => runCommand(context, words(context.seed)) };
}

/** A program in TypeScript. */
function script(name: string, lane: Lane, file: string, args?: (seed: number) => string): Stage {
  return command(name, lane, (seed) => [...SOURCE, file, ...(args?.(seed).split(' ') ?? [])]);
}

function simulate(name: string, world: string, seeds: number, ...options: string[]): Stage {
  return command(name, COMPUTE, (seed) => [
    ...SIMULATOR,
    ...`--world ${world} --seeds ${seeds} --from ${seed} --jobs ${CORES}`.split(' '),
    ...options,
  ]);
}

/** The project of Vitest that has the name of the stage. */
function vitest(name: string, lane: Lane, workers: number): Stage {
  return { name, ...lane, run: (context) => runVitest(context, [name], workers) };
}

/** A project of Vitest at the small scale. It gets half of the cores, because each worker has to load and compile the product. */
function quick(name: string, lane: Lane, project: string, ...options: string[]): Stage {
  const variables = { HOLDFAST_TEST_SCALE: QUICK_SCALE };
  const workers = Math.ceil(CORES / 2);
  return { name, ...lane, run: (context) => runVitest(context, [project], workers, options, variables) };
}
