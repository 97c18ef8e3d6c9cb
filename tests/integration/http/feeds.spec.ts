import { bytes, type Client, type FeedEvent } from '@holdfast/client';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { VALUE_BYTES_MAX } from '@holdfast/wire';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { WAIT_MS_MAX, sharedProcess, type LaunchedCluster } from '../../framework/launched-cluster.ts';
import { command } from '../../framework/command.ts';
import { parseBody } from '../../framework/http.ts';
import { connect } from '../../framework/patient-client.ts';

const KEYSPACE = 'fed';
const FORBIDDEN = { code: 'HF_FORBIDDEN' };

let cluster: LaunchedCluster;
let db: Client;
beforeAll(async () => {
  cluster = await sharedProcess();
  db = await connect(cluster.gatewayUrl, { token: cluster.rootKey });
  await db.keyspaces.create(KEYSPACE);
});
afterAll(() => db.close());

async function send(method: 'PUT' | 'POST', path: string, body: unknown) {
  const headers = { 'content-type': 'application/json' };
  const answer = await cluster.http.request(method, path, { body: JSON.stringify(body), headers });
  return { ...(parseBody(answer) as { readonly key: string }), status: answer.status };
}

async function withGrants(...given: readonly (readonly [role: string, prefix: string])[]) {
  const grants = given.map(([role, prefix]) => ({ role, keyspace: KEYSPACE, prefix }));
  const { key } = await send('POST', '/v1/api-keys', { tenant: 'fed', grants });
  const client = await connect(cluster.gatewayUrl, { token: key });
  onTestFinished(() => client.close());
  return client.keyspace(KEYSPACE);
}

it('shows events only to callers who may read the prefix of their feed', async () => {
  const keys = db.keyspace(KEYSPACE);
  const outsider = await withGrants(['write', 'jobs/'], ['read', 'secret/a']);
  await expect(outsider.feeds.put('jobs/own', { queue: 'jobs/own' })).rejects.toMatchObject(FORBIDDEN);
  const waiting = outsider.queue('jobs/secrets').receive({ waitMs: WAIT_MS_MAX / 2 });
  const refused = expect(waiting).rejects.toMatchObject(FORBIDDEN);
  await keys.feeds.put('jobs/secrets', { queue: 'jobs/secrets', prefix: 'secret/' });
  await keys.set('secret/b', 1);
  await refused;
  await expect(outsider.queue('jobs/secrets').messages('ready').next()).rejects.toMatchObject(FORBIDDEN);
  await expect(outsider.feeds.get('jobs/secrets')).rejects.toMatchObject(FORBIDDEN);
  await expect(outsider.feeds.delete('jobs/secrets')).rejects.toMatchObject(FORBIDDEN);
  const consumer = await withGrants(['write', 'jobs/'], ['read', 'secret/']);
  const [message] = await consumer.queue('jobs/secrets').receive();
  expect(message).toMatchObject({ attempts: 1, body: { key: 'secret/b', new: { value: 1 } } });
  await message.retry({ dead: true });
  await keys.feeds.delete('jobs/secrets');
  await expect(outsider.queue('jobs/secrets').messages('dead').next()).rejects.toMatchObject(FORBIDDEN);
});

it('delivers the largest values, and JSON that a message cannot contain', FULL_SCALE_ONLY, async () => {
  const keys = db.keyspace(KEYSPACE);
  await keys.feeds.put('large', { queue: 'large', prefix: 'large/' });
  const queue = keys.queue<FeedEvent>('large');
  const next = async (): Promise<FeedEvent> => {
    const [message] = await queue.receive({ waitMs: WAIT_MS_MAX / 2 });
    await message.acknowledge();
    return message.body;
  };
  const large = Buffer.alloc(VALUE_BYTES_MAX, 0xfe);
  for (let i = 0; i < 2; i++) await keys.with(bytes).set('large/a', large);
  const { old, new: now } = await next().then(next);
  expect([old, now].map((side) => large.equals(Buffer.from(side?.base64 ?? '', 'base64')))).toEqual([
    true,
    true,
  ]);
  const nested = (depth: number): string => '['.repeat(depth) + ']'.repeat(depth);
  for (const [body, member] of [
    [nested(254), 'value'],
    [nested(255), 'base64'],
    ['{"a":1,"a":2}', 'base64'],
    ['{\n"a": 1\n}', 'value'],
  ]) {
    const headers = { 'content-type': 'application/json' };
    await cluster.http.request('PUT', `/v1/keyspaces/${KEYSPACE}/keys/large/b`, { body, headers });
    expect((await next()).new).toHaveProperty(member);
  }
  await keys.feeds.delete('large');
});

it.each([
  {},
  { queue: '' },
  { queue: 'q', prefix: 1 },
  { queue: 'q', where: 'a >' },
  { queue: 'q', max_backlog: 0 },
  { queue: 'q', url: 'a' },
])('rejects the definition %j', async (definition) => {
  expect(await send('PUT', `/v1/keyspaces/${KEYSPACE}/feeds/bad`, definition)).toMatchObject({ status: 400 });
  expect(await db.keyspace(KEYSPACE).feeds.get('bad')).toBeUndefined();
});

it('is operated from the command line', FULL_SCALE_ONLY, async () => {
  const environment = { HOLDFAST_URL: cluster.gatewayUrl, HOLDFAST_TOKEN: cluster.rootKey };
  const run = (...args: readonly string[]) => command(['feed', ...args, '-k', KEYSPACE], environment);
  const put = await run('put', 'cli', '--queue', 'cli', '--where', 'a = 1', '--max-lag', '2m', '--json');
  expect(JSON.parse(put.out)).toMatchObject({
    name: 'cli',
    where: 'a = 1',
    max_lag_ms: 120_000,
    state: 'running',
  });
  expect((await run('list')).out).toMatch(/cli +cli +- +a = 1 +running +0/);
  expect((await run('put', 'cli', '--queue', 'other')).err).toContain('HF_CONFLICT');
  expect((await run('delete', 'cli')).code).toBe(0);
  expect((await run('get', 'cli')).err).toContain('HF_FEED_NOT_FOUND');
});
