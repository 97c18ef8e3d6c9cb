import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { takeUnfinished, TEST_SILENCE_MS, UNFINISHED_TESTS } from './unfinished-tests.ts';
import { type FileTime, type Outcome, toStageResult, type VitestReport } from './vitest-report.ts';

export interface StageResult extends Outcome {
  /** Of each file of tests, where the stage has such files. */
  readonly times: readonly FileTime[];
  /** What failed, as text: tests with their messages, where the stage has tests. */
  readonly failures: readonly string[];
}

export interface StageContext {
  /** The root of the project. */
  readonly root: string;
  /** Where reports of test runs are put. */
  readonly reports: string;
  /** Time limit of the stage in milliseconds. */
  readonly limitMs?: number;
}

type Stage = (context: StageContext) => StageResult;

const SIMULATOR = ['--conditions=holdfast-source', 'libs/sim/src/bin/sim.ts'];
const COST_FUZZER = ['--conditions=holdfast-source', 'tests/cost/cost.ts'];
const BENCHMARK = ['--conditions=holdfast-source', '--disable-warning=ExperimentalWarning'];
const SMALL_COLD_RUN = ['tools/bench/cold/main.ts', '--rows', '30000', '--rounds', '1', '--seconds', '2'];

const MINUTE_MS = 60_000;
/** Longer than any stage takes on a slow machine. A stage that hangs then fails, and the next ones run. */
const STAGE_MS_MAX = 60 * MINUTE_MS;
/** For stages that run at night. */
const NIGHT_MS_MAX = 120 * MINUTE_MS;
/** Longer than the limits of a test and its hooks together, which allow for a machine whose cores are saturated. */
const SILENCE_MS_MAX = 10 * MINUTE_MS;
/** For tests that set limits of their own. */
const LONG_SILENCE_MS_MAX = 15 * MINUTE_MS;

/** What `npm test` runs: at most four minutes on two cores. */
export const QUICK: Readonly<Record<string, Stage>> = {
  format: command('oxfmt', '--check', '.'),
  lint: command('oxlint', '--type-aware', '--deny-warnings', '.'),
  types: command('tsc', '-b'),
  page: command(process.execPath, 'apps/admin/web/build.mjs'),
  bundles: command(process.execPath, 'tools/bundle/bundle.mjs'),
  layering: vitest('layering'),
  unit: vitest('unit'),
  sim: simulate('--world', 'model', '--seeds', '2', '--from', '3', '--once'),
  integration: vitest('integration'),
};

/** What `npm run check` runs instead of all unit tests: those that import a file with uncommitted changes. */
export const CHANGED: Readonly<Record<string, Stage>> = {
  'unit-changed': vitest('unit', SILENCE_MS_MAX, ['--changed', '--passWithNoTests']),
};

/** What CI runs after `npm test`: more seeds, long and end-to-end tests, and the documentation site. */
export const THOROUGH: Readonly<Record<string, Stage>> = {
  'sim-model': simulate('--world', 'model', '--seeds', '2'),
  'sim-model-more': simulate('--world', 'model', '--seeds', '2', '--from', '5', '--once'),
  'sim-cluster': simulate('--world', 'cluster', '--seeds', '2'),
  'sim-leaderless': simulate('--world', 'leaderless', '--seeds', '8'),
  'long-integration': vitest('long-integration', LONG_SILENCE_MS_MAX, ['--project', 'long-isolated']),
  e2e: vitest('e2e', LONG_SILENCE_MS_MAX),
  'sim-raft': simulate('--world', 'raft', '--seeds', '200'),
  'long-unit': vitest('long-unit'),
  site: command(process.execPath, 'tools/site/main.ts'),
  cost: command(process.execPath, ...COST_FUZZER, '--minutes', '0.5', '--seed', '1', '--block-ms', '150'),
};

/** What runs at night. */
export const NIGHTLY: Readonly<Record<string, Stage>> = {
  'sim-model-night': longer(simulate('--world', 'model', '--seeds', '400', '--from', '1000', '--once')),
  'sim-night': longer(simulate('--world', 'cluster', '--seeds', '400', '--from', '1000')),
  canaries: longer(simulate('--canaries')),
  'night-integration': longer(vitest('night-integration', LONG_SILENCE_MS_MAX)),
  'cold-reads': command(process.execPath, ...BENCHMARK, ...SMALL_COLD_RUN),
  // Last: every process of the stages before is gone, so that the ratios are those of an idle machine.
  gate: command(process.execPath, ...BENCHMARK, 'tools/bench/gate/main.ts'),
};

/** The simulator, on both cores. */
function simulate(...args: readonly string[]): Stage {
  return command(process.execPath, ...SIMULATOR, ...args, '--jobs', '2');
}

/** The stage, with the time limit of the night. */
function longer(stage: Stage): Stage {
  return (context) => stage({ ...context, limitMs: NIGHT_MS_MAX });
}

/** A stage that is one program: passed when it exits with 0. */
function command(program: string, ...args: readonly string[]): Stage {
  return (context) => {
    const passed = exitsWithZero(context, program, args);
    return { passed: passed ? 1 : 0, failed: passed ? 0 : 1, skipped: 0, times: [], failures: [] };
  };
}

/** A stage that is a project of `vitest.config.ts`. A file that hangs ends the stage and fails it. */
function vitest(project: string, silenceMs = SILENCE_MS_MAX, options: readonly string[] = []): Stage {
  return (context) => {
    const report = join(context.reports, `${project}.json`);
    const list = join(context.reports, `${project}.unfinished.txt`);
    rmSync(report, { force: true });
    const own = join(import.meta.dirname, 'unfinished-tests.ts');
    const reporters = ['default', 'json', own].map((reporter) => `--reporter=${reporter}`);
    const args = ['run', '--project', project, ...options, ...reporters, `--outputFile.json=${report}`];
    const environment = { [UNFINISHED_TESTS]: list, [TEST_SILENCE_MS]: String(silenceMs) };
    const ok = exitsWithZero(context, 'vitest', args, environment);
    const written = existsSync(report)
      ? (JSON.parse(readFileSync(report, 'utf8')) as VitestReport)
      : undefined;
    return toStageResult(written, ok, takeUnfinished(list));
  };
}

function exitsWithZero(
  { root, limitMs = STAGE_MS_MAX }: StageContext,
  program: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): boolean {
  const env = { ...process.env, ...environment };
  const options = { cwd: root, env, stdio: 'inherit', timeout: limitMs, killSignal: 'SIGKILL' } as const;
  const { status, error } = spawnSync(program, args, options);
  if (error !== undefined) console.error(`${program}: ${error.message}`);
  return status === 0;
}
