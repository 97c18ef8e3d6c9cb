import { decodeUtf8, EMPTY_BYTES, Prng, utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../testing/virtual-clock.ts';
import { CoordinationRoutes } from './coordination-routes.ts';
import type { HttpAnswer, HttpExchange, HttpFailure, HttpRequest } from './http-exchange.ts';
import { RestCoordination } from './rest-coordination.ts';
import { RestTransport } from './rest-transport.ts';

const NAMED = { keyspace: 'default', name: 'a' };
const LOST: HttpFailure = { kind: 'failure', sent: true, reason: new Error('reset') };

function answer(status: number, json: object): HttpAnswer {
  return { kind: 'answer', status, header: () => undefined, body: utf8(JSON.stringify(json)) };
}

/** A gateway that ends each request after the given milliseconds. */
function gateway(...script: readonly (readonly [number, HttpAnswer | HttpFailure])[]) {
  const clock = new VirtualClock();
  const requests: HttpRequest[] = [];
  const send: HttpExchange['send'] = (request, done) => {
    const [afterMs, outcome] = script[requests.push(request) - 1];
    return clock.schedule(afterMs, () => done(outcome));
  };
  const random = new Prng(1);
  const http = { send } as HttpExchange;
  const transport = new RestTransport({ http, clock, random, observer: {}, token: '', deadlineMs: 5000 });
  const routes = new CoordinationRoutes(transport.routes, random);
  return { clock, requests, coordination: new RestCoordination(routes) };
}

it('continues an acquisition with an id for the rest of its wait, and counts its validity from the call', async () => {
  const { clock, requests, coordination } = gateway(
    [20_000, LOST],
    [1000, answer(200, { token: 7, valid_for_ms: 10_000 })],
  );
  const { validForMs = 0 } = await clock.settle(
    coordination.acquire({ ...NAMED, requestId: 'r', waitMs: 60_000 }),
    100_000,
  );
  const { wait_ms: waitMs } = JSON.parse(decodeUtf8(requests[1].body ?? EMPTY_BYTES) ?? '') as {
    wait_ms: number;
  };
  expect(waitMs).toBeLessThanOrEqual(40_000);
  expect(validForMs).toBe(60_000 - waitMs + 10_000);
  expect(requests.map(({ pool }) => pool)).toEqual(['polls', 'polls']);
});

it('repeats an enqueue under one idempotency key, and with a revision from before its first attempt', async () => {
  const enqueued = answer(200, { revision: 9_192_000, messages: [{ id: '1-0', is_duplicate: false }] });
  const { clock, requests, coordination } = gateway([1, LOST], [1, enqueued], [1, LOST], [1, enqueued]);
  expect(await clock.settle(coordination.enqueue(NAMED, [{ body: '1' }]))).toEqual([
    { id: '1-0', isDuplicate: false },
  ]);
  const [first, second] = requests.map(({ headers }) => headers['idempotency-key']);
  expect([first, second]).toEqual([expect.any(String), first]);
  await clock.settle(coordination.enqueue(NAMED, [{ body: '2' }]));
  expect(requests.map(({ headers }) => headers['holdfast-repeated-since'])).toEqual([
    undefined,
    '0',
    undefined,
    '1000000',
  ]);
});

it('repeats neither an acquisition without an id that may have arrived, nor one of a busy lock', async () => {
  const busy = answer(409, { code: 'HF_LOCK_BUSY', outcome: 'not_applied' });
  const { clock, requests, coordination } = gateway([1, LOST], [1, busy]);
  expect(await clock.failure(coordination.acquire(NAMED))).toMatchObject({ outcome: 'unknown' });
  expect(await clock.failure(coordination.acquire(NAMED))).toMatchObject({ code: 'HF_LOCK_BUSY' });
  expect(requests).toHaveLength(2);
});
