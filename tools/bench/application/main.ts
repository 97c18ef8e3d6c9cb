/** The calls that applications are made of, through the usual client of each store: `npm run bench -- application --help`. */
import { parseArgs } from 'node:util';
import { describeMachine } from '../harness/environment.ts';
import { callRepeatedly, Series, toFigure } from '../harness/series.ts';
import { startStores, STORE_OPTIONS, STORE_USAGE } from '../harness/stores.ts';
import { CALL_NAMES, type CallName, prepareCalls } from './calls.ts';

const USAGE = `npm run bench -- application [options]

  --calls a,b      default ${CALL_NAMES.join(',')}
  --callers 1,64   concurrent callers
  --ranges N       of the table that index-split reads; default 8
  --rounds N       default 5
  --seconds N      of each call in each round; default 0.3
  --warm-up N      seconds for each call; default 2.5
${STORE_USAGE}`;

/** The simpler call that does the same work: a key operation, or the same statement in one range. */
const BASELINES: Partial<Record<CallName, CallName>> = {
  select: 'get',
  update: 'patch',
  insert: 'set-new',
  'index-split': 'index',
};
const WARM_UP_CALLERS = 64;
/** PostgreSQL compiles nothing, and only has to open its connections. */
const POSTGRES_WARM_UP_SECONDS = 0.3;
const PROFILE_SECONDS = 3;

const { values } = parseArgs({
  options: {
    ...STORE_OPTIONS,
    help: { type: 'boolean', default: false },
    calls: { type: 'string', default: CALL_NAMES.join(',') },
    callers: { type: 'string', default: '1,64' },
    ranges: { type: 'string', default: '8' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '0.3' },
    'warm-up': { type: 'string', default: '2.5' },
  },
});
const chosen = values.calls.split(',');
const names = CALL_NAMES.filter((name) => chosen.includes(name));
const callerCounts = values.callers.split(',').map(Number);

/** @param measured for each call, the series of this build and then those of the other stores */
function print(callers: number, measured: ReadonlyMap<CallName, readonly Series[]>): void {
  const figures: Record<string, object> = {};
  const ratios: Record<string, object> = {};
  for (const [name, all] of measured) {
    for (const series of all) figures[`${name}, ${series.store.name}`] = series.summarize();
    const [own, ...others] = all;
    const operation = measured.get(BASELINES[name] ?? name)?.[0] ?? own;
    ratios[name] = {
      ...Object.fromEntries(
        others.map((other) => [`rate over ${other.store.name}`, toFigure(own.rateOver(other))]),
      ),
      ...(operation !== own && {
        baseline: BASELINES[name],
        'rate over it': toFigure(own.rateOver(operation)),
        'latency over it': toFigure(own.latencyOver(operation)),
      }),
    };
  }
  console.log(`\nCallers: ${callers}. Rates, latencies, and the processor time of one call`);
  console.table(figures);
  console.log('Medians of the ratios of the rounds');
  console.table(ratios);
}

async function main(): Promise<void> {
  console.log(describeMachine());
  await using stack = new AsyncDisposableStack();
  const stores = await startStores(stack, values);
  const calls = await Promise.all(stores.map((store) => prepareCalls(store, Number(values.ranges))));
  // In two passes, because a later call can discard code that was compiled for an earlier one. The stores take turns, because one that
  // is idle for long returns memory, and loses compiled code with it.
  for (const name of [...names, ...names]) {
    for (const [i, { kind }] of stores.entries()) {
      const seconds = kind === 'postgres' ? POSTGRES_WARM_UP_SECONDS : Number(values['warm-up']);
      await callRepeatedly(calls[i][name], WARM_UP_CALLERS, seconds / 2);
    }
  }
  for (const callers of callerCounts) {
    const measured = new Map(
      names.map((name) => [name, stores.map((store, i) => new Series(store, calls[i][name]))]),
    );
    const load = { callers, seconds: Number(values.seconds), rounds: Number(values.rounds) };
    await Series.alternate([...measured.values()].flat(), load);
    print(callers, measured);
  }
  for (const name of names) {
    await stores[0].profiler?.record(name, () =>
      callRepeatedly(calls[0][name], Math.max(...callerCounts), PROFILE_SECONDS),
    );
  }
}

if (values.help || names.length < chosen.length) {
  console.log(USAGE);
  process.exitCode = values.help ? 0 : 2;
} else {
  await main();
}
