import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DirectClient } from '@holdfast/client/direct';
import { nodeId, Prng } from '@holdfast/io';
import { FileDisk, nodeKernels, SystemClock, TcpNetwork } from '@holdfast/io-node';
import { createLogger, FrameworkLog } from '@holdfast/telemetry';
import { NestFactory } from '@nestjs/core';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { DataNodeModule } from './data-node-module.ts';
import { Readiness } from './readiness/readiness.ts';
import { HoldfastTransport } from './holdfast-transport.ts';
import { sealWith } from './node-activity.ts';

const directory = mkdtempSync(join(tmpdir(), 'holdfast-transport-'));
const network = new TcpNetwork();
const clock = new SystemClock();
const random = new Prng(1);
let transport: HoldfastTransport;
let address: string;

beforeAll(async () => {
  address = `127.0.0.1:${await freePort()}`;
  transport = await HoldfastTransport.open(
    {
      disk: new FileDisk(),
      network,
      clock,
      random,
      kernels: nodeKernels,
      directory,
      clusterId: 'a'.repeat(32),
      nodeId: nodeId(1),
      address,
      members: [{ id: nodeId(1), address }],
    },
    1000,
  );
});
afterAll(async () => {
  await transport.close();
  network.destroyAll();
  rmSync(directory, { recursive: true });
});

it('carries batches through a handler of NestJS, and stops in order', async () => {
  const log = createLogger({ app: 'data-node', level: 'silent' });
  const app = await NestFactory.createMicroservice(
    DataNodeModule.of(
      transport.node,
      new Readiness(transport.node, new Map(), { hasExpired: false }, log),
      [],
      sealWith(undefined, false),
      () => ({
        security: { isProduction: false, hasClientToken: false, hasMetricsToken: false },
        encryption: undefined,
      }),
    ),
    {
      strategy: transport,
      logger: new FrameworkLog(log),
    },
  );
  await app.listen();
  const client = new DirectClient({ network, clock, random, seeds: [address], kernels: nodeKernels });
  const deliver = vi.spyOn(transport, 'deliver');
  const values = client.keyspace('default');
  const { revision } = await values.set('k', 'v');
  const found = await Promise.all([values.get('k'), values.get('nothing')]);
  expect(found).toMatchObject([{ value: 'v', revision }, undefined]);
  // Both reads are in one batch and one call of the handler. On a slow machine, the put can be sent twice.
  expect(deliver.mock.calls.map(([call]) => call.reader.count)).toContain(2);
  await client.close();
  await app.close();
  expect(transport.node.status().state).toBe('stopped');
});

function freePort(): Promise<number> {
  return new Promise((resolve) => {
    const server = createServer();
    server.listen(0, '127.0.0.1', () => {
      const { port } = server.address() as AddressInfo;
      server.close(() => resolve(port));
    });
  });
}
