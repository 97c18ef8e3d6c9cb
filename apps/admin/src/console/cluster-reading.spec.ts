import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { sealText } from '@holdfast/service';
import { expect, it } from 'vitest';
import { HttpClusterSource } from './cluster-reading.ts';
import { GatewayConnections } from './gateway-connections.ts';

it('has no keys of a node that reports them in another form', async () => {
  const token = 'a-token-with-many-characters';
  const node = createServer((_request, response) =>
    response.end(JSON.stringify({ sealed: sealText('{"windows":[]}', token) })),
  ).listen(0, '127.0.0.1');
  await once(node, 'listening');
  const url = `http://127.0.0.1:${(node.address() as AddressInfo).port}`;
  const source = new HttpClusterSource({
    nodes: { list: [{ id: 1, url }] },
    gateways: [],
    connections: new GatewayConnections(),
    tokens: () => [token],
  });
  expect(await source.keyHeat(1)).toBeUndefined();
  node.close();
});

it('sends nodes no root key for their metrics, and tells a refusal from silence', async () => {
  const sent: (string | undefined)[] = [];
  await using node = createServer((request, response) => {
    sent.push(request.headers.authorization);
    if (request.url === '/metrics') response.writeHead(401).end();
    else response.destroy();
  }).listen(0, '127.0.0.1');
  await once(node, 'listening');
  const url = `http://127.0.0.1:${(node.address() as AddressInfo).port}`;
  const source = new HttpClusterSource({
    nodes: { list: [url, `${url}/silent`].map((one, i) => ({ id: i + 1, url: one })) },
    gateways: [],
    connections: new GatewayConnections(),
    tokens: () => [],
    rootKey: 'root',
  });
  await expect.poll(() => source.readProcesses()).toEqual([{ name: 'node 1', node: 1, text: undefined }]);
  expect(new Set(sent)).toEqual(new Set([undefined]));
});

it('reads the clock and the relayed links of a gateway from its metrics', async () => {
  const metrics = [
    'holdfast_client_clock_offset_seconds -660',
    'holdfast_client_link_relayed{peer="1"} 0',
    'holdfast_client_link_relayed{peer="2"} 1',
  ];
  await using gateway = createServer((_request, response) => response.end(metrics.join('\n'))).listen(
    0,
    '127.0.0.1',
  );
  await once(gateway, 'listening');
  const source = new HttpClusterSource({
    nodes: { list: [] },
    gateways: [`http://127.0.0.1:${(gateway.address() as AddressInfo).port}`],
    connections: new GatewayConnections(),
    tokens: () => [],
  });
  await expect
    .poll(async () => (await source.read()).gateways[0].report)
    .toEqual({ clockOffsetMs: -660_000, relayed: [2] });
});
