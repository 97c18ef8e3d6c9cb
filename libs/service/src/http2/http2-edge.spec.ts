import { once } from 'node:events';
import { connect } from 'node:http2';
import { connect as connectSocket, Socket } from 'node:net';
import { Readable } from 'node:stream';
import Fastify from 'fastify';
import { afterEach, expect, it, vi } from 'vitest';
import { addHttp2 } from './http2-edge.ts';

/** Every request takes the routes. */
const NOTHING_DIRECT = { collects: () => false, serve: () => false, broke: () => undefined };

afterEach(() => {
  vi.restoreAllMocks();
});

it('does no work while the first bytes could be those of either protocol', async () => {
  const app = Fastify();
  app.put('/', async () => 'written');
  addHttp2(app, 1000, NOTHING_DIRECT);
  const url = new URL(await app.listen({ port: 0, host: '127.0.0.1' }));
  let reads = 0;
  vi.spyOn(Socket.prototype, 'read').mockImplementation(function (this: Socket, size) {
    // An endless loop would keep the test from failing.
    if (++reads > 100) this.destroy();
    return Readable.prototype.read.call(this, size) as unknown;
  });
  const socket = connectSocket({ port: Number(url.port), host: url.hostname, noDelay: true });
  socket.write('P');
  await expect.poll(() => reads).toBeGreaterThan(0);
  socket.write('UT / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n');
  expect(Buffer.concat((await socket.toArray()) as Buffer[]).toString()).toContain('written');
  await app.close();
});

it('does not end a response that is cut off like a complete one', async () => {
  const app = Fastify();
  app.get('/', (_request, reply) => {
    reply.hijack();
    reply.raw.write('part', () => reply.raw.destroy());
  });
  addHttp2(app, 1000, NOTHING_DIRECT);
  const session = connect(await app.listen({ port: 0, host: '127.0.0.1' }));
  await expect(session.request().toArray()).rejects.toThrow('NGHTTP2_INTERNAL_ERROR');
  session.close();
  await app.close();
});

it('does not end a request like a complete one when its client leaves', async () => {
  const app = Fastify();
  const ended = Promise.withResolvers<string>();
  app.addContentTypeParser('*', (_request, payload, _done) => {
    payload.once('data', () => session.destroy());
    for (const event of ['end', 'error']) payload.once(event, () => ended.resolve(event));
  });
  app.post('/', async () => 'read');
  addHttp2(app, 1000, NOTHING_DIRECT);
  const session = connect(await app.listen({ port: 0, host: '127.0.0.1' }));
  session.request({ ':method': 'POST', 'content-type': 'text/x' }).write('part');
  await expect(ended.promise).resolves.toBe('error');
  await app.close();
});

it('sends all of a response whose memory is freed when it is sent', async () => {
  const app = Fastify();
  const text = 'x'.repeat(100_000);
  app.get('/', (_request, reply) => {
    const body = Buffer.alloc(text.length, text);
    reply.hijack();
    reply.raw.once('finish', () => body.buffer.transfer(0));
    reply.raw.writeHead(200, { 'content-length': body.length }).end(body);
  });
  addHttp2(app, 1000, NOTHING_DIRECT);
  const session = connect(await app.listen({ port: 0, host: '127.0.0.1' }));
  const parts = (await session.request().toArray()) as Buffer[];
  expect(Buffer.concat(parts).toString()).toBe(text);
  session.close();
  await app.close();
});

it('passes on large fields of a response', async () => {
  const app = Fastify();
  const large = 'x'.repeat(20_000);
  app.get('/', (_request, reply) => reply.header('x-large', large).send());
  addHttp2(app, 1000, NOTHING_DIRECT);
  const session = connect(await app.listen({ port: 0, host: '127.0.0.1' }));
  const [headers] = (await once(session.request(), 'response')) as [Record<string, string>];
  expect(headers['x-large']).toBe(large);
  session.destroy();
  await app.close();
});

it('sends all of a response to a slow reader at the end of its connection', async () => {
  const app = Fastify();
  // More than sockets keep.
  const body = Buffer.alloc(8 * 1024 * 1024);
  app.get('/', async () => body);
  const end = addHttp2(app, 60_000, NOTHING_DIRECT);
  const url = await app.listen({ port: 0, host: '127.0.0.1' });
  for (let i = 0; i < 4; i++) {
    const session = connect(url, { settings: { initialWindowSize: 2 * body.length } });
    session.once('connect', () => session.setLocalWindowSize(2 * body.length));
    const stream = session.request().once('response', end);
    let bytes = 0;
    stream.on('data', (part: Buffer) => (bytes += part.length));
    stream.once('data', () => {
      stream.pause();
      setTimeout(() => stream.resume(), 50);
    });
    await once(stream, 'close');
    expect(bytes).toBe(body.length);
  }
  await app.close();
});
