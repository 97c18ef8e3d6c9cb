/**
 * `npm run measure:dashboard [-- --nodes 32 --ranges 1000 --image FILE]`: what the page of the dashboard costs a browser, for a
 * cluster of this size that exists in figures only. Needs Chromium.
 */
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { createAccess, tokenSettings } from '@holdfast/access';
import { SystemClock } from '@holdfast/io-node';
import { createLogger } from '@holdfast/telemetry';
import { z } from 'zod';
import { createAdminApp } from '../apps/admin/dist/admin-app.js';
import { Collector } from '../apps/admin/dist/dashboard/collector.js';
import { Dashboard } from '../apps/admin/dist/dashboard/dashboard.js';
import { SyntheticCluster } from '../apps/admin/testing/synthetic-cluster.ts';
import { openBrowser } from './dashboard/open-browser.ts';

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '32' },
    ranges: { type: 'string', default: '1000' },
    image: { type: 'string' },
  },
});
const SECONDS = 10;
const MOVES_PER_SECOND = 20;
/** Looks before the page opens: a minute of the past. */
const PAST_LOOKS = 60;

const log = createLogger({ app: 'admin', level: 'silent' });
const clock = new SystemClock();
const access = createAccess(
  z.object(tokenSettings).parse({ auth: 'off' }),
  { execute: () => Promise.reject(new Error('there is no cluster')) },
  clock,
  log,
);
let nowMs = Date.now() - PAST_LOOKS * 1000;
let isPast = true;
const cluster = new SyntheticCluster(Number(values.nodes), Number(values.ranges));
const collector = new Collector(cluster, () => (isPast ? nowMs : Date.now()));
const lookStartedMs = performance.now();
for (; nowMs < Date.now(); nowMs += 1000) await collector.look();
const lookMs = (performance.now() - lookStartedMs) / PAST_LOOKS;
isPast = false;
const webDirectory = join(dirname(import.meta.dirname), 'apps', 'admin', 'dist', 'web');
const dashboard = new Dashboard({ collector, gateways: [], webDirectory });
const app = await createAdminApp({
  nodes: { list: [] },
  access,
  metrics: [],
  dashboard,
  log,
});
await app.listen(0, '127.0.0.1');
dashboard.start();

await using browser = await openBrowser();
const page = await browser.newPage({ viewport: { width: 1440, height: 1160 } });
// Chromium reports tasks of 50 ms and more. A shorter one delays no frame that a person would miss.
await page.addInitScript({
  content: `globalThis.longTasks = [];
    new PerformanceObserver((list) => longTasks.push(...list.getEntries().map(({ duration }) => duration)))
      .observe({ type: 'longtask' });`,
});
await page.goto(`${await app.getUrl()}/?last=1m`);
await page.getByText('Healthy').waitFor();
const paintMs = await page.evaluate(
  () => performance.getEntriesByName('first-contentful-paint')[0]?.startTime,
);
const session = await page.context().newCDPSession(page);
await session.send('Performance.enable');

function longTasks(): Promise<readonly number[]> {
  return page.evaluate(() => (globalThis as unknown as { longTasks: number[] }).longTasks.splice(0));
}

/** Moves over the page and scrolls, as a reader does. */
async function read(): Promise<void> {
  for (let i = 0; i < SECONDS * MOVES_PER_SECOND; i++) {
    await page.mouse.move(100 + ((i * 37) % 1200), 300 + ((i * 11) % 600));
    if (i % MOVES_PER_SECOND === 0) await page.mouse.wheel(0, i % (4 * MOVES_PER_SECOND) === 0 ? -2000 : 500);
    await sleep(1000 / MOVES_PER_SECOND);
  }
}

/** Milliseconds that the page computes in a second while it is read, its heap, and what delays its frames. */
async function cost(): Promise<string> {
  const metrics = async (): Promise<ReadonlyMap<string, number>> => {
    const { metrics: all } = await session.send('Performance.getMetrics');
    return new Map(all.map(({ name, value }) => [name, value]));
  };
  await sleep(2000);
  await longTasks();
  const before = await metrics();
  await read();
  const after = await metrics();
  const long = await longTasks();
  const tookMs = ((after.get('TaskDuration') ?? 0) - (before.get('TaskDuration') ?? 0)) * 1000;
  const heapMb = ((after.get('JSHeapUsedSize') ?? 0) / 1e6).toFixed(0);
  const longest = Math.max(0, ...long).toFixed(0);
  return `${(tookMs / SECONDS).toFixed(0)} ms a second, heap ${heapMb} MB, ${long.length} tasks of 50 ms and more, the longest ${longest} ms`;
}

console.log(`${values.nodes} nodes, ${values.ranges} ranges`);
console.log(`admin app   ${lookMs.toFixed(1)} ms for a look, without the requests`);
console.log(`first paint ${paintMs?.toFixed(0)} ms`);
console.log(`overview    ${await cost()}`);
if (values.image !== undefined) await page.screenshot({ path: values.image, fullPage: true });
await page.goto(`${await app.getUrl()}/?view=ranges&sort=reads`);
console.log(`ranges      ${await cost()}`);
if (values.image !== undefined) await page.screenshot({ path: values.image.replace('.png', '-ranges.png') });
dashboard.close();
await app.close();
