import { once } from 'node:events';
import { AllowList, type Resolve, WebhookSender } from '@holdfast/webhooks';
import { expect, it, onTestFinished } from 'vitest';
import { startReceiver } from '../../framework/webhook-receiver.ts';

const LONG_MS = 600_000;
const NOT_ALLOWED = { error: expect.stringContaining('allow-list') as string };

function open(entries: string, resolve?: Resolve) {
  const sender = new WebhookSender(new AllowList(entries.split(',')), resolve);
  onTestFinished(() => sender.close());
  const send = (url: string, timeoutMs = LONG_MS) =>
    sender.send({ url, headers: {}, body: Buffer.from('{}'), timeoutMs }, new AbortController().signal);
  return { sender, send };
}

const at = (...addresses: readonly string[]) =>
  Promise.resolve(addresses.map((address) => ({ address, family: 4 })));

it.each(['127.0.0.1', 'localhost', '0x7f.1', '2130706433', '[::ffff:127.0.0.1]', '0.0.0.0'])(
  'by default, neither accepts nor connects to %s',
  async (host) => {
    const { server, url } = await startReceiver();
    let connections = 0;
    server.on('connection', () => connections++);
    const { sender, send } = open('*');
    const target = `https://${host}:${new URL(url).port}`;
    await expect(sender.check(target)).rejects.toThrow('allow-list');
    expect(await send(target)).toEqual(NOT_ALLOWED);
    expect(connections).toBe(0);
  },
);

it('refuses a host whose address has become internal since the check', async () => {
  const addresses = ['93.184.215.14', '127.0.0.1'];
  const { sender, send } = open('hooks.example', () => at(addresses.shift() ?? ''));
  const url = `https://hooks.example:${new URL((await startReceiver()).url).port}/`;
  expect(await sender.check(url)).toBe(url);
  expect(await send(url)).toEqual(NOT_ALLOWED);
});

it('connects only to the permitted ones among the addresses of a host', async () => {
  const receiver = await startReceiver();
  const url = receiver.url.replace('127.0.0.1', 'hooks.example');
  const resolve = () => at('127.0.0.1', '127.0.0.2');
  expect(await open('127.0.0.2', resolve).send(url)).toEqual({
    error: 'the request has failed: ECONNREFUSED',
  });
  expect(await open('127.0.0.1', resolve).send(url)).toEqual({ status: 200 });
});

it('has one lookup for all requests to a host, and ends them at their time limit', async () => {
  let lookups = 0;
  const { send } = open('*', () => new Promise(() => lookups++));
  const results = await Promise.all([1, 2, 3].map(() => send('https://hooks.example', 20)));
  expect(results).toEqual(Array(3).fill({ error: 'no response within 20 ms' }));
  expect(lookups).toBe(1);
});

it('closes the connection of a response without an end, and reports its status', async () => {
  const { url, next } = await startReceiver(({ response }) => response.write(Buffer.alloc(100_000)));
  const result = open('127.0.0.1').send(url);
  await once((await next()).response, 'close');
  expect(await result).toEqual({ status: 200 });
});

it.each([
  ['a change of the protocol', 'HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n'],
  ['another protocol', 'SSH-2.0-secret-banner\r\n'],
  ['too many header fields', `HTTP/1.1 200 OK\r\nx: ${'x'.repeat(100_000)}\r\n\r\n`],
])('fails after %s, and reveals nothing of it', async (_, answer) => {
  const { url } = await startReceiver(({ response }) => response.socket?.write(answer));
  const result = await open('127.0.0.1').send(url);
  expect(result.status).not.toBe(200);
  expect(JSON.stringify(result)).not.toContain('secret');
});

it('sends again if a connection that it uses a second time is closed, but not if a new one is', async () => {
  const closes = [false, true, false, true];
  const { url, requests } = await startReceiver(({ response }) =>
    closes.shift() === true ? response.destroy() : response.end(),
  );
  const { send } = open('127.0.0.1');
  expect([await send(url), await send(url), await send(url)]).toEqual([
    { status: 200 },
    { status: 200 },
    { error: 'the request has failed: ECONNRESET' },
  ]);
  expect(requests).toHaveLength(4);
});
