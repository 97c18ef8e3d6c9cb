/** Whole tables, through the commands that a user would type: `npm run bench -- bulk --help`. */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { describeMachine } from '../harness/environment.ts';
import { ownCpuSeconds } from '../harness/process-usage.ts';
import { toFigure } from '../harness/series.ts';
import { median } from '../harness/statistics.ts';
import { startStores, type Store, STORE_OPTIONS, STORE_USAGE } from '../harness/stores.ts';
import { createInput, prepareTasks, TASK_NAMES, type TaskName, type Tasks } from './tasks.ts';

const USAGE = `npm run bench -- bulk [options]

  --tasks a,b      default ${TASK_NAMES.join(',')}; export, update and delete need import,
                   and set-many-python the environment that \`bash .ci/programs\` installs
  --rows N         default 200000
  --ranges N       of each table of Holdfast at the start; default 1
  --rounds N       default 3
${STORE_USAGE}`;

/** The pause between two gets beside a task, in milliseconds. */
const GET_INTERVAL_MS = 50;
/** What the servers of an idle store use. */
const IDLE_CORES_MAX = 0.15;
const IDLE_WAIT_SECONDS_MAX = 120;

const { values } = parseArgs({
  options: {
    ...STORE_OPTIONS,
    help: { type: 'boolean', default: false },
    tasks: { type: 'string', default: TASK_NAMES.join(',') },
    rows: { type: 'string', default: '200000' },
    ranges: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '3' },
  },
});
const chosen = values.tasks.split(',');
const names = TASK_NAMES.filter((name) => chosen.includes(name));
const rows = Number(values.rows);

/** The figures of one run of a task, by the headings of their columns. */
type Run = Readonly<Record<string, number> & { seconds: number }>;

async function measure(store: Store, tasks: Tasks, name: TaskName): Promise<Run> {
  const readCpuSeconds = (): Readonly<Record<string, number>> => ({
    client: ownCpuSeconds(),
    ...store.readCpuSeconds(),
  });
  const before = readCpuSeconds();
  const startMs = performance.now();
  let endMs: number | undefined;
  let [getMs, nodeBytes] = [0, 0];
  const probe = async (): Promise<void> => {
    while (endMs === undefined) {
      const sentMs = performance.now();
      await tasks.get();
      getMs = Math.max(getMs, performance.now() - sentMs);
      if (store.kind === 'holdfast') nodeBytes = Math.max(nodeBytes, store.readNodeBytes());
      await sleep(GET_INTERVAL_MS);
    }
  };
  const run = (): Promise<unknown> => tasks[name]().finally(() => (endMs = performance.now()));
  const profiler = store.kind === 'holdfast' ? store.profiler : undefined;
  await Promise.all([profiler?.record(name, run) ?? run(), probe()]);
  const cpu = Object.entries(readCpuSeconds()).map(
    ([kind, total]) => [`${kind}, µs a row`, (1e6 * (total - before[kind])) / rows] as const,
  );
  return {
    seconds: ((endMs ?? 0) - startMs) / 1000,
    'slowest get, ms': getMs,
    ...(nodeBytes > 0 && { 'largest node, MiB': nodeBytes / 2 ** 20 }),
    ...Object.fromEntries(cpu),
  };
}

/** Waits for the compactions and splits that earlier tasks have left, which would slow the next one. */
async function waitUntilIdle(stores: readonly Store[]): Promise<void> {
  const readTotal = (): number =>
    stores.flatMap((store) => Object.values(store.readCpuSeconds())).reduce((sum, one) => sum + one);
  for (let [second, before] = [0, readTotal()]; second < IDLE_WAIT_SECONDS_MAX; second++) {
    await sleep(1000);
    const total = readTotal();
    if (total - before < IDLE_CORES_MAX * stores.length) return;
    before = total;
  }
}

async function main(): Promise<void> {
  console.log(describeMachine());
  await using stack = new AsyncDisposableStack();
  const input = createInput(stack.use(mkdtempDisposableSync(join(tmpdir(), 'holdfast-bulk-'))).path, rows);
  const stores = await startStores(stack, values);
  const runs = names.map(() => stores.map((): Run[] => []));
  for (let round = 0; round < Number(values.rounds); round++) {
    const tasks = await Promise.all(
      stores.map((store) => prepareTasks(store, input, round, Number(values.ranges))),
    );
    const order = round % 2 === 0 ? [...stores.keys()] : [...stores.keys()].reverse();
    for (const [task, name] of names.entries())
      for (const i of order) {
        await waitUntilIdle(stores);
        const run = await measure(stores[i], tasks[i], name);
        runs[task][i].push(run);
        console.error(`round ${round + 1}, ${name}, ${stores[i].name}: ${toFigure(run.seconds)} s`);
      }
  }
  const table: Record<string, object> = {};
  for (const [task, name] of names.entries()) {
    for (const [i, all] of runs[task].entries()) {
      const medians = Object.keys(all[0]).map((key) => [key, toFigure(median(all.map((run) => run[key])))]);
      const speeds = all.map(({ seconds }, round) => seconds / runs[task][0][round].seconds);
      table[`${name}, ${stores[i].name}`] = {
        ...Object.fromEntries(medians),
        ...(i > 0 && { 'our speed over it': toFigure(median(speeds)) }),
      };
    }
  }
  console.log(`\n${rows} rows. Medians of the rounds`);
  console.table(table);
}

if (values.help || names.length < chosen.length) {
  console.log(USAGE);
  process.exitCode = values.help ? 0 : 2;
} else {
  await main();
}
