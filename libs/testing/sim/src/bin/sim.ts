import { spawnSync } from 'node:child_process';
import { createWriteStream } from 'node:fs';
import { findUncovered } from '../runs/coverage-rule.ts';
import { createMask } from '../runs/mask.ts';
import type { RunOptions, RunReport } from '../runs/report.ts';
import { shrink } from '../runs/shrink.ts';
import { type Arguments, readArguments, USAGE } from './arguments.ts';
import { runBatch } from './batch.ts';
import { CANARY_VARIABLE, plantingOptions } from './canaries.ts';
import { findCanaries, findCanary } from './canary-search.ts';
import { printBatch, printRun } from './print.ts';
import { runWatched } from './seed-runner.ts';

/** Exit codes: 0: all runs passed, or the planted bug was found. 1: a failure. 2: invalid arguments. */
async function main(argv: readonly string[]): Promise<number> {
  let args: Arguments;
  try {
    args = readArguments(argv);
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n\n${USAGE}`);
    return 2;
  }
  if (args.canary !== undefined && args.mode !== 'canary' && process.env[CANARY_VARIABLE] === undefined) {
    // This process has loaded the code without the bug.
    const { execArgv, env } = plantingOptions(args.canary);
    return (
      spawnSync(process.execPath, [...execArgv, import.meta.filename, ...argv], { env, stdio: 'inherit' })
        .status ?? 1
    );
  }
  switch (args.mode) {
    case 'seed':
      return runOne(args);
    case 'shrink':
      return shrinkOne(args);
    case 'batch':
      return runMany(args);
    case 'canary': {
      const { isFound, text } = await findCanary(
        args.canary ?? '',
        args.world,
        args.from,
        args.seeds,
        args.jobs,
      );
      console.log(text);
      return isFound ? 0 : 1;
    }
    case 'canaries': {
      let missed = 0;
      await findCanaries(args.from, args.jobs, ({ isFound, text }) => {
        console.log(text);
        if (!isFound) missed++;
      });
      console.log(missed === 0 ? 'every planted bug was found' : `${missed} planted bugs were NOT found`);
      return missed === 0 ? 0 : 1;
    }
  }
}

async function runOne({ world, from, canary, history, kept }: Arguments): Promise<number> {
  let lines: Iterable<string> = [];
  const report = await runWatched(world, from, {
    ...(kept !== undefined && { mask: createMask(kept) }),
    onHistory: (recorded) => (lines = recorded),
  });
  printRun(world, report, canary, kept);
  for (const [name, count] of report.coverage)
    if (count > 0) console.log(`  ${String(count).padStart(9)}  ${name}`);
  if (history !== undefined) {
    const file = createWriteStream(history);
    for (const line of lines) file.write(`${line}\n`);
    file.end();
  }
  return report.failure === undefined ? 0 : 1;
}

/** The most runs for each way to reduce a failure. */
const SHRINK_RUNS_MAX = 200;

async function shrinkOne({ world, from, canary }: Arguments): Promise<number> {
  const run = (options: RunOptions): Promise<RunReport> => runWatched(world, from, options, 'once');
  const shrunk = await shrink(run, {}, SHRINK_RUNS_MAX);
  if (shrunk === undefined) {
    console.log(`seed ${from} holds: there is nothing to reduce`);
    return 0;
  }
  const { kept, report, runs } = shrunk;
  const { faults, steps } = report.decisions;
  console.log(
    `after ${runs} runs: ${kept.faults?.length ?? faults} faults and ` +
      `${kept.steps?.length ?? steps.reduce((sum, count) => sum + count, 0)} steps of clients are left`,
  );
  printRun(world, report, canary, kept);
  return 1;
}

async function runMany(args: Arguments): Promise<number> {
  const { world, canary } = args;
  const start = performance.now();
  const batch = await runBatch({
    ...args,
    untilFailure: false,
    onReport: (report) => {
      if (report.failure !== undefined) printRun(world, report, canary);
    },
  });
  const missing = args.requiresCoverage ? findUncovered(world, batch) : [];
  printBatch(batch, missing, (performance.now() - start) / 1000, Math.min(args.twice, batch.seeds));
  for (const { seed, failure } of batch.failures) console.log(`  seed ${seed}: ${failure?.invariant ?? ''}`);
  return batch.failures.length === 0 && missing.length === 0 ? 0 : 1;
}

process.exitCode = await main(process.argv.slice(2));
