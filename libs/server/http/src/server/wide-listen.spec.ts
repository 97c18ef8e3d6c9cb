import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { listenWidely } from './wide-listen.ts';

const HOST = '127.0.0.1';
const CLIENTS = 64;

async function start() {
  const waiting: ServerResponse[] = [];
  const server = createServer((_request, response) => void waiting.push(response));
  await listenWidely(server, { port: 0, host: HOST }, (address) => once(server.listen(address), 'listening'));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const clients = Array.from({ length: CLIENTS }, () => {
    const client = connect(port, HOST);
    onTestFinished(() => void client.destroy());
    client.on('error', () => undefined).write('GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n');
    return client.resume();
  });
  return { server, port, clients, waiting };
}

it('accepts several connections in one turn of the event loop', async ({ skip }) => {
  skip(process.platform !== 'linux', 'needs Linux');
  const { server, waiting } = await start();
  let [accepted, most] = [0, 0];
  server.on('connection', () => (most = Math.max(most, ++accepted)));
  const turn = (): void => {
    accepted = 0;
    if (waiting.length < CLIENTS) setImmediate(turn);
  };
  turn();
  await expect.poll(() => waiting.length).toBe(CLIENTS);
  expect(most).toBeGreaterThan(1);
});

it('closes when the last request of any socket has ended', async () => {
  const { server, clients, waiting } = await start();
  await expect.poll(() => waiting.length).toBe(CLIENTS);
  let isClosed = false;
  server.close(() => (isClosed = true));
  const ended = clients.map((client) => once(client, 'close'));
  for (const response of waiting.splice(1)) response.end();
  await Promise.race(ended);
  expect(isClosed).toBe(false);
  waiting[0].end();
  await Promise.all(ended);
  await expect.poll(() => isClosed).toBe(true);
});

it('does not share its port with another server', async () => {
  const { port } = await start();
  const second = createServer();
  const listening = listenWidely(second, { port, host: HOST }, () => expect.fail('the port is taken'));
  await expect(listening).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

it('leaves no socket behind when it is closed directly after its start', async () => {
  const server = createServer();
  await listenWidely(server, { port: 0, host: HOST }, (address) => once(server.listen(address), 'listening'));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  const client = connect(port, HOST);
  onTestFinished(() => void client.destroy());
  await expect(once(client, 'connect')).rejects.toMatchObject({ code: 'ECONNREFUSED' });
});
