import { connect } from '@holdfast/client/node';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CHROMIUM, openBrowser } from '../../../tools/console/open-browser.ts';
import { BUNDLES, LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { type IdentityProvider, startIdentityProvider } from '../../framework/identity-provider.ts';
import { skipIf } from '../../framework/skip-if.ts';

const GROUPS = { ada: ['operators'], grace: ['on-call', 'sales'], mallory: ['sales'] };
const GRANTS = {
  operators: [{ role: 'admin', keyspace: '*' }],
  'on-call': [{ role: 'monitor', keyspace: '*' }],
};
const METRICS_TOKEN = 'a-token-for-prometheus';
const KEY = 'confidential-key';

describe('single sign-on, in a browser', skipIf(CHROMIUM === undefined, 'needs Chromium'), () => {
  let cluster: LaunchedCluster;
  let provider: IdentityProvider;
  let browser: Browser;

  beforeAll(async () => {
    const metrics = { HOLDFAST_METRICS_TOKEN: METRICS_TOKEN };
    cluster = await LaunchedCluster.start({ gatewaySettings: metrics });
    provider = await startIdentityProvider(`${cluster.adminUrl}/`, GROUPS);
    const grants = { HOLDFAST_OIDC_GROUP_GRANTS: JSON.stringify(GRANTS) };
    await cluster.replace('admin', BUNDLES, { ...provider.settings, ...grants, ...metrics });
    await cluster.replace('node-3', BUNDLES, metrics);
    await cluster.http.put(KEY, 'confidential-value');
    await using db = await connect(cluster.nodesUrl, { token: cluster.rootKey, deadlineMs: WAIT_MS_MAX });
    await db.cluster.split('default', KEY);
    browser = await openBrowser();
  });

  afterAll(async () => {
    await browser?.close();
    await provider?.[Symbol.asyncDispose]();
    await cluster?.[Symbol.asyncDispose]();
  });

  const press = (page: Page, name: string): Promise<void> =>
    page.getByRole('button', { name, exact: true }).click();
  const seen = (page: Page, text: string): Promise<void> => page.getByText(text).first().waitFor();
  const readToken = async (page: Page): Promise<string> =>
    (await page.evaluate(() => sessionStorage.getItem('holdfast.key'))) ?? '';
  const send = async (url: string, token: string, init: RequestInit = {}) => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const response = await fetch(url, { ...init, headers });
    return { status: response.status, text: await response.text() };
  };

  /** In a browser without cookies. */
  async function signIn(
    name: string,
    address = '',
    prepare?: (page: Page) => Promise<unknown>,
  ): Promise<Page> {
    const page = await browser.newPage();
    page.setDefaultTimeout(WAIT_MS_MAX);
    await prepare?.(page);
    await page.goto(`${cluster.adminUrl}/${address}`);
    await press(page, 'Use single sign-on');
    await page.getByLabel('Name').fill(name);
    await press(page, 'Continue');
    return page;
  }

  it('gives a person the rights of their groups, and returns to the view that they wanted', async () => {
    await using page = await signIn('ada', '?view=data');
    await press(page, KEY);
    await seen(page, 'confidential-value');
    expect(page.url()).not.toContain('code=');
    const init = { method: 'POST', body: JSON.stringify({ name: 'of-ada' }) };
    expect((await send(`${cluster.gatewayUrl}/v1/keyspaces`, await readToken(page), init)).status).toBe(201);
  });

  it('ends the session in all processes when the person signs out', async () => {
    await using page = await signIn('ada');
    await page.getByRole('banner').getByText('ada').waitFor();
    const token = await readToken(page);
    const status = async (url: string): Promise<number> => (await send(url, token)).status;
    expect(await status(`${cluster.gatewayUrl}/v1/cluster`)).toBe(200);
    expect((await fetch(`${cluster.gatewayUrl}/v1/cluster?access_token=${token}`)).status).toBe(401);
    await press(page, 'Sign out');
    await seen(page, 'Use single sign-on');
    expect(await status(`${cluster.adminUrl}/v1/nodes`)).toBe(401);
    await expect.poll(() => status(`${cluster.gatewayUrl}/v1/cluster`)).toBe(401);
  });

  it('keeps a draft when the session ends, by signing in again in another window', async () => {
    await cluster.http.put('draft', 'old');
    await using page = await signIn('ada', '?view=data&keyspace=default&key=draft');
    await press(page, 'Edit');
    await page.getByRole('textbox', { name: 'Value', exact: true }).fill('new');
    await send(`${cluster.adminUrl}/auth/session`, await readToken(page), { method: 'DELETE', body: '{}' });
    await seen(page, 'Your unsaved changes are kept.');
    // The provider has forgotten the person too.
    await page.context().clearCookies();
    const [window] = await Promise.all([page.waitForEvent('popup'), press(page, 'Use single sign-on')]);
    await window.getByLabel('Name').fill('ada');
    await press(window, 'Continue');
    await press(page, 'Save');
    await expect.poll(async () => (await cluster.http.get('draft')).body.toString()).toBe('new');
  });

  it('shows a monitor the cluster and its gateways, but no key and no value', async () => {
    await using page = await signIn('grace');
    await seen(page, 'All 3 nodes serve, and every range has a leader');
    await page.getByRole('link', { name: 'Ranges' }).click();
    await seen(page, 'a key in default');
    const token = await readToken(page);
    for (const path of ['cluster', 'cluster/ranges', 'keyspaces', 'keyspaces/default?settings']) {
      const { status, text } = await send(`${cluster.gatewayUrl}/v1/${path}`, token);
      expect({ path, status }).toEqual({ path, status: 200 });
      expect(text).not.toMatch(/confidential|key_base64url/);
    }
    const query = { method: 'POST', body: JSON.stringify({ query: 'SELECT COUNT(*) FROM default' }) };
    for (const [url, init] of [
      [`${cluster.gatewayUrl}/v1/keyspaces/default/keys/${KEY}`],
      [`${cluster.gatewayUrl}/v1/keyspaces/default/keys?prefix=`],
      [`${cluster.gatewayUrl}/v1/keyspaces/default/watch?prefix=`],
      [`${cluster.gatewayUrl}/v1/query`, query],
      [`${cluster.adminUrl}/v1/dashboard/heatmap?kind=reads&last=60000`],
    ] as const) {
      expect({ url, status: (await send(url, token, init)).status }).toEqual({ url, status: 403 });
    }
  });

  it.each([
    ['mallory', 'mallory is in no group that has rights in this cluster'],
    ['', 'the provider responds with access_denied'],
  ])('explains why %j gets no session', async (name, reason) => {
    await using page = await signIn(name);
    await seen(page, reason);
    expect(await readToken(page)).toBe('');
  });

  it('accepts a code only once, and only with the verifier of the browser that asked for it', async () => {
    const held = Promise.withResolvers<string>();
    await using _page = await signIn('ada', '', (page) =>
      page.route('**/auth/session', (route) => held.resolve(route.request().postData() ?? '')),
    );
    const own = JSON.parse(await held.promise) as { readonly response: string; readonly verifier: string };
    const redeem = async (body: object): Promise<number> =>
      (await send(`${cluster.adminUrl}/auth/session`, '', { method: 'POST', body: JSON.stringify(body) }))
        .status;
    const other = await send(`${cluster.adminUrl}/auth/authorization-request`, '');
    const { verifier } = JSON.parse(other.text) as { readonly verifier: string };
    expect(await redeem({ ...own, verifier })).toBe(401);
    expect(await redeem(own)).toBe(201);
    expect(await redeem(own)).toBe(401);
  });

  it('records who has signed in, signed out, or was refused', async () => {
    const find = async (query: string): Promise<unknown> =>
      JSON.parse((await send(`${cluster.gatewayUrl}/v1/audit?limit=1&${query}`, cluster.rootKey)).text);
    const actor = (name: string) => ({
      records: [{ actor: { id: expect.stringContaining(`oidc:${name}`) as string } }],
    });
    expect(await find('action=session.create')).toMatchObject(actor('ada'));
    expect(await find('action=token.remove')).toMatchObject(actor('ada'));
    await expect
      .poll(() => find('actor=oidc:mallory&outcome=denied'), { timeout: 60_000 })
      .toMatchObject(actor('mallory'));
  });

  it('serves metrics only for their token, which grants nothing else', async () => {
    const { node, gateway, admin } = cluster.metricsTargets;
    for (const target of [node[2], ...gateway, ...admin]) {
      for (const token of ['', cluster.rootKey])
        expect((await send(`http://${target}/metrics`, token)).status).toBe(401);
      expect((await send(`http://${target}/metrics`, METRICS_TOKEN)).text).toContain('process_');
    }
    expect((await send(`${cluster.gatewayUrl}/v1/cluster`, METRICS_TOKEN)).status).toBe(401);
  });
});
