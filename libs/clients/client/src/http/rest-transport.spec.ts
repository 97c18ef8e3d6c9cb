import { decodeUtf8, Prng, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import type { DataOperation } from '@holdfast/transport';
import { Consistency, type HoldfastError, OpKind, WRITE_WINDOW_STEP } from '@holdfast/wire';
import { beforeEach, describe, expect, it } from 'vitest';
import { get, put } from '../../testing/ops.ts';
import { VirtualClock } from '../../testing/virtual-clock.ts';
import type { BatchError } from '../api/batch-error.ts';
import { Client, type ClientParts } from '../api/client.ts';
import { GatewayClient } from '../api/gateway-client.ts';
import { READY_PROBE_MS, REST_BATCH_BYTES_MAX, STREAMS_MAX } from '../base/limits.ts';
import { CoordinationRoutes } from './coordination-routes.ts';
import type {
  HttpAnswer,
  HttpExchange,
  HttpFailure,
  HttpRequest,
  HttpSending,
  HttpStream,
} from './http-exchange.ts';
import { FlowControl } from '../base/flow/flow-control.ts';
import { PipeliningExchange } from './pipelining-exchange.ts';
import { RestCoordination } from './rest-coordination.ts';
import { RestStatements } from './rest-statements.ts';
import { RestTransport } from './rest-transport.ts';

type Outcome = HttpAnswer | HttpFailure;

const answer = (status: number, headers: Record<string, string>, body: string): HttpAnswer => ({
  kind: 'answer',
  status,
  header: (name) => headers[name],
  body: utf8(body),
});
const written = (revision: number): HttpAnswer =>
  answer(200, { 'holdfast-revision': String(revision) }, '{}');
const problem = (code: string, outcome: string, more: object = {}, headers = {}): HttpAnswer =>
  answer(503, headers, JSON.stringify({ code, outcome, ...more }));
const failure = (sent: boolean): HttpFailure => ({ kind: 'failure', sent, reason: new Error('ECONNRESET') });

/** Responds as the test has scripted; undefined = never. */
class FakeHttp implements HttpExchange {
  readonly seen: HttpRequest[] = [];
  readonly #clock: VirtualClock;
  answers: (Outcome | undefined)[] = [];
  cancelled = 0;
  closed = false;
  isConnecting = false;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  send(request: HttpRequest, done: (outcome: Outcome) => void): HttpSending {
    this.seen.push(request);
    const next = this.answers.length > 1 ? this.answers.shift() : this.answers[0];
    if (next !== undefined) this.#clock.schedule(1, () => done(next));
    return Object.assign(() => this.cancelled++, { isUnsent: () => this.isConnecting });
  }

  stream(request: HttpRequest): HttpStream {
    this.seen.push(request);
    return { pause: () => undefined, resume: () => undefined, cancel: () => this.cancelled++ };
  }

  close(): void {
    this.closed = true;
  }
}

let clock: VirtualClock;
let http: FakeHttp;
let client: Client;

beforeEach(() => {
  clock = new VirtualClock();
  http = new FakeHttp(clock);
  const random = new Prng(1);
  const transport = new RestTransport({
    http,
    clock,
    random,
    observer: {},
    token: 'secret',
    deadlineMs: 5000,
  });
  // Unlike a `GatewayClient`, it gives writes no idempotency keys, and has no flow control.
  const parts = {
    isProxy: true,
    transport,
    random,
    statements: new RestStatements(transport, random),
    coordination: new RestCoordination(new CoordinationRoutes(transport.routes, random)),
  };
  client = new Client(parts as unknown as ClientParts);
});

function openGateway(exchange: HttpExchange = http, flow?: FlowControl): void {
  client = new GatewayClient(
    {
      http: exchange,
      clock,
      random: new Prng(1),
      observer: {},
      token: '',
      deadlineMs: 5000,
    },
    undefined,
    flow,
  );
}

const failing = (promise: Promise<unknown>): Promise<HoldfastError> =>
  clock.failure(promise) as Promise<HoldfastError>;

it('keeps a deadline that is longer than any timer', async () => {
  http.answers = [undefined];
  const users = client.keyspace('users');
  let over = false;
  users.get('a', { deadlineMs: Number.POSITIVE_INFINITY }).catch(() => (over = true));
  await clock.run(59 * 60_000);
  expect(over).toBe(false);
  await clock.run(2 * 60_000);
  expect(over).toBe(true);
});

describe('responses of a gateway', () => {
  it('become results', async () => {
    http.answers = [
      answer(
        200,
        {
          'holdfast-revision': '12',
          'content-type': 'application/json',
          'holdfast-consistency': 'requested=eventual, served=eventual, staleness-ms=40',
        },
        '{"name":"Ada"}',
      ),
    ];
    const users = client.keyspace<{ name: string }>('users');
    const item = await clock.settle(users.get('42', { consistency: 'eventual' }));
    expect(item).toEqual({
      value: { name: 'Ada' },
      revision: 12,
      contentType: 'application/json',
      servedLevel: 'eventual',
      stalenessMs: 40,
    });
    http.answers = [written(13)];
    expect(await clock.settle(users.set('42', { name: 'Bob' }))).toEqual({
      revision: 13,
      replayed: false,
    });
    expect(http.seen.at(-1)!.headers).toMatchObject({ authorization: 'Bearer secret' });
  });

  it('report an absent key, and nothing that the response does not contain', async () => {
    http.answers = [
      answer(
        404,
        { 'holdfast-consistency': 'requested=strong, served=strong, staleness-ms=0' },
        '{"code":"HF_KEY_NOT_FOUND"}',
      ),
    ];
    expect(await clock.settle(client.keyspace('users').get('a'))).toBeUndefined();
    http.answers = [answer(200, { 'holdfast-revision': '1' }, 'x')];
    const result = await clock.settle(client.execute(get('a')));
    expect(result).toMatchObject({ servedLevel: Consistency.eventual, stalenessMs: 0xffff_ffff });
  });

  it('map a refused condition to a result, and problems to errors with their outcome', async () => {
    const users = client.keyspace('users');
    http.answers = [
      answer(
        412,
        {},
        JSON.stringify({ code: 'HF_PRECONDITION_FAILED', outcome: 'not_applied', revision: 9 }),
      ),
    ];
    expect(await clock.settle(users.compareAndSet('a', 1, { ifRevision: 8 }))).toEqual({
      swapped: false,
      revision: 9,
    });
    http.answers = [problem('HF_TIMEOUT', 'unknown', { detail: 'slow' })];
    const error = await failing(users.set('a', 1));
    expect(error).toMatchObject({ code: 'HF_TIMEOUT', outcome: 'unknown', detail: 'slow' });
    http.answers = [problem('HF_OF_TOMORROW', 'not_applied')];
    expect((await failing(users.set('a', 1))).outcome).toBe('not_applied');
    http.answers = [answer(502, {}, '<html>')];
    expect(await failing(client.execute({ ...put('a'), deadlineMs: 50 }))).toMatchObject({
      outcome: 'unknown',
    });
    http.answers = [answer(200, {}, 'welcome to this hotel')];
    expect(await failing(client.execute(put('a')))).toMatchObject({
      code: 'HF_PROTOCOL',
      outcome: 'unknown',
    });
    expect(await failing(client.execute(get('a')))).toMatchObject({
      code: 'HF_PROTOCOL',
      outcome: 'not_applied',
    });
  });
});

describe('retries', () => {
  it('send again what certainly did nothing, after the time that the gateway asks for', async () => {
    http.answers = [
      failure(false),
      problem('HF_OVERLOADED', 'not_applied', {}, { 'retry-after': '1' }),
      written(5),
    ];
    const startedMs = clock.monotonicMs();
    expect((await clock.settle(client.execute(put('a')))).revision).toBe(5);
    expect(http.seen).toHaveLength(3);
    expect(clock.monotonicMs() - startedMs).toBeGreaterThanOrEqual(1000);
    expect(Number(http.seen[2].headers['holdfast-deadline-ms'])).toBeLessThanOrEqual(4000);
  });

  it('never send a write again that may have been applied; a read they do', async () => {
    http.answers = [failure(true), written(5)];
    expect(await failing(client.execute(put('a')))).toMatchObject({
      code: 'HF_CONNECTION_LOST',
      outcome: 'unknown',
    });
    expect(http.seen).toHaveLength(1);
    http.answers = [failure(true), answer(200, { 'holdfast-revision': '1' }, 'x')];
    expect((await clock.settle(client.execute(get('a')))).found).toBe(true);
  });

  it.each([
    ['resets connections', failure(true)],
    ['refuses connections', failure(false)],
    ['is behind a proxy that cannot reach it', answer(502, {}, '')],
  ])(
    'of writes with an unknown outcome continue until their deadline while the gateway %s',
    async (_, away) => {
      const users = client.keyspace<number>('users');
      const count = scaled(100);
      http.answers = [...Array.from({ length: count }, () => failure(true)), away];
      const set = (i: number) => users.set('a', i, { idempotencyKey: `write-${i}`, deadlineMs: 20_000 });
      clock.schedule(15_000, () => (http.answers = [problem('HF_UNAVAILABLE', 'not_applied'), written(5)]));
      const results = await clock.settle(
        Promise.all(Array.from({ length: count }, (_, i) => set(i))),
        100_000,
      );
      expect(results.map(({ revision }) => revision)).toEqual(results.map(() => 5));
      http.answers = [failure(true), away];
      const startedMs = clock.monotonicMs();
      expect(await failing(set(count))).toMatchObject({ outcome: 'unknown' });
      expect(clock.monotonicMs() - startedMs).toBeGreaterThan(19_000);
    },
  );

  it('end with the budget', async () => {
    http.answers = [problem('HF_UNAVAILABLE', 'not_applied')];
    const calls = Array.from({ length: 400 }, () => client.execute({ ...put('a'), deadlineMs: 60_000 }));
    await clock.settle(Promise.allSettled(calls), 100_000);
    expect(http.seen.length).toBeLessThanOrEqual(400 + 256);
  });
});

describe('every call', () => {
  it('ends at its deadline, with an honest outcome', async () => {
    http.answers = [undefined];
    const startedMs = clock.monotonicMs();
    expect(await failing(client.execute({ ...put('a'), deadlineMs: 70 }))).toMatchObject({
      code: 'HF_TIMEOUT',
      outcome: 'unknown',
    });
    expect(clock.monotonicMs() - startedMs).toBe(70);
    expect(http.cancelled).toBe(1);
    http.answers = [failure(false)];
    const never = await failing(client.execute({ ...put('a'), deadlineMs: 5 }));
    expect(never).toMatchObject({ outcome: 'not_applied' });
    expect(client.pendingOps).toBe(0);
  });

  it('can be given up, and ends with the client', async () => {
    http.answers = [undefined];
    const controller = new AbortController();
    const aborted = failing(client.execute(put('a'), controller.signal));
    controller.abort();
    expect(await aborted).toMatchObject({ code: 'HF_CANCELLED', outcome: 'unknown' });
    const cut = failing(client.execute(get('a')));
    await client.close();
    expect(await cut).toMatchObject({ code: 'HF_CANCELLED', outcome: 'not_applied' });
    expect(http.closed).toBe(true);
    expect(await failing(client.execute(get('a')))).toMatchObject({ code: 'HF_CANCELLED' });
  });

  it('that has an idempotency key is sent again under it when its response is lost', async () => {
    http.answers = [failure(true), problem('HF_TIMEOUT', 'unknown'), written(9)];
    const users = client.keyspace<number>('users');
    const { revision } = await clock.settle(users.set('a', 1, { idempotencyKey: 'once' }));
    expect(revision).toBe(9);
    expect(http.seen.map(({ headers }) => headers['idempotency-key'])).toEqual(['once', 'once', 'once']);
    expect(http.seen.map(({ headers }) => headers['holdfast-repeated-since'])).toEqual([undefined, '0', '0']);
    http.answers = [failure(true), written(9)];
    expect(await failing(users.set('a', 1))).toMatchObject({ outcome: 'unknown' });
  });

  it('that may have been applied is never reported as not applied', async () => {
    const users = client.keyspace<number>('users');
    const named = { idempotencyKey: 'op-1', deadlineMs: 200 };
    http.answers = [failure(true), problem('HF_DISK_FULL', 'not_applied')];
    expect(await failing(users.set('a', 1, named))).toMatchObject({ outcome: 'unknown' });
    // The log's own verdict under the key holds for every try.
    http.answers = [failure(true), problem('HF_PRECONDITION_FAILED', 'not_applied', { revision: 3 })];
    const swap = await clock.settle(users.compareAndSet('a', 1, { ...named, ifAbsent: true }));
    expect(swap).toEqual({ swapped: false, revision: 3 });
  });

  it('with an idempotency key that no header can carry is refused', async () => {
    const users = client.keyspace('users');
    const odd = { idempotencyKey: 'two\nlines' };
    expect(await failing(users.set('a', 1, odd))).toMatchObject({ code: 'HF_IDEMPOTENCY_KEY_INVALID' });
    expect(http.seen).toHaveLength(0);
  });
});

describe('many operations in one call', () => {
  const results = (...each: readonly object[]): HttpAnswer =>
    answer(207, {}, JSON.stringify({ results: each }));
  const done = (revision: number): object => ({ status: 200, revision });
  const refused = (code: string, outcome: string): object => ({ status: 503, problem: { code, outcome } });
  const operationsOf = ({ body }: HttpRequest): readonly Record<string, unknown>[] =>
    (JSON.parse(decodeUtf8(body!)!) as { operations: Record<string, unknown>[] }).operations;
  const named = (keys: string, options = {}): Promise<unknown> => {
    const batch = client.batch();
    for (const key of keys) batch.set(client.keyspace('users'), key, 1, { idempotencyKey: key });
    return batch.send(options);
  };
  const keysSent = (): readonly string[] =>
    http.seen.map(
      (request) =>
        request.headers['idempotency-key'] ??
        operationsOf(request)
          .map((one) => one['idempotency_key'])
          .join(''),
    );

  it('are divided at the limits of a request', async () => {
    http.answers = [undefined];
    const users = client.keyspace<string>('users');
    await failing(users.getMany(Array.from({ length: 2002 }, (_, i) => `${i}`)));
    expect(http.seen.splice(0).map((request) => operationsOf(request).length)).toEqual([1000, 1000, 2]);
    await failing(
      users.setMany(Array.from({ length: 100 }, (_, i) => [`${i}`, 'v'.repeat(10_000)] as const)),
    );
    expect(http.seen.map(({ body }) => body!.length <= REST_BATCH_BYTES_MAX)).toEqual([true, true]);
    expect(http.cancelled).toBe(5);
  });

  it('share a request only with the same level, and never with other calls', async () => {
    http.answers = [undefined];
    const users = client.keyspace('users');
    const weak = { consistency: 'eventual', minRevision: 7 } as const;
    const batch = client.batch().get(users, 'a').get(users, 'b', weak).get(users, 'c').get(users, 'd', weak);
    await clock.settle(Promise.allSettled([batch.send(), users.get('e')]));
    expect(http.seen.map(({ target, headers }) => [target, headers['holdfast-min-revision']])).toEqual([
      ['/v1/keyspaces/users/keys/e', undefined],
      ['/v1/batch', undefined],
      ['/v1/batch?consistency=eventual', '7'],
    ]);
  });

  it('are repeated under their own keys, and only those that have failed', async () => {
    http.answers = [
      failure(true),
      results(refused('HF_TIMEOUT', 'unknown'), done(2), refused('HF_NO_QUORUM', 'not_applied')),
      results(refused('HF_NO_QUORUM', 'not_applied'), done(3)),
      written(1),
    ];
    expect(await clock.settle(named('abc'))).toMatchObject([
      { revision: 1 },
      { revision: 2 },
      { revision: 3 },
    ]);
    expect(keysSent()).toEqual(['abc', 'abc', 'ac', 'a']);
  });

  it('use one retry of the budget for one request', async () => {
    const keys = Array.from({ length: 1000 }, (_, i) => `${i}`);
    http.answers = [failure(true), results(...keys.map(() => ({ ...done(1), base64: 'MQ==' })))];
    expect(await clock.settle(client.keyspace('users').getMany(keys))).toMatchObject(
      keys.map(() => ({ value: 1 })),
    );
  });

  it('are sent one by one when their batch is rejected, but not when their token is', async () => {
    http.answers = [answer(413, {}, '<html>'), written(1)];
    await clock.settle(named('ab'));
    http.answers = [problem('HF_UNAUTHENTICATED', 'not_applied')];
    expect(await failing(named('cd'))).toMatchObject({ code: 'HF_UNAUTHENTICATED', outcome: 'not_applied' });
    expect(keysSent()).toEqual(['ab', 'a', 'b', 'cd']);
  });

  it.each([
    ['no response', undefined],
    ['too few results', results(done(1))],
    ['results without revisions', results({ status: 200 }, {})],
  ])('are unknown after %s', async (_, response) => {
    http.answers = [response];
    const error = (await failing(named('ab'))) as BatchError;
    expect(error.results).toMatchObject([{ outcome: 'unknown' }, { outcome: 'unknown' }]);
    expect(client.pendingOps).toBe(0);
  });

  it('leave the gateway less time than they have, and are not sent after an abort', async () => {
    http.answers = [results(done(1), done(2))];
    await clock.settle(named('ab', { deadlineMs: 1000 }));
    expect(http.seen[0].headers['holdfast-deadline-ms']).toBe('900');
    expect(await failing(named('cd', { signal: AbortSignal.abort() }))).toMatchObject({
      outcome: 'not_applied',
    });
    expect(http.seen).toHaveLength(1);
  });
});

describe('a lookup', () => {
  const told = (more: object): HttpAnswer =>
    answer(
      200,
      { 'holdfast-consistency': 'requested=strong, served=strong, staleness-ms=0, role=leader' },
      JSON.stringify({
        operation: 'increment',
        revision: 7,
        expires_at: '2027-01-15T08:00:00.000Z',
        ...more,
      }),
    );

  it('returns the outcome of a write, or that there is no record of it', async () => {
    http.answers = [told({ outcome: 'applied', status: 200, value: 5 })];
    const record = await clock.settle(client.operation('order/7 é'));
    expect(http.seen[0]).toMatchObject({ method: 'GET', target: '/v1/operations/order%2F7%20%C3%A9' });
    expect(record).toMatchObject({
      kind: OpKind.increment,
      refusal: undefined,
      revision: 7,
      counter: 5,
      expiresAtMs: Date.UTC(2027, 0, 15, 8),
    });
    http.answers = [told({ operation: 'put', outcome: 'not_applied', code: 'HF_PRECONDITION_FAILED' })];
    expect(await clock.settle(client.operation('k'))).toMatchObject({ refusal: 'HF_PRECONDITION_FAILED' });
    http.answers = [answer(404, {}, '{"code":"HF_NOT_FOUND","outcome":"not_applied"}')];
    expect(await clock.settle(client.operation('k'))).toBeUndefined();
  });

  it.each([{ operation: 'dance' }, { revision: 'x' }, { expires_at: 'soon' }, { code: 7 }])(
    'is not answered by %j',
    async (odd) => {
      http.answers = [told(odd)];
      expect(await failing(client.operation('k'))).toMatchObject({ code: 'HF_PROTOCOL' });
    },
  );
});

describe('a transaction', () => {
  const commit = (): Promise<unknown> =>
    client
      .keyspace<{ n: number }>('users')
      .atomic()
      .check('a', { exists: true })
      .get('a')
      .increment('c')
      .get('b')
      .commit();
  const told = (body: string): HttpAnswer => answer(200, { 'holdfast-revision': '9' }, body);

  it('gives what it read, byte for byte', async () => {
    http.answers = [
      told(
        '{"succeeded":true,"revision":9,"results":[{"found":true,"revision":4,' +
          '"expires_at":"2027-01-15T08:00:00.000Z","content_type":"application/json","value":{ "n": 1.0 ,"s":"]}\\""}},' +
          '{"revision":9,"value":3},{"found":false}]}',
      ),
    ];
    const request: DataOperation = {
      keyspace: 'users',
      key: utf8('a'),
      kind: OpKind.transaction,
      transaction: { checks: [], success: [{ kind: OpKind.get, key: utf8('a') }], failure: [] },
    };
    expect(await clock.settle(commit())).toMatchObject({
      committed: true,
      revision: 9,
      results: [
        { value: { n: 1, s: ']}"' }, revision: 4, expiresAtMs: Date.UTC(2027, 0, 15, 8) },
        { value: 3 },
        undefined,
      ],
    });
    http.answers = [
      told('{"succeeded":true,"revision":9,"results":[{"found":true,"revision":4,"value":{ "n": 1.0 }}]}'),
    ];
    const [read] = (await clock.settle(client.execute(request))).transaction().results;
    expect(read.value).toEqual(utf8('{ "n": 1.0 }'));
    http.answers = [
      told('{"succeeded":true,"revision":9,"results":[{"found":true,"revision":4,"base64":"+/8="}]}'),
    ];
    const [raw] = (await clock.settle(client.execute(request))).transaction().results;
    expect(raw.value).toEqual(Uint8Array.of(0xfb, 0xff));
    http.answers = [
      told('{"results":[{"text":"t","found":true,"revision":4}],"cost":2,"revision":9,"succeeded":true}'),
    ];
    const [other] = (await clock.settle(client.execute(request))).transaction().results;
    expect(other).toMatchObject({ revision: 4, value: utf8('t') });
  });

  it.each([
    'welcome to this hotel',
    '{"succeeded":true,"revision":9,"results":[]}',
    '{"succeeded":true,"revision":9,"results":[{"found":true},{"revision":9,"value":3},{"found":false}]}',
    '{"succeeded":true,"revision":9,"results":[{"found":false},{"revision":9},{"found":false}]}',
    '{"succeeded":true,"revision":9,"results":[{"found":true,"revision":4,"text":"a\\x"},{"revision":9,"value":3},{"found":false}]}',
    '{"succeeded":true,"revision":9,"results":[{"found":false},{"revision":9,"value":3},{"found":false}]',
  ])('is not answered by %s', async (body) => {
    http.answers = [told(body)];
    expect(await failing(commit())).toMatchObject({ code: 'HF_PROTOCOL', outcome: 'unknown' });
  });
});

it('does not take a response with damaged base64 for an empty value', async () => {
  http.answers = [answer(200, { 'holdfast-revision': '1', 'holdfast-context': '%' }, 'x')];
  expect(await failing(client.execute(get('a')))).toMatchObject({ code: 'HF_PROTOCOL' });
});

it('returns when a value expires', async () => {
  const headers = { 'holdfast-revision': '1', 'holdfast-expires-at': '2027-01-15T08:00:00.000Z' };
  http.answers = [answer(200, headers, '1')];
  const item = await clock.settle(client.keyspace('users').get('a'));
  expect(item?.expiresAtMs).toBe(Date.UTC(2027, 0, 15, 8));
});

describe('a watch', () => {
  it('ends with the client, and is refused beyond the limit', async () => {
    const ends: string[] = [];
    const sink = {
      change: () => undefined,
      progress: () => undefined,
      ended: ({ code }: HoldfastError) => ends.push(code),
    };
    const query = { keyspace: 'users', start: utf8('a'), end: utf8('b'), after: 4 };
    const watches = Array.from({ length: STREAMS_MAX }, () => client.watch(query, sink));
    expect(http.seen[0]).toMatchObject({
      target: '/v1/keyspaces/users/watch?key_encoding=base64url&start=YQ&end=Yg&from=4',
      headers: { authorization: 'Bearer secret', accept: 'text/event-stream' },
    });
    client.watch(query, sink);
    client.watch(query, sink).cancel();
    await clock.run(1);
    expect(ends).toEqual(['HF_OVERLOADED']);
    watches[0].cancel();
    client.watch({ ...query, keyspace: 1 as never }, sink);
    client.watch(query, sink);
    await clock.run(1);
    expect(ends).toEqual(['HF_OVERLOADED', 'HF_UNSUPPORTED']);
    await client.close();
    expect(ends).toHaveLength(2 + STREAMS_MAX);
    expect(ends.at(-1)).toBe('HF_CANCELLED');
    expect(http.cancelled).toBe(STREAMS_MAX + 1);
  });
});

describe('ready', () => {
  it('waits until the gateway is ready', async () => {
    http.answers = [failure(false), problem('HF_UNAVAILABLE', 'not_applied'), answer(200, {}, '{}')];
    await clock.settle(client.ready());
    expect(http.seen.map(({ target }) => target)).toEqual(['/readyz', '/readyz', '/readyz']);
  });

  it('gives up a probe without a response', async () => {
    http.answers = [undefined];
    await failing(client.ready(READY_PROBE_MS + 1));
    expect(http.cancelled).toBe(1);
  });

  it('fails at once for a rejected token, and at the deadline without a response', async () => {
    http.answers = [answer(401, {}, '')];
    expect(await failing(client.ready())).toMatchObject({ code: 'HF_UNAUTHENTICATED' });
    http.answers = [failure(false)];
    expect(await failing(client.ready(300))).toMatchObject({
      code: 'HF_UNAVAILABLE',
      detail: expect.stringContaining('ECONNRESET'),
    });
  });
});

it('bounds the revision of each attempt of a write, and orders a retry after an attempt with an unknown outcome', async () => {
  const now = 1000 * WRITE_WINDOW_STEP;
  http.answers = [problem('HF_WRITE_EXPIRED', 'not_applied', { revision: now }), failure(true), written(now)];
  await clock.settle(client.keyspace('tags').change('k', { add: ['x'] }));
  const windows = http.seen.map(({ headers }) =>
    ['after', 'before'].map(
      (bound) => Number(headers[`holdfast-${bound}-revision`] ?? 0) / WRITE_WINDOW_STEP,
    ),
  );
  expect(windows).toEqual([
    [0, 2],
    [0, 1002],
    [1002, 1004],
  ]);
});

it('reports not_applied for writes whose connection was not established before their deadline', async () => {
  http.isConnecting = true;
  const unsent = { code: 'HF_DEADLINE_EXCEEDED', outcome: 'not_applied', status: 0 };
  const numbers = client.keyspace<number>('default');
  expect(await failing(numbers.set('a', 1))).toMatchObject(unsent);
  expect(await failing(numbers.setMany(Object.entries({ a: 1, b: 2 })))).toMatchObject({
    results: [unsent, unsent],
  });
  expect(http.cancelled).toBe(2);
});

it.each([
  ['UPDATE t SET n = n + 1 WHERE TRUE', 'unknown'],
  ['SELECT n FROM t', 'not_applied'],
])('after a lost response and a refused retry, %s has the outcome %s', async (text, outcome) => {
  http.answers = [failure(true), problem('HF_UNAUTHENTICATED', 'not_applied')];
  const failed = failing(client.statements.page({ text, parameters: [] }));
  expect(await failed).toMatchObject({ code: 'HF_UNAUTHENTICATED', outcome });
});

it('a mismatch after a lost response leaves the outcome unknown', async () => {
  http.answers = [failure(true), problem('HF_IDEMPOTENCY_MISMATCH', 'not_applied')];
  expect(await failing(client.keyspace('users').increment('n', 1, { idempotencyKey: 'k' }))).toMatchObject({
    code: 'HF_IDEMPOTENCY_MISMATCH',
    outcome: 'unknown',
  });
});

it('does not repeat DROP INDEX after a lost response, whatever its idempotency key', async () => {
  http.answers = [failure(true)];
  const request = { text: '/* old */ drop INDEX i ON users', parameters: [], idempotencyKey: utf8('mine') };
  expect(await failing(client.statements.page(request))).toMatchObject({ outcome: 'unknown' });
  expect(http.seen).toHaveLength(1);
});

describe('a call under the window', () => {
  const limited = problem('HF_QUOTA_EXCEEDED', 'not_applied', {}, { 'retry-after': '20' });
  const UPDATE = { text: 'UPDATE t SET n = 1 WHERE TRUE', parameters: [] };
  const countKeys = (): number =>
    new Set(http.seen.map(({ headers }) => headers['idempotency-key'] ?? expect.fail())).size;
  beforeEach(() => openGateway());

  it.each<[string, () => Promise<unknown>]>([
    ['a put', () => client.keyspace('default').set('a', 1)],
    ['a bulk call', () => client.keyspace('default').setMany([['a', 1]])],
    ['a statement', () => client.statements.page(UPDATE)],
    ['a list', () => client.transact(["INSERT INTO t (_key) VALUES ('a')"])],
    ['an enqueue', () => client.queue('jobs').enqueue(1)],
    ['a rate limit', () => client.rateLimit('logins', { limit: 1, periodMs: 1000 })],
  ])('returns to its lane beyond its deadline, and keeps its idempotency key: %s', async (_, call) => {
    http.answers = [limited, limited, problem('HF_FORBIDDEN', 'not_applied')];
    await clock.failure(call(), 50_000);
    expect([http.seen.length, countKeys(), client.pendingOps]).toEqual([3, 1, 0]);
  });

  it('returns to its lane after each refusal, and gets its whole deadline again', async () => {
    http.answers = [problem('HF_OVERLOADED', 'not_applied', {}, { 'retry-after': '1' }), written(5)];
    await clock.settle(client.keyspace('default').set('a', 1));
    const [first, second] = http.seen.map(({ headers }) => headers['holdfast-deadline-ms']);
    expect([second, countKeys()]).toEqual([first, 1]);
  });

  it('does not return after an attempt that may have been applied', async () => {
    http.answers = [failure(true), limited];
    expect(await failing(client.keyspace('default').set('a', 1))).toMatchObject({ outcome: 'unknown' });
    expect(http.seen).toHaveLength(2);
  });

  it('returns after its deadline if it is a change that may have begun, and stays unknown', async () => {
    http.answers = [undefined, problem('HF_FORBIDDEN', 'not_applied')];
    expect(await failing(client.statements.page(UPDATE))).toMatchObject({
      code: 'HF_FORBIDDEN',
      outcome: 'unknown',
    });
    expect([countKeys(), http.cancelled, http.seen[1].headers['holdfast-repeated-since']]).toEqual([
      1,
      1,
      '0',
    ]);
  });

  it.each(['abort', 'close'])('is unknown after %s() only if it was sent', async (how) => {
    http.answers = [undefined];
    const controller = new AbortController();
    const { signal } = controller;
    const ends = Array.from({ length: 600 }, (_, i) =>
      (i % 2 === 0
        ? client.keyspace('default').set(`k${i}`, i, { signal })
        : client.statements.page({ ...UPDATE, signal })
      ).catch(({ outcome }: HoldfastError) => outcome),
    );
    await clock.run(1);
    const sent = http.seen.length;
    if (how === 'abort') controller.abort();
    else await client.close();
    const outcomes = await clock.settle(Promise.all(ends), 1);
    expect(sent).toBeLessThan(600);
    expect([
      outcomes.filter((outcome) => outcome === 'unknown').length,
      http.seen.length,
      client.pendingOps,
    ]).toEqual([sent, sent, 0]);
  });
});

it('counts the time that a caller needs to start a burst only towards explicit deadlines', async () => {
  openGateway();
  const keys = client.keyspace<string>('default');
  const value = 'x'.repeat(100_000);
  http.answers = [undefined];
  const explicit = keys.set('explicit', value, { deadlineMs: 3000 }).catch((error: unknown) => error);
  const burst = Array.from({ length: 10 }, (_, i) => keys.set(`k${i}`, value).catch(() => undefined));
  clock.block(60_000);
  await clock.run(200);
  expect([await explicit, client.pendingOps]).toMatchObject([{ code: 'HF_TIMEOUT' }, 10]);
  await clock.settle(Promise.all(burst));
});

it.each([
  { calls: 1, blockedMs: 4900 },
  { calls: 1, blockedMs: 8000 },
  { calls: 1000, blockedMs: 8000 },
])('gives a gateway the whole deadline after $calls calls and $blockedMs ms of other work', async (given) => {
  const flow = new FlowControl({ clock, deadlineMs: 5000 }, new Prng(1));
  openGateway(new PipeliningExchange(http, clock, flow.pipelines), flow);
  http.answers = [undefined];
  const burst = Array.from({ length: given.calls }, (_, i) => client.keyspace('default').set(`k${i}`, i));
  const ended = Promise.allSettled(burst);
  clock.block(given.blockedMs);
  await clock.run(1000);
  const [{ headers, body = utf8('') }] = http.seen;
  const [, deadlineMs = headers['holdfast-deadline-ms']] =
    /deadline-ms":"(\d+)/.exec(decodeUtf8(body) ?? '') ?? [];
  expect([Number(deadlineMs) > 4000, client.pendingOps]).toEqual([true, given.calls]);
  await clock.settle(ended);
});
