/** What a stage is, and the three kinds of stages: a program, projects of Vitest, and planted bugs. */
import { spawn } from 'node:child_process';
import { closeSync, existsSync, globSync, openSync, readFileSync, rmSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { join, relative } from 'node:path';
import { ROOT } from '../root.ts';
import { takeChildrenSeconds } from './processor-time.ts';
import { REPORT_FILE, TEST_SILENCE_MS } from './reporter.ts';
import type { Project } from './test-folders.ts';
import { type ReportEvent, type StageResult, summarize } from './vitest-report.ts';

export interface Stage {
  readonly name: string;
  readonly phase: number;
  readonly lane: string;
  /** It runs at a low priority. */
  readonly isBackground?: boolean;
  /** Stages of earlier phases that must run whenever this one does. */
  readonly needs?: readonly string[];
  /** The projects of Vitest that it runs. */
  readonly projects?: readonly Project[];
  readonly run: (context: StageContext) => Promise<StageResult>;
}

export interface StageContext {
  readonly stage: Stage;
  /** The first seed of simulations, and the seed of chaos and fuzzers. */
  readonly seed: number;
  /** The run tries the next seeds, before they become those of CI. */
  readonly isFresh: boolean;
  /** Receives the processor time of each program of the stage, where the system reports it. */
  readonly onProcessorSeconds: (seconds: number) => void;
}

export const REPORTS: string = join(ROOT, '.holdfast', 'test');
export const SIMULATOR = ['node', '--conditions=holdfast-source', 'libs/testing/sim/src/bin/sim.ts'] as const;
const CANARIES = 'libs/testing/sim/canaries';

/** Longer than any program takes on a slow machine. One that hangs then fails, and the next ones run. */
const PROGRAM_MS_MAX = 90 * 60_000;
/** Longer than the limits of a test and its hooks together, which allow for a machine whose cores are saturated. */
const SILENCE_MS_MAX = 20 * 60_000;
const LOG_LINES_SHOWN = 40;
const NOTHING = { passed: 0, skipped: 0, failures: [], skips: [], seconds: new Map() } satisfies StageResult;

type Variables = Readonly<Record<string, string>>;

/** A stage that is one program, which passes when it exits with 0. */
export async function runCommand(context: StageContext, command: readonly string[]): Promise<StageResult> {
  const log = join(REPORTS, `${context.stage.name}.log`);
  if (await execute(context, command, log)) return { ...NOTHING, passed: 1 };
  const repeat = context.isFresh
    ? command.join(' ')
    : `npm test -- ${context.stage.name} --seed ${context.seed}`;
  return { ...NOTHING, failures: [describeFailure(command, log, repeat)] };
}

/** A stage that runs its projects of `vitest.config.ts`. */
export async function runVitest(
  context: StageContext,
  workers: number,
  options: readonly string[] = [],
  variables: Variables = {},
): Promise<StageResult> {
  const { name, projects = [] } = context.stage;
  const selected = projects.map((project) => `--project=${project}`);
  const args = [...selected, `--maxWorkers=${workers}`, ...options];
  const { command, log, hasPassed, events } = await executeVitest(context, name, args, variables);
  const prefix = Object.entries(variables).map((pair) => pair.join('='));
  const result = summarize(events, {
    forbidsSkips: process.env['CI'] === 'true',
    repeat: (file) => [...prefix, 'npx vitest run', ...selected, file].join(' '),
  });
  // Vitest can also fail by itself: its configuration is invalid, or a worker has died.
  if (hasPassed || result.failures.length > 0) return result;
  return { ...result, failures: [describeFailure(command, log, `npm test -- ${name}`)] };
}

/** A stage that plants bugs. Every world and every file of tests in the `Found-By` line of a bug must find it. */
export async function runCanaries(
  context: StageContext,
  workers: number,
  isIncluded: (index: number) => boolean,
): Promise<StageResult> {
  const failures: string[] = [];
  const seconds = new Map<string, number>();
  const queue = globSync(`${CANARIES}/*.patch`, { cwd: ROOT })
    .toSorted()
    .filter((_, index) => isIncluded(index))
    .values();
  const work = async (): Promise<void> => {
    for (const patch of queue) {
      const startedMs = performance.now();
      const name = relative(CANARIES, patch).replace(/\.patch$/, '');
      const finders = /^Found-By: (.+)$/m.exec(readFileSync(join(ROOT, patch), 'utf8'))![1].split(', ');
      const misses: string[] = [];
      for (const finder of finders) misses.push(...(await searchCanary(context, name, finder)));
      failures.push(...misses);
      if (misses.length === 0) seconds.set(patch, (performance.now() - startedMs) / 1000);
    }
  };
  await Promise.all(Array.from({ length: workers }, work));
  return { ...NOTHING, passed: seconds.size, failures, seconds };
}

/** Returns a failure unless the finder finds the bug. The seeds are fixed, because others could miss it by chance. */
async function searchCanary(context: StageContext, name: string, finder: string): Promise<string[]> {
  const missed = `${finder} does not find the planted bug ${name}\n    repeat:`;
  if (finder.endsWith('.spec.ts')) {
    const variables = { HOLDFAST_CANARY: name };
    const { events } = await executeVitest(context, `canary-${name}`, ['--bail=1', finder], variables);
    const isFound = events.some((event) => event.kind === 'file' && event.failed.length > 0);
    return isFound ? [] : [`${missed} HOLDFAST_CANARY=${name} npx vitest run ${finder}`];
  }
  const args = ['--canary', name, '--world', finder];
  const isFound = await execute(
    context,
    [...SIMULATOR, ...args],
    join(REPORTS, `canary-${name}-${finder}.log`),
  );
  return isFound ? [] : [`${missed} npm run sim -- ${args.join(' ')}`];
}

async function executeVitest(
  context: StageContext,
  name: string,
  args: readonly string[],
  variables: Variables,
) {
  const [log, report] = [join(REPORTS, `${name}.log`), join(REPORTS, `${name}.jsonl`)];
  rmSync(report, { force: true });
  const command = ['vitest', 'run', '--reporter=default', '--reporter=./tools/stages/reporter.ts', ...args];
  const hasPassed = await execute(context, command, log, {
    ...variables,
    [REPORT_FILE]: report,
    [TEST_SILENCE_MS]: String(SILENCE_MS_MAX),
  });
  const lines = existsSync(report) ? readFileSync(report, 'utf8').split('\n').slice(0, -1) : [];
  return { command, log, hasPassed, events: lines.map((line) => JSON.parse(line) as ReportEvent) };
}

/** Runs a program with its output in the file `log`, and returns whether it has exited with 0. */
function execute(
  { stage, onProcessorSeconds }: StageContext,
  [program, ...args]: readonly string[],
  log: string,
  variables: Variables = {},
): Promise<boolean> {
  const output = openSync(log, 'w');
  const child = spawn(program, args, {
    cwd: ROOT,
    env: { ...process.env, ...variables },
    stdio: ['ignore', output, output],
    timeout: PROGRAM_MS_MAX,
    killSignal: 'SIGKILL',
  });
  closeSync(output);
  if (stage.isBackground === true && child.pid !== undefined) lowerPriority(child.pid);
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('exit', (code) => {
      const seconds = takeChildrenSeconds();
      if (seconds !== undefined) onProcessorSeconds(seconds);
      resolve(code === 0);
    });
  });
}

function lowerPriority(pid: number): void {
  try {
    setPriority(pid, constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // The whole run has an even lower priority, which only root could raise.
  }
}

function describeFailure(command: readonly string[], log: string, repeat: string): string {
  const lines = readFileSync(log, 'utf8').trimEnd().split('\n');
  // The simulator prints the command for each failed seed, and then a long table.
  const commands = lines.slice(0, -LOG_LINES_SHOWN).filter((line) => line.includes('npm run '));
  const shown = [...commands.slice(0, LOG_LINES_SHOWN), ...lines.slice(-LOG_LINES_SHOWN)];
  const details = [...shown, `whole output: ${relative(ROOT, log)}`, `repeat: ${repeat}`];
  return [command.join(' ').slice(0, 200), ...details.map((line) => `    ${line}`)].join('\n');
}
