/**
 * `npm test`. Every stage runs to its end, even when another one has failed. It prints one line, its skipped tests and its
 * failures, and leaves its whole output in `.holdfast/test/STAGE.log`. docs/TESTING.md describes the stages.
 */
import { mkdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { parseArgs } from 'node:util';
import { ROOT } from '../root.ts';
import { readSeed, readTurn } from './commit.ts';
import { COMMITTED, MEASURED, readDurations, writeDurations } from './durations.ts';
import { longFiles } from './long-files.ts';
import { listJobs, planCi } from './plan.ts';
import { type Duration, estimateSeconds, type Job } from './selection.ts';
import { REPORTS, type Stage, type StageResult } from './stage.ts';
import { GROUPS, listStages } from './stages.ts';

const STAGES = listStages();
const NAMES = STAGES.map(({ name }) => name);
const USAGE = `Usage: npm test -- [stage or group ...] [options]

  --dry-run       print the jobs and their recorded durations, and run nothing
  --seed N        the first seed of simulations, and that of chaos (default: from the hash of the commit)
  --turn N        with ci: the turn of the rotation (default: the number of commits)
  --since COMMIT  with ci: changes after this commit count (default: those of the last twelve hours of commits)
  --record        copy the durations that earlier runs have measured into tools/stages/durations.json

Groups: ${Object.keys(GROUPS).join(', ')}, ci (default: quick)
Stages: ${NAMES.join(', ')}`;
/** Of the slowest files of tests, and of the longest sources. */
const FILES_SHOWN = 5;

interface Row extends StageResult {
  readonly stage: string;
}

function readArguments(args: string[]) {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      'dry-run': { type: 'boolean' },
      seed: { type: 'string' },
      turn: { type: 'string' },
      since: { type: 'string' },
      record: { type: 'boolean' },
    },
  });
  const groups = positionals.length > 0 ? positionals : ['quick'];
  const isCi = groups.join() === 'ci';
  const names = isCi ? [] : groups.flatMap((name) => (Object.hasOwn(GROUPS, name) ? GROUPS[name] : [name]));
  const unknown = names.filter((name) => !NAMES.includes(name));
  if (unknown.length > 0) throw new Error(`There is no stage ${unknown.join(', ')}.`);
  if (values.record === true && args.length > 1) throw new Error('--record takes no other arguments.');
  const [seed, turn] = (['seed', 'turn'] as const).map((name) => {
    const text = values[name];
    if (text !== undefined && !/^\d{1,9}$/.test(text))
      throw new Error(`--${name} takes a whole number, not ${text}.`);
    return text === undefined ? undefined : Number(text);
  });
  return { ...values, groups, isCi, names, seed, turn };
}

async function main(argv: string[]): Promise<number> {
  let args: ReturnType<typeof readArguments>;
  try {
    args = readArguments(argv);
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${USAGE}`);
    return 2;
  }
  if (args.record === true) return record();
  const seed = args.seed ?? readSeed();
  const { jobs, lines } = args.isCi
    ? planCi(args.turn ?? readTurn(), args.since)
    : { jobs: listJobs(args.names), lines: [] };
  if (jobs.some(({ stage }) => stage.phase > 1))
    console.log(`about ${(estimateSeconds(jobs) / 60).toFixed(0)} minutes on two cores, with --seed ${seed}`);
  for (const line of lines) console.log(line);
  if (args['dry-run'] === true) {
    console.log(`${'stage'.padEnd(17)} seconds     cpu  job`);
    for (const { id, stage, duration } of jobs)
      console.log(
        `${stage.name.padEnd(17)}${duration.map((one) => String(one).padStart(8)).join('')}  ${id}`,
      );
    return 0;
  }
  const startedMs = performance.now();
  const rows = await runPhases(jobs, seed);
  if (args.groups.includes('check')) printLongFiles();
  else printSlowest(rows);
  const failed = rows.filter(({ failures }) => failures.length > 0);
  for (const { stage, failures } of failed) console.log(`\nfailed: ${stage}\n${failures.join('\n')}`);
  console.log(`\n${formatRow('total', startedMs)}\n${formatCounts(rows)}`);
  return failed.length > 0 ? 1 : 0;
}

async function runPhases(jobs: readonly Job[], seed: number): Promise<Row[]> {
  mkdirSync(REPORTS, { recursive: true });
  // Where `.ci/programs` installs.
  const installed = ['programs', 'python'].map((name) => join(ROOT, '.holdfast', name, 'bin'));
  process.env['PATH'] = [process.env['PATH'], ...installed].join(delimiter);
  const rows: Row[] = [];
  const byStage = Map.groupBy(jobs, ({ stage }) => stage.name);
  const stages = STAGES.filter(({ name }) => byStage.has(name));
  for (const phase of Map.groupBy(stages, (stage) => stage.phase).values()) {
    const lanes = [...Map.groupBy(phase, ({ lane }) => lane).values()];
    await Promise.all(
      lanes.map(async (lane) => {
        for (const stage of lane) {
          // A low priority helps only the other lanes, and would let any other program of the machine starve this one.
          const placed = lanes.length > 1 ? stage : { ...stage, isBackground: false };
          rows.push(await runStage(placed, byStage.get(stage.name)!, seed));
        }
      }),
    );
  }
  return rows;
}

async function runStage(stage: Stage, jobs: readonly Job[], seed: number): Promise<Row> {
  const startedMs = performance.now();
  let cpuSeconds = 0;
  const result = await stage.run({
    stage,
    jobs: jobs.toSorted((a, b) => b.duration[0] - a.duration[0]).map(({ id }) => id),
    seed,
    onCpu: (seconds) => (cpuSeconds += seconds),
  });
  console.log(`${formatRow(stage.name, startedMs)}  ${formatCounts([result])}`);
  for (const skip of result.skips) console.log(`  skipped: ${skip}`);
  for (const failure of result.failures) console.log(`  failed: ${failure.split('\n', 1)[0]}`);

  const whole =
    result.failures.length === 0 ? [[stage.name, (performance.now() - startedMs) / 1000] as const] : [];
  const times = stage.listJobs === undefined ? whole : [...result.seconds];
  // The processor time is known only for the whole stage, so each job gets a share by its elapsed time.
  const load = cpuSeconds / times.reduce((total, [, seconds]) => total + seconds, 0);
  const measured = times.map(([id, seconds]): [string, Duration] => [id, [seconds, seconds * load]]);
  writeDurations(MEASURED, [...readDurations(MEASURED), ...measured]);
  return { stage: stage.name, ...result };
}

function record(): number {
  const ids = new Set(listJobs(NAMES).map(({ id }) => id));
  const measured = [...readDurations(MEASURED)].filter(([id]) => ids.has(id));
  writeDurations(COMMITTED, [...[...readDurations(COMMITTED)].filter(([id]) => ids.has(id)), ...measured]);
  console.log(`recorded the durations of ${measured.length} of ${ids.size} jobs`);
  return 0;
}

function formatRow(name: string, startedMs: number): string {
  return `${name.padEnd(17)}${((performance.now() - startedMs) / 1000).toFixed(1).padStart(7)} s`;
}

function formatCounts(results: readonly StageResult[]): string {
  const sum = (count: (result: StageResult) => number): number =>
    results.reduce((total, result) => total + count(result), 0);
  const skipped = sum((result) => result.skipped);
  const counts = `${sum(({ passed }) => passed)} passed, ${sum(({ failures }) => failures.length)} failed`;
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
