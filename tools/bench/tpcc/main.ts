/** Transactions that are derived from TPC-C, through the usual client of each store: `npm run bench -- tpcc --help`. */
import { parseArgs } from 'node:util';
import { inLoops } from '../harness/benchmark-cluster.ts';
import { describeMachine } from '../harness/environment.ts';
import { callRepeatedly, Series, toFigure } from '../harness/series.ts';
import { percentile } from '../harness/statistics.ts';
import { startStores, type Store, STORE_OPTIONS, STORE_USAGE } from '../harness/stores.ts';
import { findViolations } from './consistency.ts';
import { type Database, openDatabase } from './database.ts';
import { createTables, toKey, WAREHOUSES } from './tables.ts';
import { drawTransaction, UnknownItemError } from './transactions.ts';

const USAGE = `npm run bench -- tpcc [options]

  --scenes a,b     default mix,shared-row
  --together       Holdfast starts the independent statements of a transaction together
  --split          Holdfast has each large table in two ranges, with half of the warehouses in each
  --callers 1,8,32 concurrent callers of the mix
  --rounds N       default 3
  --seconds N      of each store in each round; default 4
  --warm-up N      seconds; default 10
${STORE_USAGE}`;

const WARM_UP_CALLERS = 8;
const WARM_UP_TURNS = 5;
/** PostgreSQL compiles nothing, and only has to open its connections. */
const POSTGRES_WARM_UP_SECONDS = 0.5;
const PROFILE_SECONDS = 5;
const LARGE_TABLES = ['customer', 'history', 'orders', 'order_line', 'stock'];
const SHARED_ROW = { callers: 64, transactions: 128 };

const { values } = parseArgs({
  options: {
    ...STORE_OPTIONS,
    help: { type: 'boolean', default: false },
    scenes: { type: 'string', default: 'mix,shared-row' },
    together: { type: 'boolean', default: false },
    split: { type: 'boolean', default: false },
    callers: { type: 'string', default: '1,8,32' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '4' },
    'warm-up': { type: 'string', default: '10' },
  },
});

interface Side {
  readonly store: Store;
  readonly database: Database;
}

/** Each scene returns the descriptions of the inconsistencies that it has found. */
const SCENES: Readonly<Record<string, (sides: readonly Side[]) => Promise<string[]>>> = {
  mix: runMix,
  'shared-row': addToSharedRow,
};

/** Runs transactions of the mix, and counts their attempts. */
class Terminal {
  attempts = 0;
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  readonly call = async (): Promise<void> => {
    const attempt = drawTransaction();
    try {
      await this.#database.transaction((run) => {
        this.attempts++;
        return attempt(run);
      });
    } catch (error) {
      if (!(error instanceof UnknownItemError)) throw error;
    }
  };
}

async function runMix(sides: readonly Side[]): Promise<string[]> {
  const tables = createTables();
  for (const { store, database } of sides) {
    for (const table of tables) await database.create(table);
    if (store.kind === 'holdfast' && values.split)
      for (const name of LARGE_TABLES) await store.db.cluster.split(name, toKey('', WAREHOUSES / 2 + 1));
  }
  // In turns, because a store that is idle for long loses compiled code.
  for (const { store, database } of Array.from({ length: WARM_UP_TURNS }, () => sides).flat()) {
    const seconds = store.kind === 'postgres' ? POSTGRES_WARM_UP_SECONDS : Number(values['warm-up']);
    await callRepeatedly(new Terminal(database).call, WARM_UP_CALLERS, seconds / WARM_UP_TURNS);
  }
  const callerCounts = values.callers.split(',').map(Number);
  for (const callers of callerCounts) await measureMix(sides, callers);
  const [own] = sides;
  if (own.store.kind === 'holdfast') {
    await own.store.profiler?.record('tpcc', () =>
      callRepeatedly(new Terminal(own.database).call, Math.max(...callerCounts), PROFILE_SECONDS),
    );
  }
  const violations: string[] = [];
  for (const { store, database } of sides)
    violations.push(...(await findViolations(database)).map((text) => `${store.name}: ${text}`));
  return violations;
}

async function measureMix(sides: readonly Side[], callers: number): Promise<void> {
  const terminals = sides.map(({ database }) => new Terminal(database));
  const all = sides.map(({ store }, i) => new Series(store, terminals[i].call));
  await Series.alternate(all, { callers, seconds: Number(values.seconds), rounds: Number(values.rounds) });
  const rows = all.map((series, i) => {
    const { latenciesMs } = series;
    const figures = {
      ...series.summarize(),
      attempts: toFigure(terminals[i].attempts / latenciesMs.length),
      'slowest, ms': toFigure(percentile(latenciesMs, 1)),
      ...(i > 0 && { 'Holdfast over it': toFigure(all[0].rateOver(series)) }),
    };
    return [series.store.name, figures] as const;
  });
  console.log(
    `\nCallers: ${callers}. Rates, latencies, and the processor time and attempts of one transaction`,
  );
  console.table(Object.fromEntries(rows));
}

async function addToSharedRow(sides: readonly Side[]): Promise<string[]> {
  const { callers, transactions } = SHARED_ROW;
  const figures: Record<string, object> = {};
  const violations: string[] = [];
  for (const { store, database } of sides) {
    await database.create({ name: 'totals', columns: 'n int', rows: [{ _key: 'shared', n: 0 }] });
    const startMs = performance.now();
    let attempts = 0;
    await inLoops(callers, transactions, () =>
      database.transaction((run) => {
        attempts++;
        return run(['UPDATE totals SET n = n + $2 WHERE _key = $1', 'shared', 1]);
      }),
    );
    const perSecond = Math.round((1000 * transactions) / (performance.now() - startMs));
    figures[store.name] = { transactions, conflicts: attempts - transactions, 'per second': perSecond };
    const [{ n }] = await database.query('SELECT n FROM totals');
    if (n !== transactions)
      violations.push(`${store.name}: the shared row has ${n} instead of ${transactions}`);
  }
  console.log(`\n${callers} callers add to one shared row`);
  console.table(figures);
  return violations;
}

async function main(scenes: readonly string[]): Promise<number> {
  console.log(describeMachine());
  await using stack = new AsyncDisposableStack();
  const sides: Side[] = [];
  for (const store of await startStores(stack, values))
    sides.push({ store, database: await openDatabase(store, values.together) });
  const violations: string[] = [];
  for (const scene of scenes) violations.push(...(await SCENES[scene](sides)));
  console.log(violations.length === 0 ? 'The data of every store are consistent.' : violations.join('\n'));
  return violations.length === 0 ? 0 : 1;
}

const scenes = values.scenes.split(',');
if (values.help || !scenes.every((scene) => Object.hasOwn(SCENES, scene))) {
  console.log(USAGE);
  process.exitCode = values.help ? 0 : 2;
} else {
  process.exitCode = await main(scenes);
}
