/**
 * `npm run gen -- images [--format png --out DIR --seconds N]`: pictures of the console for the documentation, of a real
 * cluster that a small shop uses, and that loses its leader on the way. Needs Chromium.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { until } from '@holdfast/launcher';
import type { Page } from 'playwright-core';
import { withCluster } from '../temporary-cluster.ts';
import { openBrowser } from './open-browser.ts';
import { ShopLoad } from './shop-load.ts';

const { values } = parseArgs({
  options: {
    format: { type: 'string', default: 'webp' },
    out: { type: 'string', default: join(dirname(dirname(import.meta.dirname)), 'docs', 'images') },
    seconds: { type: 'string', default: '75' },
    /** Other sizes and states too, to be looked at. */
    all: { type: 'boolean', default: false },
  },
});
const QUALITY = 82;
const AWAY_MS = 6000;
const SETTLE_MS = 1200;
const JOB_MS_MAX = 60_000;
const QUERY =
  "SELECT city, COUNT(*) AS orders, ROUND(SUM(total)) AS sales FROM shop WHERE key LIKE 'orders/%' GROUP BY city ORDER BY sales DESC";

const ROWS_QUERY = "SELECT * FROM shop\nWHERE city = 'Bern' AND total > 50\nORDER BY total DESC LIMIT 100";

/** For `--all`. */
const SCREENS = [
  ['desktop', { width: 1280, height: 800 }, 'dark'],
  ['phone', { width: 390, height: 800 }, 'light'],
] as const;
const STATES: readonly (readonly [name: string, address: string, button?: string])[] = [
  ['overview', ''],
  ['node', 'view=node&node=1'],
  ['ranges', 'view=ranges&sort=reads'],
  ['edit', 'view=data&keyspace=shop&key=flags/checkout', 'Edit'],
  ['rows', `view=query&q=${encodeURIComponent(ROWS_QUERY)}`, 'Run'],
  ['keyspaces', 'view=keyspaces'],
  ['new-keyspace', 'view=keyspaces', 'Create keyspace'],
  ['new-index', 'view=keyspaces&keyspace=shop', 'Create index'],
  ['delete-keyspace', 'view=keyspaces&keyspace=shop', 'Delete keyspace …'],
  ['queues', 'view=queues&keyspace=shop'],
  ['locks', 'view=locks&keyspace=shop'],
  ['backups', 'view=backups'],
  ['new-schedule', 'view=backups', 'Create schedule'],
  ['slow-queries', 'view=slow-queries'],
  ['api-keys', 'view=api-keys'],
  ['new-key', 'view=api-keys', 'Create API key'],
  ['usage', 'view=usage'],
  ['audit', 'view=audit'],
];

async function save(page: Page, name: string): Promise<void> {
  const session = await page.context().newCDPSession(page);
  const format = values.format === 'webp' ? { format: 'webp', quality: QUALITY } : { format: 'png' };
  const { data } = (await session.send('Page.captureScreenshot', format as { format: 'png' })) as {
    data: string;
  };
  writeFileSync(join(values.out, `${name}.${values.format}`), Buffer.from(data, 'base64'));
  console.log(`${name}.${values.format}`);
}

/** Makes a backup and tests it, as the page does. */
async function backUp(admin: string, token: string): Promise<void> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  for (const kind of ['backup', 'backup-drill']) {
    const started = await fetch(`${admin}/v1/jobs`, {
      method: 'POST',
      headers,
      body: JSON.stringify({ kind }),
    });
    const { id } = (await started.json()) as { readonly id: string };
    await until(`${kind} is done`, JOB_MS_MAX, async () => {
      const job = (await (await fetch(`${admin}/v1/jobs/${id}`, { headers })).json()) as {
        readonly state: string;
      };
      return job.state === 'done';
    });
  }
}

mkdirSync(values.out, { recursive: true });
await withCluster(async (cluster) => {
  const shop = new ShopLoad(cluster.gatewayUrl, cluster.rootKey);
  await shop.start();
  await using browser = await openBrowser();
  const page = await browser.newPage({ viewport: { width: 1440, height: 1160 }, colorScheme: 'light' });
  page.on('console', (message) => message.type() === 'error' && console.error(message.text()));
  page.on('pageerror', (error) => console.error(error));
  const show = async (address: string): Promise<void> => {
    await page.goto(`${cluster.adminUrl}/${address}`);
    await sleep(SETTLE_MS);
  };
  const press = async (name: string): Promise<void> => {
    await page.getByRole('button', { name, exact: true }).first().click();
    await sleep(SETTLE_MS);
  };
  if (values.all) {
    await show('');
    await save(page, 'sign-in');
  }
  await show(`?last=1m#key=${cluster.rootKey}`);
  const restMs = Number(values.seconds) * 1000;
  await Promise.all([sleep(restMs * 0.55), backUp(cluster.adminUrl, cluster.rootKey)]);
  const leader = await cluster.leader();
  if (leader !== undefined) {
    await cluster.end(leader, 'SIGKILL');
    await sleep(AWAY_MS);
    if (values.all) await save(page, 'degraded');
    cluster.spawn(leader);
  }
  await sleep(restMs * 0.45);
  await save(page, 'dashboard');
  await page.emulateMedia({ colorScheme: 'dark' });
  await sleep(SETTLE_MS);
  await save(page, 'dashboard-dark');
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize({ width: 1440, height: 800 });
  await show('?view=heatmap&last=1m');
  await save(page, 'heatmap');
  await show('?view=data&keyspace=shop&prefix=orders/&key=orders/2026/000042');
  await save(page, 'data');
  await show(`?view=query&q=${encodeURIComponent(QUERY)}`);
  await press('Plan');
  await save(page, 'plan');
  await show(`?view=query&q=${encodeURIComponent(ROWS_QUERY)}`);
  await press('Run');
  await save(page, 'query');
  await show('?view=backups');
  await save(page, 'backups');
  await press('Restore …');
  await page.getByLabel('Keyspace in the backup').fill('shop');
  await save(page, 'restore');
  await show('?view=keyspaces&keyspace=shop');
  await save(page, 'keyspace');
  if (values.all) {
    for (const [size, viewport, colorScheme] of SCREENS) {
      await page.setViewportSize(viewport);
      await page.emulateMedia({ colorScheme });
      for (const [name, address, button] of STATES) {
        await show(`?last=1m&${address}`);
        if (button !== undefined) await press(button);
        await save(page, `${size}-${name}`);
      }
    }
  }
  await shop.stop();
});
