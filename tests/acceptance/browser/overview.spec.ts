import { until } from '@holdfast/launcher';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CHROMIUM, openBrowser } from '../../../tools/console/open-browser.ts';
import { WAIT_MS_MAX, LaunchedCluster } from '../../framework/launched-cluster.ts';
import { skipIf } from '../../framework/skip-if.ts';
import { replaceText } from './console-page.ts';

const VALUE = '<img src=x onerror="document.title = 1">';

describe('the console, in a browser', skipIf(CHROMIUM === undefined, 'needs Chromium'), () => {
  let cluster: LaunchedCluster;
  let browser: Browser;
  let page: Page;
  /** What the browser has complained about: broken scripts, and what the policy of the page forbids. */
  const complaints: string[] = [];

  beforeAll(async () => {
    cluster = await LaunchedCluster.start();
    browser = await openBrowser();
    page = await browser.newPage();
    page.setDefaultTimeout(WAIT_MS_MAX);
    page.on('pageerror', ({ message }) => complaints.push(message));
    page.on('console', (message) => {
      if (/policy|trusted/i.test(message.text())) complaints.push(message.text());
    });
  });

  afterAll(async () => {
    await browser?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  const open = (address: string): Promise<unknown> => page.goto(`${cluster.adminUrl}/${address}`);
  const seen = (text: string | RegExp): Promise<void> => page.getByText(text).first().waitFor();
  const press = (name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
  const stored = async (key: string): Promise<string> => (await cluster.http.get(key)).body.toString();

  it('asks for a key, and refuses a wrong one', async () => {
    await open('');
    await page.getByLabel('API key').fill('hf_0000000000000000_guessed');
    await press('Sign in');
    await seen('This key is not accepted');
    await page.getByLabel('API key').fill(cluster.rootKey);
    await press('Sign in');
    await seen('All 3 nodes serve, and every range has a leader');
  });

  it('is signed in by the link of npm start, which does not keep the key', async () => {
    await page.evaluate(() => sessionStorage.clear());
    await open(`?last=1m#key=${cluster.rootKey}`);
    await seen('Healthy');
    expect(page.url()).toBe(`${cluster.adminUrl}/?last=1m`);
  });

  it('shows how a cluster loses its leader and finds another one', async () => {
    const leader = await cluster.leader();
    const id = leader.replace('node-', '');
    await cluster.end(leader, 'SIGKILL');
    await seen(`Node ${id} does not respond.`);
    await seen(`npm run cluster -- start ${id}`);
    await seen(/^node \d leads \d ranges/);
    await cluster.restart(leader);
    await seen('Healthy');
  });

  it('finds a key, and shows its value as text and nothing else', async () => {
    await cluster.http.put('notes/1', VALUE, { 'content-type': 'text/html' });
    await open('?view=data');
    await page.getByLabel('Prefix of the keys').fill('notes/');
    await press('notes/1');
    await page.locator('pre', { hasText: VALUE }).waitFor();
    expect(await page.locator('pre img').count()).toBe(0);
    expect(await page.title()).toBe('Holdfast');
  });

  it('saves a changed value only while it is the one that was read', async () => {
    await press('Edit');
    await replaceText(page.getByRole('textbox', { name: 'Value', exact: true }), 'mine');
    await cluster.http.put('notes/1', 'of another writer');
    await press('Save');
    await seen('Not saved: the value has changed since you read it.');
    expect(await stored('notes/1')).toBe('of another writer');
    await page.getByRole('group', { name: 'Conflict' }).getByText('of another writer').waitFor();
    await press('Replace it with mine');
    await page.getByRole('button', { name: 'Edit' }).waitFor();
    await page.locator('pre', { hasText: 'mine' }).waitFor();
    expect(await stored('notes/1')).toBe('mine');
  });

  it('asks before it deletes, and shows the commands that do the same', async () => {
    await press('Delete …');
    const dialog = page.getByRole('dialog');
    await dialog.getByText(/^holdfast del notes\/1 --if-revision \d+$/).waitFor();
    await dialog.getByRole('button', { name: 'Cancel' }).click();
    expect(await stored('notes/1')).toBe('mine');
    await press('Delete …');
    await dialog.getByRole('button', { name: 'Delete' }).click();
    await seen('This key has no value');
    expect((await cluster.http.get('notes/1')).status).toBe(404);
  });

  it('runs a statement, draws its plan, and asks before it changes rows', async () => {
    const json = { 'content-type': 'application/json' };
    for (const n of [1, 2]) await cluster.http.put(`rows/${n}`, JSON.stringify({ n }), json);
    await open(`?view=query&q=${encodeURIComponent("SELECT n FROM default WHERE _key LIKE 'rows/%'")}`);
    await press('Run');
    await seen('2 rows');
    await press('Plan');
    await page.getByRole('list', { name: /^Plan/ }).getByText('range', { exact: false }).first().waitFor();
    await replaceText(page.getByLabel('Statement'), "DELETE FROM default WHERE _key = 'rows/1'");
    await press('Run');
    await page.getByRole('dialog').getByRole('button', { name: 'Run' }).click();
    await seen('1 changed');
    expect((await cluster.http.get('rows/1')).status).toBe(404);
  });

  it('shows which keys are busy', async () => {
    await open('?view=heatmap&last=5m');
    await until('a hot key has a row', WAIT_MS_MAX, async () => {
      await Promise.all(Array.from({ length: 50 }, () => cluster.http.get('hot')));
      return page.getByRole('button', { name: 'default/hot' }).isVisible();
    });
  });

  it('makes a backup, and tests it with a restore drill', async () => {
    await open('?view=backups');
    await seen('There is no backup');
    await press('Back up now');
    await seen('No backup has been tested yet');
    await press('Test the latest backup');
    await seen('every row matched');
    expect(await page.getByRole('region', { name: 'Recent activity' }).getByText('done').count()).toBe(2);
  });

  it('breaks nothing, and does nothing that its policy forbids', () => {
    expect(complaints).toEqual([]);
  });
});
