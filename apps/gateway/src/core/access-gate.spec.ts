import {
  Caller,
  toGrant,
  type Limits,
  RootKey,
  TokenAuthenticator,
  type TokenSource,
} from '@holdfast/access';
import type { Operation, OpResult, OpSink, WatchHandle } from '@holdfast/client';
import { createLogger } from '@holdfast/telemetry';
import { HoldfastError } from '@holdfast/wire';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import request from 'supertest';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { Admission } from './admission.ts';
import { managementOver } from '../../test/access-management.ts';
import { createApp, type KeyStore } from '../../test/create-app.ts';

const ROOT = 'root-key-of-this-test-0123456789abcdef';
const KEYS = '/v1/keyspaces/default/keys';

/** Records the operations that it receives, and returns no values. */
class EmptyStore implements KeyStore {
  readonly seen: Operation[] = [];
  /** The other methods that have been called, such as `cluster.status`. */
  readonly called: string[] = [];
  readonly cluster = this.#recordCalls('cluster');
  readonly coordination = this.#recordCalls('coordination');
  readonly indexes = this.#recordCalls('indexes');
  readonly keyspaceAdmin = this.#recordCalls('keyspaceAdmin');
  readonly keyspaces = this.#recordCalls('keyspaces');
  readonly statements = this.#recordCalls('statements');

  #recordCalls(path: string): object {
    return new Proxy(() => undefined, {
      get: (_target, name) => this.#recordCalls(`${path}.${String(name)}`),
      apply: () => {
        this.called.push(path);
        return Promise.reject(new HoldfastError('HF_KEYSPACE_NOT_FOUND'));
      },
    });
  }

  watch(): WatchHandle {
    throw new Error('no watch is expected');
  }

  inOrder(): this {
    return this;
  }

  cancel(): void {}

  submit(operation: Operation, sink: OpSink): undefined {
    this.seen.push(operation);
    setImmediate(() => sink.failed(new HoldfastError('HF_KEY_NOT_FOUND'), 0));
  }

  execute(operation: Operation): Promise<OpResult> {
    return new Promise((resolve, reject) => {
      this.submit(operation, { done: resolve, failed: reject });
    });
  }
}

const member = (tenant: string, ...grants: Parameters<typeof toGrant>[0][]): Caller =>
  new Caller({ id: tenant, tenant, grants: grants.map(toGrant), limits: {} });
const limited = (id: string, limits: Limits): Caller =>
  new Caller({
    id,
    tenant: 'limited',
    grants: [toGrant({ role: 'write', keyspace: '*', prefix: '' })],
    limits,
  });
const CALLERS: Readonly<Record<string, Caller>> = {
  'token-of-nobody': member('nobody'),
  'token-of-acme': member('acme', { role: 'write', keyspace: 'default', prefix: 'acme/' }),
  'token-of-slow': limited('slow', { requestsPerSecond: 2 }),
  'token-of-thin': limited('thin', { bytesPerSecond: 1000 }),
  'token-of-reader': member('reader', { role: 'read', keyspace: 'default', prefix: '' }),
};
/** Is slow for one token, and never responds for another. */
const source: TokenSource = {
  find: (token) => {
    if (token === 'token-of-trouble') return Promise.reject(new HoldfastError('HF_UNAVAILABLE'));
    return token.endsWith('-later')
      ? Promise.resolve(CALLERS[token.slice(0, -'-later'.length)])
      : CALLERS[token];
  },
};

const log = createLogger({ app: 'gateway', level: 'silent' });
/** Changed by the tests only, so that limits are exact. */
let nowMs = 0;
const clock = {
  wallMs: () => 1_900_000_000_000 + nowMs,
  monotonicMs: () => nowMs,
  schedule: () => () => undefined,
  defer: () => undefined,
};
const store = new EmptyStore();
const rootKey = new RootKey(ROOT);
const management = managementOver(store, clock, rootKey);
const { accounts } = management;
let app: NestFastifyApplication;
let http: ReturnType<typeof request>;
const routes: { method: string; url: string }[] = [];

beforeAll(async () => {
  app = await createApp(store, { log, authenticator: new TokenAuthenticator([rootKey, source]), management });
  app
    .getHttpAdapter()
    .getInstance()
    .addHook('onRoute', ({ method, url }: { method: string | string[]; url: string }) => {
      for (const one of [method].flat()) routes.push({ method: one, url });
    });
  await app.listen(0, '127.0.0.1');
  http = request(await app.getUrl());
});
afterAll(() => app.close());
beforeEach(() => {
  store.seen.length = 0;
  store.called.length = 0;
});

