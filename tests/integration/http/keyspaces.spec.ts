import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { until } from '@holdfast/launcher';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WAIT_MS_MAX, clusterOfFile } from '../../framework/launched-cluster.ts';
import { type Answer, Http, parseBody } from '../../framework/http.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const openCluster = clusterOfFile();

let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await InProcessCluster.start();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const PATH = '/v1/keyspaces';
const JSON_HEADERS = { 'content-type': 'application/json' };
type Method = 'POST' | 'PATCH';

function send(method: Method, path: string, body: object, http: Http = cluster.http): Promise<Answer> {
  return http.request(method, path, { body: JSON.stringify(body), headers: JSON_HEADERS });
}

const statusOf = async (name: string): Promise<number> =>
  (await cluster.http.request('GET', `${PATH}/${name}?settings`)).status;

describe('keyspaces over HTTP', () => {
  it('are made, listed, described and changed', async () => {
    const made = await send('POST', PATH, { name: 'orders', default_ttl_ms: 60_000, value_bytes_max: 100 });
    expect(made.status).toBe(201);
    expect(made.headers['location']).toBe(`${PATH}/orders?settings`);
    const orders = parseBody(made);
    expect(orders).toMatchObject({
      name: 'orders',
      state: 'active',
      replication: 'raft',
      default_ttl_ms: 60_000,
      key_bytes_max: 0,
      value_bytes_max: 100,
    });
    const again = { name: 'orders', default_ttl_ms: 60_000, value_bytes_max: 100 };
    expect(parseBody(await send('POST', PATH, again))).toEqual(orders);
    expect((await send('POST', PATH, { name: 'orders' })).problem).toMatchObject({
      status: 409,
      code: 'HF_KEYSPACE_EXISTS',
    });

    const put = await cluster.http.request('PUT', `${PATH}/orders/keys/1`, { body: 'book' });
    expect(put.status).toBe(200);
    const large = await cluster.http.request('PUT', `${PATH}/orders/keys/2`, { body: 'x'.repeat(101) });
    expect(large.problem).toMatchObject({ status: 413, code: 'HF_VALUE_TOO_LARGE' });

    const changed = await send('PATCH', `${PATH}/orders`, { default_ttl_ms: 0 });
    expect(changed.status).toBe(200);
    expect(parseBody(changed)).toMatchObject({ default_ttl_ms: 0, value_bytes_max: 100 });
    const described = await cluster.http.request('GET', `${PATH}/orders?settings`);
    expect(parseBody(described)).toEqual(parseBody(changed));

    for (const name of ['alpha', 'beta']) await send('POST', PATH, { name });
    const names: string[] = [];
    for (let after: string | undefined = ''; after !== undefined;) {
      const answer: Answer = await cluster.http.request('GET', `${PATH}?limit=2&after=${after}`);
      const page = parseBody(answer) as { keyspaces: { name: string }[]; next?: string };
      expect(page.keyspaces.length).toBeLessThanOrEqual(2);
      names.push(...page.keyspaces.map(({ name }) => name));
      after = page.next;
    }
    expect(names).toEqual(['alpha', 'beta', 'default', 'orders']);
  });

  it('keep old versions for the configured time', async () => {
    expect((await send('POST', PATH, { name: 'brief', retention_ms: 400 })).status).toBe(201);
    const write = async (keyspace: string, body: string) =>
      String(
        (await cluster.http.request('PUT', `${PATH}/${keyspace}/keys/k`, { body })).headers[
          'holdfast-revision'
        ],
      );
    const read = (keyspace: string, revision: string) =>
      cluster.http.request('GET', `${PATH}/${keyspace}/keys/k?revision=${revision}`);
    const then = await write('brief', 'first');
    await write('brief', 'second');
    const elsewhere = await write('default', 'first');
    await write('default', 'second');
    // Each node learns of it within a tick of the change.
    await expect.poll(async () => (await read('brief', then)).status, { timeout: WAIT_MS_MAX }).toBe(410);
    expect((await read('brief', then)).problem.code).toBe('HF_COMPACTED');
    expect((await read('default', elsewhere)).body.toString()).toBe('first');
    expect((await cluster.http.request('GET', `${PATH}/brief/keys/k`)).body.toString()).toBe('second');

    // Longer than before: a version that was refused is readable again, unless a compaction has dropped it.
    const longer = await send('PATCH', `${PATH}/brief`, { retention_ms: 86_400_000 });
    expect(parseBody(longer)).toMatchObject({ retention_ms: 86_400_000 });
    await expect
      .poll(async () => (await read('brief', then)).body.toString(), { timeout: WAIT_MS_MAX })
      .toBe('first');
    expect((await send('POST', PATH, { name: 'no', retention_ms: -1 })).status).toBe(400);
  });

  it('have a replica on every node, and reject other factors', async () => {
    const refused = await send('POST', PATH, { name: 'two', replication_factor: 2 });
    expect(refused.problem).toMatchObject({ status: 400, code: 'HF_BAD_REQUEST', outcome: 'not_applied' });
    expect(parseBody(await cluster.http.request('GET', `${PATH}/default?settings`))).toMatchObject({
      replication: 'raft',
      replication_factor: 0,
    });
  });

  it('go with all that is in them, and leave their name', async () => {
    const made = parseBody(await send('POST', PATH, { name: 'doomed' })) as { id: number };
    const operations = Array.from({ length: 500 }, (_, i) => ({
      op: 'put',
      keyspace: 'doomed',
      key: `key-${i}`,
      value: i,
    }));
    for (let round = 0; round < 3; round++) {
      const body = { operations: operations.map((one) => ({ ...one, key: `${one.key}-${round}` })) };
      expect((await send('POST', '/v1/batch', body)).status).toBe(200);
    }
    const deleted = await cluster.http.request('DELETE', `${PATH}/doomed?confirm=doomed`);
    expect(deleted.status).toBe(202);
    expect(parseBody(deleted)).toMatchObject({ name: 'doomed', id: made.id, state: 'deleting' });
    expect(await statusOf('doomed')).toBe(404);
    expect((await cluster.http.request('DELETE', `${PATH}/doomed?confirm=doomed`)).status).toBe(404);
    const again = parseBody(await send('POST', PATH, { name: 'doomed' })) as { id: number };
    expect(again.id).toBeGreaterThan(made.id);
    const listed = await cluster.http.request('GET', `${PATH}/doomed/keys?count_only=true`);
    expect(parseBody(listed)).toMatchObject({ count: 0 });
  });

  it(
    'leave nothing behind although the gateway that took the request is killed',
    FULL_SCALE_ONLY,
    async () => {
      const processes = await openCluster();
      const { http } = processes;
      expect((await send('POST', PATH, { name: 'orphaned' }, http)).status).toBe(201);
      for (let round = 0; round < 4; round++) {
        const operations = Array.from({ length: 1000 }, (_, i) => ({
          op: 'put',
          keyspace: 'orphaned',
          key: `${round}-${i}`,
          value: i,
        }));
        const { results } = parseBody(await send('POST', '/v1/batch', { operations }, http)) as {
          results: { status: number }[];
        };
        expect(results.find(({ status }) => status !== 200)).toBeUndefined();
      }
      expect((await http.request('DELETE', `${PATH}/orphaned?confirm=orphaned`)).status).toBe(202);
      await processes.end('gateway', 'SIGKILL');
      await processes.restart('gateway');
      await using db = await processes.connect();
      await until(
        'its values to be gone',
        WAIT_MS_MAX,
        async () => (await db.keyspaces.deleted()).length === 0,
      );
    },
  );

  it.each<[string, Method, string, object, number, string]>([
    ['a name of other letters', 'POST', PATH, { name: 'a/b' }, 400, 'HF_KEYSPACE_INVALID'],
    ['no name', 'POST', PATH, {}, 400, 'HF_BAD_REQUEST'],
    ['a setting that there is not', 'POST', PATH, { name: 'x', colour: 1 }, 400, 'HF_BAD_REQUEST'],
    ['a negative limit', 'POST', PATH, { name: 'x', key_bytes_max: -1 }, 400, 'HF_BAD_REQUEST'],
    ['an unsupported kind', 'POST', PATH, { name: 'x', replication: 'leaderless' }, 400, 'HF_BAD_REQUEST'],
    ['a keyspace that there is not', 'PATCH', `${PATH}/nobody`, {}, 404, 'HF_KEYSPACE_NOT_FOUND'],
    ['what is no name', 'PATCH', `${PATH}/%00`, {}, 404, 'HF_KEYSPACE_NOT_FOUND'],
  ])('are refused for %s', async (_, method, path, body, status, code) => {
    expect((await send(method, path, body)).problem).toMatchObject({ status, code });
  });

  it('keep the default keyspace', async () => {
    const answer = await cluster.http.request('DELETE', `${PATH}/default?confirm=default`);
    expect(answer.problem).toMatchObject({ status: 400, code: 'HF_KEYSPACE_INVALID' });
  });

  it('are visible with a right in them, and changed by administrators only', async () => {
    await send('POST', PATH, { name: 'ours' });
    await send('POST', PATH, { name: 'theirs' });
    const grants = [
      { role: 'admin', keyspace: 'ours' },
      { role: 'write', keyspace: 'default', prefix: 'acme/' },
    ];
    const { key } = parseBody(await send('POST', '/v1/api-keys', { tenant: 'acme', grants })) as {
      key: string;
    };
    const http = new Http(cluster.gatewayUrl, key);
    try {
      const list = parseBody(await http.request('GET', PATH)) as { keyspaces: { name: string }[] };
      expect(list.keyspaces.map(({ name }) => name)).toEqual(['default', 'ours']);
      expect((await http.request('GET', `${PATH}/theirs?settings`)).status).toBe(404);
      expect((await http.request('DELETE', `${PATH}/theirs?confirm=theirs`)).status).toBe(404);
      expect((await send('PATCH', `${PATH}/default`, {}, http)).status).toBe(403);
      expect((await send('POST', PATH, { name: 'mine' }, http)).status).toBe(403);
      expect((await send('PATCH', `${PATH}/ours`, { key_bytes_max: 64 }, http)).status).toBe(200);
      expect((await http.request('DELETE', `${PATH}/ours?confirm=ours`)).status).toBe(202);
    } finally {
      await http.close();
    }
    expect(await statusOf('ours')).toBe(404);
  });
});
