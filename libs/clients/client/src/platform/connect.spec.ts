import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { FakeCluster } from '../../testing/fake-cluster.ts';
import { TcpNodes } from '../../testing/tcp-nodes.ts';
import { connect } from './connect.ts';

/** The default deadline is too short on a saturated machine. */
const PATIENT = { deadlineMs: 120_000 };

describe('connect', () => {
  let cluster: FakeCluster;
  let nodes: TcpNodes;

  beforeEach(async () => {
    cluster = new FakeCluster(3, ['g', 'p']);
    nodes = await TcpNodes.serve(cluster);
  });

  afterEach(() => nodes.stop());

  it('works over TCP', async () => {
    await using db = await connect(
      `holdfast://${cluster.node(1).address},${cluster.node(2).address}`,
      PATIENT,
    );
    const users = db.keyspace<string>('users');
    await users.setMany(['a', 'h', 'q'].map((key) => [key, `value of ${key}`] as const));
    expect((await users.get('h'))?.value).toBe('value of h');
    const keys: (string | undefined)[] = [];
    for await (const row of users.scan()) keys.push(row.key);
    expect(keys).toEqual(['a', 'h', 'q']);
  });

  it('carries large values in both directions', FULL_SCALE_ONLY, async () => {
    await using db = await connect(`holdfast://${cluster.node(3).address}`, PATIENT);
    const users = db.keyspace<string>('users');
    const large = 'x'.repeat(1024 * 1024 - 2);
    const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
    await users.setMany(keys.map((key) => [key, large] as const));
    const items = await users.getMany(keys);
    expect(items.every((item) => item?.value === large)).toBe(true);
  });

  it('works over HTTP, and names every write there, for minutes', async () => {
    const heads: IncomingHttpHeaders[] = [];
    const gateway = createServer((request, response) => {
      if (request.method === 'PUT') heads.push(request.headers);
      response.setHeader('holdfast-revision', '7').end('{"revision":7}');
    }).listen(0, '127.0.0.1');
    await once(gateway, 'listening');
    const target = `http://127.0.0.1:${(gateway.address() as AddressInfo).port}`;
    {
      await using db = await connect(target, PATIENT);
      const users = db.keyspace<number>('users');
      expect((await users.set('a', 1)).revision).toBe(7);
      await Promise.all([users.set('a', 1), users.set('a', 1, { idempotencyKey: 'mine' })]);
    }
    gateway.close();
    const names = heads.map((head) => head['idempotency-key']);
    const own = expect.stringMatching(/^[\w-]{23}$/) as unknown;
    expect(names).toEqual([own, own, 'mine']);
    expect(names[0]).not.toBe(names[1]);
    expect(heads.map((head) => head['holdfast-idempotency-window'])).toEqual(['5m', '5m', undefined]);
  });

  it('names the failed seeds when none responds', async () => {
    await nodes.close();
    const failed = connect(`holdfast://${cluster.node(1).address}`, { deadlineMs: 200 });
    await expect(failed).rejects.toMatchObject({ code: 'HF_UNAVAILABLE' });
    await expect(connect('http://127.0.0.1:1', { deadlineMs: 100 })).rejects.toMatchObject({
      code: 'HF_UNAVAILABLE',
    });
    await expect(connect('http://user@host:1/path')).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
    await expect(connect('redis://127.0.0.1:1')).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
  });
});
