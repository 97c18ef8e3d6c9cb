import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { takeUnfinished, TEST_SILENCE_MS, TEST_UNTIL_MS, UNFINISHED_TESTS } from './unfinished-tests.ts';
import {
  failures,
  type FileTime,
  fileTimes,
  notBegun,
  type Outcome,
  outcomeOf,
  type VitestReport,
} from './vitest-report.ts';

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
  /** When the whole run ends, in milliseconds since the epoch. Tests that are left then count as skipped. */
  readonly untilMs: number;
}

type Stage = (context: StageContext) => StageResult;

const SIMULATOR = ['--conditions=source', 'libs/sim/src/bin/sim.ts'];
const GATE = [
  '--conditions=source',
  '--disable-warning=ExperimentalWarning',
  'benchmarks/cluster/gate/gate.ts',
];

const MINUTE_MS = 60_000;
/** Longer than any stage takes on a slow machine. A stage that hangs then fails, and the next ones run. */
const STAGE_MS_MAX = 20 * MINUTE_MS;
/** How long a stage may go on after the end of the whole run. */
const ENDING_MS_MAX = MINUTE_MS / 2;
/** For stages that run at night. */
const NIGHT_MS_MAX = 120 * MINUTE_MS;
/** Longer than the limits of a test and its hooks together. */
const SILENCE_MS_MAX = 2.5 * MINUTE_MS;
/** For tests that set limits of their own. */
const LONG_SILENCE_MS_MAX = 8 * MINUTE_MS;

/** What `npm test` runs: every capability once, in six minutes on two cores. */
export const QUICK: Readonly<Record<string, Stage>> = {
  format: command('oxfmt', '--check', '.'),
  lint: command('oxlint', '--type-aware', '--deny-warnings', '.'),
  types: command('tsc', '-b'),
  page: command(process.execPath, 'apps/admin/web/build.mjs'),
  layering: vitest('layering'),
  unit: vitest('unit'),
  sim: simulate('--seeds', '4'),
  integration: vitest('integration'),
};

/** What CI runs after it, so that both end within half an hour: more seeds, long tests, ratios of speed. */
export const THOROUGH: Readonly<Record<string, Stage>> = {
  'sim-cluster': simulate('--seeds', '28', '--from', '5'),
  'sim-leaderless': simulate('--world', 'leaderless', '--seeds', '8'),
  'long-integration': vitest('long-integration', LONG_SILENCE_MS_MAX),
  'sim-raft': simulate('--world', 'raft', '--seeds', '200'),
  'long-unit': vitest('long-unit'),
  // Last: every process of the stages before is gone, so that the ratios are those of an idle machine.
  gate: command(process.execPath, ...GATE),
};

/** What runs at night. */
export const NIGHTLY: Readonly<Record<string, Stage>> = {
  'sim-night': longer(simulate('--seeds', '400', '--from', '1000')),
  canaries: longer(simulate('--canaries')),
  'night-integration': longer(vitest('night-integration', LONG_SILENCE_MS_MAX)),
};

/** The simulator, on both cores. */
function simulate(...args: readonly string[]): Stage {
  return command(process.execPath, ...SIMULATOR, ...args, '--jobs', '2');
}

/** The stage, with the time limit of the night. */
function longer(stage: Stage): Stage {
  return (context) => stage({ ...context, limitMs: NIGHT_MS_MAX });
}

export const SKIPPED: StageResult = { passed: 0, failed: 0, skipped: 1, times: [], failures: [] };

export const isOver = ({ untilMs }: StageContext): boolean => Date.now() >= untilMs;

/** A stage that is one program: passed when it exits with 0. */
function command(program: string, ...args: readonly string[]): Stage {
  return (context) => {
    const passed = exitsWithZero(context, program, args);
    if (!passed && isOver(context)) return SKIPPED;
    return { passed: passed ? 1 : 0, failed: passed ? 0 : 1, skipped: 0, times: [], failures: [] };
  };
}

/**
 * A stage that is a project of `vitest.config.ts`. Files that hung run once more, so that their tests are not missing; a file
 * that hangs again fails the stage.
 */
function vitest(project: string, silenceMs = SILENCE_MS_MAX): Stage {
  return (context) => {
    const { unfinished, ...first } = runVitest(context, project, silenceMs, []);
    if (unfinished.length === 0) return first;
    if (isOver(context)) return { ...first, skipped: first.skipped + unfinished.length };
    const files = unfinished.map(fileOf);
    console.log(`\nonce more: ${files.join(' ')}`);
    const { unfinished: again, ...second } = runVitest(context, project, silenceMs, files);
    return {
      passed: first.passed + second.passed,
      failed: first.failed + second.failed + again.length,
      skipped: first.skipped + second.skipped,
      times: [...first.times, ...second.times],
      failures: [...first.failures, ...second.failures, ...again.map((line) => `hangs: ${line}`)],
    };
  };
}

const fileOf = (unfinished: string): string => unfinished.replace(/ > .*/s, '');

interface VitestRun extends StageResult {
  /** Files that hung, as `PATH > TEST`, and those that had not begun by then. */
  readonly unfinished: readonly string[];
}

function runVitest(
  context: StageContext,
  project: string,
  silenceMs: number,
  files: readonly string[],
): VitestRun {
  const report = join(context.reports, `${project}.json`);
  const list = join(context.reports, `${project}.unfinished.txt`);
  rmSync(report, { force: true });
  const own = join(import.meta.dirname, 'unfinished-tests.ts');
  const reporters = ['default', 'json', own].map((reporter) => `--reporter=${reporter}`);
  const args = ['run', '--project', project, ...reporters, `--outputFile.json=${report}`, ...files];
  const environment = {
    [UNFINISHED_TESTS]: list,
    [TEST_SILENCE_MS]: String(silenceMs),
    [TEST_UNTIL_MS]: String(context.untilMs),
  };
  const ok = exitsWithZero(context, 'vitest', args, environment);
  const running = takeUnfinished(list);
  if (!existsSync(report)) {
    return { passed: 0, failed: 1, skipped: 0, times: [], failures: [], unfinished: running };
  }
  const whole = JSON.parse(readFileSync(report, 'utf8')) as VitestReport;
  const isCancelled = running.length > 0 || isOver(context);
  const waiting = isCancelled
    ? notBegun(whole).filter((file) => !running.some((line) => fileOf(line) === file))
    : [];
  const unfinished = [...running, ...waiting];
  const hung = new Set(unfinished.map(fileOf));
  const read = { ...whole, testResults: whole.testResults.filter(({ name }) => !hung.has(name)) };
  const outcome = outcomeOf(read, ok || unfinished.length > 0);
  return { ...outcome, times: fileTimes(read), failures: failures(read), unfinished };
}

function exitsWithZero(
  { root, limitMs = STAGE_MS_MAX, untilMs }: StageContext,
  program: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): boolean {
  const env = { ...process.env, ...environment };
  // Vitest ends by itself when the time is over, and needs a moment for that.
  const timeout = Math.max(1, Math.min(limitMs, untilMs + ENDING_MS_MAX - Date.now()));
  const options = { cwd: root, env, stdio: 'inherit', timeout, killSignal: 'SIGKILL' } as const;
  const { status, error } = spawnSync(program, args, options);
  if (error !== undefined) console.error(`${program}: ${error.message}`);
  return status === 0;
}
