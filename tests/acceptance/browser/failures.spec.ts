import { globSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { CREDENTIAL_SUSPENSION_KEY, SYSTEM_KEYSPACE_ID } from '@holdfast/catalog';
import { utf8 } from '@holdfast/io';
import { OpKind } from '@holdfast/wire';
import type { Browser, Locator } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { CHROMIUM, openBrowser } from '../../../tools/console/open-browser.ts';
import { LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { connect, connectToNodes } from '../../framework/patient-client.ts';
import { skipIf } from '../../framework/skip-if.ts';
import { ConsolePage, replaceText } from './console-page.ts';

const SCREENS = [
  { screen: 'laptop', width: 1366, height: 650 },
  { screen: 'phone', width: 390, height: 700 },
];

describe('the console when something goes wrong', skipIf(CHROMIUM === undefined, 'needs Chromium'), () => {
  let cluster: LaunchedCluster;
  let browser: Browser;

  beforeAll(async () => {
    cluster = await LaunchedCluster.start();
    browser = await openBrowser();
  });

  afterAll(async () => {
    await browser?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  const api = <T>(method: string, path: string, body?: object): Promise<T> =>
    cluster.call<T>(cluster.gatewayUrl, method, `/v1/${path}`, body);
  const eventually = <T>(read: () => T | Promise<T>) => expect.poll(read, { timeout: WAIT_MS_MAX });
  async function runJob(kind: string, parameters: object = {}, state = 'done'): Promise<void> {
    const { id } = await cluster.call<{ id: string }>(cluster.adminUrl, 'POST', '/v1/jobs', {
      kind,
      parameters,
    });
    await eventually(() => cluster.call(cluster.adminUrl, 'GET', `/v1/jobs/${id}`)).toMatchObject({ state });
  }

  describe.each(SCREENS)('on a $screen', ({ screen: keyspace, width, height }) => {
    let tab: ConsolePage;
    /** The questions of the browser, which are all answered with Cancel unless a test agrees. */
    let questions: string[];
    let agrees: boolean;

    beforeAll(() => api('POST', 'keyspaces', { name: keyspace }));

    beforeEach(async () => {
      tab = await ConsolePage.signIn(browser, cluster.adminUrl, cluster.rootKey);
      await tab.page.setViewportSize({ width, height });
      [questions, agrees] = [[], false];
      tab.page.on('dialog', (dialog) => {
        questions.push(dialog.message());
        void (agrees ? dialog.accept() : dialog.dismiss());
      });
    });

    afterEach(async () => {
      await tab.page.close();
      expect(tab.complaints).toEqual([]);
    });

    const put = (key: string, value: object) => api('PUT', `keyspaces/${keyspace}/keys/${key}`, value);
    const stored = (key: string) => eventually(() => api('GET', `keyspaces/${keyspace}/keys/${key}`));
    const field = (name: string): Locator => tab.page.getByLabel(name, { exact: true });
    async function edit(key: string, value: object): Promise<void> {
      await put(key, value);
      await tab.open(`?view=data&keyspace=${keyspace}&key=${key}`);
      await tab.press('Edit');
    }
    /** Unlike the visibility of Playwright, this needs it to be within the window, and not covered. */
    async function expectInView(element: Locator): Promise<void> {
      await eventually(() =>
        element.evaluate((one) => {
          const { left, top, bottom } = one.getBoundingClientRect();
          return [top + 2, bottom - 2].every((y) => one.contains(document.elementFromPoint(left + 8, y)));
        }),
      ).toBe(true);
    }
    const alert = (text: string | RegExp): Locator => tab.page.getByRole('alert').filter({ hasText: text });
    const conflict = (): Locator => tab.page.getByRole('group', { name: 'Conflict' });

    it('keeps the change of another writer to another field', async () => {
      await edit('merged', { a: 1, b: 1 });
      await field('a').fill('2');
      await put('merged', { a: 1, b: 3 });
      await tab.press('Save');
      await stored('merged').toEqual({ a: 2, b: 3 });
    });

    it('shows both values of a field that two have changed, and saves the other changes with the choice', async () => {
      await edit('both', { a: 1, b: 1 });
      await field('a').fill('2');
      await field('b').fill('2');
      await put('both', { a: 3, b: 1 });
      await tab.press('Save');
      await expectInView(conflict());
      expect(await conflict().getByRole('definition').allInnerTexts()).toEqual(['3', '2']);
      await tab.expectAccessible();
      await tab.press('Keep the stored value');
      await stored('both').toEqual({ a: 3, b: 2 });
    });

    it('resolves the conflict of a cell, and asks again if the value has changed once more', async () => {
      await put('cell', { a: 11, b: 1 });
      await tab.open(`?view=data&keyspace=${keyspace}&prefix=cell`);
      await tab.page.getByRole('gridcell', { name: '11', exact: true }).dblclick();
      await tab.fill({ a: '12' });
      await put('cell', { a: 13, b: 2 });
      await tab.press('Save');
      await expectInView(conflict());
      await put('cell', { a: 14, b: 3 });
      await tab.press('Replace it with mine');
      await conflict().getByText('14').waitFor();
      await tab.press('Replace it with mine');
      await stored('cell').toEqual({ a: 12, b: 3 });
    });

    it('writes to a keyspace where the last write wins only as a confirmed replacement', async () => {
      const name = `${keyspace}-leaderless`;
      const row = `keyspaces/${name}/keys/k`;
      await api('POST', 'keyspaces', { name, replication: { mode: 'leaderless', write: 3 } });
      await api('PUT', row, { a: 1, b: 1, c: 1 });
      await tab.open(`?view=data&keyspace=${name}&key=k`);
      await tab.press('Edit');
      await field('a').fill('2');
      await field('c').fill('2');
      expect(await tab.page.getByRole('button', { name: 'Save' }).count()).toBe(0);
      await tab.page.keyboard.press('Enter');
      await expectInView(tab.dialog.getByText('is lost without a warning'));
      await tab.press('Cancel', tab.dialog);
      expect(await api('GET', row)).toEqual({ a: 1, b: 1, c: 1 });
      await api('PUT', row, { a: 1, b: 3, c: 3 });
      await tab.overwrite();
      await expectInView(conflict());
      await tab.press('Keep the stored value');
      await eventually(() => api('GET', row)).toEqual({ a: 2, b: 3, c: 3 });
    });

    it('keeps a concurrent value that arrives just before its write', async () => {
      const name = `${keyspace}-siblings`;
      const replication = { mode: 'leaderless', values: 'concurrent', write: 3 };
      await api('POST', 'keyspaces', { name, replication });
      await api('PUT', `keyspaces/${name}/keys/k`, { a: 1 });
      await tab.open(`?view=data&keyspace=${name}&key=k`);
      await tab.press('Edit');
      await field('a').fill('2');
      await tab.page.route('**/keys/*', async (route) => {
        if (route.request().method() === 'PUT') await api('PUT', `keyspaces/${name}/keys/k`, { a: 3 });
        await route.continue();
      });
      await tab.press('Save');
      await tab.seen('This key has 2 concurrent values.');
    });

    it.each(['row', 'cell', 'schema', 'form'])(
      'reports a rollback under the draft of a %s once, and then saves it',
      async (kind) => {
        const name = `${keyspace}-rolled-${kind}`;
        const row = `keyspaces/${name}/keys/k`;
        await api('POST', 'keyspaces', { name });
        await api('PUT', row, { a: 11, b: 1 });
        await runJob('backup');
        await api('PUT', row, { a: 11, b: 2 });
        const view = kind === 'row' ? 'data&key=k' : kind === 'cell' ? 'data' : 'keyspaces';
        await tab.open(`?view=${view}&keyspace=${name}`);
        if (kind === 'row') await tab.press('Edit');
        if (kind === 'cell') await tab.page.getByRole('gridcell', { name: '11', exact: true }).dblclick();
        if (kind === 'form') await tab.press('Edit settings');
        if (kind === 'schema') {
          await tab.press('Add a schema');
          await replaceText(tab.page.getByRole('textbox', { name: 'JSON Schema' }), '{"required":["a"]}');
        } else if (kind !== 'form') await field('a').fill('12');
        await runJob('restore', { keyspace: name, rollback: true });
        await tab.press('Save');
        await expectInView(alert('replaced meanwhile'));
        await tab.press('Save');
        await tab.page.getByRole('button', { name: /^Sav/ }).waitFor({ state: 'detached' });
        await eventually(() => api('GET', row)).toEqual({ a: view === 'keyspaces' ? 11 : 12, b: 1 });
      },
    );

    it.each(['row', 'cell'])(
      'keeps the draft of a %s across a new sign-in, and hides it until then',
      async (kind) => {
        const grants = [{ role: 'write', keyspace }];
        const { id, key } = await api<{ id: string; key: string }>('POST', 'api-keys', {
          tenant: 'shop',
          grants,
        });
        await put(`revoked-${kind}`, { a: 11 });
        await tab.press('Sign out');
        await field('API key').fill(key);
        await tab.press('Sign in');
        await tab.page.getByRole('navigation').waitFor();
        await tab.open(`?view=data&keyspace=${keyspace}&prefix=revoked-${kind}`);
        if (kind === 'cell') await tab.page.getByRole('gridcell', { name: '11', exact: true }).dblclick();
        else for (const name of ['revoked-row', 'Edit']) await tab.press(name);
        await field('a').fill('12');
        await api('DELETE', `api-keys/${id}`);
        // A poll of the page can meet the rejection before this request does.
        await field('a').evaluate((input) => input.closest('form').requestSubmit());
        await expectInView(tab.page.getByText('Your unsaved changes are kept.'));
        await field('API key').fill('wrong');
        await Promise.all([tab.page.waitForResponse((one) => one.status() === 401), tab.press('Sign in')]);
        expect(await field('a').isVisible()).toBe(false);
        await tab.expectAccessible();
        await field('API key').fill(cluster.rootKey);
        await tab.press('Sign in');
        await tab.press('Save');
        await stored(`revoked-${kind}`).toEqual({ a: 12 });
      },
    );

    it('never replaces a row by saving an insert again', async () => {
      await put('taken', { a: 1 });
      await tab.open(`?view=data&keyspace=${keyspace}&prefix=taken&new`);
      await tab.page.locator('[role=grid] tbody tr').waitFor({ state: 'attached' });
      await field('Key').fill('taken');
      await tab.press('JSON');
      await replaceText(tab.page.getByRole('textbox', { name: 'Value', exact: true }), '{"a":2}');
      for (let attempt = 0; attempt < 2; attempt++) {
        await Promise.all([tab.page.waitForResponse((one) => one.status() === 412), tab.press('Save')]);
        await expectInView(alert('this key already has a value'));
      }
      await stored('taken').toEqual({ a: 1 });
      await tab.press('Replace it with mine');
      await stored('taken').toEqual({ a: 2 });
      await tab.page.getByRole('heading', { name: 'taken' }).waitFor();
      expect(questions).toEqual([]);
    });

    it('returns the focus to the field after a refusal', async () => {
      await edit('focus', { a: 1 });
      await field('Expires after').fill('soon');
      await tab.press('Save');
      await expectInView(tab.page.getByRole('alert'));
      await tab.page.keyboard.press('1');
      expect(await field('Expires after').inputValue()).toBe('soon1');
    });

    it('takes no input while it is saving', async () => {
      await edit('pending', { n: 1, price: 1 });
      await field('n').fill('2');
      const typed = Promise.withResolvers<void>();
      await tab.page.route('**/v1/gateway/**', (route) => typed.promise.then(() => route.continue()));
      await tab.page.keyboard.press('Enter');
      await tab.page.keyboard.type('5');
      expect(await tab.page.getByRole('button', { name: 'Saving …' }).isDisabled()).toBe(true);
      typed.resolve();
      await stored('pending').toEqual({ n: 2, price: 1 });
    });

    it('keeps input that is not valid yet in a row', async () => {
      await edit('unfinished', { j: { x: 1 } });
      await field('j').fill('{"x":1,"work');
      for (const button of ['JSON', 'Close']) await tab.press(button);
      await eventually(() => questions.length).toBe(1);
      expect(await field('j').inputValue()).toBe('{"x":1,"work');
    });

    it('keeps input that is not valid yet in a cell', async () => {
      await put('list', { j: [1, 2] });
      await tab.open(`?view=data&keyspace=${keyspace}&prefix=list`);
      await tab.page.getByRole('gridcell', { name: '[1,2]', exact: true }).dblclick();
      await tab.fill({ j: '[1,2,3,' });
      await tab.page.keyboard.press('Escape');
      await eventually(() => questions.length).toBe(1);
      expect(await field('j').inputValue()).toBe('[1,2,3,');
    });

    it('asks for an expiry before it stores a row that is gone', async () => {
      const row = `keyspaces/${keyspace}/keys/session`;
      await api('PUT', `${row}?ttl=1h`, { a: 1 });
      await tab.open(`?view=data&keyspace=${keyspace}&key=session`);
      await tab.press('Edit');
      await field('a').fill('2');
      await api('DELETE', row);
      for (const button of ['Save', 'Replace it with mine']) await tab.press(button);
      await expectInView(alert('there is no expiry to keep'));
      await field('Expires after').fill('2h');
      for (const button of ['Save', 'Replace it with mine']) await tab.press(button);
      await tab.press('Edit');
      expect(await api('GET', `keyspaces/${keyspace}/keys?prefix=session`)).toMatchObject({
        rows: [{ value: { a: 2 }, expires_at: expect.any(String) }],
      });
    });

    it('names the field of a bad expiry, and removes the refusal when the browser stops the next save', async () => {
      await edit('stale', { a: 1 });
      await field('Expires after').fill('soon');
      await tab.press('Save');
      await expectInView(alert('“Expires after” must be never, or a duration such as 15m of at most 3650d'));
      await field('a').fill('1,5');
      await tab.press('Save');
      await eventually(() => alert('Expires after').count()).toBe(0);
    });

    it('shows both versions of a schema that two have changed', async () => {
      const name = `${keyspace}-schemas`;
      const path = `keyspaces/${name}/schema`;
      await api('POST', 'keyspaces', { name });
      await tab.open(`?view=keyspaces&keyspace=${name}`);
      await tab.press('Add a schema');
      await replaceText(tab.page.getByRole('textbox', { name: 'JSON Schema' }), '{"required":["mine"]}');
      for (const [other, button] of [
        ['first', 'Save'],
        ['second', 'Replace it with mine'],
      ]) {
        await api('PUT', path, { required: [other] });
        await tab.press(button);
        await conflict().getByText(other).waitFor();
      }
      await tab.press('Replace it with mine');
      await eventually(() => api('GET', path)).toMatchObject({ schema: { required: ['mine'] } });
    });

    it('shows both values of a setting that two have changed, also after a poll, and keeps the other settings', async () => {
      const name = `${keyspace}-settings`;
      await api('POST', 'keyspaces', { name });
      await tab.open(`?view=keyspaces&keyspace=${name}`);
      await tab.press('Edit settings');
      await tab.fill({ 'Default TTL': '2d' });
      await api('PATCH', `keyspaces/${name}`, { default_ttl_ms: 3_600_000, key_bytes_max: 99 });
      await tab.page.locator('main dd').getByText('1h').waitFor();
      await tab.press('Save');
      await expectInView(conflict());
      expect(await conflict().locator('dt, dd').allTextContents()).toEqual([
        'Stored Default TTL',
        '1h',
        'Your Default TTL',
        '2d',
      ]);
      await tab.expectAccessible();
      await tab.press('Replace it with mine');
      await eventually(() => api('GET', `keyspaces/${name}?settings`)).toMatchObject({
        default_ttl_ms: 172_800_000,
        key_bytes_max: 99,
      });
    });

    it.each([
      ['another setting', { key_bytes_max: 99 }],
      ['the same setting', { default_ttl_ms: 3_600_000 }],
    ])('notices a change of %s that arrives just before its request', async (what, change) => {
      const name = `${keyspace}-${Object.keys(change)[0]}`;
      await api('POST', 'keyspaces', { name });
      await tab.open(`?view=keyspaces&keyspace=${name}`);
      await tab.press('Edit settings');
      await tab.fill({ 'Default TTL': '2d' });
      let overtaking: Promise<unknown> | undefined;
      await tab.page.route(`**/keyspaces/${name}`, async (route) => {
        await (overtaking ??= api('PATCH', `keyspaces/${name}`, change));
        await route.continue();
      });
      await tab.press('Save');
      if (what === 'the same setting') await expectInView(conflict());
      else await tab.dialog.waitFor({ state: 'detached' });
      expect(await api('GET', `keyspaces/${name}?settings`)).toMatchObject({
        default_ttl_ms: 172_800_000,
        ...change,
      });
    });

    it('does not replace a schedule that is created just before its request', async () => {
      const name = `${keyspace}-overtaken`;
      const other = { kind: 'backup', cron: '0 0 29 2 *' };
      await tab.navigate('Backups');
      await tab.press('Create schedule');
      await tab.fill({ Name: name });
      await tab.page.route(`**/schedules/${name}`, async (route) => {
        await cluster.call(cluster.adminUrl, 'PUT', `/v1/schedules/${name}`, other);
        await route.continue();
      });
      await tab.press('Create', tab.dialog);
      await conflict().getByText(other.cron).waitFor();
      await fetch(`${cluster.adminUrl}/v1/schedules/${name}`, {
        method: 'DELETE',
        headers: { authorization: `Bearer ${cluster.rootKey}` },
      });
    });

    it('does not replace a feed or a schedule by creating one of the same name', async () => {
      const name = `${keyspace}-taken`;
      await api('POST', 'keyspaces', { name });
      await api('PUT', `keyspaces/${name}/feeds/taken`, { queue: 'q', max_backlog: 777 });
      await tab.open(`?view=feeds&keyspace=${name}`);
      await tab.press('Create feed');
      await tab.fill({ Name: 'taken', Queue: 'q' });
      await tab.press('Create', tab.dialog);
      await conflict().getByText('777').waitFor();
      await tab.press('Keep the stored value');
      await tab.dialog.waitFor({ state: 'detached' });
      expect(await api('GET', `keyspaces/${name}/feeds/taken`)).toMatchObject({ max_backlog: 777 });

      await tab.navigate('Backups');
      await tab.press('Create schedule');
      await tab.fill({ Name: name });
      await cluster.call(cluster.adminUrl, 'PUT', `/v1/schedules/${name}`, {
        kind: 'backup',
        cron: '0 0 29 2 *',
      });
      await tab.press('Create', tab.dialog);
      await conflict().getByText('0 0 29 2 *').waitFor();
      await tab.press('Replace it with mine');
      await tab.row(name, '0 2 * * *').waitFor();
      await tab.press(`Delete ${name}`);
      await tab.confirm(`Delete the schedule ${name}?`, 'Delete schedule');
      await tab.row(name).waitFor({ state: 'detached' });
    });

    it('says which format a field needs', async () => {
      const name = `${keyspace}-overlap`;
      await api('POST', 'api-keys', { name, tenant: 'shop', grants: [] });
      await tab.navigate('API keys');
      await tab.press(`Rotate ${name}`);
      const refusal = () => field('Overlap').evaluate((input) => input.validationMessage);
      await tab.fill({ Overlap: '0' });
      expect(await refusal()).toContain('such as 0s');
      await tab.fill({ Overlap: '0s' });
      expect(await refusal()).toBe('');
    });

    it('promises nothing about a file that it cannot read yet, and names the key that an import would replace', async () => {
      await put('imported', { name: 'other' });
      await tab.open(`?view=data&keyspace=${keyspace}`);
      const [chooser] = await Promise.all([tab.page.waitForEvent('filechooser'), tab.press('Import …')]);
      const buffer = Buffer.from('id,name\nimported,Müller\n', 'latin1');
      await chooser.setFiles({ name: 'a.csv', mimeType: 'text/csv', buffer });
      await tab.dialog.getByRole('alert').waitFor();
      expect(await tab.dialog.innerText()).not.toContain('Each record');
      await tab.dialog.getByRole('combobox', { name: 'Encoding' }).selectOption('windows-1252');
      await tab.seen('is refused if its key has another value');
      await tab.press('Import', tab.dialog);
      await tab.row('The key "imported" has another value', 'Replace rows that exist').waitFor();
    });

    it('saves with more open tabs than the browser has connections', async () => {
      await put('tabs', { a: 1 });
      await using context = await browser.newContext({ viewport: { width, height } });
      for (let i = 0; i < 8; i++) {
        const page = await context.newPage();
        await page.goto(
          `${cluster.adminUrl}/?view=data&keyspace=${keyspace}&key=tabs#key=${cluster.rootKey}`,
        );
        await page.getByRole('button', { name: 'Edit', exact: true }).waitFor();
      }
      const [first] = context.pages();
      await first.getByRole('button', { name: 'Edit', exact: true }).click();
      await first.getByLabel('a', { exact: true }).fill('2');
      await first.getByRole('button', { name: 'Save', exact: true }).click();
      await stored('tabs').toEqual({ a: 2 });
      expect(await first.locator('.connection').textContent()).toBe('Live');
    });

    it('ends a save that gets no response', async () => {
      await tab.page.clock.install();
      await edit('unanswered', { a: 1 });
      await field('a').fill('2');
      await tab.page.route('**/keys/*', () => undefined);
      await Promise.all([tab.page.waitForRequest((one) => one.method() === 'PUT'), tab.press('Save')]);
      await tab.page.clock.fastForward(70_000);
      await expectInView(alert('may have been applied'));
      const readFilter = (one: Element) => getComputedStyle(one.closest('main > *')).filter;
      expect(await alert('may have been applied').evaluate(readFilter)).toBe('none');
    });

    it('names the schema before a rollback, and afterwards its changes and the earlier keys in the heatmap', async () => {
      const name = `${keyspace}-reverted`;
      await api('POST', 'keyspaces', { name });
      await runJob('backup');
      await tab.open('?view=heatmap&kind=writes&last=5m');
      const label = tab.page.locator('.heat-names').getByText(`${name}/hot`);
      await api('PUT', `keyspaces/${name}/keys/hot`, {});
      await label.waitFor();
      await tab.navigate('Backups');
      await tab.page.getByRole('button', { name: 'Restore …' }).first().click();
      await tab.dialog.getByLabel('Roll the keyspace back').check();
      await tab.fill({ 'Keyspace in the backup': name });
      await tab.press('Restore', tab.dialog);
      await tab.seen('its settings, its schema and its indexes');
      await tab.confirm(`Roll back ${name}?`, 'Roll back', name);
      await tab.row(name, '0 added, 0 replaced, 1 removed').waitFor();
      await tab.open('?view=heatmap&kind=writes&last=5m');
      await label.waitFor();
    });

    it('returns to the page of a table after a reload, and to the first one for another prefix', async () => {
      await using db = await connect(cluster.gatewayUrl, { token: cluster.rootKey });
      await db.keyspace(keyspace).setMany(Array.from({ length: 201 }, (_, i) => [`paged/${i}`, {}]));
      await tab.open(`?view=data&keyspace=${keyspace}&prefix=paged/`);
      await tab.press('Next page');
      await tab.seen('Rows 101–200');
      await tab.page.reload();
      await tab.seen('Rows 101–200');
      await tab.press('Next page');
      await tab.seen('Rows 201–201');
      await field('Prefix of the keys').fill('paged');
      await tab.seen('Rows 1–100');
    });

    it('asks before a link or the back button discards a row', async () => {
      await put('draft', { a: 1 });
      await tab.open(`?view=data&keyspace=${keyspace}&prefix=draft`);
      await tab.press('draft');
      await tab.press('Edit');
      await field('a').fill('2');
      await tab.navigate('Keyspaces');
      await tab.page.evaluate('history.back()');
      await eventually(() => questions.length).toBe(2);
      await eventually(() => tab.page.url()).toContain('key=draft');
      expect(await field('a').inputValue()).toBe('2');
      agrees = true;
      await tab.navigate('Keyspaces');
      await tab.page.getByRole('heading', { name: 'Keyspaces' }).waitFor();
    });

    it('asks before an invalid row or the Escape key discards a schema', async () => {
      await put('invalid', { a: 1 });
      await tab.open(`?view=keyspaces&keyspace=${keyspace}`);
      await tab.press('Add a schema');
      const schema = tab.page.getByRole('textbox', { name: 'JSON Schema' });
      await replaceText(schema, '{"required":["z"]}');
      await tab.press('Check rows');
      await tab.dialog.getByRole('link', { name: 'invalid' }).click();
      await tab.page.keyboard.press('Escape');
      await eventually(() => questions.length).toBe(2);
      await schema.getByText('"z"').waitFor();
    });

    it('keeps a restore form while the network is down', async () => {
      await runJob('backup');
      await tab.open('?view=backups');
      await tab.page.getByRole('button', { name: 'Restore …' }).first().click();
      await tab.fill({ 'Keyspace in the backup': keyspace });
      await tab.page.context().setOffline(true);
      await tab.page.getByRole('button', { name: 'Restore …' }).first().waitFor({ state: 'detached' });
      await tab.press('Restore', tab.dialog);
      await expectInView(tab.dialog.getByRole('alert'));
      await tab.page.context().setOffline(false);
      await tab.press('Restore', tab.dialog);
      await tab.row('restore', `${keyspace}-restored`, 'done').waitFor();
    });

    it('shows the new secret of the key that is signed in, and continues with it', async () => {
      const grants = [{ role: 'admin', keyspace: '*' }];
      const { key } = await api<{ key: string }>('POST', 'api-keys', {
        name: keyspace,
        tenant: 'ops',
        grants,
      });
      await tab.page.close();
      tab = await ConsolePage.signIn(browser, cluster.adminUrl, key);
      await tab.page.setViewportSize({ width, height });
      await tab.navigate('API keys');
      await tab.press(`Rotate ${keyspace}`);
      await tab.fill({ Overlap: '0s' });
      await tab.press('Rotate', tab.dialog);
      const secret = tab.page.locator('.secret code');
      await expectInView(secret);
      const keyspaces = `${cluster.adminUrl}/v1/gateway/keyspaces`;
      const status = async (token: string | null) =>
        (await fetch(keyspaces, { headers: { authorization: `Bearer ${token}` } })).status;
      await eventually(() => status(key)).toBe(401);
      expect(await status(await secret.textContent())).toBe(200);
      await tab.press('Done');
      await tab.navigate('Keyspaces');
      await tab.row(keyspace).waitFor();
    });

    it('names the field, the value and the other row of a duplicate', async () => {
      await put('first', { email: 'a@example.com' });
      const index = `keyspaces/${keyspace}/indexes/by-email?settings`;
      await api('POST', 'query', { query: `CREATE UNIQUE INDEX "by-email" ON ${keyspace} (email)` });
      await eventually(() => api('GET', index)).toMatchObject({ state: 'ready' });
      const wide = Object.fromEntries(Array.from({ length: 12 }, (_, i) => [`f${i}`, i]));
      await edit('second', { email: 'b@example.com', ...wide });
      await field('email').fill('a@example.com');
      await tab.page.keyboard.press('Enter');
      await expectInView(alert('Not saved: email = "a@example.com". The row “first” already has this value'));
    });

    it('names the expression of a duplicate', async () => {
      const name = `${keyspace}_mails`;
      await api('POST', 'keyspaces', { name });
      for (const mail of ['a', 'b']) await api('PUT', `keyspaces/${name}/keys/${mail}`, { mail });
      await api('POST', 'query', { query: `CREATE UNIQUE INDEX folded ON ${name} (LOWER(mail))` });
      await eventually(() => api('GET', `keyspaces/${name}/indexes/folded?settings`)).toMatchObject({
        state: 'ready',
      });
      await tab.open(`?view=data&keyspace=${name}&key=b`);
      await tab.press('Edit');
      await field('mail').fill('A');
      await tab.press('Save');
      await expectInView(alert('mail) must be unique. The row “a” already has this value'));
    });

    it('names the limit that a field of a form exceeds', async () => {
      await tab.navigate('API keys');
      await tab.press('Create API key');
      await tab.fill({
        Name: 'fast',
        Tenant: 'ops',
        Keyspace: keyspace,
        'Requests per second': '2000000000',
      });
      await tab.press('Create', tab.dialog);
      await expectInView(alert('“Requests per second”: must be at most 1,000,000,000'));
    });

    it('gives the limit of a duration as it is typed', async () => {
      await tab.open(`?view=keyspaces&keyspace=${keyspace}`);
      await tab.press('Edit settings');
      await tab.fill({ 'Retention of old versions': '9999d' });
      await tab.press('Save', tab.dialog);
      await expectInView(alert('“Retention of old versions”: must be at most 365d'));
    });

    it('names its own controls in the advice for an import', async () => {
      await tab.open(`?view=data&keyspace=${keyspace}`);
      const [chooser] = await Promise.all([tab.page.waitForEvent('filechooser'), tab.press('Import …')]);
      await chooser.setFiles({
        name: 'a.csv',
        mimeType: 'text/csv',
        buffer: Buffer.from('id,size\n1,5" disk\n'),
      });
      await expectInView(alert('Add the setting “Quotes: text”'));
    });

    it('explains a key with curly quotes, and lets a key without the role monitor see its data', async () => {
      const grants = [
        { role: 'read', keyspace },
        { role: 'write', keyspace, prefix: 'own/' },
      ];
      const { key } = await api<{ key: string }>('POST', 'api-keys', { tenant: 'shop', grants });
      await put('foreign', { a: 1 });
      await tab.press('Sign out');
      await field('API key').fill(`“${key}”`);
      await tab.press('Sign in');
      await expectInView(alert('a curly quote'));
      await field('API key').fill(key);
      await tab.press('Sign in');
      await tab.press('foreign');
      await tab.press('Edit');
      await field('a').fill('2');
      await tab.press('Save');
      await expectInView(alert('Your grants do not allow this'));
      expect(await tab.page.getByRole('navigation').getByRole('link').allTextContents()).toEqual(
        'Data Query Keyspaces Queues Locks Feeds Jobs Usage'.split(' '),
      );
      expect(await tab.page.getByRole('navigation').getByRole('group').count()).toBe(2);
    });

    it('does not call the cluster healthy while the admin app hangs', async () => {
      const health = tab.page.getByRole('region', { name: 'Health' });
      cluster.signal('admin', 'SIGSTOP');
      try {
        await expectInView(tab.page.getByText('The health of the cluster is unknown.'));
        await tab.seen('No connection');
        expect(await health.count()).toBe(0);
      } finally {
        cluster.signal('admin', 'SIGCONT');
      }
      await health.waitFor();
    });

    it('does not claim that there is no schema when it cannot read it', async () => {
      await put('unknown-schema', {});
      await tab.page.route('**/schema', (route) => route.abort());
      await tab.open(`?view=data&keyspace=${keyspace}&prefix=unknown-schema`);
      await tab.row('unknown-schema').waitFor();
      expect(await tab.page.getByText('No schema').count()).toBe(0);
    });

    it('replaces a list by an error when its reading hangs', async () => {
      await tab.page.clock.install();
      await tab.open('?view=locks&prefix=none');
      await tab.seen('No matching');
      cluster.signal('admin', 'SIGSTOP');
      try {
        await eventually(async () => {
          await tab.page.clock.fastForward(30_000);
          return alert('has not responded yet').count();
        }).toBe(1);
      } finally {
        cluster.signal('admin', 'SIGCONT');
      }
      await tab.seen('No matching');
    });

    it('shows no tick after the backups have gone, or after a drill has failed', async () => {
      await runJob('backup');
      await runJob('backup-drill');
      await tab.seen('every row matched');
      const [backups, moved] = ['backups', 'moved'].map((name) => join(cluster.directory, name));
      renameSync(backups, moved);
      try {
        await runJob('backup-drill', {}, 'failed');
        await tab.seen('There is no backup.');
        await tab.seen('The backups of this cluster cannot be found');
      } finally {
        rmSync(backups, { recursive: true, force: true });
        renameSync(moved, backups);
      }
      const finding = tab.page.getByRole('listitem').filter({ hasText: 'The last restore drill has failed' });
      await finding.getByRole('link', { name: 'Backups' }).click();
      // The records of jobs end after 30 days.
      await tab.page.route('**/v1/jobs?*', (route) => route.fulfill({ json: { jobs: [] } }));
      await tab.page.reload();
      await expectInView(tab.page.getByText('The last restore drill failed'));
      expect(await tab.page.getByText('every row matched').count()).toBe(0);
    });

    it('shows no tick for a backup that is damaged, and keeps its mark after a newer one', async () => {
      const listParts = () => globSync(join(cluster.directory, 'backups/parts/*'));
      const older = new Set(listParts());
      await runJob('backup');
      const part = listParts().find((file) => !older.has(file)) ?? '';
      await runJob('backup-drill');
      await tab.navigate('Backups');
      await tab.seen('every row matched');
      const sound = readFileSync(part);
      writeFileSync(part, sound.toReversed());
      const health = () =>
        eventually(async () => JSON.stringify(await cluster.call(cluster.adminUrl, 'GET', '/v1/health')));
      await tab.press('Verify', tab.row('full, tested'));
      await expectInView(tab.page.getByText('The newest backup is damaged'));
      expect(await tab.page.getByText(/every row matched|, tested/).count()).toBe(0);
      await health().toContain('backup-damaged');
      await runJob('backup', { incremental: true });
      await tab.row('incremental, damaged').waitFor();
      await runJob('backup');
      await health().not.toContain('backup-damaged');
      await tab.seen('but its backup is damaged');
      await tab.expectAccessible();
      writeFileSync(part, sound);
      await tab.press('Verify', tab.row('full, damaged'));
      await tab.seen('every row matched');
    });

    it('tells a dry run from a restore, and shows what a rollback leaves to do', async () => {
      const name = `${keyspace}-fed`;
      await api('POST', 'keyspaces', { name });
      await api('PUT', `keyspaces/${name}/keys/old`, {});
      await api('PUT', `keyspaces/${name}/feeds/search`, { queue: 'changes' });
      await runJob('backup');
      await api('PUT', `keyspaces/${name}/keys/new`, {});
      await runJob('restore', { keyspace: name, rollback: true, dry_run: true });
      await tab.navigate('Jobs');
      const dryRun = tab.row('dry run of a restore', name);
      await dryRun
        .getByText('Nothing was changed. A restore would add 0 rows, replace 0 and remove 1.')
        .waitFor();
      await dryRun.getByText('The feed "search" would fail.').waitFor();
      expect(await dryRun.getByRole('link').count()).toBe(0);
      await runJob('restore', { keyspace: name, rollback: true });
      const attention = tab
        .row('1 row restored', `${name}, from the backup`, 'as a rollback')
        .locator('.attention');
      await attention.scrollIntoViewIfNeeded();
      await expectInView(attention.filter({ hasText: 'search' }));
      await tab.expectAccessible();
      await tab.navigate('Overview');
      await tab.page.getByRole('link', { name: `${name}/search` }).click();
      await tab.row('search', 'a restore has replaced the keyspace').waitFor();
      await tab.navigate('Feeds');
      await tab.row('search', name, 'failed').waitFor();
      await tab.expectAccessible();
    });

    it('names a backup schedule that has stopped', async () => {
      const grants = [{ role: 'admin', keyspace: '*' }];
      const { id, key } = await api<{ id: string; key: string }>('POST', 'api-keys', {
        tenant: 'ops',
        grants,
      });
      const response = await fetch(`${cluster.adminUrl}/v1/schedules/${keyspace}`, {
        method: 'PUT',
        headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
        body: JSON.stringify({ kind: 'backup', cron: '0 0 1 1 *' }),
      });
      expect(response.ok, await response.text()).toBe(true);
      await api('DELETE', `api-keys/${id}`);
      const health = tab.page.getByRole('region', { name: 'Health' });
      const link = health
        .getByRole('listitem')
        .filter({ hasText: 'job schedule' })
        .getByRole('link', { name: keyspace });
      await link.waitFor();
      expect(await health.innerText()).not.toMatch(/schedules? ha\w+ failed/);
      await link.click();
      const bar = tab.page.getByRole('banner');
      await bar.getByRole('button', { name: 'degraded' }).waitFor();
      expect((await bar.boundingBox())?.height, 'the warning fits into one line').toBeLessThan(50);
      await expectInView(tab.row(keyspace, 'Stopped').getByRole('rowheader'));
    });

    it('says who holds a lock and who waits for it, in the list of all keyspaces', async () => {
      const grants = [{ role: 'write', keyspace }];
      const { key } = await api<{ key: string }>('POST', 'api-keys', {
        name: 'billing',
        tenant: 'shop',
        grants,
      });
      await using db = await connect(cluster.gatewayUrl, { token: key });
      await using _held = await db.lock('invoices', { keyspace, ttlMs: WAIT_MS_MAX });
      db.lock('invoices', { keyspace, holder: 'cron-2' }).catch(() => undefined);
      await tab.navigate('Locks');
      await tab
        .row('invoices', keyspace, `${hostname()}:${process.pid} as billing`, 'cron-2', /asked .* ago/)
        .waitFor();
      await tab.expectAccessible();
    });

    it('names a busy queue in the heatmap, and leads to it', async () => {
      await tab.open('?view=heatmap&kind=writes&last=1m');
      const busy = tab.page.getByRole('button', { name: `${keyspace}: queue busy` });
      await eventually(async () => {
        await api('POST', `keyspaces/${keyspace}/queues/busy:enqueue`, { messages: [{ body: 1 }] });
        return busy.count();
      }).toBe(1);
      await busy.click();
      await tab.row('busy').getByRole('button', { name: 'Show messages of busy' }).waitFor();
    });

    it('keeps the columns of a statement in order, also those that the first row lacks', async () => {
      await put('columns/1', { b: 1 });
      await put('columns/2', { a: 1, b: 1 });
      const query = `SELECT a, never, b FROM ${keyspace} WHERE _key LIKE 'columns/%'`;
      await tab.open(`?view=query&q=${encodeURIComponent(query)}`);
      await tab.press('Run');
      await eventually(() => tab.page.getByRole('columnheader').allTextContents()).toEqual([
        'a',
        'never',
        'b',
      ]);
    });

    it('shows that a grant has ended with its keyspace, although the name is used again', async () => {
      const name = `${keyspace}-gone`;
      await api('POST', 'keyspaces', { name });
      await api('POST', 'api-keys', { name, tenant: 'shop', grants: [{ role: 'read', keyspace: name }] });
      await tab.navigate('API keys');
      await tab.row(name, 'active').waitFor();
      await api('DELETE', `keyspaces/${name}?confirm=${name}`);
      await api('POST', 'keyspaces', { name });
      await tab.row(name, 'ended with its keyspace', 'without grants').waitFor();
      await tab.expectAccessible();
    });

    it('shows no tick for a key that a recovery has suspended, or for its feed', async () => {
      const name = `${keyspace}-suspended`;
      await api('POST', 'keyspaces', { name });
      const grants = [{ role: 'admin', keyspace: name }];
      const { id } = await api<{ id: string }>('POST', 'api-keys', { name, tenant: 'shop', grants });
      await api('PUT', `keyspaces/${name}/feeds/waiting`, { queue: 'changes', owner_key: id });
      await using db = await connectToNodes(cluster.nodesUrl);
      const suspension = { keyspace: SYSTEM_KEYSPACE_ID, key: utf8(CREDENTIAL_SUSPENSION_KEY) };
      await db.execute({ kind: OpKind.put, ...suspension, value: utf8('{}') });
      try {
        for (const view of ['Feeds', 'API keys']) {
          await tab.navigate(view);
          await tab.row(name).getByText('suspended until').waitFor();
        }
      } finally {
        await db.execute({ kind: OpKind.delete, ...suspension });
      }
      await tab.row(name).getByText('active').waitFor();
    });

    it('shows why a migration has failed', async () => {
      const records = `${keyspace}-migrations`;
      await api('POST', 'keyspaces', { name: `${keyspace}_prices` });
      await api('PUT', `keyspaces/${keyspace}_prices/keys/tea`, { price: 1 });
      const files = [
        { name: '1_half.sql', text: `UPDATE ${keyspace}_prices SET price = price / 0 WHERE TRUE` },
      ];
      await expect(api('POST', `keyspaces/${records}/migrations`, { files })).rejects.toThrow('tea');
      await tab.open(`?view=keyspaces&keyspace=${records}`);
      await tab.row('1_half.sql', 'failed', 'the row "tea"').waitFor();
      await tab.expectAccessible();
    });

    if (keyspace === 'phone')
      it('does not cut off a command', async () => {
        await edit('command', { text: 'long '.repeat(30) });
        const command = tab.page.locator('.editor .copyable code').first();
        expect(await command.evaluate((one) => one.scrollWidth <= one.clientWidth)).toBe(true);
      });

    it('finds a refusal in the audit log by the name of its key', async () => {
      const name = `${keyspace}-refused`;
      const { key } = await api<{ key: string }>('POST', 'api-keys', { name, tenant: 'shop', grants: [] });
      await fetch(`${cluster.gatewayUrl}/v1/api-keys`, { headers: { authorization: `Bearer ${key}` } });
      await tab.navigate('Audit log');
      await field('Actor').fill(name);
      await tab.press('Apply');
      // Records are written in the background.
      await eventually(async () => {
        await tab.press('Refresh');
        return tab.page.locator('[data-title=Actor]').allTextContents();
      }).toEqual([expect.stringContaining(name)]);
    });

    it('does not list a repaired row as invalid', async () => {
      const name = `${keyspace}-typed`;
      await api('POST', 'keyspaces', { name });
      for (const key of ['broken', 'repaired']) await api('PUT', `keyspaces/${name}/keys/${key}`, {});
      await api('PUT', `keyspaces/${name}/schema`, { required: ['a'] });
      await api('PUT', `keyspaces/${name}/keys/repaired`, { a: 1 });
      await tab.open(`?view=keyspaces&keyspace=${name}`);
      const listed = tab.page.getByRole('group', { name: 'Invalid rows' }).getByRole('link');
      await eventually(() => listed.allTextContents()).toEqual(['broken']);
    });

    it('lists only rows that are still invalid, also beyond one page of rows and of violations', async () => {
      const name = `${keyspace}-large`;
      await api('POST', 'keyspaces', { name });
      await using db = await connect(cluster.gatewayUrl, { token: cluster.rootKey });
      const rows = db.keyspace(name);
      const fill = (prefix: string, length: number, value: object) =>
        rows.setMany(Array.from({ length }, (_, i) => [prefix + String(i).padStart(3, '0'), value]));
      await Promise.all([fill('a', 1, {}), fill('b', 10_100, { a: 1 }), fill('c', 102, {})]);
      await api('PUT', `keyspaces/${name}/schema`, { required: ['a'] });
      await eventually(() => api('GET', `keyspaces/${name}/schema`)).toMatchObject({ complete: true });
      for (const key of ['a000', 'c000']) await rows.set(key, { a: 1 });
      await tab.open(`?view=keyspaces&keyspace=${name}`);
      const listed = tab.page.getByRole('group', { name: 'Invalid rows' }).getByRole('link');
      expect(await listed.first().textContent()).toBe('c001');
      await tab.press('Check further rows');
      await eventually(() => listed.allTextContents()).toEqual(['c101']);
    });

    it.each(['Redrive', 'Discard'])('can %s a page of dead letters at once', async (verb) => {
      const queue = `keyspaces/${keyspace}/queues/${verb}`;
      await api('POST', `${queue}:enqueue`, { messages: [1, 2].map((body) => ({ body, max_attempts: 1 })) });
      for (let i = 0; i < 2; i++) {
        const { messages } = await api<{ messages: { receipt: string }[] }>('POST', `${queue}:receive`, {});
        await api('POST', `${queue}:retry`, { receipt: messages[0].receipt });
      }
      await tab.open(`?view=queues&keyspace=${keyspace}&queue=${verb}&state=dead`);
      await tab.press(`${verb} all 2 …`);
      await tab.confirm(`${verb} 2 dead letters?`, verb);
      await tab.seen('There are no dead letters.');
      expect(await api('GET', queue)).toMatchObject({ waiting: verb === 'Redrive' ? 2 : 0, dead: 0 });
    });

    it.each(['Redrive', 'Discard'])('says how many were no longer dead letters at a %s', async (verb) => {
      const queue = `keyspaces/${keyspace}/queues/partial-${verb}`;
      // Two of these exceed what one request redrives.
      const body = 'x'.repeat(verb === 'Redrive' ? 40_000 : 1);
      const ids: string[] = [];
      for (let i = 0; i < 3; i++) {
        await api('POST', `${queue}:enqueue`, { messages: [{ body, max_attempts: 1 }] });
        const { messages } = await api<{ messages: { id: string; receipt: string }[] }>(
          'POST',
          `${queue}:receive`,
          {},
        );
        await api('POST', `${queue}:retry`, { receipt: messages[0].receipt });
        ids.push(messages[0].id);
      }
      await tab.open(`?view=queues&keyspace=${keyspace}&queue=partial-${verb}&state=dead`);
      await tab.press(`${verb} all 3 …`);
      await api('POST', `${queue}:discard`, { ids: [ids[0]] });
      await tab.confirm(`${verb} 3 dead letters?`, verb);
      await tab.seen(/^Done for 2 of 3 dead letters\. 1 was no longer a dead letter\.$/);
      expect(await api('GET', queue)).toMatchObject({ dead: 0 });
    });

    it('adds a dead letter to a list that was opened by its address, and shows all of it', async () => {
      const queue = `keyspaces/${keyspace}/queues/mails`;
      const body = { text: 'long '.repeat(100), last: 'the end' };
      await api('POST', `${queue}:enqueue`, { messages: [{ body, max_attempts: 1 }] });
      await tab.open(`?view=queues&keyspace=${keyspace}&queue=mails&state=dead`);
      await tab.seen('There are no dead letters.');
      const { messages } = await api<{ messages: { receipt: string }[] }>('POST', `${queue}:receive`, {});
      await api('POST', `${queue}:retry`, { receipt: messages[0].receipt, error: 'mailbox full' });
      await tab.press('Open', tab.row('mailbox full'));
      await tab.page.reload();
      await tab.dialog.getByText('"the end"').waitFor();
      await expectInView(tab.dialog.getByText('Last error: mailbox full'));
      await tab.expectAccessible();
    });

    it('says why it lists no queues without a majority', async () => {
      await api('POST', `keyspaces/${keyspace}/queues/measured:enqueue`, { messages: [{ body: 1 }] });
      await tab.navigate('Queues');
      await tab.row('measured').waitFor();
      const stopped = cluster.nodes.slice(1);
      for (const node of stopped) cluster.signal(node, 'SIGSTOP');
      try {
        await expectInView(alert('the queues cannot be measured'));
      } finally {
        for (const node of stopped) cluster.signal(node, 'SIGCONT');
      }
      await tab.row('measured').waitFor();
    });

    it(
      'without a majority, shows leaderless rows, counts no refusals as traffic, and says what is missing',
      async () => {
        const name = `${keyspace}-outage`;
        const row = `keyspaces/${name}/keys/k`;
        await api('POST', 'keyspaces', { name, replication: { mode: 'leaderless' } });
        await api('PUT', row, { a: 1 });
        await api('POST', `keyspaces/${keyspace}/queues/before:enqueue`, { messages: [{ body: 1 }] });
        await tab.open('?view=heatmap&kind=writes&last=5m');
        const queue = tab.page.locator('.heat-names').getByText(`${keyspace}: queue`).first();
        await queue.waitFor();
        const grants = [{ role: 'read', keyspace: name }];
        const { key } = await api<{ key: string }>('POST', 'api-keys', { tenant: 'shop', grants });
        const headers = { authorization: `Bearer ${key}` };
        await eventually(async () =>
          (await fetch(`${cluster.adminUrl}/v1/dashboard/keyspaces`, { headers })).json(),
        ).toMatchObject([{ name }]);
        const killed = cluster.nodes.slice(1);
        for (const node of killed) await cluster.end(node, 'SIGKILL');
        try {
          await tab.open(`?view=data&keyspace=${name}&key=k`);
          await tab.press('Edit');
          await field('a').fill('2');
          await tab.overwrite();
          // The admin app needs the majority to tell a request from its copy.
          await expectInView(alert('No majority of the nodes is available'));
          expect(await api('GET', row)).toEqual({ a: 1 });
          agrees = true;

          await tab.open('?view=backups');
          await alert('No majority of the nodes is available').first().waitFor();
          expect(await tab.page.getByText('Deadline had passed').count()).toBe(0);

          await tab.open('?view=heatmap&kind=writes&last=5m');
          await queue.waitFor();

          await tab.navigate('Overview');
          const writes = tab.page.locator('.figures > div').filter({ hasText: 'Writes/s' }).locator('dd');
          await writes.getByText(/^0$/).waitFor();
          const nodeUrl = `http://${cluster.metricsTargets.node[0]}`;
          const readServed = async () => {
            const { writes: all, ranges } = await (await fetch(`${nodeUrl}/activity`)).json();
            return [all.buckets, ranges.map((range) => range.writes)];
          };
          const before = await readServed();
          await expect(put('refused', {})).rejects.toThrow('leader');
          expect(await readServed()).toEqual(before);
        } finally {
          await cluster.restart(...killed);
        }
      },
      4 * WAIT_MS_MAX,
    );
  });
});
