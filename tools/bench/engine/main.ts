/** `npm run bench -- engine`: our storage engine and its peers, measured in turn. See `--help`. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Arguments, parseArguments, USAGE } from './arguments.ts';
import { Bench } from './bench.ts';
import { findProgram } from './db-bench.ts';
import { describeMachine } from '../harness/environment.ts';
import { PROGRAM_NAMES, type ProgramName } from './names.ts';
import { type Comparison, renderTable } from './report.ts';
import type { Workload } from './workload.ts';
import { WORKLOADS } from './workloads.ts';

function chosen({ only, quick }: Arguments): readonly Workload[] {
  return WORKLOADS.filter(({ name, isLong }) => {
    if (only.length > 0) return only.some((text) => name.includes(text));
    return !(quick && isLong);
  });
}

async function main(args: Arguments): Promise<void> {
  const programs = new Map<ProgramName, string>();
  for (const name of PROGRAM_NAMES) {
    const path = args.without.includes(name) ? undefined : findProgram(name);
    if (path !== undefined) programs.set(name, path);
  }
  const directory = args.directory ?? mkdtempSync(join(tmpdir(), 'holdfast-bench-'));
  mkdirSync(directory, { recursive: true });
  if (args.profiles !== undefined) mkdirSync(args.profiles, { recursive: true });
  console.log(describeMachine(directory));
  console.log(
    `${args.entries} entries, keys of 16 bytes, ${args.rounds} rounds; writes without "sync" may be lost in a crash on every side`,
  );
  const missingPrograms = PROGRAM_NAMES.filter((name) => !programs.has(name));
  if (missingPrograms.length > 0) console.log(`not on this machine: ${missingPrograms.join(', ')}`);

  const bench = new Bench(directory, args, programs);
  const workloads = chosen(args);
  const comparisons: Comparison[] = [];
  const started = performance.now();
  try {
    for (const [i, workload] of workloads.entries()) {
      const minutes = ((performance.now() - started) / 60_000).toFixed(1);
      process.stderr.write(`[${i + 1}/${workloads.length}, ${minutes} min] ${workload.name} `);
      const found = await bench.run(workload, (name, value) =>
        process.stderr.write(`${name} ${value.toFixed(1)} `),
      );
      process.stderr.write('\n');
      comparisons.push(...found);
      const written = found[0]?.writeAmplification;
      if (workload.start !== 'filled' && written !== undefined)
        console.log(`${workload.name}: write amplification of ours ${written.toFixed(2)}`);
      const entries = bench.buildEntries(workload);
      if (!workloads.slice(i + 1).some((later) => bench.buildEntries(later) === entries))
        bench.forget(entries);
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }

  const minutes = (performance.now() - started) / 60_000;
  console.log(`${minutes.toFixed(1)} minutes\n\n${renderTable(comparisons)}`);
  if (args.json !== undefined) {
    writeFileSync(
      args.json,
      `${JSON.stringify(
        comparisons.map(({ row }) => row),
        null,
        2,
      )}\n`,
    );
  }
}

const args = parseArguments(process.argv.slice(2));
if (args === 'help') console.log(USAGE);
else await main(args);
