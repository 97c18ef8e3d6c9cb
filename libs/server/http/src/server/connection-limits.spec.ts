import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import Fastify from 'fastify';
import { expect, it, onTestFinished } from 'vitest';
import {
  awaitEarlierResponses,
  ConnectionLimits,
  limitConnections,
  PIPELINED_REQUESTS_MAX,
  UNAUTHENTICATED_PIPELINED_REQUESTS_MAX,
} from './connection-limits.ts';
import { addEdgeHook } from './http-edge.ts';

/** Starts a server for two connections without a token, and six with one. The path of a request names its principal. */
async function start() {
  const app = Fastify({ forceCloseConnections: true });
  const limits = new ConnectionLimits(2, 6);
  const served = { count: 0 };
  limitConnections(app, limits);
  addEdgeHook(app);
  app.get('/', () => String(++served.count));
  app.get('/page', { onRequest: awaitEarlierResponses }, (_request, { raw }) =>
    raw.socket === null ? 'early' : 'in turn',
  );
  app.get('/:principal', ({ raw, url }) => {
    limits.authenticated(raw.socket, url);
    return 'welcome';
  });
  const { port } = new URL(await app.listen({ port: 0, host: '127.0.0.1' }));
  onTestFinished(() => app.close());
  const open = async (): Promise<Socket> => {
    const socket = connect(Number(port), '127.0.0.1').on('error', () => undefined);
    await once(app.server, 'connection');
    return socket.resume();
  };
  return { open, served };
}

const requestFor = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: x\r\n\r\n`;
const closed = (socket: Socket): Promise<unknown> => new Promise((resolve) => socket.once('close', resolve));

async function get(socket: Socket, path: string): Promise<string> {
  socket.write(requestFor(path));
  return String(await once(socket, 'data'));
}

it('closes the oldest connection without a token, and none with a token', async () => {
  const { open } = await start();
  const tenant = await open();
  await get(tenant, '/ada');
  const oldest = closed(await open());
  await open();
  const newest = await open();
  await oldest;
  expect(await get(tenant, '/ada')).toContain('welcome');
  expect(await get(newest, '/bob')).toContain('welcome');
});

it('gives one principal half of the connections', async () => {
  const { open } = await start();
  for (let i = 0; i < 3; i++) expect(await get(await open(), '/ada')).toContain('welcome');
  expect(await get(await open(), '/ada')).toContain('too many open connections');
  expect(await get(await open(), '/bob')).toContain('welcome');
});

it('closes a connection that pipelines many requests without a token', async () => {
  const { open, served } = await start();
  const socket = await open();
  socket.write(requestFor('/').repeat(500));
  await closed(socket);
  expect(served.count).toBe(1 + UNAUTHENTICATED_PIPELINED_REQUESTS_MAX);
});

it('serves any number of pipelined requests after a token, but not too many at once', async () => {
  const { open, served } = await start();
  const socket = await open();
  socket.write(requestFor('/ada'));
  await once(socket, 'data');
  for (let round = 1; round <= 3; round++) {
    let text = '';
    socket.on('data', (part) => (text += String(part))).write(requestFor('/').repeat(100));
    await expect.poll(() => text.match(/200 OK/g)).toHaveLength(100);
    socket.removeAllListeners('data');
  }
  socket.write(requestFor('/').repeat(500));
  await closed(socket);
  expect(served.count).toBe(301 + PIPELINED_REQUESTS_MAX);
});

it('builds the response to a pipelined request for a public page after the previous one is sent', async () => {
  const socket = await (await start()).open();
  let text = '';
  socket.on('data', (part) => (text += String(part))).write(requestFor('/page').repeat(3));
  await expect.poll(() => text.match(/early|in turn/g)).toEqual(['in turn', 'in turn', 'in turn']);
});
