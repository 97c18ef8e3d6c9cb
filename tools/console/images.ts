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
import { createProductCsv, ShopLoad } from './shop-load.ts';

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
  "SELECT city, COUNT(*) AS orders, ROUND(SUM(total)) AS sales FROM shop WHERE _key LIKE 'orders/%' GROUP BY city ORDER BY sales DESC";

const ROWS_QUERY = "SELECT * FROM shop\nWHERE city = 'Bern' AND total > 50\nORDER BY total DESC LIMIT 100";

/** For `--all`. */
const SCREENS = [
  ['desktop', { width: 1280, height: 800 }, 'light'],
  ['phone', { width: 390, height: 800 }, 'dark'],
] as const;
const PRODUCTS = 'view=data&keyspace=products';
const FILTERED = `${PRODUCTS}&sort=.stock&where=${encodeURIComponent(JSON.stringify([['.status', '=', '"active"']]))}`;
/** The name of a button to press, or what else to do. */
type Step = string | ((page: Page) => Promise<void>);
const STATES: readonly (readonly [name: string, address: string, ...steps: Step[]])[] = [
  ['overview', ''],
  ['node', 'view=node&node=1'],
  ['ranges', 'view=ranges&sort=reads'],
  ['heatmap', 'view=heatmap'],
  ['data', PRODUCTS],
  ['data-filter', FILTERED, 'Filter'],
  ['data-mixed', 'view=data&keyspace=shop&prefix=sessions/&key=flags/checkout'],
  ['data-cell', PRODUCTS, enterWrongPrice],
  [
    'data-row',
    `${PRODUCTS}&key=P-0002`,
    'Edit',
    (page) => page.getByLabel('name', { exact: true }).fill(''),
    'Save',
  ],
  ['import', PRODUCTS, pickProducts],
  ['import-report', PRODUCTS, pickProducts, 'Import', (page) => page.getByText('Done:').waitFor()],
  ['query', `view=query&q=${encodeURIComponent(ROWS_QUERY)}`, 'Run'],
  ['keyspaces', 'view=keyspaces'],
  ['keyspace', 'view=keyspaces&keyspace=products'],
  ['schema', 'view=keyspaces&keyspace=products', 'Edit schema', 'Check rows'],
  ['new-keyspace', 'view=keyspaces', 'Create keyspace'],
  ['queues', 'view=queues&keyspace=shop', 'Show messages of receipts'],
  ['locks', 'view=locks&keyspace=shop'],
  ['feeds', 'view=feeds&keyspace=shop'],
  ['backups', 'view=backups'],
  ['jobs', 'view=jobs'],
  ['slow-queries', 'view=slow-queries'],
  ['api-keys', 'view=api-keys'],
  ['new-key', 'view=api-keys', 'Create API key'],
  ['usage', 'view=usage'],
  ['audit', 'view=audit'],
];

async function enterWrongPrice(page: Page): Promise<void> {
  await page.locator('td.number').nth(4).dblclick();
  await page.getByLabel('price', { exact: true }).fill('-5');
  await page.keyboard.press('Enter');
  await page.getByRole('alert').waitFor({ state: 'attached' });
}

async function pickProducts(page: Page): Promise<void> {
  const file = { name: 'products.csv', mimeType: 'text/csv', buffer: Buffer.from(createProductCsv()) };
  await page.locator('input[type=file]').setInputFiles(file);
  await page.getByLabel('Use sku in the key').check();
  await page.getByRole('list', { name: 'First keys' }).getByText('P-1200').waitFor();
}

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
    await page.locator('.loading').first().waitFor({ state: 'detached' });
    await sleep(SETTLE_MS);
  };
  const press = async (name: string): Promise<void> => {
    await page.getByRole('button', { name, exact: true }).first().click();
    await sleep(SETTLE_MS);
  };
  const saveScreens = async (name: string): Promise<void> => {
    for (const [size, viewport, colorScheme] of SCREENS.toReversed()) {
      await page.setViewportSize(viewport);
      await page.emulateMedia({ colorScheme });
      await sleep(SETTLE_MS / 4);
      await save(page, `${name}-${size}`);
    }
  };
  if (values.all) {
    await show('');
    await saveScreens('sign-in');
    await page.setViewportSize({ width: 1440, height: 1160 });
    await page.emulateMedia({ colorScheme: 'light' });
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
  await save(page, 'console');
  await page.emulateMedia({ colorScheme: 'dark' });
  await sleep(SETTLE_MS);
  await save(page, 'console-dark');
  await page.emulateMedia({ colorScheme: 'light' });
  await page.setViewportSize({ width: 1440, height: 800 });
  await show('?view=heatmap&last=1m');
  await save(page, 'heatmap');
  await shop.stop();
  await show(`?${PRODUCTS}`);
  await enterWrongPrice(page);
  await save(page, 'data');
  await show(`?${PRODUCTS}`);
  await pickProducts(page);
  await save(page, 'import');
  await show(`?view=query&q=${encodeURIComponent(QUERY)}`);
  await press('Plan');
  await save(page, 'plan');
  await show('?view=backups');
  await press('Restore …');
  await page.getByLabel('Keyspace in the backup').fill('shop');
  await save(page, 'restore');
  if (values.all) {
    for (const [name, address, ...steps] of STATES) {
      await show(`?last=5m&${address}`);
      for (const step of steps) await (typeof step === 'string' ? press(step) : step(page));
      await saveScreens(name);
    }
  }
});
