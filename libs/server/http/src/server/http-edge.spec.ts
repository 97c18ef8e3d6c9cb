import { connect } from 'node:net';
import Fastify, { type FastifyInstance } from 'fastify';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { headerName } from './header-name.ts';
import { addEdgeHook, httpEdgeOptions } from './http-edge.ts';
import { LINGER_BYTES_MAX } from './lingering-close.ts';

const BODY_BYTES_MAX = 1024;
/** More than every buffer between two sockets of one machine holds. */
const LARGE = Buffer.alloc(16 * 1024 * 1024);

let app: FastifyInstance;
let port: number;
let served: string[];

async function listen(requestTimeout = 0): Promise<void> {
  const options = httpEdgeOptions();
  app = Fastify({
    ...options,
    bodyLimit: BODY_BYTES_MAX,
    ...(requestTimeout > 0 && {
      requestTimeout,
      http: { ...options.http, headersTimeout: requestTimeout, connectionsCheckingInterval: 10 },
    }),
  });
  addEdgeHook(app);
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, body, done) => done(null, body));
  app.put('/values', async () => 'written');
  app.put('/large', { bodyLimit: LARGE.length }, async () => 'written');
  app.put(
    '/refused',
    {
      onRequest: (_request, reply) => {
        void reply.code(401).header('www-authenticate', 'Bearer').send('who are you?');
      },
    },
    async () => 'never',
  );
  app.addHook('onResponse', (request, _reply, done) => {
    served.push(request.url);
    done();
  });
  port = Number(new URL(await app.listen({ port: 0, host: '127.0.0.1' })).port);
}

beforeEach(() => {
  served = [];
});
afterEach(() => app.close());

/**
 * What a client gets that looks at the answer only when it has sent everything, as many proxies do. Resolves when the
 * connection has ended.
 */
function exchange(...parts: readonly (string | Uint8Array)[]): Promise<string> {
  return new Promise((resolve) => {
    const chunks: Uint8Array[] = [];
    const socket = connect(port, '127.0.0.1').pause();
    socket.on('data', (chunk: Uint8Array) => chunks.push(chunk));
    socket.on('error', (error) => chunks.push(Buffer.from(`(${error.message})`)));
    socket.on('close', () => resolve(Buffer.concat(chunks).toString()));
    for (const part of parts) socket.write(part);
    socket.write('', () => socket.resume());
  });
}

const put = (path: string, length: number | string, version = '1.1'): string =>
  `PUT ${path} HTTP/${version}\r\nHost: x\r\nContent-Length: ${length}\r\n\r\n`;

describe('an answer that comes before the end of its request', () => {
  it.each([
    ['too large', '/values', 413],
    ['without a token', '/refused', 401],
    ['to no path', '/nothing', 413],
  ])('arrives: %s', async (_what, path, status) => {
    await listen();
    for (const version of ['1.1', '1.0']) {
      const answer = await exchange(put(path, LARGE.length, version), LARGE);
      expect(answer).toMatch(new RegExp(`^HTTP/1.1 ${status} `));
      expect(answer).toContain('Connection: close');
    }
  });

  it('arrives when the length is not known', async () => {
    await listen();
    const head = 'PUT /values HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n';
    const chunk = [`${LARGE.length.toString(16)}\r\n`, LARGE, '\r\n0\r\n\r\n'];
    expect(await exchange(head, ...chunk)).toMatch(/^HTTP\/1.1 413 /);
  });

  it('is the last one, and nothing behind it is taken for a request', async () => {
    await listen();
    await exchange(put('/refused', LARGE.length), LARGE, put('/values', 0));
    expect(served).toEqual(['/refused']);
  });

  it('leaves the connection open behind a short rest', async () => {
    await listen();
    const close = 'PUT /values HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n';
    const answers = await exchange(put('/refused', 1000), Buffer.alloc(1000), close);
    expect(answers.match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 401', 'HTTP/1.1 200']);
  });

  it('is not waited for without end', async () => {
    await listen();
    const parts = Array.from({ length: LINGER_BYTES_MAX / LARGE.length + 2 }, () => LARGE);
    // The rest is cut off; whether the answer survives that is up to the client's system.
    expect(await exchange(put('/refused', parts.length * LARGE.length), ...parts)).toContain('(');
  });

  it('arrives behind endless header fields', async () => {
    await listen();
    const answer = await exchange(`PUT /values HTTP/1.1\r\nHost: x\r\nX: `, Buffer.alloc(4_000_000, 'y'));
    expect(answer).toContain('HTTP/1.1 431 ');
    expect(answer).toContain('"code":"HF_HEADERS_TOO_LARGE"');
  });
});

describe('a request that arrives too slowly', () => {
  it.each([
    ['its body', put('/values', 10)],
    ['its header fields', 'PUT /values HTTP/1.1\r\nHost: x\r\nX-Slow:'],
  ])('is a 408: %s', async (_what, bytes) => {
    await listen(50);
    const answer = await exchange(bytes);
    expect(answer).toMatch(/^HTTP\/1.1 408 /);
    expect(answer).toContain('"code":"HF_REQUEST_TIMEOUT"');
  });

  it('has one answer: the early one', async () => {
    await listen(50);
    expect((await exchange(put('/refused', 10))).match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 401']);
  });
});

describe('Host', () => {
  it.each([
    ['two', 'HTTP/1.1\r\nHost: a\r\nhost: a'],
    ['none', 'HTTP/1.1'],
    ['one that is no host', 'HTTP/1.1\r\nHost: a b'],
    ['one with a path', 'HTTP/1.1\r\nHost: a/b'],
  ])('is refused: %s', async (_what, head) => {
    await listen();
    const answer = await exchange(`PUT /values ${head}\r\nConnection: close\r\n\r\n`);
    expect(answer).toMatch(/^HTTP\/1.1 400 /);
    expect(answer).toContain('a request has one Host field');
  });

  it.each(['HTTP/1.1\r\nHost: a.example:7700', 'HTTP/1.1\r\nHost: [::1]:1', 'HTTP/1.1\r\nHost:', 'HTTP/1.0'])(
    'is taken: %s',
    async (head) => {
      await listen();
      expect(await exchange(`PUT /values ${head}\r\nConnection: close\r\n\r\n`)).toContain(' 200 ');
    },
  );
});

it('spells names of header fields as documents do', async () => {
  expect(['etag', 'holdfast-revision', 'www-authenticate', 'x-request-id'].map(headerName)).toEqual([
    'ETag',
    'Holdfast-Revision',
    'WWW-Authenticate',
    'X-Request-Id',
  ]);
  await listen();
  const answer = await exchange(put('/refused', 0).replace('\r\n\r\n', '\r\nConnection: close\r\n\r\n'));
  expect(answer).toContain('\r\nWWW-Authenticate: Bearer\r\n');
  expect(answer).toContain('\r\nCache-Control: no-store\r\n');
});
