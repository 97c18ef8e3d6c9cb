/** What a gateway tells its operators, and what it does not tell others. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readClusterFacts } from '../../../apps/cli/src/doctor/cluster-facts.ts';
import { CHECKLIST } from '../../../apps/cli/src/doctor/checklist.ts';
import { createApiKey } from '../../framework/api-keys.ts';
import { parseBody } from '../../framework/http.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const POLL = { timeout: 60_000 };

let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await InProcessCluster.start({ HOLDFAST_SLOW_REQUEST_MS: '1' });
});
afterAll(() => cluster[Symbol.asyncDispose]());

const readText = async (path: string): Promise<string> =>
  (await cluster.http.request('GET', path)).body.toString();

it('plans a slow statement only with the rows of its caller', async () => {
  const rows = cluster.newClient().keyspace('default');
  await rows.set('own/1', { name: 'visible' });
  await rows.set('other/1', { name: 'withheld' });
  const { key } = await createApiKey(cluster, { role: 'read', keyspace: 'default', prefix: 'own/' });
  const db = cluster.newGatewayClient(cluster.gatewayUrl, key);
  const readLog = async (): Promise<string> => {
    await db.query('SELECT _key FROM default WHERE name = (SELECT MAX(name) FROM default)');
    return readText('/v1/slow-queries');
  };
  await expect.poll(readLog, POLL).toContain('"plan"');
  expect(await readLog()).toContain('visible');
  expect(await readLog()).not.toContain('withheld');
});

it('names tenants in the metrics only to administrators, or to the token for metrics', async () => {
  const token = 'the-token-for-metrics';
  const guarded = await cluster.addGateway({ HOLDFAST_METRICS_TOKEN: token });
  const { key } = await createApiKey(cluster, { role: 'write', keyspace: '*' });
  const scrape = async (url: string, bearer?: string): Promise<string> => {
    await cluster.newGatewayClient(url, key).queue('payroll').enqueue(1);
    const headers = bearer === undefined ? {} : { authorization: `Bearer ${bearer}` };
    return (await fetch(`${url}/metrics`, { headers })).text();
  };
  expect(await scrape(cluster.gatewayUrl, cluster.rootKey)).toContain('tenant="acme"');
  expect(await scrape(guarded.url, token)).toContain('tenant="acme"');
  await expect.poll(() => readText('/metrics'), POLL).toContain('payroll');
  for (const bearer of [undefined, key, token]) {
    const metrics = await scrape(cluster.gatewayUrl, bearer);
    expect(metrics).toMatch(/^holdfast_tenant_requests_total\{tenant="other"\} [1-9]/m);
    expect(metrics).not.toMatch(/acme|payroll|"default"/);
  }
});

it('records a reset, and fails the production checklist with a gateway that allows one', async () => {
  const { url } = await cluster.addGateway({ HOLDFAST_ALLOW_RESET: 'true' });
  const headers = { authorization: `Bearer ${cluster.rootKey}` };
  for (let i = 0; i < 2; i++) await fetch(`${url}/v1/cluster/reset`, { method: 'POST', headers });
  const readRecords = async () =>
    parseBody(await cluster.http.request('GET', '/v1/audit?action=cluster.reset'));
  await expect.poll(async () => JSON.stringify(await readRecords()), POLL).toContain('"baseline":"restored"');

  const both = `${cluster.gatewayUrl},${new URL(url).host}`;
  const target = { url: both, token: cluster.rootKey, tls: undefined, deadlineMs: POLL.timeout };
  const facts = { ...readClusterFacts(target, target), nodes: () => Promise.resolve([]) };
  const problems = await CHECKLIST['production mode'](facts);
  expect(problems.filter((problem) => String(problem).includes('HOLDFAST_ALLOW_RESET'))).toEqual([
    expect.stringContaining(url),
  ]);
});
