import { once } from 'node:events';
import { createServer, request as httpRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect, open } from '@holdfast/client/node';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { freePorts } from '@holdfast/launcher';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WITHOUT_AUTH } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import { connectToGateway } from '../../framework/patient-client.ts';

/** What the client does over HTTP only. The cases for both transports are in `tests/integration/client/conformance.spec.ts`. */
let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await InProcessCluster.start(WITHOUT_AUTH);
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Another address of the gateway, which records its requests and can lose their responses. */
async function front() {
  const state = { requests: [] as string[], losesResponses: false };
  const server = createServer((request, response) => {
    const { method, url = '', headers } = request;
    if (url !== '/readyz') state.requests.push(`${method} ${url}`);
    const onward = httpRequest(cluster.gatewayUrl + url, { method, headers, agent: false }, (answer) => {
      if (state.losesResponses) request.socket.destroy();
      answer.pipe(response.writeHead(answer.statusCode ?? 0, answer.headers));
    });
    request.pipe(onward);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return Object.assign(state, {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  });
}

// More keys are divided by the window of the flow control, whose size depends on latencies.
it('needs one request for the keys that fit into the smallest window', FULL_SCALE_ONLY, async () => {
  using only = await front();
  await using db = await connect(`http://${only.address}`, { deadlineMs: 30_000 });
  const numbers = db.keyspace<number>('default');
  const keys = Array.from({ length: 60 }, (_, i) => `many/${i}`);
  await numbers.setMany(keys.map((key) => [key, 1] as const));
  expect((await numbers.getMany(keys)).every((item) => item?.value === 1)).toBe(true);
  expect(only.requests).toEqual(['POST /v1/keyspaces/default/keys', 'POST /v1/batch']);
});

it('skips an address without a gateway, also for watches and administration', async () => {
  const [port] = await freePorts(1);
  const target = `http://127.0.0.1:${port},${cluster.gatewayUrl}`;
  await using writer = open(target);
  const { revision } = await writer.keyspace('default').set('skipped', 1);
  await using administrator = open(target);
  expect(await administrator.keyspaces.create('skipped')).toMatchObject({ state: 'active' });
  await using watcher = open(target);
  const { value } = await watcher
    .keyspace('default')
    .watch({ prefix: 'skipped', from: revision - 1 })
    .next();
  expect(value).toMatchObject({ type: 'put', revision });
});

it('repeats writes whose response is lost at the next gateway, where they are applied once', async () => {
  using first = await front();
  using second = await front();
  await using db = await connect(`http://${first.address},${second.address}`);
  const numbers = db.keyspace<number>('default');
  first.losesResponses = true;
  const results = await db
    .batch()
    .increment(numbers, 'lost/n', 5)
    .compareAndSet(numbers, 'lost/a', 1, { ifAbsent: true })
    .set(numbers, 'lost/b', 1)
    .send();
  expect(results).toMatchObject([{ value: 5, replayed: true }, { swapped: true }, { replayed: true }]);
  expect((await numbers.get('lost/n'))?.value).toBe(5);
  expect(first.requests).toEqual(['POST /v1/batch']);
});

it('does not repeat a change without an idempotency key that may have arrived', async () => {
  using first = await front();
  using second = await front();
  await using db = await connectToGateway(`http://${first.address},${second.address}`);
  first.losesResponses = true;
  await expect(db.access.createKey({ tenant: 'acme', grants: [] })).rejects.toMatchObject({
    outcome: 'unknown',
  });
  expect(second.requests).toEqual([]);
  expect(await db.access.listKeys()).toMatchObject([{ tenant: 'acme', state: 'active' }]);
});
