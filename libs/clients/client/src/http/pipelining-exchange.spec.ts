import { decodeUtf8, EMPTY_BYTES, Prng, utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../testing/virtual-clock.ts';
import { FlowControl } from '../base/flow/flow-control.ts';
import { Claim, LANE } from '../base/flow/lane.ts';
import { PIPELINE_CALLS_MAX } from '../base/limits.ts';
import type { HttpAnswer, HttpExchange, HttpRequest, HttpStreamReader } from './http-exchange.ts';
import { PipeliningExchange } from './pipelining-exchange.ts';

interface SentPipeline {
  readonly requests: readonly HttpRequest[];
  readonly authorization: string | undefined;
  readonly reader: HttpStreamReader;
  isUnsent: boolean;
  isCancelled: boolean;
}

const line = (index: number, text = ''): Uint8Array =>
  utf8(`${JSON.stringify({ index, status: 200, headers: {}, text })}\n`);
const answer = (status: number): HttpAnswer => ({
  kind: 'answer',
  status,
  header: () => undefined,
  body: EMPTY_BYTES,
});

function setUp() {
  const clock = new VirtualClock();
  const alone: string[] = [];
  const pipelines: SentPipeline[] = [];
  const http: HttpExchange = {
    send({ target }) {
      alone.push(target);
      return () => undefined;
    },
    stream({ body = EMPTY_BYTES, headers: { authorization } }, reader) {
      const { requests } = JSON.parse(decodeUtf8(body) ?? '') as SentPipeline;
      const sent = { requests, authorization, reader, isUnsent: false, isCancelled: false };
      pipelines.push(sent);
      return {
        pause() {},
        resume() {},
        cancel: () => (sent.isCancelled = true),
        isUnsent: () => sent.isUnsent,
      };
    },
    close() {},
  };
  const flow = new FlowControl({ clock, deadlineMs: 5000 }, new Prng(1));
  const exchange = new PipeliningExchange(http, clock, flow.pipelines);
  const outcomes: Record<string, string> = {};
  const send = (target: string, more: Partial<HttpRequest> = {}) => {
    const claim = new Claim().begin(LANE.reads, 1, 'never', clock.monotonicMs());
    flow.take(claim, claim.sinceMs);
    return exchange.send(
      { method: 'GET', target, headers: {}, body: undefined, canPipeline: true, ...more },
      (outcome) => {
        expect(outcomes[target]).toBeUndefined();
        flow.complete(claim);
        outcomes[target] =
          outcome.kind === 'answer'
            ? `${outcome.status}${decodeUtf8(outcome.body)}`
            : outcome.sent
              ? 'lost'
              : 'unsent';
      },
    );
  };
  const sendAll = async (...targets: readonly string[]) => {
    const cancels = targets.map((target) => send(target));
    await clock.run(0);
    return cancels;
  };
  const countSent = (): number => pipelines.flatMap(({ requests }) => requests).length;
  return { clock, alone, pipelines, outcomes, send, sendAll, countSent };
}

it('sends a lone call, a long poll and a large body without waiting for the end of the turn', async () => {
  const { send, alone } = setUp();
  send('lone');
  send('poll', { canPipeline: false });
  send('large', { body: new Uint8Array(100_000) });
  await Promise.resolve();
  expect(alone).toEqual(['poll', 'large', 'lone']);
});

it('combines only calls with the same credential', async () => {
  const { send, clock, pipelines } = setUp();
  for (const [i, authorization] of ['x', 'y', 'x', 'y'].entries())
    send(`${i}`, { headers: { authorization } });
  await clock.run(0);
  expect(pipelines).toMatchObject([
    { authorization: 'x', requests: [{ target: '0' }, { target: '2' }] },
    { authorization: 'y', requests: [{ target: '1' }, { target: '3' }] },
  ]);
});

it.each(['', '{"index":0,"status":200,"headers":{},"value":12', '<html>\n'])(
  'loses only the unanswered calls of a response that ends with "%s"',
  async (rest) => {
    const { sendAll, pipelines, outcomes } = setUp();
    await sendAll('a', 'b');
    for (const byte of line(1, 'é')) pipelines[0].reader.piece(Uint8Array.of(byte));
    expect(outcomes).toEqual({ b: '200é' });
    pipelines[0].reader.piece(utf8(rest));
    pipelines[0].reader.closed(undefined);
    expect(outcomes).toEqual({ a: 'lost', b: '200é' });
  },
);

it('ends a pipeline that was sent only with its last call', async () => {
  const { sendAll, pipelines, outcomes, clock } = setUp();
  const [first, second] = await sendAll('a', 'b');
  first();
  await clock.run(0);
  expect([outcomes, pipelines[0].isCancelled]).toEqual([{ a: 'lost' }, false]);
  second();
  expect(pipelines[0].isCancelled).toBe(true);
});

it('withdraws an unsent pipeline for a cancelled call, and sends the others again', async () => {
  const { sendAll, pipelines, outcomes, clock } = setUp();
  const [first] = await sendAll('a', 'b', 'c');
  pipelines[0].isUnsent = true;
  first();
  await clock.run(0);
  expect(outcomes).toEqual({ a: 'unsent' });
  expect(pipelines).toMatchObject([{ isCancelled: true }, { requests: [{ target: 'b' }, { target: 'c' }] }]);
});

it.each([302, 401, 403, 404, 413])(
  'sends calls alone for a minute after a pipeline has got %i',
  async (status) => {
    const { sendAll, pipelines, alone, clock } = setUp();
    await sendAll('a', 'b');
    pipelines[0].reader.closed(answer(status));
    await sendAll('c', 'd');
    await clock.run(60_000);
    await sendAll('e', 'f');
    expect([alone, pipelines.length]).toEqual([['a', 'b', 'c', 'd'], 2]);
  },
);

it.each([
  [200, 'lost'],
  [429, '429'],
  [502, '502'],
])(
  'fails the calls of a pipeline that has got %i without lines, and sends their retries alone',
  async (status, outcome) => {
    const { sendAll, pipelines, outcomes, alone } = setUp();
    await sendAll('a', 'b');
    pipelines[0].reader.closed(answer(status));
    await sendAll('c', 'd');
    expect([outcomes, alone]).toEqual([{ a: outcome, b: outcome }, ['c', 'd']]);
  },
);

it('sends calls alone if the gateway says so, and while responses are large', async () => {
  const { sendAll, pipelines, alone } = setUp();
  await sendAll('a', 'b');
  pipelines[0].reader.piece(utf8('{"index":0,"send_alone":true}\n'));
  pipelines[0].reader.piece(line(1, 'x'.repeat(600_000)));
  await sendAll('c', 'd');
  expect(alone).toEqual(['a', 'c', 'd']);
});

it('sends a burst without waiting for answers, in pipelines that a gateway accepts', async () => {
  const { sendAll, pipelines, countSent } = setUp();
  await sendAll(...Array.from({ length: 1000 }, (_, i) => `${i}`));
  expect(countSent()).toBe(1000);
  expect(Math.max(...pipelines.map(({ requests }) => requests.length))).toBe(PIPELINE_CALLS_MAX);
});

it('divides its callers between two pipelines, so that the client and the cluster work at the same time', async () => {
  const { sendAll, pipelines } = setUp();
  await sendAll(...Array.from({ length: 64 }, (_, i) => `${i}`));
  expect(pipelines.map(({ requests }) => requests.length)).toEqual([32, 32]);
});

it('collects a few calls behind many for some milliseconds', async () => {
  const { sendAll, countSent, clock } = setUp();
  await sendAll(...Array.from({ length: 20 }, (_, i) => `${i}`));
  await sendAll('a', 'b');
  expect(countSent()).toBe(20);
  await clock.run(5);
  expect(countSent()).toBe(22);
});

it.each([
  ['longer while calls queue in the cluster', 1, 20],
  ['no longer on a route that is always slow', 100, 22],
])('collects calls %s', async (_, firstMs, sent) => {
  const { sendAll, countSent, clock, pipelines } = setUp();
  const sendMany = (prefix: string) => sendAll(...Array.from({ length: 20 }, (__, i) => `${prefix}${i}`));
  for (const [round, tookMs] of [firstMs, 100, 100, 100, 100].entries()) {
    await sendMany(`${round}-`);
    await clock.run(tookMs);
    for (let i = 0; i < 20; i++) pipelines[round].reader.piece(line(i));
  }
  const before = countSent();
  await sendMany('ahead');
  await sendAll('a', 'b');
  await clock.run(10);
  expect(countSent() - before).toBe(sent);
  await clock.run(15);
  expect(countSent() - before).toBe(22);
});
