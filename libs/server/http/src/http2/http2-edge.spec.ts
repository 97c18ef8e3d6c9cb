import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { connect as connectSocket, Socket } from 'node:net';
import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { HoldfastError } from '@holdfast/wire';
import Fastify from 'fastify';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { HTTP_REQUEST_MS_MAX } from '../server/http-edge.ts';
import type { DirectRequest } from './direct-service.ts';
import { addHttp2 } from './http2-edge.ts';
import { findTokenRefusal } from './http2-server.ts';
import {
  HTTP2_READER_MS_MAX,
  HTTP2_ROUTED_STREAMS_PER_TURN_MAX,
  HTTP2_UNAUTHENTICATED_CONNECTION_STREAMS_MAX,
  HTTP2_UNAUTHENTICATED_STREAM_MS_MAX,
  HTTP2_UNAUTHENTICATED_STREAMS_MAX,
} from './limits.ts';

/** Every request takes the routes. */
const NOTHING_DIRECT = {
  authenticate: () => 'ada',
  collects: () => false,
  serve: () => false,
  onException: () => undefined,
};

afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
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

it('passes on all of a body that its route reads slowly, and of a response in many pieces', async () => {
  const app = Fastify();
  app.addContentTypeParser('*', (_request, _payload, done) => done(null));
  app.post('/', async ({ raw }, reply) => {
    const pieces: Buffer[] = [];
    for await (const piece of raw) {
      pieces.push(piece as Buffer);
      // In these turns, the buffers on the way fill up.
      for (let turn = 0; turn < 20; turn++) await setImmediate();
    }
    return reply.send(Readable.from(pieces));
  });
  addHttp2(app, 1000, NOTHING_DIRECT);
  const session = connect(await app.listen({ port: 0, host: '127.0.0.1' }));
  const body = Buffer.alloc(1024 * 1024, 'abc');
  const stream = session.request({ ':method': 'POST', 'content-type': 'text/x' }).end(body);
  expect(Buffer.concat((await stream.toArray()) as Buffer[]).equals(body)).toBe(true);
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

it('sends all of a response to a slow reader at the end of its connection', FULL_SCALE_ONLY, async () => {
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

describe('a server that checks tokens', () => {
  const VALID = { authorization: 'valid' };
  const UPLOAD = { ':method': 'PUT', 'content-type': 'text/plain' };

  /** The lookup of the token `slow` never ends. */
  function authenticate({ headers: { authorization } }: DirectRequest): string | Promise<string> {
    if (authorization === 'slow') return new Promise(() => undefined);
    if (authorization !== 'valid') throw new HoldfastError('HF_UNAUTHENTICATED');
    return 'ada';
  }

  /** Returns a function that connects to a new server, and the HTTP version of each request that has reached its routes. */
  async function start() {
    const app = Fastify();
    const versions: number[] = [];
    app.addHook('onRequest', ({ raw }, reply, done) => {
      versions.push(raw.httpVersionMajor);
      if (findTokenRefusal(raw) === undefined) done();
      else void reply.code(401).send();
    });
    app.all('/', async ({ body }) => body ?? 'nothing');
    app.get('/large', async () => Buffer.alloc(1024 * 1024));
    addHttp2(app, 600_000, { ...NOTHING_DIRECT, authenticate });
    const url = await app.listen({ port: 0, host: '127.0.0.1' });
    onTestFinished(() => app.close());
    const open = (): ClientHttp2Session => {
      const session = connect(url).on('error', () => undefined);
      onTestFinished(() => session.destroy());
      return session;
    };
    return { open, versions };
  }

  /** Begins requests whose bodies never end. */
  function endless(session: ClientHttp2Session, count: number, headers = {}): ClientHttp2Stream[] {
    return Array.from({ length: count }, () =>
      session
        .request({ ...UPLOAD, ...headers })
        .on('error', () => undefined)
        .resume(),
    );
  }

  const closed = (stream: ClientHttp2Stream): Promise<number> =>
    new Promise((resolve) => stream.once('close', () => resolve(stream.rstCode)));
  const textOf = async (stream: ClientHttp2Stream): Promise<string> => (await stream.toArray()).join('');

  it('answers a request without a token, and does not pass it on to the HTTP/1.1 server', async () => {
    const { open, versions } = await start();
    const [stream] = endless(open(), 1);
    expect(await once(stream, 'response')).toContainEqual(expect.objectContaining({ ':status': 401 }));
    expect(versions).toEqual([2]);
  });

  it.each([
    ['without a token', {}],
    ['whose token is being looked up', { authorization: 'slow' }],
  ])('limits the streams %s of all connections together', async (_kind, headers) => {
    const { open, versions } = await start();
    const tenant = open();
    const [upload] = endless(tenant, 1, VALID);
    const sessions = Array.from({ length: 6 }, open);
    for (const session of sessions) endless(session, HTTP2_UNAUTHENTICATED_CONNECTION_STREAMS_MAX, headers);
    const openStreams = (): number =>
      sessions.filter(({ destroyed }) => !destroyed).length * HTTP2_UNAUTHENTICATED_CONNECTION_STREAMS_MAX;
    await expect.poll(openStreams).toBeLessThanOrEqual(HTTP2_UNAUTHENTICATED_STREAMS_MAX);
    const answer = once(upload, 'data');
    upload.end('kept');
    expect(String(await answer)).toBe('kept');
    expect(await textOf(open().request(VALID))).toBe('nothing');
    expect(versions.filter((version) => version === 1)).toHaveLength(2);
  });

  it('keeps the connection of a proxy when it evicts streams without a token', async () => {
    const proxy = (await start()).open();
    await textOf(proxy.request(VALID));
    const [oldest] = endless(proxy, HTTP2_UNAUTHENTICATED_STREAMS_MAX + 1);
    await closed(oldest);
    expect(await textOf(proxy.request(VALID))).toBe('nothing');
  });

  it.each([
    ['a stream without a token', {}, HTTP2_UNAUTHENTICATED_STREAM_MS_MAX],
    ['a request whose body never ends', VALID, HTTP_REQUEST_MS_MAX],
  ])('ends %s at its deadline', async (_kind, headers, deadlineMs) => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
    const { open, versions } = await start();
    const session = open();
    const ended = closed(endless(session, 1, headers)[0]);
    await textOf(session.request(VALID));
    await vi.waitUntil(() => versions.length === 2);
    vi.advanceTimersByTime(deadlineMs + 2000);
    await expect(ended).resolves.toBeTypeOf('number');
  });

  it('resets a stream whose client does not read the response', async () => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
    const stream = (await start()).open().request({ ...VALID, ':path': '/large' });
    const ended = closed(stream.on('error', () => undefined));
    await once(stream, 'readable');
    vi.advanceTimersByTime(HTTP2_READER_MS_MAX + 2000);
    await expect(ended).resolves.toBe(constants.NGHTTP2_INTERNAL_ERROR);
  });

  it('resets a stream whose body arrives in thousands of tiny frames', FULL_SCALE_ONLY, async () => {
    const [stream] = endless((await start()).open(), 1, VALID);
    const ended = closed(stream);
    // Writes that do not wait for each other are sent as one frame.
    for (let i = 0; i < 20_000 && !stream.closed; i++)
      await new Promise((resolve) => stream.write('x', resolve));
    stream.end();
    await expect(ended).resolves.toBe(constants.NGHTTP2_INTERNAL_ERROR);
  });

  it('passes a burst of streams to the routes in several turns of the event loop', async () => {
    const { open, versions } = await start();
    const session = open();
    await textOf(session.request(VALID));
    const responses = Promise.all(Array.from({ length: 200 }, () => textOf(session.request(VALID))));
    let most = 0;
    for (let before = versions.length; versions.length <= 200; before = versions.length) {
      await setImmediate();
      most = Math.max(most, versions.length - before);
    }
    await responses;
    expect(most).toBeLessThanOrEqual(HTTP2_ROUTED_STREAMS_PER_TURN_MAX);
  });

  it.each(['PUT', 'POST', 'DELETE'])(
    'answers a %s whose empty body has ended before its turn',
    async (method) => {
      const stream = (await start())
        .open()
        .request({ ...VALID, ...UPLOAD, ':method': method }, { endStream: false });
      expect(await once(stream.end(), 'response')).toContainEqual(
        expect.objectContaining({ ':status': 200 }),
      );
    },
  );

  it('passes on a large body of unknown length', async () => {
    const stream = (await start()).open().request({ ...VALID, ...UPLOAD });
    const body = 'x'.repeat(500_000);
    expect(await textOf(stream.end(body))).toBe(body);
  });
});