describe('without a valid token', () => {
  it.each([
    ['no header', undefined],
    ['another scheme', `Basic ${ROOT}`],
    ['no token', 'Bearer '],
    ['a token that differs at its end', `Bearer ${ROOT}x`],
    ['a token that nobody has', 'Bearer hf_0000000000000000_0000000000000000000000000000000000000000000'],
    ['two tokens', `Bearer ${ROOT} ${ROOT}`],
    ['a token beyond any size', `Bearer ${'x'.repeat(9000)}`],
    ['a token that is found wrong later', 'Bearer token-of-no-one-later'],
  ])('nothing happens: %s', async (_what, authorization) => {
    const answer = await http.get(`${KEYS}/k`).set(authorization === undefined ? {} : { authorization });
    expect(answer.status).toBe(401);
    expect(answer.headers['www-authenticate']).toBe('Bearer');
    expect(answer.body).toMatchObject({
      code: 'HF_UNAUTHENTICATED',
      outcome: 'not_applied',
      // The same in all cases: the response does not show which check failed.
      detail: 'the request needs a valid token: Authorization: Bearer <token>',
    });
    expect(store.seen).toEqual([]);
  });

  it('checks each request of a connection again', () => {
    const authenticator = new TokenAuthenticator([rootKey, source]);
    const connection = {};
    const root = authenticator.authenticate(`Bearer ${ROOT}`, connection);
    expect(authenticator.authenticate(`Bearer ${ROOT}`, connection)).toBe(root);
    expect(() => authenticator.authenticate(`Bearer ${ROOT}x`, connection)).toThrow(HoldfastError);
    expect(() => authenticator.authenticate(`Bearer ${ROOT}x`, connection)).toThrow(HoldfastError);
    expect(() => authenticator.authenticate(undefined, connection)).toThrow(HoldfastError);
    expect(authenticator.authenticate('Bearer token-of-acme', connection)).toBe(CALLERS['token-of-acme']);
    let revoked = false;
    const key = new TokenAuthenticator([{ find: () => (revoked ? undefined : CALLERS['token-of-acme']) }]);
    expect(key.authenticate('Bearer k', connection)).toBe(CALLERS['token-of-acme']);
    revoked = true;
    expect(() => key.authenticate('Bearer k', connection)).toThrow(HoldfastError);
  });

  it('requests of operators are served', async () => {
    expect((await http.get('/healthz')).status).toBe(200);
    expect((await http.get('/metrics')).status).toBe(200);
    expect((await http.get('/readyz')).status).toBe(503);
  });

  it('every route of the API requires a token, and a right', async () => {
    // Routes that every caller may use, and that show only its own data.
    const own =
      /^(GET|HEAD) \/v1\/(usage|operations\/\*|keyspaces)$|^(GET|HEAD|POST) \/v1\/dynamodb-credentials$/;
    const closed = routes.filter(
      ({ method, url }) => url.startsWith('/v1/') && !own.test(`${method} ${url}`),
    );
    expect(closed.length).toBeGreaterThan(3);
    for (const { method, url } of closed) {
      const path = url.replaceAll(/:[A-Za-z]+/g, 'default').replace('*', 'k');
      const send = (headers: Record<string, string>) =>
        app.inject({
          method: method as 'GET',
          url: path,
          headers: { 'content-type': 'application/json', ...headers },
          payload: method === 'GET' ? undefined : '{}',
        });
      expect({ method, url, status: (await send({})).statusCode }).toEqual({ method, url, status: 401 });
      const refused = await send({ authorization: 'Bearer token-of-nobody' });
      expect([method, url, refused.statusCode]).toSatisfy(() =>
        [400, 403, 404, 405, 415].includes(refused.statusCode),
      );
      expect({ method, url, reached: [...store.seen, ...store.called] }).toEqual({
        method,
        url,
        reached: [],
      });
    }
  });
});

