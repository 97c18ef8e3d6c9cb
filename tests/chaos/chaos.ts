/**
 * `npm run chaos -- --minutes N --seed S`: a real cluster on this machine, under faults, judged. Exit code 0: everything
 * held. 1: it did not; data, logs and histories are kept. 2: not understood, or not built.
 */
import { randomInt } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Prng } from '@holdfast/io';
import { Violation } from '@holdfast/sim';
import { ChaosCluster } from './cluster/chaos-cluster.ts';
import { ChaosRun } from './run/chaos-run.ts';
import { type ChaosOptions, readOptions, smallStorage, USAGE } from './run/options.ts';

/** What a run may take beyond its faults, start, damage, heals and judgement included. */
const OVERHEAD_MS_MAX = 5 * 60_000;
const START_MS_MAX = 90_000;
const SEEDS = 2 ** 31;
/** Lines of each log that a failure prints. */
const LINES_SHOWN = 40;
const PROBLEM_CHARACTERS_MAX = 4_000;

async function main(argv: readonly string[]): Promise<number> {
  let options: ChaosOptions;
  try {
    options = readOptions(argv, randomInt(1, SEEDS));
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n\n${USAGE}`);
    return 2;
  }
  if (!existsSync(join(import.meta.dirname, '..', '..', 'apps', 'data-node', 'dist', 'main.js'))) {
    console.error('not built: npm run build');
    return 2;
  }
  const { seed, minutes, workload, storage, isEncrypted, faults, canary, command, verbose } = options;
  console.log(
    `chaos: seed ${seed}, ${minutes} min of faults, ${workload} workloads, storage ${storage}${isEncrypted ? ', encrypted' : ''}, ${faults.length} kinds of faults`,
  );
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-chaos-'));
  const overdue = setTimeout(
    () => {
      console.error(`FAILED  the run does not end; data and logs: ${directory}\nrepeat\n  ${command}`);
      // Its processes end with this one.
      process.exit(1);
    },
    minutes * 60_000 + OVERHEAD_MS_MAX,
  );
  const startedMs = performance.now();
  const random = new Prng(seed);
  await using cluster = await ChaosCluster.create({
    directory,
    random: random.fork(),
    storage: storage === 'small' ? smallStorage(seed) : undefined,
    isEncrypted,
    onNote: verbose ? console.log : undefined,
  });
  let chaos: ChaosRun | undefined;
  let failure: Error | undefined;
  try {
    await cluster.recover(START_MS_MAX);
    chaos = new ChaosRun(cluster, options, random);
    await chaos.execute();
  } catch (error) {
    failure = error instanceof Error ? error : new Error(String(error));
  }
  clearTimeout(overdue);
  await cluster.destroy();
  const seconds = ((performance.now() - startedMs) / 1000).toFixed(0);
  const [ok, fail, info] = (['ok', 'fail', 'info'] as const).map((outcome) => chaos?.run.count(outcome) ?? 0);
  const counts = cluster.coverage.entries().filter(([name]) => name.startsWith('fault: '));
  console.log(`${ok} operations done, ${fail} failed, ${info} unknown; ${seconds} s`);
  console.log(
    `faults: ${counts.map(([name, count]) => `${name.slice('fault: '.length)} ${count}`).join(', ')}`,
  );
  const problem = (failure instanceof Violation ? failure.message : failure?.stack)?.slice(
    0,
    PROBLEM_CHARACTERS_MAX,
  );
  // Only a checker counts as the finder of a planted bug.
  if (canary === undefined ? failure === undefined : failure instanceof Violation) {
    rmSync(directory, { recursive: true, force: true });
    console.log(problem === undefined ? 'everything held' : `the planted bug was found: ${problem}`);
    return 0;
  }
  const logs = [chaos?.nemesis.log ?? [], cluster.notes];
  writeFileSync(join(directory, 'journal.txt'), `${[...logs.flat(), failure?.stack].join('\n')}\n`);
  writeFileSync(
    join(directory, 'history.jsonl'),
    Array.from(chaos?.run.lines() ?? [], (line) => `${line}\n`).join(''),
  );
  console.error(`\n${logs.flatMap((log) => log.slice(-LINES_SHOWN)).join('\n')}\n\nFAILED`);
  console.error(`  ${problem ?? `the planted bug ${canary} was NOT found`}`);
  console.error(`\ndata, logs, journal, histories (JSON lines)\n  ${directory}\nrepeat\n  ${command}`);
  return 1;
}

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  // The 'exit' that follows ends every process of the cluster.
  process.on(signal, () => process.exit(1));
}
process.exit(await main(process.argv.slice(2)));
