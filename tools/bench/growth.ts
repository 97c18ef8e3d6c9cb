/**
 * `npm run bench -- growth [--keys 10000000]`: the processor time of puts and gets of random keys in a cluster with many
 * keys, in turns with one that has 50,000; first in 4 ranges, then in 100.
 */
import { parseArgs } from 'node:util';
import { median } from './harness/statistics.ts';
import { holdfast } from './harness/systems/holdfast.ts';
import { inLoops, keyOf, LoadedCluster, withRetries, randomValue } from './harness/loaded-cluster.ts';

const FEW_KEYS = 50_000;
/** Ten million values of this size fit into four ranges. */
const VALUE_BYTES = 100;
const CLIENTS = 256;
const OPERATIONS = 30_000;
const ROUNDS = 5;
/** A multiple of the other, so that no bound has to be removed. */
const FEW_RANGES = 4;
const MANY_RANGES = 100;

const { values } = parseArgs({ options: { keys: { type: 'string', default: '10000000' } } });
const manyKeys = Number(values.keys);

const OPERATION = {
  put: (cluster: LoadedCluster, key: string) =>
    withRetries(() => cluster.rows.set(key, randomValue(VALUE_BYTES))),
  async get(cluster: LoadedCluster, key: string): Promise<void> {
    if ((await cluster.rows.get(key))?.value.length !== VALUE_BYTES) throw new Error(`${key} is missing`);
  },
};

/** An order in which each split copies half of a range, instead of all that is behind it. */
function middleFirst(keys: readonly string[]): readonly string[] {
  if (keys.length < 2) return keys;
  const middle = keys.length >> 1;
  return [keys[middle]!, ...middleFirst(keys.slice(0, middle)), ...middleFirst(keys.slice(middle + 1))];
}

/** Divides the keys evenly. @param ranges from this many @param parts into this many */
async function split({ db }: LoadedCluster, keys: number, ranges: number, parts: number): Promise<void> {
  const bounds = Array.from({ length: parts }, (_, i) => i).filter((i) => (i * ranges) % parts !== 0);
  for (const key of middleFirst(bounds.map((i) => keyOf(Math.floor((i * keys) / parts))))) {
    await db.cluster.split('default', key, { deadlineMs: 120_000 });
  }
}

async function loaded(keys: number): Promise<LoadedCluster> {
  const cluster = await LoadedCluster.start(holdfast);
  await split(cluster, keys, 1, FEW_RANGES);
  await cluster.fill(keys, VALUE_BYTES);
  return cluster;
}

await using few = await loaded(FEW_KEYS);
await using many = await loaded(manyKeys);

/** The median of the ratios of both clusters. The first round warms up. */
async function compare(name: keyof typeof OPERATION, ranges: number): Promise<number> {
  const costOf = async (cluster: LoadedCluster, keys: number): Promise<number> => {
    const step = (): Promise<void> => OPERATION[name](cluster, keyOf(Math.floor(Math.random() * keys)));
    return (await cluster.costOf(() => inLoops(CLIENTS, OPERATIONS, step))) / OPERATIONS;
  };
  const pairs: (readonly [few: number, many: number])[] = [];
  for (let round = 0; round <= ROUNDS; round++)
    pairs.push([await costOf(few, FEW_KEYS), await costOf(many, manyKeys)]);
  const of = (value: (pair: (typeof pairs)[number]) => number): number => median(pairs.slice(1).map(value));
  const ratio = of(([a, b]) => b / a);
  console.log(
    `${name}, ${manyKeys} keys in ${ranges} ranges: ${of(([, b]) => b).toFixed(1)} us; ` +
      `${FEW_KEYS} keys in ${FEW_RANGES}: ${of(([a]) => a).toFixed(1)} us; ${ratio.toFixed(2)} x`,
  );
  return ratio;
}

const before = { put: await compare('put', FEW_RANGES), get: await compare('get', FEW_RANGES) };
await split(many, manyKeys, FEW_RANGES, MANY_RANGES);
for (const name of ['put', 'get'] as const) {
  const ratio = (await compare(name, MANY_RANGES)) / before[name];
  console.log(`${name}, ${MANY_RANGES} ranges over ${FEW_RANGES}: ${ratio.toFixed(2)} x`);
}
