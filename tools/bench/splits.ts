/**
 * Puts per second while ranges are split, on three nodes in processes of their own: `npm run bench -- splits
 * [--seconds 10 --keys 200000 --exactly-once]`. With the last option each put has an idempotency key, whose record a
 * split copies.
 *
 * The first phase has no split, in the second one a range is split each second, or as soon as the last one has ended.
 * The third one has no split again: it shows what the further ranges cost by themselves.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { holdfast } from './harness/systems/holdfast.ts';
import { BenchmarkCluster } from './harness/benchmark-cluster.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '10' },
    'exactly-once': { type: 'boolean', default: false },
    keys: { type: 'string', default: '200000' },
  },
});
const SECONDS = Number(values.seconds);
const KEYS = Number(values.keys);
const WRITERS = 256;
const WARM_UP_MS = 20_000;

const numberedKey = (i: number): string => `m${String(i).padStart(8, '0')}`;
await using cluster = await BenchmarkCluster.start(holdfast, values['exactly-once']);
const client = cluster.db;
const texts = client.keyspace<string>('default');

let puts = 0;
let isOver = false;
const value = 'x'.repeat(100);
const writers = Array.from({ length: WRITERS }, async (_, writer) => {
  for (let i = writer; !isOver; i += WRITERS) {
    await texts.set(numberedKey((i * 7919) % KEYS), value);
    puts++;
  }
});

/** Puts in each second. */
async function phase(): Promise<readonly number[]> {
  const rates: number[] = [];
  for (let second = 0; second < SECONDS; second++) {
    const [before, sinceMs] = [puts, performance.now()];
    await delay(1000);
    rates.push(Math.round(((puts - before) * 1000) / (performance.now() - sinceMs)));
  }
  return rates;
}

// Compilers, the first flushes and compactions, and the first split under load, whose code is not compiled yet.
await delay(WARM_UP_MS / 10);
await client.cluster.split('default', numberedKey(Math.floor(0.95 * KEYS)), { deadlineMs: 300_000 });
await delay(WARM_UP_MS);
const calm = await phase();
const times: number[] = [];
let isSplitting = true;
const splits = (async () => {
  for (let i = 1; isSplitting && i <= SECONDS; i++) {
    const sinceMs = performance.now();
    const key = numberedKey(Math.floor((KEYS * i) / (SECONDS + 1)));
    await client.cluster.split('default', key, { deadlineMs: 300_000 });
    times.push(Math.round(performance.now() - sinceMs));
    await delay(Math.max(0, 1000 - (performance.now() - sinceMs)));
  }
})();
const busy = await phase();
isSplitting = false;
await splits;
const after = await phase();
isOver = true;
await Promise.all(writers);

const meanOf = (rates: readonly number[]): number =>
  rates.reduce((sum, rate) => sum + rate, 0) / rates.length;
const percent = (rate: number): string => `${Math.round((100 * rate) / meanOf(calm))} %`;
console.log(`without splits, puts per second: ${calm.join(' ')}`);
console.log(`while ranges are split:          ${busy.join(' ')}`);
console.log(`afterwards, with more ranges:    ${after.join(' ')}`);
console.log(`a split takes, in ms:            ${times.join(' ')}`);
console.log(`of the mean before: slowest second without splits ${percent(Math.min(...calm))}`);
console.log(`  with splits: slowest second ${percent(Math.min(...busy))}, mean ${percent(meanOf(busy))}`);
console.log(`  afterwards: slowest second ${percent(Math.min(...after))}, mean ${percent(meanOf(after))}`);
