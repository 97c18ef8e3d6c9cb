/** All stages. Phases run one after the other, their lanes concurrently, and the stages of a lane in the order of this file. */
import { globSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../root.ts';
import type { Placement } from './selection.ts';
import { CANARIES, runCanaries, runCommand, runVitest, SIMULATOR, type Stage } from './stage.ts';
import { FUZZERS, inFolder, inPackages, inTests } from './test-folders.ts';

const SOURCE = ['node', '--conditions=holdfast-source', '--disable-warning=ExperimentalWarning'];
const CHAOS_TESTS = 'tests/e2e/chaos/**/*.spec.ts';

type Lane = Pick<Stage, 'phase' | 'lane' | 'isBackground' | 'needs'>;

const BUILD: Lane = { phase: 0, lane: 'build' };
const INSTALL: Lane = { phase: 1, lane: 'install' };
const QUICK_COMPUTE: Lane = { phase: 1, lane: 'compute' };
const QUICK_PROCESSES: Lane = { phase: 1, lane: 'processes' };
/** Tests with real processes mostly wait. */
const PROCESSES: Lane = { phase: 2, lane: 'processes', needs: ['page', 'bundles', 'types'] };
/** What only computes takes the processor time that they leave. */
const COMPUTE: Lane = { phase: 2, lane: 'compute', isBackground: true };
/** Measurements need an idle machine. */
const ALONE: Lane = { phase: 3, lane: 'alone', needs: ['page', 'bundles', 'types'] };

/** @param cores of the machine */
export function listStages(cores: number = availableParallelism()): readonly Stage[] {
  const simulate = (name: string, lane: Lane, world: string, seeds: number, ...more: string[]): Stage =>
    command(name, lane, (seed) => [
      ...SIMULATOR,
      ...`--world ${world} --seeds ${seeds} --from ${seed} --jobs ${cores}`.split(' '),
      ...more,
    ]);
  const needsBundles = { needs: ['page', 'bundles'] };
  return [
    command('page', BUILD, () => ['node', 'apps/admin/web/build.mjs']),
    command('bundles', BUILD, () => ['node', 'tools/bundle/bundle.mjs']),

    command('programs', INSTALL, () => ['bash', '.ci/programs']),
    command('format', QUICK_COMPUTE, () => ['oxfmt', '--check', '.']),
    command('lint', QUICK_COMPUTE, () => ['oxlint', '--type-aware', '--deny-warnings', '.']),
    command('types', QUICK_COMPUTE, () => ['tsc', '-b']),
    project('layering', QUICK_COMPUTE, cores),
    {
      ...project('unit-changed', QUICK_COMPUTE, cores),
      run: (context) => runVitest(context, ['unit'], ['--changed', '--passWithNoTests']),
    },
    project('unit', { ...QUICK_COMPUTE, ...needsBundles }, cores),
    project('integration', { ...QUICK_PROCESSES, ...needsBundles }, Math.ceil(cores / 2)),
    // The seeds are fixed, so that `npm test` gives the same verdict on every commit with the same code.
    command('sim', QUICK_PROCESSES, () => [
      ...SIMULATOR,
      ...'--world model --seeds 2 --from 3 --once'.split(' '),
    ]),

    {
      ...project('chaos', PROCESSES, 1),
      run: (context) =>
        runVitest(context, ['e2e'], findFiles([CHAOS_TESTS]), { CHAOS_SEED: String(context.seed) }),
    },
    files('long-integration', PROCESSES, cores, [inTests('long')], [25, 15], ['long-isolated']),
    files('nightly', PROCESSES, cores, inFolder('nightly'), [90, 60]),
    {
      ...files('e2e', PROCESSES, 1, inFolder('e2e'), [40, 40]),
      listJobs: () => findFiles(inFolder('e2e'), [CHAOS_TESTS]),
    },

    // A batch of 200 seeds fails if a workload or a kind of fault has never run.
    simulate('sim-cluster', COMPUTE, 'cluster', 200, '--once'),
    simulate('sim-repeatable', COMPUTE, 'cluster', 4),
    simulate('sim-large', COMPUTE, 'large', 3, '--once'),
    simulate('sim-model', COMPUTE, 'model', 4),
    simulate('sim-leaderless', COMPUTE, 'leaderless', 40),
    simulate('sim-dynamodb', COMPUTE, 'dynamodb', 20, '--once'),
    simulate('sim-raft', COMPUTE, 'raft', 400),
    {
      name: 'canaries',
      ...COMPUTE,
      workers: cores,
      listJobs: () => findFiles([`${CANARIES}/*.patch`]),
      listInputs: (patch) => [
        patch,
        ...(readFileSync(join(ROOT, patch), 'utf8').match(/(?<=^--- ).+/gm) ?? []),
      ],
      byDefault: [60, 60],
      run: runCanaries,
    },
    {
      ...script('site', COMPUTE, 'tools/site/main.ts'),
      listInputs: () => ['tools/site/main.ts', 'docs', 'sdks/python/src'],
    },

    // Its tests have timeouts, which they can miss at a low priority. It keeps all cores busy by itself.
    files('long-unit', { ...ALONE, needs: [] }, cores, [inPackages('long'), ...FUZZERS], [12, 12]),
    script('cost', ALONE, 'tests/cost/cost.ts', (seed) => `--minutes 0.5 --seed ${seed} --block-ms 150`),
    script('cold-reads', ALONE, 'tools/bench/cold/main.ts', () => '--rows 30000 --rounds 1 --seconds 2'),
    script('gate', ALONE, 'tools/bench/gate/main.ts'),
  ];
}

const STATIC = ['format', 'lint', 'types', 'layering'];
const QUICK = ['unit', 'integration', 'sim'];
const SEEDS = [
  'sim-cluster',
  'sim-repeatable',
  'sim-large',
  'sim-model',
  'sim-leaderless',
  'sim-dynamodb',
  'sim-raft',
];
const LONG = ['long-integration', 'long-unit'];

/** What every run of CI has. */
export const FIXED: readonly string[] = [
  'programs',
  'page',
  'bundles',
  ...STATIC,
  ...QUICK,
  'chaos',
  ...SEEDS,
];
/** The stages of which CI selects jobs. */
export const SLOW: readonly string[] = [
  ...LONG,
  'nightly',
  'e2e',
  'canaries',
  'site',
  'cost',
  'cold-reads',
  'gate',
];

/** Names for several stages. */
export const GROUPS: Readonly<Record<string, readonly string[]>> = {
  check: [...STATIC, 'unit-changed'],
  quick: QUICK,
  seeds: SEEDS,
  long: LONG,
  all: [...STATIC, ...QUICK, 'chaos', ...SEEDS, ...SLOW],
};

function findFiles(patterns: readonly string[], exclude: readonly string[] = []): string[] {
  return globSync(patterns, { cwd: ROOT, exclude }).toSorted();
}

function command(name: string, lane: Lane, words: (seed: number) => readonly string[]): Stage {
  const run: Stage['run'] = (context) => runCommand(context, words(context.seed));
  return { name, ...lane, workers: 1, byDefault: [60, 60], run };
}

/** A program in TypeScript, whose imports are its inputs. */
function script(name: string, lane: Lane, file: string, args?: (seed: number) => string): Stage {
  const words = (seed: number): string[] => [...SOURCE, file, ...(args?.(seed).split(' ') ?? [])];
  return { ...command(name, lane, words), listInputs: () => [file] };
}

/** A project of Vitest that always runs as a whole. */
function project(name: string, lane: Lane, workers: Placement['workers']): Stage {
  return { name, ...lane, workers, byDefault: [60, 60], run: (context) => runVitest(context, [name]) };
}

/** A project of Vitest in which each file is a job. */
function files(
  name: string,
  lane: Lane,
  workers: Placement['workers'],
  patterns: readonly string[],
  byDefault: Stage['byDefault'],
  furtherProjects: readonly string[] = [],
): Stage {
  return {
    name,
    ...lane,
    workers,
    listJobs: () => findFiles(patterns),
    byDefault,
    run: (context) => runVitest(context, [name, ...furtherProjects], context.jobs),
  };
}
