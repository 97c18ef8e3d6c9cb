import { readFileSync } from 'node:fs';
import { until } from '@holdfast/launcher';
import type { Browser, Route } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CHROMIUM, openBrowser } from '../../../tools/console/open-browser.ts';
import { LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { skipIf } from '../../framework/skip-if.ts';
import { ConsolePage, replaceText } from './console-page.ts';

const LARGE = '9007199254740993';
const ADA = `{"name":"Ada","city":"Bern","id":${LARGE},"note":"=1+1"}`;

describe('the console, in a browser', skipIf(CHROMIUM === undefined, 'needs Chromium'), () => {
  let cluster: LaunchedCluster;
  let browser: Browser;
  let tab: ConsolePage;

  beforeAll(async () => {
    cluster = await LaunchedCluster.start({ gatewaySettings: { HOLDFAST_SLOW_REQUEST_MS: '1' } });
    browser = await openBrowser();
    tab = await ConsolePage.signIn(browser, cluster.adminUrl, cluster.rootKey);
  });

  afterAll(async () => {
    await browser?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  const send = (url: string, method: string, body?: string, token = cluster.rootKey): Promise<Response> =>
    fetch(url, {
      method,
      headers: {
        authorization: `Bearer ${token}`,
        ...(body !== undefined && { 'content-type': 'application/json' }),
      },
      ...(body !== undefined && { body }),
    });
  /** A request to the gateway that must succeed. */
  async function api<T = unknown>(method: string, path: string, body?: string | object): Promise<T> {
    const text = typeof body === 'object' ? JSON.stringify(body) : body;
    const response = await send(`${cluster.gatewayUrl}/v1/${path}`, method, text);
    const answer = await response.text();
    expect(response.ok, answer).toBe(true);
    return JSON.parse(answer || 'null') as T;
  }
  /** The text of a response, or its status if that is an error. */
  async function read(path: string, token?: string): Promise<string | number> {
    const response = await send(`${cluster.gatewayUrl}/v1/${path}`, 'GET', undefined, token);
    return response.ok ? response.text() : response.status;
  }
  const becomes = (path: string, wanted: string | number, token?: string): Promise<void> =>
    expect.poll(() => read(path, token), { timeout: WAIT_MS_MAX }).toBe(wanted);
  /** Opens a form or a confirmation, and waits until the console has noted the keyspaces of that moment. */
  async function pressAndPin(button: string): Promise<void> {
    await tab.page.getByRole('button', { name: button, exact: true }).waitFor();
    // A hidden page does not poll, so the next request is that of the button, and no poll replaces the view.
    await tab.page.evaluate('Object.defineProperty(document, "hidden", { value: true })');
    const sent = tab.page.waitForRequest(/\/gateway\/keyspaces(?:\?|\/[^/]+\?settings$)/);
    await tab.press(button);
    await (await sent).response();
  }
  const editor = () => tab.page.getByRole('textbox', { name: 'Statement' });

  it('creates a keyspace, shows why a second one of that name fails, and changes its settings', async () => {
    await tab.navigate('Keyspaces');
    await tab.press('Create keyspace');
    await tab.fill({ Name: 'shop', 'Maximum value size, in bytes': '4096' });
    await tab.expectAccessible();
    await tab.press('Create', tab.dialog);
    await tab.press('Edit settings');
    await tab.fill({ 'Maximum value size, in bytes': '', 'Retention of old versions': '2h' });
    await tab.press('Save', tab.dialog);
    await tab.page.getByRole('definition').getByText('2h').waitFor();
    expect(await api('GET', 'keyspaces/shop?settings=true')).toMatchObject({
      value_bytes_max: 0,
      retention_ms: 7_200_000,
    });

    await tab.navigate('Keyspaces');
    await tab.press('Create keyspace');
    await tab.fill({ Name: 'shop' });
    await tab.press('Create', tab.dialog);
    await tab.dialog
      .getByRole('alert')
      .getByText(/exists/)
      .waitFor();
    await tab.fill({ Name: 'carts' });
    await tab.dialog.getByLabel('Leaderless').check();
    await tab.fill({ 'Write quorum': '3' });
    await tab.press('Create', tab.dialog);
    await tab.seen('leaderless (latest; 3 replicas, write 3, read 1)');
  });

  it('writes and deletes a key in a leaderless keyspace, which has no conditions', async () => {
    await tab.page.getByRole('link', { name: 'Browse carts' }).click();
    await tab.press('Insert row');
    await tab.page.getByLabel('Key', { exact: true }).fill('ada');
    await tab.page.getByRole('textbox', { name: 'Value' }).fill(ADA);
    await tab.overwrite();
    await becomes('keyspaces/carts/keys/ada', ADA);
    await tab.open('?view=data&keyspace=carts&key=ada');
    await tab.press('Delete …');
    await tab.seen('even if it has changed');
    await tab.confirm('Delete ada?', 'Delete');
    await becomes('keyspaces/carts/keys/ada', 404);
  });

  it('deletes a keyspace only after its name was typed, and not its successor', async () => {
    await tab.open('?view=keyspaces&keyspace=carts');
    await pressAndPin('Delete keyspace …');
    await tab.expectAccessible();
    await api('DELETE', 'keyspaces/carts?confirm=carts');
    await api('POST', 'keyspaces', { name: 'carts' });
    await tab.confirm('Delete the keyspace carts?', 'Delete keyspace', 'carts');
    await tab.seen('The keyspace carts has been created, deleted or replaced meanwhile.');
    await tab.open('?view=keyspaces&keyspace=carts');
    await tab.press('Delete keyspace …');
    await tab.confirm('Delete the keyspace carts?', 'Delete keyspace', 'carts');
    await tab.page.getByRole('heading', { name: 'Keyspaces' }).waitFor();
    await becomes('keyspaces/carts/keys?prefix=', 404);
  });

  it('does not execute the copy of a request that the browser sends again after a lost response', async () => {
    await api('POST', 'keyspaces', { name: 'resent' });
    await tab.open('?view=keyspaces&keyspace=resent');
    await tab.press('Delete keyspace …');
    await tab.page.route(
      '**/keyspaces/resent?confirm=*',
      async (route) => {
        await route.fetch();
        await api('POST', 'keyspaces', { name: 'resent' });
        await route.continue();
      },
      { times: 1 },
    );
    await tab.confirm('Delete the keyspace resent?', 'Delete keyspace', 'resent');
    await tab.seen('has sent the request again. The change may have been applied');
    expect(await read('keyspaces/resent/keys?prefix=')).toContain('"rows":[]');
    await api('DELETE', 'keyspaces/resent?confirm=resent');
  });

  it('shows the history of migrations, and which of them are in doubt', async () => {
    const files = [{ name: '1_create.sql', text: 'CREATE KEYSPACE migrated' }];
    await api('POST', 'keyspaces/history/migrations', { files });
    await tab.open('?view=keyspaces&keyspace=history');
    await tab.row('1_create.sql', 'applied').waitFor();
    await api('DELETE', 'keyspaces/migrated?confirm=migrated');
    await api('POST', 'keyspaces', { name: 'migrated' });
    await tab.row('1_create.sql', /in doubt .* migrated/).waitFor();
    await tab.expectAccessible();
    for (const name of ['migrated', 'history']) await api('DELETE', `keyspaces/${name}?confirm=${name}`);
  });

  it('builds an index, shows why a unique one has failed, and drops it', async () => {
    await api('PUT', 'keyspaces/shop/keys/users/ada', ADA);
    await api('PUT', 'keyspaces/shop/keys/users/bob?ttl=2h', { name: 'Bob', city: 'Bern' });
    await tab.open('?view=keyspaces&keyspace=shop');
    await tab.press('Create index');
    await tab.fill({ Name: 'by-name', Path: 'name' });
    await tab.press('Add another field');
    await tab.fill({ Path: 'id' });
    await tab.dialog.getByLabel('Order').last().selectOption('desc');
    await tab.expectAccessible();
    await tab.press('Create', tab.dialog);
    await tab.row('by-name', '(name, id DESC)', 'ready').waitFor();

    await tab.press('Create index');
    await tab.fill({ Name: 'one-per-city', Path: 'city' });
    await tab.dialog.getByLabel('Unique').check();
    await tab.press('Create', tab.dialog);
    await tab.row('UNIQUE (city)', /failed: \w/).waitFor();
    await tab.press('Drop one-per-city');
    await tab.confirm('Drop the index one-per-city?', 'Drop index');
    await tab.row('one-per-city', 'failed').waitFor({ state: 'detached' });
  });

  it('lists rows with their fields and their expiry, and edits a value without changing a large number', async () => {
    await tab.page.getByRole('link', { name: 'Browse shop' }).click();
    await tab.row('users/bob', /1 h 5\d min|2 h 0 min/).waitFor();
    await tab.press('users/ada', tab.row('Ada', 'Bern', LARGE));
    await tab.page.getByRole('textbox', { name: 'Stored value' }).getByText(LARGE).waitFor();
    await tab.press('Edit');
    await tab.press('JSON');
    await tab.press('Format');
    const value = tab.page.getByRole('textbox', { name: 'Value', exact: true });
    await value.press('ControlOrMeta+End');
    await value.press('x');
    await tab.page.locator('.cm-lintRange-error, .cm-lintPoint-error').first().waitFor({ state: 'attached' });
    await tab.expectAccessible();
    await value.press('Backspace');
    await value.press('ControlOrMeta+Enter');
    await becomes(
      'keyspaces/shop/keys/users/ada',
      `{\n  "name": "Ada",\n  "city": "Bern",\n  "id": ${LARGE},\n  "note": "=1+1"\n}`,
    );
    await api('PUT', 'keyspaces/shop/keys/users/ada', ADA);
  });

  it('completes keyspaces and fields, and underlines an error at its position', async () => {
    await tab.navigate('Query');
    await editor().clear();
    await editor().pressSequentially('SELECT * FROM sh');
    await tab.page.getByRole('option', { name: 'shop' }).click();
    await editor().pressSequentially(' WHERE cit');
    await tab.page.getByRole('option', { name: 'city' }).click();
    expect(await editor().textContent()).toBe('SELECT * FROM shop WHERE city');

    await replaceText(editor(), 'SELECT name FROM shop WHERE ORDER BY name');
    await tab.press('Plan');
    await tab.page.getByRole('alert').getByText('line 1, column 29').waitFor();
    expect(await tab.page.locator('.cm-lintRange-error').textContent()).toBe('ORDER');
  });

  it('shows SELECT * as columns, exports exact numbers and no formulas, and keeps a history', async () => {
    await replaceText(editor(), 'SELECT * FROM shop');
    await tab.press('Run');
    await tab.row('users/ada', LARGE).waitFor();
    expect(await tab.page.getByRole('columnheader').allTextContents()).toEqual([
      '_key',
      'name',
      'city',
      'id',
      'note',
    ]);
    await tab.expectAccessible();
    expect(await exported('Export CSV')).toBe(
      `\uFEFF_key,name,city,id,note\nusers/ada,Ada,Bern,${LARGE},'=1+1\nusers/bob,Bob,Bern,,\n`,
    );
    await tab.seen('import the file with --unescape-formulas');
    expect(await exported('Export JSON')).toContain(ADA);

    await tab.open('?view=query');
    await tab.press('SELECT * FROM shop', tab.page.getByRole('region', { name: 'History' }));
    await editor().getByText('shop').waitFor();
  });

  async function exported(button: string): Promise<string> {
    const [download] = await Promise.all([tab.page.waitForEvent('download'), tab.press(button)]);
    return readFileSync(await download.path(), 'utf8');
  }

  it('exports the rows beyond the first page, and asks before it drops an index', async () => {
    for (const first of [0, 100, 200]) {
      const rows = Array.from({ length: 100 }, (_, i) => `('n/${first + i}', ${first + i})`);
      await api('POST', 'query', { query: `INSERT INTO default (_key, _value) VALUES ${rows.join()}` });
    }
    await replaceText(editor(), 'SELECT _value FROM default');
    await tab.press('Run');
    await tab.seen('rows so far');
    expect(new Set((await exported('Export CSV')).trim().split('\n')).size).toBe(301);
    const loaded = await tab.page.getByRole('cell').count();
    await tab.press('Load more rows');
    await tab.page.getByRole('cell').nth(loaded).waitFor();

    await replaceText(editor(), 'DROP INDEX "by-name" ON shop');
    await tab.press('Run');
    await tab.confirm('Run this DROP statement?', 'Cancel');
    expect(await read('keyspaces/shop/indexes')).toContain('by-name');
  });

  it('runs a transaction, labels the result of each statement, and locates an error in the script', async () => {
    const run = async (last: string): Promise<void> => {
      const script = `BEGIN;\nINSERT INTO default (_key, n) VALUES ('in-block', 7);\n${last};\nCOMMIT;`;
      await tab.open(`?view=query&q=${encodeURIComponent(script)}`);
      await tab.press('Run');
      await tab.confirm('Run this transaction?', 'Run');
    };
    await run('SELECT n FORM default');
    await tab.seen(/line 3, column \d+: .*Nothing was changed\./);
    expect(await read('keyspaces/default/keys/in-block')).toBe(404);
    await run("DELETE FROM default WHERE _key = 'in-block' RETURNING n");
    await tab.seen(/^Committed 2 statements, in \d+ ms\.$/);
    expect(await tab.page.locator('.statement-result').allInnerTexts()).toEqual([
      expect.stringMatching(/^INSERT.*\s+1 changed\.$/),
      expect.stringMatching(/^DELETE.*\s+1 changed\.[^]*\s7$/),
    ]);
    await tab.expectAccessible();
  });

  it('makes a backup, and restores it as a copy and as a rollback', async () => {
    await tab.navigate('Backups');
    await tab.press('Back up now');
    await tab.page.getByRole('button', { name: 'Restore …' }).waitFor();
    await api('DELETE', 'keyspaces/shop/keys/users/ada');
    await api('PUT', 'keyspaces/shop/keys/users/eve', { name: 'Eve' });

    await tab.press('Restore …');
    await tab.fill({ 'Keyspace in the backup': 'shop' });
    await tab.expectAccessible();
    await tab.press('Restore', tab.dialog);
    await tab.row('restore', 'shop-restored', '2 rows restored').waitFor();
    await becomes('keyspaces/shop-restored/keys/users/ada', ADA);
    expect(await read('keyspaces/shop/keys/users/ada')).toBe(404);

    await tab.press('Restore …');
    await tab.dialog.getByLabel('Roll the keyspace back').check();
    await tab.fill({ 'Keyspace in the backup': 'shop' });
    await tab.press('Restore', tab.dialog);
    await tab.seen('Later changes are lost, and rows that were added later are deleted.');
    const typed = tab.page.getByRole('dialog', { name: 'Roll back shop?' }).getByLabel('to confirm');
    await typed.press('Enter');
    await typed.fill('shop');
    await typed.press('Enter');
    await tab.page.getByRole('link', { name: 'shop', exact: true }).waitFor();
    await becomes('keyspaces/shop/keys/users/ada', ADA);
    expect(await read('keyspaces/shop/keys/users/eve')).toBe(404);
  });

  it('shows why a restore has failed', async () => {
    await tab.press('Restore …');
    await tab.fill({ 'Keyspace in the backup': 'misspelt' });
    await tab.press('Restore', tab.dialog);
    await tab.row('restore/misspelt-restored', 'failed', /keyspace/i).waitFor();
  });

  it('creates a schedule, says which backups it will delete, and deletes the schedule', async () => {
    await tab.press('Create schedule');
    await tab.dialog.getByLabel('Runs').selectOption('custom');
    await tab.fill({
      Name: 'leap-day',
      'Cron expression': '0 0 29 2 *',
      'Time zone': 'Europe/Zurich',
      Daily: '7',
    });
    await tab.expectAccessible();
    await tab.press('Create', tab.dialog);
    await tab.seen('keeps 7 daily and deletes all other backups');
    await tab.confirm('Save the schedule leap-day?', 'Save schedule');
    await tab.row('leap-day', 'full backup, keeps 7 daily', '0 0 29 2 * Europe/Zurich').waitFor();
    await tab.press('Delete leap-day');
    await tab.confirm('Delete the schedule leap-day?', 'Delete schedule');
    await tab.seen('There is no schedule');
  });

  it('starts a job of any kind', async () => {
    await tab.navigate('Jobs');
    await tab.press('Start a job');
    await tab.dialog.getByLabel('Kind').selectOption('index-verify');
    await tab.fill({ 'Parameters, as JSON': '{"keyspace":"shop","index":"by-name"}' });
    await tab.press('Start …');
    await tab.confirm('Start this index-verify job?', 'Start');
    await tab.row('index-verify', 'done').waitFor();
  });

  it('lists queues with their dead letters, and redrives one', async () => {
    const queue = 'keyspaces/default/queues/mails';
    await api('POST', `${queue}:enqueue`, `{"messages":[{"body":{"id":${LARGE}},"max_attempts":1}]}`);
    const receipt = await until('the message arrives', WAIT_MS_MAX, async () => {
      const { messages } = await api<{ messages: { receipt: string }[] }>('POST', `${queue}:receive`, {});
      return messages[0]?.receipt;
    });
    await api('POST', `${queue}:retry`, { receipt, error: 'mailbox full' });
    // Each deduplication id is a row, so the listing has to seek past this queue.
    for (let i = 0; i < 260; i++)
      await api('POST', 'keyspaces/default/queues/long:enqueue', {
        messages: [{ body: i, deduplication_id: `${i}` }],
      });
    await tab.navigate('Queues');
    await tab.row('long').getByRole('cell', { name: '260', exact: true }).waitFor();
    await tab.page.getByRole('button', { name: 'degraded' }).click();
    await tab.seen('1 queue has 1 dead letter.');
    await tab.expectAccessible();
    await tab.page.getByRole('link', { name: 'default/mails' }).click();
    await tab.row(LARGE, 'mailbox full').waitFor();
    await tab.navigate('Queues');
    await tab.row('mails', 'default').getByRole('img', { name: 'Warning' }).waitFor();
    await tab.expectAccessible();
    await tab.page.getByRole('link', { name: 'mails' }).click();
    await tab.row(LARGE, 'mailbox full').waitFor();
    await tab.expectAccessible();
    await tab.press('Redrive …');
    await tab.confirm('Redrive this message?', 'Redrive');
    await tab.seen('There are no dead letters.');
    expect(await tab.page.getByText('Nothing was done').count()).toBe(0);
    expect(await api('GET', queue)).toMatchObject({ waiting: 1, dead: 0 });
  });

  it('pages through messages, reschedules and cancels one, and purges and deletes a queue', async () => {
    const queue = 'keyspaces/default/queues/reminders';
    const messages = Array.from({ length: 22 }, (_, i) => ({ body: `reminder ${i}` }));
    await api('POST', `${queue}:enqueue`, { messages });
    await tab.press('Show messages of reminders');
    await tab.press('Next messages');
    await tab.press('Reschedule …', tab.row('"reminder 20"'));
    await tab.fill({ 'Due in': '2h' });
    await tab.press('Reschedule', tab.dialog);
    await tab.row('"reminder 20"').waitFor({ state: 'detached' });
    await tab.press('Cancel …', tab.row('"reminder 21"'));
    await tab.confirm('Cancel this message?', 'Delete message');
    await tab.seen('There are no further ready messages.');
    expect(await api('GET', queue)).toMatchObject({ ready: 20, delayed: 1 });

    await tab.press('Delayed');
    await tab.press('Cancel …', tab.row('"reminder 20"'));
    const delayed = await api<{ messages: { id: string }[] }>('GET', `${queue}:messages?state=delayed`);
    await api('POST', `${queue}:cancel`, { id: delayed.messages[0].id });
    await tab.confirm('Cancel this message?', 'Delete message');
    await tab.seen('Nothing was done: the message has left this state meanwhile.');

    await tab.press('Ready');
    await tab.row('"reminder 0"').waitFor();
    await tab.expectAccessible();
    // The first response says that messages are left.
    const incomplete = { json: { purged: 0, is_complete: false } };
    await tab.page.route('**/reminders:purge', (route) => route.fulfill(incomplete), { times: 1 });
    await tab.press('Purge …');
    await tab.confirm('Purge the queue reminders?', 'Purge', 'reminders');
    await tab.seen('There are no ready messages.');
    await tab.press('Delete queue …');
    await tab.confirm('Delete the queue reminders?', 'Delete', 'reminders');
    await tab.row('reminders').waitFor({ state: 'detached' });
  });

  it('is degraded while messages and changes wait for longer than its setting allows', async () => {
    const nodes = cluster.metricsTargets.node.map((target, i) => `${i + 1}=http://${target}`);
    const admin = await cluster.addAdmin({
      HOLDFAST_BACKLOG_WARNING_MS: '1000',
      HOLDFAST_NODES: nodes.join(),
    });
    // The feed is blocked by its first event.
    await api('POST', 'keyspaces', { name: 'stuck' });
    await api('PUT', 'keyspaces/stuck/feeds/full', { queue: 'full', max_backlog: 1 });
    for (const key of ['a', 'b']) await api('PUT', `keyspaces/stuck/keys/${key}`, {});
    const other = await ConsolePage.signIn(browser, admin.url, cluster.rootKey);
    await other.seen('3 queues have a backlog of 262 messages.');
    await other.seen(/A change feed is \d+ seconds? behind/);
    await other.seen('Degraded');
    await other.page.close();
    await admin.stop();
    await api('DELETE', 'keyspaces/stuck?confirm=stuck');
  });

  it('lists and deletes a schedule', async () => {
    const definition = { cron: '0 3 1 1 *', time_zone: 'Asia/Tokyo', queue: 'reports' };
    await api('PUT', 'keyspaces/default/schedules/yearly/report', definition);
    await tab.row('yearly/report', 'Asia/Tokyo').waitFor();
    await tab.expectAccessible();
    await tab.press('Pause the schedule yearly/report');
    await tab.row('yearly/report', 'Paused').waitFor();
    await tab.press('Delete the schedule yearly/report');
    await tab.confirm('Delete the schedule yearly/report?', 'Delete');
    await tab.seen('This keyspace has no schedule.');
  });

  it('adds, edits, rotates and deletes a webhook, and shows each secret once', async () => {
    const takeSecret = async (): Promise<string> => {
      const secret = await tab.dialog.getByText(/^whsec_/).innerText();
      await tab.press('Done');
      return secret;
    };
    await tab.press('Add a webhook');
    await tab.fill({ Queue: 'orders/paid', URL: 'https://10.0.0.1/', 'Time limit': '30s' });
    await tab.press('Add', tab.dialog);
    await tab.dialog.getByText('not on the allow-list').waitFor();
    await tab.fill({ URL: 'https://hooks.invalid/' });
    await tab.press('Add', tab.dialog);
    const first = await takeSecret();
    await tab.press('Edit the webhook of orders/paid');
    await tab.dialog.getByLabel('Paused').check();
    // The request replaces all settings, so it must include this change of another writer.
    const theirs = { url: 'https://hooks.invalid/', timeout_ms: 30_000, concurrency: 9 };
    await api('PUT', 'keyspaces/default/webhooks/orders/paid', theirs);
    await tab.press('Save', tab.dialog);
    await tab.row('hooks.invalid', 'paused').waitFor();
    await tab.press('Rotate the secret of orders/paid');
    await tab.press('Rotate', tab.dialog);
    expect(await takeSecret()).not.toBe(first);
    expect(await tab.page.content()).not.toContain('whsec_');
    expect(await api('GET', 'keyspaces/default/webhooks/orders/paid')).toMatchObject({
      timeout_ms: 30_000,
      concurrency: 9,
      paused: true,
    });
    await tab.expectAccessible();
    await tab.press('Delete the webhook of orders/paid');
    await tab.confirm('Delete the webhook of orders/paid?', 'Delete');
    await tab.seen('No queue of this keyspace has a webhook.');
  });

  it('lists the locks that are held, page by page', async () => {
    const acquire = (name: string) =>
      api<{ token: number }>('POST', `keyspaces/default/locks/${name}:acquire`, {
        ttl_ms: 600_000,
        value: `host-${name}`,
      });
    const { token } = await acquire('a-released');
    await api('POST', 'keyspaces/default/locks/a-released:release', { token });
    for (let i = 10; i < 61; i++) await acquire(`job/${i}`);
    await tab.navigate('Locks');
    await tab.row('job/10', 'exclusive', 'host-job/10').waitFor();
    expect(await tab.page.getByRole('rowheader').allTextContents()).toEqual(
      Array.from({ length: 50 }, (_, i) => `job/${10 + i}`),
    );
    await tab.press('Next page');
    await tab.row('job/60').waitFor();
    await tab.page.getByLabel('Prefix of the names').fill('job/5');
    await tab.row('job/50').waitFor();
    expect(await tab.page.getByRole('rowheader').count()).toBe(10);
  });

  it('creates and deletes a change feed', async () => {
    await tab.navigate('Feeds');
    await tab.page.getByLabel('Keyspace', { exact: true }).selectOption('default');
    await tab.press('Create feed');
    await tab.fill({ Name: 'search', Queue: 'to-index', Prefix: 'books/' });
    await tab.press('Create');
    await tab.row('search', 'to-index', 'books/', 'running').waitFor();
    await tab.press('Delete search');
    await tab.press('Delete feed');
    await tab.page.getByText('There is no matching feed.').waitFor();
  });

  it('shows a slow query with its plan', async () => {
    const query = 'SELECT COUNT(*) AS n FROM default WHERE _value > $1';
    await until('the gateway has planned a slow query', WAIT_MS_MAX, async () => {
      await api('POST', 'query', { query, parameters: [7] });
      const { queries } = await api<{ queries: { query: string; plan?: object }[] }>('GET', 'slow-queries');
      return queries.some((one) => one.query === query && one.plan !== undefined);
    });
    await tab.navigate('Slow queries');
    await tab.page.getByRole('article').filter({ hasText: query }).getByText('full scan').first().waitFor();
  });

  let readerKey: string;

  it('creates an API key, and shows its secret once', async () => {
    await tab.navigate('API keys');
    await tab.press('Create API key');
    await tab.fill({ Name: 'reports', Tenant: 'analytics', Keyspace: 'shop' });
    await tab.press('Add another grant');
    await tab.dialog.getByLabel('Role').last().selectOption('monitor');
    await tab.fill({ Keyspace: '*' });
    await tab.expectAccessible();
    await tab.press('Create', tab.dialog);
    readerKey = await tab.page
      .getByRole('dialog', { name: 'Copy your new API key' })
      .locator('.secret code')
      .innerText();
    await tab.seen('reports of the tenant analytics, with read:shop, monitor:*');
    await tab.press('Done');
    await tab.row('reports', 'read:shop', 'monitor:*', 'active').waitFor();
    expect(await tab.page.content()).not.toContain(readerKey);
    await becomes('keyspaces/shop/keys/users/ada', ADA, readerKey);
  });

  it('rotates the key, whose old secret stays valid', async () => {
    await tab.press('Rotate reports');
    await tab.press('Rotate', tab.dialog);
    const rotated = await tab.page
      .getByRole('dialog', { name: 'Copy your new API key' })
      .locator('.secret code')
      .innerText();
    await tab.press('Done');
    expect(rotated).not.toBe(readerKey);
    for (const key of [rotated, readerKey]) await becomes('keyspaces/shop/keys/users/ada', ADA, key);
  });

  it('lists and revokes a DynamoDB credential', async () => {
    const { access_key_id: id } = await cluster.call<{ access_key_id: string }>(
      cluster.gatewayUrl,
      'POST',
      '/v1/dynamodb-credentials',
      {},
    );
    await tab.navigate('Usage');
    await tab.navigate('API keys');
    await tab.press(`Revoke ${id}`);
    await tab.confirm('Revoke this DynamoDB credential?', 'Revoke credential');
    await tab.row(id, 'revoked').waitFor();
    await tab.expectAccessible();
  });

  it('ignores and removes a key in the address in production', async () => {
    const admin = await cluster.addAdmin({
      HOLDFAST_ENV: 'production',
      HOLDFAST_ROOT_KEY: 'k'.repeat(32),
      HOLDFAST_ALLOW_INSECURE: 'plain-http,plain-tcp,open-metrics',
    });
    const page = await browser.newPage();
    await page.goto(`${admin.url}/#key=${'k'.repeat(32)}`);
    await page.locator('input[type=password]').waitFor();
    expect([page.url().includes('#'), await page.evaluate('sessionStorage.getItem("holdfast.key")')]).toEqual(
      [false, null],
    );
    await page.close();
    await admin.stop();
  });

  it('hides or explains what a role may not do, which the servers reject too', async () => {
    const reader = await ConsolePage.signIn(browser, cluster.adminUrl, readerKey);
    const { page } = reader;
    expect(await page.getByRole('navigation').getByRole('link').allTextContents()).toEqual(
      'Overview Ranges Data Query Keyspaces Queues Locks Feeds Jobs Usage'.split(' '),
    );
    const buttons = (): Promise<number> =>
      page.getByRole('button', { name: /Create|Edit|Delete|Drop|Insert|Import|Add/ }).count();
    await reader.open('?view=data&key=users/ada');
    await page.getByRole('button', { name: 'Read again' }).waitFor();
    expect(await buttons()).toBe(0);
    await reader.open('?view=keyspaces&keyspace=shop');
    await reader.row('by-name').waitFor();
    expect(await buttons()).toBe(0);
    await reader.open('?view=backups');
    await reader.seen('This requires the role admin for the whole cluster');
    await reader.open('?view=locks&keyspace=default');
    await reader.seen('This requires the role read for all of default');
    await page.close();

    const status = async (path: string, method = 'GET', body?: string): Promise<number> =>
      (await send(`${cluster.adminUrl}/v1/${path}`, method, body, readerKey)).status;
    expect(await status('dashboard/coordination?kind=locks&keyspace=shop')).toBe(200);
    expect([
      await status('dashboard/coordination?kind=locks&keyspace=default'),
      await status('dashboard/slow-queries'),
      await status('gateway/slow-queries'),
      await status('gateway/api-keys'),
      await status('gateway/keyspaces/shop?confirm=shop', 'DELETE'),
      await status('jobs', 'POST', '{"kind":"backup"}'),
    ]).toEqual([403, 403, 403, 403, 403, 403]);
  });

  it('revokes the key, and finds that in the audit log', async () => {
    await tab.press('Revoke reports');
    await tab.confirm('Revoke the API key reports?', 'Revoke key');
    await tab.row('reports', 'revoked').waitFor();
    await becomes('keyspaces/shop/keys/users/ada', 401, readerKey);

    await tab.navigate('Audit log');
    await tab.page.getByLabel('Action', { exact: true }).fill('api_key.revoke');
    await tab.press('Apply');
    await tab.row('api_key.create').waitFor({ state: 'detached' });
    await tab.row('api_key.revoke', 'applied', 'root').getByRole('button').click();
    await tab.dialog.getByText('"previous_hash"').waitFor();
    await tab.press('Close', tab.dialog);
  });

  it('shows the usage of a tenant', async () => {
    await tab.navigate('Usage');
    await tab.page.getByLabel('Tenant', { exact: true }).fill('analytics');
    await tab.press('Apply');
    await tab.page.getByRole('region', { name: 'Tenant analytics' }).getByRole('rowheader').first().waitFor();
  });

  it('attributes load to the keyspace that gets it, and names the nodes of its range', async () => {
    await tab.navigate('Ranges');
    await until('shop is the busiest keyspace of a range', WAIT_MS_MAX, async () => {
      await Promise.all(Array.from({ length: 20 }, () => read('keyspaces/shop/keys/users/ada')));
      return tab.page.getByRole('cell', { name: /^shop \d+ %/ }).isVisible();
    });
    await tab
      .row('1, 2, 3', /shop \d+ %/)
      .getByRole('link', { name: /^node/ })
      .click();
    await tab.seen('with a replica on this node');
  });

  it('shows why the cluster has split a range', async () => {
    await api('POST', 'keyspaces', { name: 'zoned', leader_zone: 'a' });
    await tab.navigate('Ranges');
    await tab.row('zoned/').getByRole('button').click();
    // A transfer of its leadership would be a later decision.
    await tab.seen(/^Range \d+: (it was split, because keyspace zoned is led in zone a|node \d leads it)/);
    await tab.expectAccessible();
    await api('DELETE', 'keyspaces/zoned?confirm=zoned');
  });

  interface Row {
    readonly value: unknown;
    readonly expires_at?: string;
  }
  const rowsOf = async (keyspace: string, prefix: string): Promise<readonly Row[]> =>
    (await api<{ rows: Row[] }>('GET', `keyspaces/${keyspace}/keys?prefix=${prefix}`)).rows;

  /** Replaces the text of a value, and touches no other field. */
  async function edit(within: ConsolePage, keyspace: string, key: string, text: string): Promise<void> {
    await within.open(`?view=data&keyspace=${keyspace}&key=${key}`);
    await within.page.getByRole('button', { name: 'Edit' }).first().click();
    await replaceText(within.page.getByRole('textbox', { name: 'Value', exact: true }), text);
    await (keyspace === 'leaderless' ? within.overwrite() : within.press('Save'));
    await within.page.getByRole('form', { name: 'Edit' }).waitFor({ state: 'detached' });
  }

  describe.each([
    ['strong', undefined],
    ['leaderless', { mode: 'leaderless', write: 3 }],
  ])('an edit in a %s keyspace with a default TTL', (name, replication) => {
    beforeAll(() => api('POST', 'keyspaces', { name, replication, default_ttl_ms: 600_000 }).then(() => {}));

    it('does not make a permanent value expire', async () => {
      await api('PUT', `keyspaces/${name}/keys/permanent?ttl=never`, '1');
      await edit(tab, name, 'permanent', '2');
      const [row] = await rowsOf(name, 'permanent');
      expect([row?.value, row?.expires_at]).toEqual([2, undefined]);
    });

    it('keeps the expiry although the clock of the browser is wrong', async () => {
      await api('PUT', `keyspaces/${name}/keys/session?ttl=5h`, '1');
      const [before] = await rowsOf(name, 'session');
      const ahead = await ConsolePage.signIn(browser, cluster.adminUrl, cluster.rootKey);
      await ahead.page.clock.setSystemTime(Date.now() + 3 * 3_600_000);
      await edit(ahead, name, 'session', '2');
      const [after] = await rowsOf(name, 'session');
      const shiftMs = Date.parse(after?.expires_at ?? '') - Date.parse(before?.expires_at ?? '');
      expect(after?.value).toBe(2);
      // A leaderless write takes a duration, so the latency of the requests is added.
      expect(Math.abs(shiftMs)).toBeLessThanOrEqual(replication === undefined ? 0 : WAIT_MS_MAX);
      await ahead.row('session', /4 h 5\d min|5 h 0 min/).waitFor();
      await ahead.page.close();
    });
  });

  it('keeps the expiry that a leaderless value has when it is saved, and does not save without one', async () => {
    const path = 'keyspaces/leaderless/keys/fleeting';
    await api('PUT', `${path}?ttl=1h`, '1');
    await tab.open('?view=data&keyspace=leaderless&key=fleeting');
    await tab.press('Edit');
    await replaceText(tab.page.getByRole('textbox', { name: 'Value', exact: true }), '2');
    await api('DELETE', path);
    await tab.overwrite();
    await tab.seen('there is no expiry to keep');
    await api('PUT', `${path}?ttl=never`, '3');
    await tab.overwrite();
    await tab.press('Replace it with mine');
    await becomes(path, '2');
    expect((await rowsOf('leaderless', 'fleeting'))[0]?.expires_at).toBeUndefined();
  });

  it('does not call a write unsaved whose response was lost', async () => {
    await api('PUT', 'keyspaces/strong/keys/lost', '1');
    await tab.open('?view=data&keyspace=strong&key=lost');
    await tab.press('Edit');
    const loseResponse = (route: Route) => route.fetch().then(() => route.abort());
    await tab.page.route('**/keyspaces/strong/keys/*', loseResponse, { times: 1 });
    await tab.press('Save');
    await tab.seen('The change may have been applied');
    await api('PUT', 'keyspaces/strong/keys/lost', '2');
    await tab.press('Save');
    await tab.seen('Your earlier attempt may have been saved');
  });

  it('reports a failed write after its form was left, with the text of the form', async () => {
    await tab.open('?view=data&keyspace=strong&key=lost');
    await tab.press('Edit');
    await replaceText(tab.page.getByRole('textbox', { name: 'Value', exact: true }), '"my draft"');
    await api('PUT', 'keyspaces/strong/keys/lost', '3');
    const left = Promise.withResolvers<void>();
    const delay = (route: Route) => left.promise.then(() => route.continue());
    await tab.page.route('**/keyspaces/strong/keys/*', delay, { times: 1 });
    await tab.press('Save');
    await tab.navigate('Keyspaces');
    left.resolve();
    await tab.seen('strong/lost: Not saved');
    await tab.seen('"my draft"');
    await tab.expectAccessible();
    await tab.press('Dismiss');
  });

  it('does not save an edit in the successor of a leaderless keyspace', async () => {
    await tab.open('?view=data&keyspace=leaderless&key=fleeting');
    await pressAndPin('Read again');
    await tab.press('Edit');
    await api('DELETE', 'keyspaces/leaderless?confirm=leaderless');
    await api('POST', 'keyspaces', { name: 'leaderless', replication: { mode: 'leaderless', write: 3 } });
    await api('PUT', 'keyspaces/leaderless/keys/fleeting', '4');
    await tab.overwrite();
    await tab.seen('Not saved: The keyspace leaderless has been created, deleted or replaced meanwhile.');
    expect(await read('keyspaces/leaderless/keys/fleeting')).toBe('4');
  });

  it('replaces concurrent values by an edit, and deletes only those that it has shown', async () => {
    const replication = { mode: 'leaderless', values: 'concurrent', write: 3 };
    await api('POST', 'keyspaces', { name: 'lists', replication });
    const values = async () => (await rowsOf('lists', 'ada')).map(({ value }) => value);
    await api('PUT', 'keyspaces/lists/keys/ada', '"pen"');
    await edit(tab, 'lists', 'ada', '"ink"');
    expect(await values()).toEqual(['ink']);

    await api('PUT', 'keyspaces/lists/keys/ada', '"mat"');
    await tab.press('Read again');
    await tab.seen('This key has 2 concurrent values.');
    const shown = tab.page.getByRole('textbox', { name: 'Stored value' });
    await expect.poll(() => shown.allTextContents(), { timeout: WAIT_MS_MAX }).toEqual(['"ink"', '"mat"']);
    await tab.expectAccessible();
    await edit(tab, 'lists', 'ada', '"ink, mat"');
    expect(await values()).toEqual(['ink, mat']);

    await shown.getByText('ink, mat').waitFor();
    await tab.press('Delete …');
    await api('PUT', 'keyspaces/lists/keys/ada', '"unseen"');
    await tab.confirm('Delete ada?', 'Delete');
    await shown.getByText('unseen').waitFor();
    expect(await values()).toEqual(['unseen']);
  });

  it('replaces no concurrent value of a successor, which it has not shown', async () => {
    await tab.open('?view=data&keyspace=lists&key=ada');
    await pressAndPin('Read again');
    await tab.press('Edit');
    await api('DELETE', 'keyspaces/lists?confirm=lists');
    const replication = { mode: 'leaderless', values: 'concurrent', write: 3 };
    await api('POST', 'keyspaces', { name: 'lists', replication });
    await api('PUT', 'keyspaces/lists/keys/ada', '"successor"');
    await tab.press('Save');
    await tab.seen('replaced meanwhile');
    await tab.press('Save');
    await tab.seen('This key has 2 concurrent values.');
  });

  it('does not offer to overwrite a counter', async () => {
    const replication = { mode: 'leaderless', values: 'counter', write: 3 };
    await api('POST', 'keyspaces', { name: 'hits', replication });
    await api('POST', 'keyspaces/hits/keys/home:increment', { delta: 1 });
    await tab.open('?view=data&keyspace=hits&key=home');
    await tab.page.getByRole('button', { name: 'Delete …' }).waitFor();
    expect(await tab.page.getByRole('button', { name: /Edit|Insert|Import/ }).count()).toBe(0);
  });

  it('runs an UPDATE beyond its first page, and changes each row once after lost responses', async () => {
    await api('POST', 'keyspaces', { name: 'many' });
    for (let first = 0; first < 10_500; first += 500) {
      const rows = Array.from({ length: 500 }, (_, i) => `('${first + i}', {n: 0})`);
      await api('POST', 'query', { query: `INSERT INTO many (_key, _value) VALUES ${rows.join()}` });
    }
    const lostPages = new Set<boolean>();
    await tab.page.route('**/gateway/query', async (route) => {
      const body = route.request().postData() ?? '';
      const isFirst = !body.includes('"cursor"');
      if (!body.includes('"atomic"') || lostPages.has(isFirst)) return route.continue();
      lostPages.add(isFirst);
      await route.fetch();
      return route.abort();
    });
    await tab.open(`?view=query&q=${encodeURIComponent('UPDATE many SET n = n + 1 WHERE TRUE')}`);
    await tab.press('Run');
    await tab.confirm('Run this UPDATE statement?', 'Run');
    await tab.confirm('Change the rows in batches?', 'Run in batches');
    await tab.seen('Some rows may have been changed.');
    await tab.press('Continue the statement');
    await tab.seen('500 changed, in');
    await tab.seen('Some rows may have been changed.');
    await tab.press('Continue the statement');
    await tab.seen('10,500 changed, in');
    await tab.page.unroute('**/gateway/query');
    const query = 'SELECT COUNT(*) AS once FROM many WHERE n = 1';
    expect(await api('POST', 'query', { query })).toMatchObject({ rows: [{ once: 10_500 }] });
  });

  it('does not continue a statement in the successor of its keyspace', async () => {
    await tab.open(`?view=query&q=${encodeURIComponent('DELETE FROM many WHERE TRUE')}`);
    await tab.press('Run');
    await tab.page.route('**/gateway/query', (route) => route.abort());
    await tab.confirm('Run this DELETE statement?', 'Run');
    await tab.seen('Some rows may have been changed.');
    await tab.page.unroute('**/gateway/query');
    await api('DELETE', 'keyspaces/many?confirm=many');
    await api('POST', 'keyspaces', { name: 'many' });
    await api('PUT', 'keyspaces/many/keys/new', '1');
    await tab.press('Continue the statement');
    await tab.seen('The statement cannot be continued');
    expect(await read('keyspaces/many/keys/new')).toBe('1');
  });

  it('does not run a statement in a keyspace that was replaced during its confirmation', async () => {
    await tab.open(`?view=query&q=${encodeURIComponent('DELETE FROM many WHERE TRUE')}`);
    await pressAndPin('Run');
    await api('DELETE', 'keyspaces/many?confirm=many');
    await api('POST', 'keyspaces', { name: 'many' });
    await api('PUT', 'keyspaces/many/keys/newer', '1');
    await tab.confirm('Run this DELETE statement?', 'Run');
    await tab.seen('The keyspace many has been created, deleted or replaced meanwhile.');
    expect(await read('keyspaces/many/keys/newer')).toBe('1');
  });

  it('sends nothing for a form that is cancelled while its keyspace is being checked', async () => {
    await tab.open('?view=keyspaces&keyspace=many');
    await pressAndPin('Edit settings');
    await tab.fill({ 'Default TTL': '1h' });
    const cancelled = Promise.withResolvers<void>();
    const delay = (route: Route) => cancelled.promise.then(() => route.continue());
    await tab.page.route('**/gateway/keyspaces?*', delay, { times: 1 });
    const checked = tab.page.waitForEvent('requestfinished', (sent) => sent.url().includes('/keyspaces?'));
    await tab.press('Save', tab.dialog);
    await tab.press('Cancel', tab.dialog);
    cancelled.resolve();
    await checked;
    // A later change of the same page, which would follow the cancelled one.
    await tab.press('Edit settings');
    await tab.fill({ 'Maximum key size, in bytes': '99' });
    await tab.press('Save', tab.dialog);
    await tab.dialog.waitFor({ state: 'detached' });
    expect(await api('GET', 'keyspaces/many?settings')).toMatchObject({
      default_ttl_ms: 0,
      key_bytes_max: 99,
    });
  });

  const VIEWS =
    'overview ranges heatmap data query keyspaces queues locks feeds backups jobs slow-queries api-keys usage audit';
  it.each([
    ['light', 1280],
    ['dark', 390],
  ] as const)('passes axe-core in every view, %s and %i pixels wide', async (colorScheme, width) => {
    await tab.page.emulateMedia({ colorScheme });
    await tab.page.setViewportSize({ width, height: 900 });
    await tab.expectAccessible();
    for (const view of VIEWS.split(' ')) {
      await tab.page.getByRole('navigation').locator(`[href="?view=${view}"]`).click();
      await tab.expectAccessible();
    }
  });

  it('shows no figures of a node that is down', async () => {
    await tab.open('?view=node&node=3');
    const memory = tab.page.getByRole('region', { name: 'Memory' }).getByRole('listitem');
    await memory.getByText(/MB$/).waitFor();
    await cluster.end('node-3', 'SIGKILL');
    await tab.seen('This node does not respond');
    await memory.getByText('down').waitFor();
    await tab.navigate('Overview');
    await tab.seen('Node 3 does not respond.');
    await tab.expectAccessible();
  });

  it('breaks nothing, and does nothing that its policy forbids', () => {
    expect(tab.complaints).toEqual([]);
  });
});
