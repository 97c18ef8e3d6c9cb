import { Agent } from 'node:http';
import { RootKey, TokenAuthenticator } from '@holdfast/access';
import { HoldfastError } from '@holdfast/wire';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import request from 'supertest';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { allowOrigins } from './cors.ts';
import { settingsSchema } from '../settings.ts';
import type { StoreClient } from '../core/store-client.ts';
import { createApp, type KeyStore } from '../../test/create-app.ts';

const ROOT = 'root-key-of-this-test-0123456789abcdef';
const KEY = '/v1/keyspaces/default/keys/k';
const ORIGIN = 'https://app.example';

const client: KeyStore & ReturnType<StoreClient['inOrder']> = {
  inOrder: () => client,
  cancel: () => undefined,
  watch: () => {
    throw new Error('no watch is expected');
  },
  submit: (_operation, sink) =>
    void setImmediate(() => sink.failed(new HoldfastError('HF_KEY_NOT_FOUND'), 0)),
  execute: () => Promise.reject(new HoldfastError('HF_KEY_NOT_FOUND')),
};

let app: NestFastifyApplication;
let http: ReturnType<typeof request>;
beforeAll(async () => {
  app = await createApp(client, { authenticator: new TokenAuthenticator([new RootKey(ROOT)]) });
  allowOrigins(app, [ORIGIN, 'http://localhost:5173']);
  await app.listen(0, '127.0.0.1');
  http = request(await app.getUrl());
});
afterAll(() => app.close());

it('answers a preflight without a token', async () => {
  const { status, headers } = await http.options(KEY).set({
    origin: ORIGIN,
    'access-control-request-method': 'PUT',
    'access-control-request-headers': 'authorization,if-match',
  });
  expect(status).toBe(204);
  expect(headers).toMatchObject({
    'access-control-allow-origin': ORIGIN,
    'access-control-allow-headers': 'authorization,if-match',
    'access-control-max-age': '7200',
  });
  expect(headers['access-control-allow-methods']).toContain('PUT');
});

it('lets scripts of allowed origins read responses, refusals among them', async () => {
  for (const token of [ROOT, 'wrong']) {
    const { headers } = await http.get(KEY).set({ origin: ORIGIN, authorization: `Bearer ${token}` });
    expect(headers).toMatchObject({ 'access-control-allow-origin': ORIGIN, vary: 'Origin' });
    const exposed = headers['access-control-expose-headers'].split(', ');
    expect(exposed).toEqual(
      expect.arrayContaining(['ETag', 'Holdfast-Revision', 'Retry-After', 'X-Request-Id']),
    );
  }
});

it('tells caches that responses vary by origin, also on the fast path', async () => {
  // The first request of a connection goes to the framework, and the second one does not.
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const get = () =>
    http
      .get(KEY)
      .agent(agent)
      .set({ authorization: `Bearer ${ROOT}` });
  const responses = [await get(), await get()];
  agent.destroy();
  expect(responses.map(({ headers }) => headers['vary'])).toEqual(['Origin', 'Origin']);
  expect(new Set(responses.map(({ headers }) => headers['x-request-id'].slice(0, 8))).size).toBe(2);
});

it('allows nothing to others', async () => {
  const { headers } = await http
    .get(KEY)
    .set({ origin: 'https://evil.example', authorization: `Bearer ${ROOT}` });
  expect(headers).not.toHaveProperty('access-control-allow-origin');
});

it.each([
  ['https://app.example,http://localhost:5173', true],
  ['*', true],
  ['capacitor://localhost', true],
  ['http://[::1]:8080', true],
  ['https://app.example/', false],
  ['https://App.example', false],
  ['https://app.example:443', false],
  ['app.example', false],
])('takes the origins %s: %s', (corsOrigins, valid) => {
  expect(settingsSchema.safeParse({ corsOrigins }).success).toBe(valid);
});
