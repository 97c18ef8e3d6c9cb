import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import type { Browser, Locator, Route } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CHROMIUM, openBrowser } from '../../../tools/console/open-browser.ts';
import { LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { skipIf } from '../../framework/skip-if.ts';
import { connectSdk } from '../../framework/dynamodb-sdk.ts';
import { ConsolePage, replaceText } from './console-page.ts';

const LARGE = '9007199254740993';
const SCHEMA = {
  type: 'object',
  required: ['id', 'price'],
  properties: { id: { type: 'integer' }, zip: { type: 'string' }, price: { type: 'number', minimum: 0 } },
};
/** The record on line 7 violates the schema. */
const CSV = [
  'id,zip,price,sold',
  ...Array.from(
    { length: 250 },
    (_, i) => `${1000 + i},${8000 + (i % 2)},${i === 5 ? -1 : i}.50,${i % 2 ? 't' : 'f'}`,
  ),
  '1,too few',
].join('\r\n');

describe('the table of the console, in a browser', skipIf(CHROMIUM === undefined, 'needs Chromium'), () => {
  let cluster: LaunchedCluster;
  let browser: Browser;
  let tab: ConsolePage;

  beforeAll(async () => {
    cluster = await LaunchedCluster.start();
    browser = await openBrowser();
    tab = await ConsolePage.signIn(browser, cluster.adminUrl, cluster.rootKey);
    await api('POST', 'keyspaces', '{"name":"items"}');
  });

  afterAll(async () => {
    await browser?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  /** The text of the response, or its status if that is an error. */
  async function api(
    method: string,
    path: string,
    body?: string,
    type = 'application/json',
  ): Promise<string | number> {
    const headers = {
      authorization: `Bearer ${cluster.rootKey}`,
      ...(body !== undefined && { 'content-type': type }),
    };
    const response = await fetch(`${cluster.gatewayUrl}/v1/${path}`, {
      method,
      headers,
      ...(body !== undefined && { body }),
    });
    return response.ok ? response.text() : response.status;
  }
  const becomes = (path: string, wanted: string | number): Promise<void> =>
    expect.poll(() => api('GET', `keyspaces/${path}`), { timeout: WAIT_MS_MAX }).toBe(wanted);
  const rowOf = (key: string): Locator =>
    tab.page.getByRole('row').filter({ has: tab.page.getByRole('rowheader', { name: key, exact: true }) });
  const cell = (key: string, text: string): Locator =>
    rowOf(key).getByRole('gridcell', { name: text, exact: true });
  const beginsWith = (...keys: readonly string[]): Promise<void> =>
    expect
      .poll(async () => (await tab.page.getByRole('rowheader').allTextContents()).slice(0, keys.length), {
        timeout: WAIT_MS_MAX,
      })
      .toEqual(keys);
  /** The error that describes a field. */
  const errorOf = (label: string): Promise<string | null> =>
    tab.page
      .locator('.field-input', { has: tab.page.getByLabel(label, { exact: true }) })
      .locator('.problem')
      .textContent();
  async function pick(name: string, buffer: Buffer): Promise<void> {
    const [chooser] = await Promise.all([tab.page.waitForEvent('filechooser'), tab.press('Import …')]);
    await chooser.setFiles({ name, mimeType: 'application/octet-stream', buffer });
  }

  it('checks rows against a schema, saves it, and lists the invalid rows', async () => {
    await api('PUT', 'keyspaces/items/keys/old', '{"id":1}');
    await tab.open('?view=keyspaces&keyspace=items');
    await tab.press('Add a schema');
    await replaceText(tab.page.getByRole('textbox', { name: 'JSON Schema' }), JSON.stringify(SCHEMA));
    await tab.press('Check rows');
    await tab.seen('Checked all 1 row: 1 invalid.');
    expect(await api('GET', 'keyspaces/items/schema')).toBe(404);
    await tab.expectAccessible();
    await tab.press('Save');
    await tab.seen('1 invalid row');
    await tab.row('old', '/price').waitFor();
    const fields = tab.page.getByRole('group', { name: 'Fields of the schema' }).locator('tbody tr');
    expect(
      await fields.allInnerTexts().then((rows) => rows.map((row) => row.trim().split(/\s*[\t\n]\s*/))),
    ).toEqual([
      ['(document)', 'object', '–', '–'],
      ['id', 'integer', 'yes', '–'],
      ['zip', 'string', 'no', '–'],
      ['price', 'number', 'yes', 'minimum: 0'],
    ]);
    await tab.expectAccessible();
    await tab.press('JSON');
    await tab.page.getByLabel('Stored schema').getByText('"minimum"').waitFor();
    await api('DELETE', 'keyspaces/items/keys/old');
    await tab.press('Validate again');
    await tab.page.getByRole('definition').getByText('valid', { exact: true }).waitFor();
  });

  it('imports a dropped file with the types of the schema, refuses repeated keys, and reports refused records', async () => {
    await tab.open('?view=data&keyspace=items');
    await tab.seen('This keyspace has no rows.');
    await tab.expectAccessible();
    await tab.page.evaluate(`{
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([${JSON.stringify(CSV)}], 'items.csv'));
      document.body.dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
    }`);
    await tab.seen('Keys from id:');
    const types = ['id', 'zip', 'price', 'sold'].map((name) =>
      tab.dialog.getByLabel(`Type of ${name}`).inputValue(),
    );
    expect(await Promise.all(types)).toEqual(['number', 'string', 'number', 'boolean']);
    await tab.expectAccessible();
    const toggleKeys = async (): Promise<void> => {
      for (const name of ['id', 'zip']) await tab.dialog.getByLabel(`Use ${name} in the key`).click();
    };
    await toggleKeys();
    await tab.press('Import', tab.dialog);
    await tab.seen('Nothing was written: line 4: its key "8000" is that of line 2');
    await toggleKeys();
    await tab.press('Import', tab.dialog);
    await tab.seen('Done: 249 rows written, 2 refused.');
    await tab.expectAccessible();
    const [report] = await Promise.all([
      tab.page.waitForEvent('download'),
      tab.dialog.getByText('Download the report').click(),
    ]);
    const lines = readFileSync(await report.path(), 'utf8')
      .trim()
      .split('\n');
    expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
      { line: 7, code: 'HF_SCHEMA_VIOLATION' },
      { line: 252, code: 'HF_BAD_REQUEST' },
    ]);
    await tab.press('Close', tab.dialog);
    await becomes('items/keys/1001', '{"id":1001,"zip":"8001","price":1.50,"sold":true}');
    await tab.seen('about 249 rows');
  });

  it('reads an ambiguous number as text until a decimal separator is chosen', async () => {
    await pick('weights.csv', Buffer.from('id;weight\n1;1.200\n'));
    await tab.seen('Read as text: weight.');
    await tab.dialog.getByLabel('Decimal separator').selectOption(',');
    await tab.dialog.getByText('1200', { exact: true }).waitFor();
    await tab.press('Cancel', tab.dialog);
  });

  it('imports nothing while a title or a column is in doubt', async () => {
    await pick('masses.txt', Buffer.from('\uFEFFMasses\t\r\nid\tmass\r\n1\t37\r\n2\tNA\r\n', 'utf16le'));
    await tab.seen('If a title is above the header');
    await tab.dialog.getByLabel('Skip lines').fill('1');
    await tab.page.keyboard.press('Tab');
    await tab.seen('mass would be numbers but for "NA"');
    expect(await tab.dialog.getByRole('button', { name: 'Import' }).isDisabled()).toBe(true);
    await tab.expectAccessible();
    await tab.dialog.getByLabel('Text for null').fill('NA');
    await tab.page.keyboard.press('Tab');
    await tab.dialog.getByText('null', { exact: true }).waitFor();
    expect(await tab.dialog.getByLabel('Type of mass').inputValue()).toBe('number');
    await tab.press('Cancel', tab.dialog);
  });

  it('sorts, filters and pages through statements, and says when no index is used', async () => {
    await tab.press('Sort by price');
    await tab.press('Sort by price');
    await beginsWith('1249', '1248');
    await tab.seen('No index is used, so sorting reads the whole keyspace (about 249 rows).');
    await tab.press('Filter');
    await tab.page.getByLabel('Field', { exact: true }).selectOption('zip');
    await tab.page.getByLabel('Compared with').fill('8000');
    await tab.expectAccessible();
    await tab.press('Apply');
    await beginsWith('1248', '1246');
    await tab.press('Next page');
    await tab.seen('Rows 101–125');
    await beginsWith('1048');
  });

  it('edits a cell on a later page, shows a violation at the field, and keeps all digits', async () => {
    await cell('1048', '48.50').dblclick();
    await tab.fill({ price: '-3' });
    await tab.press('Save');
    expect(await errorOf('price')).toBe('it must be at least 0');
    await tab.expectAccessible();
    await tab.fill({ price: LARGE });
    await tab.press('Save');
    await cell('1048', LARGE).waitFor();
    await becomes('items/keys/1048', `{"id":1048,"zip":"8000","price":${LARGE},"sold":false}`);
  });

  it('does not overwrite or delete a row that has changed, and is operated by the keyboard', async () => {
    await tab.open('?view=data&keyspace=items&prefix=101');
    await cell('1010', '8000').click();
    await api('PUT', 'keyspaces/items/keys/1011', '{"id":1011,"price":7}');
    for (const key of ['ArrowDown', 'ArrowRight', 'Enter']) await tab.page.keyboard.press(key);
    await tab.fill({ price: '1' });
    await tab.page.keyboard.press('Enter');
    await tab.seen('another writer has changed “price” since you read it');
    await tab.press('Cancel');
    await cell('1011', '7').waitFor();

    await tab.page.getByLabel('Select 1011').check();
    await tab.page.getByLabel('Select 1012').check();
    await api('PUT', 'keyspaces/items/keys/1011', '{"id":1011,"price":8}');
    await tab.press('Delete 2 rows …');
    await tab.confirm('Delete 2 rows?', 'Delete');
    await tab.seen('Deleted 1 of 2 rows.');
    await becomes('items/keys/1011', '{"id":1011,"price":8}');
    await becomes('items/keys/1012', 404);
  });

  it('inserts a row on a phone, and shows a missing field at its input', async () => {
    await tab.page.setViewportSize({ width: 390, height: 800 });
    await tab.expectAccessible();
    await tab.press('Insert row');
    await tab.page.getByLabel('Key', { exact: true }).fill('new');
    await tab.page.getByLabel('id', { exact: true }).fill(LARGE);
    await tab.press('Save');
    expect(await errorOf('price')).not.toBe('');
    await tab.expectAccessible();
    await tab.page.getByLabel('price', { exact: true }).fill('0.10');
    await tab.press('Save');
    await becomes('items/keys/new', `{"id":${LARGE},"price":0.10}`);
    await tab.page.setViewportSize({ width: 1280, height: 900 });
  });

  it('underlines a violation in the JSON of a row', async () => {
    await tab.open('?view=data&keyspace=items&key=new');
    await tab.press('Edit');
    await tab.press('JSON');
    await replaceText(
      tab.page.getByRole('textbox', { name: 'Value', exact: true }),
      '{"id":1,"price":"free"}',
    );
    await tab.press('Save');
    await tab.seen('/price violates the schema');
    expect(await tab.page.locator('.cm-lintRange-error').textContent()).toBe('"free');
  });

  it('shows values that are no objects, and edits the row of a binary key', async () => {
    await api('PUT', 'keyspaces/default/keys/note', 'plain words', 'text/plain');
    await api('PUT', 'keyspaces/default/keys/_w?key_encoding=base64url', '{"n":1}');
    await tab.open('?view=data');
    await cell('note', 'plain words').waitFor();
    await cell('(bytes) _w', '1').dblclick();
    await tab.fill({ n: '2' });
    await tab.press('Save');
    await becomes('default/keys/_w?key_encoding=base64url', '{"n":2}');
  });

  it('imports compressed JSON into a leaderless keyspace, and lists it backwards', async () => {
    await api('POST', 'keyspaces', '{"name":"carts","replication":{"mode":"leaderless","write":3}}');
    await tab.open('?view=data&keyspace=carts');
    await pick('carts.json.gz', gzipSync(`[{"id":"a","n":${LARGE}},{"id":"b"}]`));
    await tab.seen('a leaderless keyspace cannot tell which rows exist. To import, choose');
    await tab.dialog.getByLabel('First keys').getByText('a', { exact: true }).waitFor();
    expect(await tab.dialog.getByRole('button', { name: 'Import' }).isDisabled()).toBe(true);
    await tab.dialog.getByLabel('Replace rows that exist').click();
    await tab.press('Import', tab.dialog);
    await tab.seen('Done: 2 rows written, 0 refused.');
    await tab.press('Close', tab.dialog);
    await cell('a', LARGE).waitFor();
    await tab.press('Sort by _key');
    await beginsWith('b', 'a');
  });

  it('sends a batch again after a lost response, and lets the last record of a key win', async () => {
    await api('POST', 'keyspaces', '{"name":"history"}');
    await tab.open('?view=data&keyspace=history');
    const loseResponse = (route: Route) => route.fetch().then(() => route.abort());
    await tab.page.route('**/gateway/batch', loseResponse, { times: 1 });
    await pick('history.csv', Buffer.from('id,n,s\na,1,x\na,2,x\nb,1,x\nb,2,x\na,3,x\n'));
    await tab.dialog.getByLabel('the last record wins').click();
    await tab.press('Import', tab.dialog);
    await tab.seen('Done: 5 rows written, 0 refused.');
    await tab.press('Close', tab.dialog);
    await cell('a', '3').waitFor();
    await cell('b', '2').waitFor();
  });

  it('edits a second cell of a row before the table shows the first change', async () => {
    const edited = Promise.withResolvers<void>();
    const delay = (route: Route) => edited.promise.then(() => route.continue()).catch(() => undefined);
    await tab.page.route('**/keyspaces/history/keys?*', delay);
    for (const [name, before, after] of [
      ['n', '3', '4'],
      ['s', 'x', 'y'],
    ]) {
      await cell('a', before).dblclick();
      await tab.dialog.getByLabel(name, { exact: true }).fill(after);
      await tab.press('Save', tab.dialog);
      await tab.dialog.waitFor({ state: 'hidden' });
    }
    edited.resolve();
    await becomes('history/keys/a', '{"id":"a","n":4,"s":"y"}');
  });

  it('derives the keys of a table of DynamoDB from its items, which it counts', async () => {
    const dynamoDb = await connectSdk(cluster.gatewayUrl, cluster.rootKey);
    await dynamoDb.createTable({
      TableName: 'scores',
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: [
        { AttributeName: 'player', KeyType: 'HASH' },
        { AttributeName: 'round', KeyType: 'RANGE' },
      ],
      AttributeDefinitions: [
        { AttributeName: 'player', AttributeType: 'S' },
        { AttributeName: 'round', AttributeType: 'N' },
      ],
    });
    await tab.open('?view=data&keyspace=scores');
    await tab.press('Insert row');
    await tab.page.getByLabel('player', { exact: true }).fill('ada');
    await tab.page.getByLabel('round', { exact: true }).fill('42');
    await tab.press('Save');
    await cell('ada/p501.42', '42').waitFor();
    await pick('scores.csv', Buffer.from('player,round\n7,1\n'));
    await tab.press('Import', tab.dialog);
    await tab.seen('Done: 1 row written');
    const { Table: table } = await dynamoDb.describeTable({ TableName: 'scores' });
    expect([table?.ItemCount, table?.TableSizeBytes]).toEqual([2, 70]);
    dynamoDb.destroy();
  });

  it('lists the rows of each keyspace', async () => {
    await tab.open('?view=keyspaces');
    await tab.row('items').getByRole('cell', { name: '249', exact: true }).waitFor();
    await tab.row('carts').getByRole('cell', { name: '2', exact: true }).waitFor();
  });

  it('breaks nothing, and does nothing that its policy forbids', () => {
    expect(tab.complaints).toEqual([]);
  });
});
