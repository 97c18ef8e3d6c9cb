/**
 * `npm run bench -- against <commit>`: this build and that of another commit in turns, each with its own servers,
 * client library and load generator, and the medians of their ratios. A pair takes seconds, so that a machine whose
 * speed drifts slows both alike. Instead of a commit, the other side can be a system of this build, such as `etcd`.
 */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { parseOptions } from '../cluster/arguments.ts';
import { environment } from '../harness/environment.ts';
import { ROOT } from '../../root.ts';
import type { Measurement } from '../harness/measure.ts';
import { median } from '../harness/statistics.ts';
import { SYSTEMS } from '../harness/systems/all-systems.ts';
import { buildOther } from '../harness/other-build.ts';
import { listErrors, type Pair, pairedRatios, ratioLines, type RatioRow } from './paired-ratios.ts';
import { measureInTurns } from './turns.ts';

const USAGE = `npm run bench -- against <commit or system> [options]

  --quick             three pairs of short turns, about three minutes; default: five pairs, about eight
  --pairs N
  --systems a,b       default holdfast,holdfast-http
  --workloads a,b     default put,get
  --clients 1,64,256  logical clients, each with one operation under way
  --seconds N         of each turn
  --keys N            default 10,000; with few keys, each has many old versions
  --json FILE         an array with one row per workload: { workload, ratio, cpu, p50, p99, … }`;

/** The medians of each side, with the processor time of each process in microseconds per operation. */
function describeTurns(pairs: readonly Pair[]): string {
  const sides = (['ours', 'theirs'] as const).flatMap((side) =>
    pairs[0][side].map((_, point) => pairs.map((pair) => pair[side][point])),
  );
  const lines = sides.map((turns) => {
    const [{ system, workload, clients, cpuPerThousand }] = turns;
    const typical = (read: (turn: Measurement) => number): number => median(turns.map(read));
    const cpu = Object.keys(cpuPerThousand).map(
      (name) => `${name} ${typical((turn) => turn.cpuPerThousand[name] * 1000).toFixed(0)}`,
    );
    const rate = typical(({ opsPerSecond }) => opsPerSecond).toFixed(0);
    const p50 = typical(({ p50Ms }) => p50Ms).toFixed(2);
    return `${system} ${workload}-${clients}: ${rate} ops/s, p50 ${p50} ms, CPU ${cpu.join(', ')}`;
  });
  return lines.join('\n');
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      help: { type: 'boolean', default: false },
      keys: { type: 'string', default: '10000' },
      quick: { type: 'boolean', default: false },
      pairs: { type: 'string' },
      systems: { type: 'string', default: 'holdfast,holdfast-http' },
      workloads: { type: 'string', default: 'put,get' },
      clients: { type: 'string', default: '1,64,256' },
      seconds: { type: 'string' },
      json: { type: 'string' },
    },
  });
  const [commit] = positionals;
  const pairCount = Number(values.pairs ?? (values.quick ? 3 : 5));
  if (values.help || commit === undefined || positionals.length > 1 || !(pairCount >= 1)) {
    console.log(USAGE);
    return values.help ? 0 : 2;
  }
  const seconds = values.seconds ?? (values.quick ? '1' : '3');
  const chosen = {
    systems: values.systems,
    workloads: values.workloads,
    clients: values.clients,
    seconds,
    keys: values.keys,
  };
  const options = parseOptions(Object.entries(chosen).map(([name, value]) => `--${name}=${value}`));
  if (options === 'help') return 2;
  const points = options.workloads.flatMap((workload) =>
    options.clients.map((clients) => ({ workload, clients })),
  );
  const otherSystem = SYSTEMS.find(({ name }) => name === commit)?.name;
  const other = otherSystem === undefined ? buildOther(commit) : { root: ROOT, revision: otherSystem };
  const pairs: Pair[] = [];
  const rows: RatioRow[] = [];
  for (const system of options.systems) {
    const measured = await measureInTurns(ROOT, other.root, {
      system,
      otherSystem,
      points,
      pairs: pairCount,
      seconds: options.seconds,
      keys: options.keys,
    });
    pairs.push(...measured);
    rows.push(...pairedRatios(measured, otherSystem));
    console.error(`${describeTurns(measured)}\n`);
  }
  const { revision, ...machine } = environment();
  console.log(`Ran on: ${JSON.stringify(machine)}`);
  console.log(`${revision} over ${other.revision}, medians of the ratios of ${pairCount} pairs\n`);
  console.log(ratioLines(rows));
  if (values.json !== undefined) writeFileSync(values.json, `${JSON.stringify(rows, undefined, 2)}\n`);
  const failures = listErrors(pairs);
  for (const failure of failures) console.log(failure);
  return failures.length > 0 ? 1 : 0;
}

try {
  process.exitCode = await main();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 2;
}
