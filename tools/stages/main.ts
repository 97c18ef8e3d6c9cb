/**
 * `npm test`. Every stage runs to its end, even when another one has failed. It prints one line, its skipped tests and its
 * failures, and leaves its whole output in `.holdfast/test/STAGE.log`. docs/TESTING.md describes the stages.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../root.ts';
import { longFiles } from './long-files.ts';
import { checkShare } from './shares.ts';
import { REPORTS, type Stage, type StageContext } from './stage.ts';
import { GROUPS, STAGES } from './stages.ts';
import type { StageResult } from './vitest-report.ts';

const SEED_FILE = 'tools/stages/first-seed.txt';
/** More than the seeds of any stage. It is odd, so that chaos alternates between its two sizes of storage. */
const SEED_STEP = 1001;
const NAMES = STAGES.map(({ name }) => name);
const USAGE = `Usage: npm test -- [stage or group ...] [options]

  --dry-run       print the stages, and run nothing
  --seed N        the first seed of simulations, and that of chaos (default: the one in ${SEED_FILE})
  --fresh-seeds   run the group seeds with the next seeds, require every rare event, and store the seed if all pass

Groups: ${Object.keys(GROUPS).join(', ')} (default: quick)
Stages: ${NAMES.join(', ')}`;
/** Of the slowest files of tests, and of the longest sources. */
const FILES_SHOWN = 5;

interface Row extends StageResult {
  readonly stage: string;
  readonly processorSeconds: readonly number[];
}

type Seeds = Pick<StageContext, 'seed' | 'isFresh'>;

function readArguments(args: string[]) {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: { 'dry-run': { type: 'boolean' }, seed: { type: 'string' }, 'fresh-seeds': { type: 'boolean' } },
  });
  const isFresh = values['fresh-seeds'] === true;
  if (isFresh && values.seed !== undefined) throw new Error('--fresh-seeds chooses the seed by itself.');
  const given = isFresh ? [...positionals, 'seeds'] : positionals;
  const groups = given.length > 0 ? given : ['quick'];
  const names = groups.flatMap((name) => (Object.hasOwn(GROUPS, name) ? GROUPS[name] : [name]));
  const unknown = names.filter((name) => !NAMES.includes(name));
  if (unknown.length > 0) throw new Error(`There is no stage ${unknown.join(', ')}.`);
  const seed = values.seed ?? readFileSync(join(ROOT, SEED_FILE), 'utf8').trim();
  if (!/^\d{1,9}$/.test(seed))
    throw new Error(`The seed must be a whole number of at most nine digits, not ${seed}.`);
  const needed = STAGES.flatMap(({ name, needs = [] }) => (names.includes(name) ? [name, ...needs] : []));
  return {
    groups,
    stages: STAGES.filter(({ name }) => needed.includes(name)),
    seed: Number(seed) + (isFresh ? SEED_STEP : 0),
    isFresh,
    isDryRun: values['dry-run'] === true,
  };
}

async function main(argv: string[]): Promise<number> {
  let args: ReturnType<typeof readArguments>;
  try {
    args = readArguments(argv);
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${USAGE}`);
    return 2;
  }
  const { groups, stages, seed, isFresh, isDryRun } = args;
  if (stages.some(({ phase }) => phase > 1)) console.log(`with --seed ${seed}`);
  if (isDryRun) {
    for (const { name } of stages) console.log(name);
    return 0;
  }
  const startedMs = performance.now();
  const rows = await runPhases(stages, { seed, isFresh });
  if (groups.includes('check')) printLongFiles();
  else printSlowest(rows);
  for (const { stage, processorSeconds } of rows) {
    const warning = checkShare(stage, sum(processorSeconds));
    if (warning !== undefined) console.log(`warning: ${warning}`);
  }
  const failed = rows.filter(({ failures }) => failures.length > 0);
  for (const { stage, failures } of failed) console.log(`\nfailed: ${stage}\n${failures.join('\n')}`);
  if (isFresh && failed.length === 0) {
    writeFileSync(join(ROOT, SEED_FILE), `${seed}\n`);
    console.log(`\nThe seeds of CI now start at ${seed}. Commit ${SEED_FILE}.`);
  }
  const processorSeconds = rows.flatMap((row) => row.processorSeconds);
  console.log(`\n${formatRow('total', startedMs, processorSeconds)}\n${formatCounts(rows)}`);
  return failed.length > 0 ? 1 : 0;
}

async function runPhases(stages: readonly Stage[], seeds: Seeds): Promise<Row[]> {
  mkdirSync(REPORTS, { recursive: true });
  // Where `.ci/programs` installs.
  const installed = ['programs', 'python', '.'].map((name) => join(ROOT, '.holdfast', name, 'bin'));
  process.env['PATH'] = [process.env['PATH'], ...installed].join(delimiter);
  // Many processes load the same sources, whose types are then stripped only once.
  process.env['NODE_COMPILE_CACHE'] ??= join(ROOT, '.holdfast', 'compile-cache');
  const rows: Row[] = [];
  for (const phase of Map.groupBy(stages, (stage) => stage.phase).values()) {
    const lanes = [...Map.groupBy(phase, ({ lane }) => lane).values()];
    await Promise.all(
      lanes.map(async (lane) => {
        for (const stage of lane) {
          // A low priority helps only the other lanes, and would let any other program of the machine starve this one.
          rows.push(await runStage(lanes.length > 1 ? stage : { ...stage, isBackground: false }, seeds));
        }
      }),
    );
  }
  return rows;
}

async function runStage(stage: Stage, seeds: Seeds): Promise<Row> {
  const startedMs = performance.now();
  const processorSeconds: number[] = [];
  const onProcessorSeconds = (seconds: number): void => void processorSeconds.push(seconds);
  const result = await stage.run({ stage, ...seeds, onProcessorSeconds });
  console.log(`${formatRow(stage.name, startedMs, processorSeconds)}  ${formatCounts([result])}`);
  for (const skip of result.skips) console.log(`  skipped: ${skip}`);
  for (const failure of result.failures) console.log(`  failed: ${failure.split('\n', 1)[0]}`);
  return { stage: stage.name, processorSeconds, ...result };
}

function formatRow(name: string, startedMs: number, processorSeconds: readonly number[]): string {
  const format = (seconds: number): string => `${seconds.toFixed(1).padStart(7)} s`;
  const elapsed = `${name.padEnd(17)}${format((performance.now() - startedMs) / 1000)}`;
  return processorSeconds.length === 0 ? elapsed : `${elapsed} ${format(sum(processorSeconds))} of processor`;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

function formatCounts(results: readonly StageResult[]): string {
  const skipped = sum(results.map((result) => result.skipped));
  const failed = results.flatMap(({ failures }) => failures).length;
  const counts = `${sum(results.map(({ passed }) => passed))} passed, ${failed} failed`;
  return skipped > 0 ? `${counts}, ${skipped} skipped` : counts;
}

function printSlowest(rows: readonly Row[]): void {
  const slowest = rows.flatMap(({ seconds }) => [...seconds]).toSorted(([, a], [, b]) => b - a);
  if (slowest.length > 0) console.log('\nslowest files');
  for (const [file, seconds] of slowest.slice(0, FILES_SHOWN))
    console.log(`${seconds.toFixed(1).padStart(7)} s  ${file}`);
}

function printLongFiles(): void {
  const files = longFiles(ROOT).slice(0, FILES_SHOWN);
  if (files.length > 0) console.log('\n  lines  is each of them still one concept?');
  for (const { path, lines } of files) console.log(`${String(lines).padStart(7)}  ${path}`);
}

process.exitCode = await main(process.argv.slice(2));
