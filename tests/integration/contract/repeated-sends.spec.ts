import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import type { Client } from '@holdfast/client';
import { request } from 'undici';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WITHOUT_AUTH } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import { connect } from '../../framework/patient-client.ts';

/**
 * A proxy that does with every write what nginx does with a PUT or DELETE whose gateway dies after it has applied it: the
 * answer is lost, and the same request goes to the next gateway, whose answer the client gets.
 */
class RepeatingProxy implements AsyncDisposable {
  readonly url: string;
  readonly #server: Server;

  static async before(gateway: string): Promise<RepeatingProxy> {
    const server = createServer((incoming, response) => {
      void (async () => {
        const { method = 'GET', url = '/' } = incoming;
        const { host: _host, connection: _connection, ...headers } = incoming.headers;
        const body = await buffer(incoming);
        const send = () =>
          request(`${gateway}${url}`, {
            method: method as 'PUT',
            headers,
            body: body.length > 0 ? body : null,
          });
        // A second receive is another delivery, as queues allow.
        if (method !== 'GET' && !url.endsWith(':receive')) await (await send()).body.dump();
        const answer = await send();
        response.writeHead(answer.statusCode, answer.headers);
        response.end(await buffer(answer.body));
      })();
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new RepeatingProxy(server);
  }

  private constructor(server: Server) {
    this.#server = server;
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    this.#server.close();
    await once(this.#server, 'close');
  }
}

let cluster: InProcessCluster;
let proxy: RepeatingProxy;
let db: Client;
beforeAll(async () => {
  cluster = await InProcessCluster.start(WITHOUT_AUTH);
  proxy = await RepeatingProxy.before(cluster.gatewayUrl);
  db = await connect(proxy.url);
});
afterAll(async () => {
  await db.close();
  await proxy[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

describe('a client behind a proxy that sends every write twice', () => {
  it('gets the lock that it has taken, once', async () => {
    const locks = db.keyspace<string>('default');
    expect((await locks.compareAndSet('lock', 'me', { ifAbsent: true })).swapped).toBe(true);
    expect((await locks.compareAndSet('lock', 'you', { ifAbsent: true })).swapped).toBe(false);
    const held = await locks.get('lock');
    expect(held?.value).toBe('me');
    expect((await locks.compareAndSet('lock', 'mine', { ifRevision: held!.revision })).swapped).toBe(true);
    expect(await locks.delete('lock')).toMatchObject({ existed: true });
  });

  it('counts once, by the given amount', async () => {
    const counters = db.keyspace<number>('default');
    const counted = await Promise.all(Array.from({ length: 50 }, () => counters.increment('hits', 2)));
    expect(new Set(counted.map(({ value }) => value)).size).toBe(50);
    expect((await counters.get('hits'))?.value).toBe(100);
  });

  it('takes the units of a rate limit once', async () => {
    const results = [];
    for (let i = 0; i < 4; i++) results.push(await db.rateLimit('login', { limit: 3, periodMs: 3_600_000 }));
    expect(results.map(({ allowed, remaining }) => allowed && remaining)).toEqual([2, 1, 0, false]);
    expect(results[3].retryAfterMs).toBeCloseTo(1_200_000, -5);
  });

  it('commits once, and removes a range once', async () => {
    const rows = db.keyspace<number>('default');
    await rows.setMany(Array.from({ length: 30 }, (_, i) => [`row/${i}`, i] as const));
    const { committed, results } = await rows
      .atomic()
      .check('row/new', { exists: false })
      .set('row/new', 1)
      .get('row/7')
      .commit();
    expect([committed, results[1]]).toEqual([true, expect.objectContaining({ value: 7 })]);
    expect(await rows.deleteRange({ prefix: 'row/' })).toBe(31);
  });
});

describe('changes of several steps behind it', () => {
  it('report what the first copy has done to keyspaces, indexes and ranges', async () => {
    await db.keyspaces.create('twice');
    await db.indexes.create('twice', 'by-a', ['a']);
    await db.indexes.delete('twice', 'by-a');
    await db.query('CREATE INDEX b ON twice (b)').all();
    expect(await db.query('DROP INDEX b ON twice').all()).toEqual([{ name: 'b', state: 'dropping' }]);
    await db.cluster.split('twice', 'm');
    await db.cluster.merge('twice', 'm');
    expect(await db.keyspaces.delete('twice')).toMatchObject({ name: 'twice', state: 'deleting' });
    await expect(db.keyspaces.delete('twice')).rejects.toMatchObject({
      code: 'HF_KEYSPACE_NOT_FOUND',
      outcome: 'not_applied',
    });
  });

  it('report what the first copy has done to leases and messages', async () => {
    await (await db.lease({ ttlMs: 60_000 })).revoke();
    const queue = db.queue<number>('twice');
    const { id } = await queue.enqueue(1);
    const bury = async (): Promise<unknown> =>
      (await queue.receive({ waitMs: 10_000 }))[0].retry({ dead: true });
    await bury();
    expect(await queue.redrive()).toEqual([id]);
    await bury();
    expect(await queue.discard()).toEqual([id]);
  });

  it('count the increment of a leaderless counter once', async () => {
    await db.keyspaces.create('hits', { replication: { mode: 'leaderless', values: 'counter' } });
    const hits = db.keyspace<number>('hits');
    const counted = await Promise.all(Array.from({ length: 20 }, () => hits.increment('page', 2)));
    expect(new Set(counted.map(({ value }) => value)).size).toBe(20);
    expect((await hits.increment('page', 2)).value).toBe(42);
    expect((await hits.get('page', { consistency: 'all' }))?.value).toBe(42);
  });
});

describe('a plain request behind it', () => {
  const put = async (key: string, headers: Readonly<Record<string, string>>): Promise<number> => {
    const { statusCode, body } = await request(`${proxy.url}/v1/keyspaces/default/keys/${key}`, {
      method: 'PUT',
      headers: { 'if-none-match': '*', ...headers },
      body: 'x',
    });
    await body.dump();
    return statusCode;
  };

  it('needs an Idempotency-Key to get the outcome of its first attempt', async () => {
    expect(await put('plain', { 'idempotency-key': 'plain-1' })).toBe(200);
    expect(await put('plain', { 'idempotency-key': 'plain-2' })).toBe(412);
    expect(await put('bare', {})).toBe(412);
  });
});

describe('the same request under its Idempotency-Key', () => {
  const keyspaces = (): string => `${cluster.gatewayUrl}/v1/keyspaces`;
  const send = async (
    method: 'PUT' | 'POST' | 'PATCH' | 'GET' | 'DELETE',
    url: string,
    body?: string,
    name?: string,
  ) => {
    const answer = await request(url, {
      method,
      headers: {
        'content-type': 'application/json',
        ...(name !== undefined && { 'idempotency-key': name }),
      },
      body: body ?? null,
    });
    return {
      status: answer.statusCode,
      json: (await answer.body.json()) as Record<string, unknown>,
      headers: answer.headers,
    };
  };

  it('gets its first answer after the default time to live of its keyspace has changed', async () => {
    await send('POST', keyspaces(), '{"name":"payments"}');
    const pay = () => send('PUT', `${keyspaces()}/payments/keys/order-7`, '"paid"', 'pay-7');
    const transfer = '{"then": [{"op": "put", "keyspace": "payments", "key": "a", "value": 1}]}';
    const commit = () => send('POST', `${cluster.gatewayUrl}/v1/transactions`, transfer, 'tx-7');
    /** Whether the gateway gives new values a time to live. For a name that it does not know, it asks for a new map. */
    const expires = async (): Promise<boolean> => {
      await send('GET', `${keyspaces()}/unknown/keys/probe`);
      await send('PUT', `${keyspaces()}/payments/keys/probe`, '1');
      const { headers } = await send('GET', `${keyspaces()}/payments/keys/probe`);
      return headers['holdfast-expires-at'] !== undefined;
    };
    const first = [await pay(), await commit()];
    expect(first.map(({ status }) => status)).toEqual([200, 200]);
    for (const ttl of [60_000, 30_000, 0]) {
      const changed = await send('PATCH', `${keyspaces()}/payments`, JSON.stringify({ default_ttl_ms: ttl }));
      expect(changed.status).toBe(200);
      await expect.poll(expires).toBe(ttl > 0);
      for (const again of [await pay(), await commit()]) {
        expect([again.status, again.headers['idempotent-replayed']]).toEqual([200, 'true']);
      }
    }
  });

  it('deletes a keyspace once, whether its copies are concurrent or late', async () => {
    const create = () => send('POST', keyspaces(), '{"name":"doomed"}');
    const remove = () => send('DELETE', `${keyspaces()}/doomed?confirm=doomed`, undefined, 'doom-1');
    const { json: first } = await create();
    const copies = await Promise.all([remove(), remove(), remove()]);
    const { json: successor } = await create();
    for (const { status, json } of [...copies, await remove()])
      expect([status, json['id']]).toEqual([202, first['id']]);
    expect((await send('GET', `${keyspaces()}/doomed?settings`)).json).toEqual(successor);
    expect((await send('POST', keyspaces(), '{"name":"other"}', 'doom-1')).status).toBe(422);
  });

  it('keeps its refusal when the keyspace is created later, and can be looked up', async () => {
    const remove = () => send('DELETE', `${keyspaces()}/later?confirm=later`, undefined, 'later-1');
    const lookUp = async (key: string) =>
      (await send('GET', `${cluster.gatewayUrl}/v1/operations/${key}`)).json;
    expect((await remove()).status).toBe(404);
    await send('POST', keyspaces(), '{"name":"later"}', 'later-2');
    expect((await remove()).status).toBe(404);
    expect(await lookUp('later-1')).toMatchObject({ outcome: 'not_applied', code: 'HF_KEYSPACE_NOT_FOUND' });
    expect(await lookUp('later-2')).toMatchObject({ operation: 'call', outcome: 'applied' });
  });

  it('is known as one removal, whatever the number of its parts', async () => {
    const rows = `${keyspaces()}/default/keys`;
    const operations = Array.from({ length: 1000 }, (_, i) => ({ op: 'put', key: `many/${i}`, text: 'x' }));
    for (const part of ['a', 'b']) {
      const named = operations.map((operation) => ({ ...operation, key: `${operation.key}${part}` }));
      expect(
        (await send('POST', `${cluster.gatewayUrl}/v1/batch`, JSON.stringify({ operations: named }))).status,
      ).toBe(200);
    }
    const removed = await send('DELETE', `${rows}?prefix=many/&limit=5000`, undefined, 'clean-up');
    expect(removed.json).toMatchObject({ deleted: 2000 });
    const known = await send('GET', `${cluster.gatewayUrl}/v1/operations/clean-up`);
    expect(known.json).toMatchObject({ operation: 'delete_range', outcome: 'applied', value: 2000 });
    expect((await send('GET', `${cluster.gatewayUrl}/v1/operations/nothing`)).status).toBe(404);
  });
});
