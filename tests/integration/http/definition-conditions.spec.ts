import { afterAll, beforeAll, expect, it } from 'vitest';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await InProcessCluster.start({ HOLDFAST_WEBHOOK_ALLOW: '127.0.0.1' });
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function request(method: string, path: string, content?: object, version?: number | string) {
  const { status, body } = await cluster.http.request(method, `/v1/keyspaces/default${path}`, {
    body: JSON.stringify(content),
    headers: {
      'content-type': 'application/json',
      ...(version !== undefined && { 'if-match': `"${version}"` }),
    },
  });
  return { ...JSON.parse(body.toString()), httpStatus: status };
}

/** Returns the change that has won. */
async function race(method: string, path: string, changes: readonly object[], version: number) {
  const both = await Promise.all(changes.map((change) => request(method, path, change, version)));
  expect(both.map(({ httpStatus }) => httpStatus).toSorted((a, b) => a - b)).toEqual([200, 412]);
  return both.find(({ httpStatus }) => httpStatus === 200);
}

it.each([
  ['/schema', 'schema', (n: number) => ({ maxLength: n })],
  ['/feeds/f', 'max_backlog', (n: number) => ({ queue: 'changes', max_backlog: 100 * n })],
  ['/schedules/s', 'cron', (n: number) => ({ queue: 'ticks', cron: `${n} 0 29 2 *`, body: 1 })],
  [
    '/webhooks/w',
    'concurrency',
    (n: number) => ({ url: 'http://127.0.0.1:9/', concurrency: n, paused: true }),
  ],
])('lets one of two simultaneous changes of %s win', async (path, member, define) => {
  const first = await race('PUT', path, [define(1), define(2)], 0);
  const second = await race('PUT', path, [define(3), define(4)], first.version);
  expect((await request('PUT', path, define(5), first.version)).code).toBe('HF_PRECONDITION_FAILED');
  expect((await request('PUT', path, define(5), 'latest')).code).toBe('HF_BAD_REQUEST');
  expect(await request('GET', path)).toMatchObject({ version: second.version, [member]: second[member] });
});

it('lets one of two simultaneous changes of a keyspace win', async () => {
  const { revision } = await request('GET', '?settings');
  const winner = await race('PATCH', '', [{ key_bytes_max: 100 }, { key_bytes_max: 200 }], revision);
  expect(await request('GET', '?settings')).toEqual(winner);
});

it('passes on the version with which the command pauses a webhook', async () => {
  const { webhooks } = await cluster.connect('http://');
  const settings = { url: 'http://127.0.0.1:9/', paused: true };
  const { version } = await webhooks.set('default', 'paused', settings);
  const change = () => webhooks.set('default', 'paused', settings, { ifVersion: version });
  await change();
  await expect(change()).rejects.toMatchObject({ code: 'HF_PRECONDITION_FAILED' });
});
