import { type Access, Accounts, addTokenGate, Caller, type Limits } from '@holdfast/access';
import { HoldfastError } from '@holdfast/wire';
import Fastify from 'fastify';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ADMIN_OPEN_REQUESTS_MAX, CallerLimits } from './caller-limits.ts';

/** Starts a server at which every request has the same token. */
async function start(limits: Limits) {
  const token = { isRevoked: false };
  const authenticator = {
    authenticate(): Caller {
      if (token.isRevoked) throw new HoldfastError('HF_UNAUTHENTICATED');
      return new Caller({ id: 'ada', tenant: 'acme', grants: [], limits });
    },
  };
  const clock = { wallMs: () => 0, monotonicMs: () => 0 };
  const access = { authenticator, management: { accounts: new Accounts(clock), clock } } as unknown as Access;
  const app = Fastify({ forceCloseConnections: true });
  addTokenGate(app, { authenticator, admit: new CallerLimits(access).admit });
  const options = { config: { right: { scope: 'token' } } } as const;
  app.get('/', options, async () => 'done');
  app.get('/stream', options, (_request, reply) => void reply.hijack().raw.write('first'));
  onTestFinished(() => app.close());
  return { url: await app.listen({ port: 0, host: '127.0.0.1' }), token };
}

it('rejects requests beyond the rate limit of the token', async () => {
  const { url } = await start({ requestsPerSecond: 2 });
  const statuses: number[] = [];
  for (let i = 0; i < 3; i++) statuses.push((await fetch(url)).status);
  expect(statuses).toEqual([200, 200, 429]);
});

it('lets one token have half of the requests in progress', async () => {
  const { url } = await start({});
  const streams = await Promise.all(
    Array.from({ length: ADMIN_OPEN_REQUESTS_MAX / 2 }, () => fetch(`${url}/stream`)),
  );
  expect((await fetch(url)).status).toBe(429);
  await streams[0].body?.cancel();
  await expect.poll(async () => (await fetch(url)).status).toBe(200);
  expect(streams.every(({ ok }) => ok)).toBe(true);
});

it('ends a stream when its token is revoked', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const { url, token } = await start({});
  const response = await fetch(`${url}/stream`);
  token.isRevoked = true;
  vi.advanceTimersByTime(1000);
  await expect(response.text()).rejects.toThrow('terminated');
});
