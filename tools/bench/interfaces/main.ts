/** Every feature through every interface, with a small and a large input: `npm run bench -- interfaces --help`. */
import { parseArgs } from 'node:util';
import { describeMachine } from '../harness/environment.ts';
import { cpuSeconds, listProcessTree, ownCpuSeconds } from '../harness/process-usage.ts';
import { toFigure } from '../harness/series.ts';
import { median } from '../harness/statistics.ts';
import {
  type HoldfastStore,
  startStores,
  type Store,
  STORE_OPTIONS,
  STORE_USAGE,
} from '../harness/stores.ts';
import { Connections } from './connections.ts';
import { prepareDynamoDb } from './dynamodb.ts';
import { countCallers, type Feature, FEATURES, fromCalls, type Interface, type Load } from './features.ts';
import { createHttpCalls } from './http.ts';
import { preparePostgres } from './postgres.ts';
import { prepareCommands, startPython } from './programs.ts';
import { createClientCalls, prepareKeyspaces } from './typescript.ts';

const USAGE = `npm run bench -- interfaces [options]

  --features a,b    default ${Object.keys(FEATURES).join(',')}
  --interfaces a,b  default HTTP,TypeScript,Python,CLI,DynamoDB
  --rounds N        default 3
  --seconds N       of each cell in each round; default 0.4
  --warm-up N       seconds for each cell; default 1
${STORE_USAGE}`;
const PROFILE_SECONDS = 3;

const { values } = parseArgs({
  options: {
    ...STORE_OPTIONS,
    help: { type: 'boolean', default: false },
    features: { type: 'string', default: Object.keys(FEATURES).join(',') },
    interfaces: { type: 'string', default: 'HTTP,TypeScript,Python,CLI,DynamoDB' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '0.4' },
    'warm-up': { type: 'string', default: '1' },
  },
});

/** An interface of one store. */
interface Column extends Interface {
  readonly store: Store;
}

/** The calls per second, and the processor time of each kind of process for one call, in microseconds. */
type Sample = Readonly<Record<string, number>>;

async function openInterfaces(stack: AsyncDisposableStack, store: HoldfastStore): Promise<Interface[]> {
  const from = await prepareKeyspaces(store.db);
  const connections = stack.use(new Connections(store.url));
  return [
    fromCalls('HTTP', createHttpCalls(connections, from)),
    fromCalls('TypeScript', createClientCalls(store.db, from)),
    startPython(stack, store, from),
    fromCalls('CLI', await prepareCommands(stack, store), 1),
    fromCalls('DynamoDB', await prepareDynamoDb(connections)),
  ].filter(({ name }) => values.interfaces.split(',').includes(name));
}

async function measure({ run, store }: Column, load: Load): Promise<Sample> {
  // Holdfast's servers are child processes too, so their time is subtracted from that of the whole tree.
  const readAll = (): number =>
    listProcessTree(process.pid).reduce(
      (sum, pid) => sum + (pid === process.pid ? ownCpuSeconds() : cpuSeconds(pid)),
      0,
    );
  const [before, allBefore, startMs] = [store.readCpuSeconds(), readAll(), performance.now()];
  const count = await run(load);
  const perSecond = (1000 * count) / (performance.now() - startMs);
  const used = Object.entries(store.readCpuSeconds()).map(
    ([name, total]) => [name, total - before[name]] as const,
  );
  const client = (store.kind === 'holdfast' ? used : []).reduce(
    (rest, [, seconds]) => rest - seconds,
    readAll() - allBefore,
  );
  const times = [['client', client] as const, ...used].map(
    ([name, seconds]) => [`${name}, µs`, Math.round((1e6 * seconds) / count)] as const,
  );
  return { 'per second': perSecond, ...Object.fromEntries(times) };
}

/** Prints the figures of one feature and size. @returns the rate of each column over that of the peer, or else of the fastest */
async function compare(columns: readonly Column[], load: Load): Promise<Record<string, number>> {
  for (const column of columns) await column.run({ ...load, seconds: Number(values['warm-up']) });
  const samples = new Map(columns.map((column): [Column, Sample[]] => [column, []]));
  for (let round = 0; round < Number(values.rounds); round++)
    for (const column of round % 2 === 0 ? columns : columns.toReversed())
      samples.get(column)?.push(await measure(column, load));
  const list = (column: Column, figure = 'per second'): number[] =>
    samples.get(column)?.map((sample) => sample[figure]) ?? [];
  const summarize = (column: Column): object =>
    Object.fromEntries(
      Object.keys(samples.get(column)?.[0] ?? {}).map((figure) => [
        figure,
        toFigure(median(list(column, figure))),
      ]),
    );
  console.table(Object.fromEntries(columns.map((column) => [column.name, summarize(column)])));
  const [fastest] = columns.toSorted((a, b) => median(list(b)) - median(list(a)));
  const base = list(columns.find(({ store }) => store.kind === 'postgres') ?? fastest);
  for (const { name, run, store } of columns)
    if (store.kind === 'holdfast')
      await store.profiler?.record(`${load.feature}-${load.size}-${name}`, () =>
        run({ ...load, seconds: PROFILE_SECONDS }),
      );
  return Object.fromEntries(
    columns.map((column) => [column.name, toFigure(median(list(column).map((rate, i) => rate / base[i])))]),
  );
}

async function main(): Promise<void> {
  console.log(describeMachine());
  await using stack = new AsyncDisposableStack();
  const all: Column[] = [];
  for (const [i, store] of (await startStores(stack, values)).entries()) {
    if (store.kind === 'postgres')
      all.push({ ...fromCalls(store.name, await preparePostgres(store.pool)), store });
    else
      for (const one of await openInterfaces(stack, store))
        all.push({ ...one, name: i === 0 ? one.name : `${one.name}, other`, store });
  }
  const ratios: Record<string, object> = {};
  for (const feature of values.features.split(',') as Feature[]) {
    const columns = all.filter(({ features }) => features.includes(feature));
    for (const size of columns.length === 0 ? [] : FEATURES[feature].sizes) {
      const title = `${feature}, ${size} ${FEATURES[feature].unit}`;
      const callers = countCallers(feature, size);
      console.log(`\n${title}; callers: ${callers}`);
      ratios[title] = await compare(columns, { feature, size, callers, seconds: Number(values.seconds) });
    }
  }
  console.log('\nRates over that of PostgreSQL, or else of the fastest interface: medians of the rounds');
  console.table(ratios);
}

if (values.help) console.log(USAGE);
else await main();
