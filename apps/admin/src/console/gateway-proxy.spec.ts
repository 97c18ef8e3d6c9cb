import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { createAccess, tokenSettings } from '@holdfast/access';
import { SystemClock } from '@holdfast/io-node';
import { createLogger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { createAdminApp } from '../admin-app.ts';
import type { Collector } from './collector.ts';
import { WebConsole } from './web-console.ts';
import { GatewayConnections } from './gateway-connections.ts';

const seen: (string | undefined)[] = [];
let gateway: Server;
beforeAll(async () => {
  gateway = createServer(({ url }, response) => {
    seen.push(url);
    response.end('{}');
  });
  gateway.listen(0, '127.0.0.1');
  await once(gateway, 'listening');
});
afterAll(() => gateway.close());

/** As a client that sends addresses as they are. */
async function send(method: string, path: string, gateways: readonly string[]): Promise<unknown> {
  const log = createLogger({ app: 'admin', level: 'silent' });
  const client = { execute: () => Promise.reject(new HoldfastError('HF_UNAVAILABLE')) };
  const access = createAccess(z.object(tokenSettings).parse({ auth: 'off' }), client, new SystemClock(), log);
  const webConsole = new WebConsole({
    collector: {} as Collector,
    gateways,
    connections: new GatewayConnections(),
    webDirectory: import.meta.dirname,
  });
  const app = await createAdminApp({ nodes: { list: [] }, access, metrics: [], webConsole, log });
  await app.listen(0, '127.0.0.1');
  const url = await app.getUrl();
  try {
    const asked = request(url, { method, path }).end(method === 'PUT' ? '1' : undefined);
    const [answer] = (await once(asked, 'response')) as [IncomingMessage];
    return JSON.parse(await text(answer));
  } finally {
    await app.close();
  }
}

it.each(['GET', 'PUT'])('reports that there is no gateway: %s', async (method) => {
  expect(await send(method, '/v1/gateway/keyspaces/a/keys/b', [])).toMatchObject({
    code: 'HF_UNAVAILABLE',
    outcome: 'not_applied',
    detail: expect.stringContaining('HOLDFAST_GATEWAYS'),
  });
});

it('never makes another resource of a key', async () => {
  const gateways = [`http://127.0.0.1:${(gateway.address() as AddressInfo).port}`];
  for (const key of ['..', '%2e%2E', '.', '..\\x', 'a/../../../../../metrics']) {
    const answer = await send('DELETE', `/v1/gateway/keyspaces/a/keys/${key}?x=1`, gateways);
    expect(answer).toMatchObject({ code: 'HF_BAD_REQUEST' });
  }
  expect(seen).toEqual([]);
  await send('DELETE', '/v1/gateway/keyspaces/a/keys/...?x=/../', gateways);
  expect(seen).toEqual(['/v1/keyspaces/a/keys/...?x=/../']);
});