describe('with a token', () => {
  const as = (token: string) => ({ authorization: `Bearer ${token}` });

  it('a shed request has no effect, while probes and renewals bypass the queue', async () => {
    using admit = vi
      .spyOn(app.get(Admission).requests, 'admit')
      .mockImplementation((queued) => queued.shed());
    const shed = await http.post('/v1/query').set(as(ROOT)).send({ query: 'DELETE FROM default WHERE TRUE' });
    expect(shed.body).toMatchObject({ status: 429, code: 'HF_OVERLOADED', outcome: 'not_applied' });
    expect(shed.headers['retry-after']).toBe('1');
    expect([...store.seen, ...store.called]).toEqual([]);
    await http.get('/healthz').expect(200);
    await http.post('/v1/leases/1:renew').set(as(ROOT)).send({});
    expect(store.called).toHaveLength(1);
    expect(admit).toHaveBeenCalledOnce();
  });

  it('the root key does everything; the scheme is not case-sensitive', async () => {
    expect((await http.get(`${KEYS}/k`).set('authorization', `bearer ${ROOT}`)).body).toMatchObject({
      code: 'HF_KEY_NOT_FOUND',
    });
    expect(store.seen).toHaveLength(1);
  });

  it.each([
    ['nobody', 'get', 'k', 404, 'HF_KEYSPACE_NOT_FOUND'],
    ['nobody', 'put', 'k', 404, 'HF_KEYSPACE_NOT_FOUND'],
    ['acme', 'get', 'beta/1', 404, 'HF_KEY_NOT_FOUND'],
    ['acme', 'put', 'beta/1', 403, 'HF_FORBIDDEN'],
    ['acme', 'delete', 'beta/1', 403, 'HF_FORBIDDEN'],
    ['reader', 'put', 'k', 403, 'HF_FORBIDDEN'],
  ] as const)('%s may not %s %s', async (who, method, key, status, code) => {
    for (const token of [`token-of-${who}`, `token-of-${who}-later`]) {
      const answer = await http[method](`${KEYS}/${encodeURIComponent(key)}`).set(as(token));
      expect(answer.body).toMatchObject({ status, code, outcome: 'not_applied' });
    }
    expect(store.seen).toEqual([]);
  });

  it.each([
    ['acme', 'get', 'acme/1'],
    ['acme', 'put', 'acme/1'],
    ['acme', 'delete', 'acme/1'],
    ['reader', 'get', 'beta/1'],
  ] as const)('%s may %s %s', async (who, method, key) => {
    await http[method](`${KEYS}/${encodeURIComponent(key)}`).set(as(`token-of-${who}`));
    expect(store.seen).toHaveLength(1);
  });

  it('an error of the lookup is reported as such', async () => {
    const answer = await http.get(`${KEYS}/k`).set(as('token-of-trouble'));
    expect(answer.body).toMatchObject({ status: 503, code: 'HF_UNAVAILABLE', retryable: true });
  });
});

describe('limits', () => {
  const as = (token: string) => ({ authorization: `Bearer ${token}` });

  it('reject a request before it has an effect, with a time to retry', async () => {
    const statuses: number[] = [];
    for (let i = 0; i < 3; i++) {
      const answer = await http.put(`${KEYS}/k`).set(as('token-of-slow')).send('x');
      statuses.push(answer.status);
      expect(answer.headers['ratelimit-policy']).toBe('"requests";q=2;w=1');
      expect(answer.headers['ratelimit']).toBe(`"requests";r=${[1, 0, 0][i]};t=1`);
      if (i < 2) continue;
      expect(answer.body).toMatchObject({
        code: 'HF_QUOTA_EXCEEDED',
        retryable: true,
        outcome: 'not_applied',
      });
      expect(answer.headers['retry-after']).toBe('1');
    }
    // The store has no keys, so 404 means that the request was admitted.
    expect(statuses).toEqual([404, 404, 429]);
    expect(store.seen).toHaveLength(2);
    nowMs += 500;
    expect((await http.get(`${KEYS}/k`).set(as('token-of-slow'))).status).toBe(404);
  });

  it('count the bytes of bodies', async () => {
    const big = Buffer.alloc(3000);
    expect((await http.put(`${KEYS}/k`).set(as('token-of-thin')).send(big)).status).toBe(404);
    const refused = await http.get(`${KEYS}/k`).set(as('token-of-thin'));
    expect(refused.status).toBe(429);
    expect(Number(refused.headers['retry-after'])).toBeGreaterThanOrEqual(2);
    nowMs += 4000;
    expect((await http.get(`${KEYS}/k`).set(as('token-of-thin'))).status).toBe(404);
  });

  it('do not apply to a token without limits', async () => {
    const answer = await http.get(`${KEYS}/k`).set(as('token-of-reader'));
    expect(answer.headers).not.toHaveProperty('ratelimit');
  });

  it('are separate from usage, which counts every response', () => {
    const counts = accounts.getUsage('limited').counts();
    expect(counts).toMatchObject({ requests: 7, puts: 3, gets: 2 });
    // Rejected bodies were not read.
    expect(counts.bytes_in).toBe(3002);
    expect(counts.bytes_out).toBeGreaterThan(0);
  });
});
