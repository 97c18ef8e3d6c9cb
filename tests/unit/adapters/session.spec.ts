import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import fastifyCookie from '@fastify/cookie';
import fastifySession from '@fastify/session';
import { HoldfastSessionStore as FastifyStore } from '@holdfast/adapters/fastify-session';
import { HoldfastSessionStore } from '@holdfast/adapters/session';
import { startTestCluster, type TestCluster } from '@holdfast/testing';
import session from 'express-session';
import fastify from 'fastify';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

declare module 'express-session' {
  interface SessionData {
    visits?: number;
  }
}
declare module 'fastify' {
  interface Session {
    visits?: number;
  }
}

const SECRET = 'a secret with at least 32 characters';
const HOUR_MS = 60 * 60 * 1000;

let cluster: TestCluster;
let store: HoldfastSessionStore;
beforeAll(async () => {
  cluster = await startTestCluster();
  store = new HoldfastSessionStore(undefined, { client: cluster.connect() });
});
afterAll(() => cluster.close());

/** An application that counts the visits of each session, and its address. */
async function withExpress(): Promise<readonly [string, () => void]> {
  const cookie = { maxAge: HOUR_MS };
  const sessions = session({ secret: SECRET, store, cookie, resave: false, saveUninitialized: false });
  const server: Server = createServer((request, response) => {
    const done = (): void => {
      const { session: own } = request as unknown as { readonly session: session.SessionData };
      own.visits = (own.visits ?? 0) + 1;
      response.end(String(own.visits));
    };
    sessions(request as never, response as never, done);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return [`http://127.0.0.1:${(server.address() as AddressInfo).port}`, () => server.close()];
}

async function withFastify(): Promise<readonly [string, () => void]> {
  const app = fastify();
  await app.register(fastifyCookie);
  const own = new FastifyStore(undefined, { client: cluster.connect() });
  await app.register(fastifySession, {
    secret: SECRET,
    store: own,
    cookie: { secure: false, maxAge: HOUR_MS },
  });
  app.get('/', (request) => {
    request.session.visits = (request.session.visits ?? 0) + 1;
    return String(request.session.visits);
  });
  return [await app.listen({ port: 0, host: '127.0.0.1' }), () => void app.close()];
}

describe.each([
  ['express-session', withExpress],
  ['@fastify/session', withFastify],
])('sessions of %s', (_, start) => {
  it('are found again, and end with their cookie', async () => {
    const [url, close] = await start();
    const first = await fetch(url);
    const cookie = (first.headers.get('set-cookie') ?? '').replace(/;.*/s, '');
    const visit = async (): Promise<string> => (await fetch(url, { headers: { cookie } })).text();
    expect([await first.text(), await visit(), await visit()]).toEqual(['1', '2', '3']);
    await cluster.advance('61m');
    expect(await visit()).toBe('1');
    close();
  });
});

it('keeps what another request has changed while it prolongs a session', async () => {
  const cookie = { originalMaxAge: HOUR_MS, expires: new Date(Date.now() + HOUR_MS) };
  const call = (run: (done: (error?: unknown) => void) => void): Promise<void> =>
    new Promise((resolve, reject) => run((error) => (error ? reject(error as Error) : resolve())));
  await call((done) => store.set('id', { cookie, visits: 1 }, done));
  await Promise.all([
    call((done) => store.touch('id', { cookie, visits: 1 }, done)),
    call((done) => store.set('id', { cookie, visits: 2 }, done)),
  ]);
  const found = await new Promise((resolve) => store.get('id', (_error, value) => resolve(value)));
  expect(found).toMatchObject({ visits: 2 });
});

it('keeps the lifetime that another request has saved while it prolongs a session', async () => {
  const cookieOf = (ms: number): session.Cookie => ({
    originalMaxAge: ms,
    expires: new Date(Date.now() + ms),
  });
  const stored = (): Promise<unknown> =>
    new Promise((resolve) => store.get('long', (_error, value) => resolve(value)));
  const touch = (visits: number, ms: number): Promise<void> =>
    new Promise((resolve) => store.touch('long', { cookie: cookieOf(ms), visits }, resolve));
  await new Promise((resolve) => store.set('long', { cookie: cookieOf(9 * HOUR_MS), visits: 2 }, resolve));
  await touch(1, HOUR_MS);
  expect(await stored()).toMatchObject({ cookie: { originalMaxAge: 9 * HOUR_MS } });
  await touch(2, 10 * HOUR_MS);
  expect(await stored()).toMatchObject({ cookie: { originalMaxAge: 10 * HOUR_MS } });
});

it('keeps a session without an expiry for ever with a ttlMs of 0, and rejects a negative one', async () => {
  const client = cluster.connect();
  const lasting = new HoldfastSessionStore(undefined, { client, ttlMs: 0 });
  await new Promise((resolve) => lasting.set('lasting', { cookie: { originalMaxAge: null } }, resolve));
  const item = await client.keyspace('default').get('sessions/lasting');
  expect([item?.value, item?.expiresAtMs]).toEqual([{ cookie: { originalMaxAge: null } }, undefined]);
  expect(() => new HoldfastSessionStore(undefined, { client, ttlMs: -1 })).toThrow(TypeError);
});

it.each(['destroy', 'regenerate'] as const)(
  'lets no slow request of Fastify bring a session back after %s',
  async (method) => {
    const app = fastify();
    await app.register(fastifyCookie);
    const own = new FastifyStore(undefined, { client: cluster.connect() });
    await app.register(fastifySession, { secret: SECRET, store: own, cookie: { secure: false } });
    app.get('/', (request) => String((request.session.visits = (request.session.visits ?? 0) + 1)));
    app.get('/end', (request) => request.session[method]().then(() => ''));
    app.get('/slow', async ({ headers }) => (await app.inject({ url: '/end', headers })).body);
    const [{ name, value }] = (await app.inject('/')).cookies;
    const visit = (url: string) => app.inject({ url, cookies: { [name]: value } });
    expect((await visit('/')).body).toBe('2');
    expect((await visit('/slow')).statusCode).toBe(200);
    expect((await visit('/')).body).toBe('1');
    await app.close();
  },
);
