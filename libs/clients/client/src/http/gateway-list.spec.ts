import { EMPTY_BYTES } from '@holdfast/io';
import { beforeEach, expect, it } from 'vitest';
import { GatewayList } from './gateway-list.ts';
import type { HttpAnswer, HttpExchange, HttpFailure, HttpRequest } from './http-exchange.ts';

type Outcome = HttpAnswer | HttpFailure;

const REQUEST: HttpRequest = { method: 'PUT', target: '/', headers: {}, body: undefined };
const answer = (status: number): Outcome => ({
  kind: 'answer',
  status,
  header: () => undefined,
  body: EMPTY_BYTES,
});
const failure = (sent: boolean): Outcome => ({ kind: 'failure', sent, reason: new Error('lost') });

/** The requests that have reached a gateway, in order. */
let sent: { readonly to: string; readonly end: (outcome: Outcome) => void }[];
let outcomes: Outcome[];
let isPaused = false;
let list: GatewayList;
let nowMs = 0;
const send = (): (() => void) => list.send(REQUEST, (outcome) => outcomes.push(outcome));
const route = (): string => sent.map(({ to }) => to).join('');

beforeEach(() => {
  [sent, outcomes] = [[], []];
  const gateway = (to: string): HttpExchange => ({
    send(_request, end) {
      sent.push({ to, end });
      return () => undefined;
    },
    stream(_request, reader) {
      sent.push({ to, end: (outcome) => reader.closed(outcome) });
      return { pause: () => (isPaused = true), resume: () => (isPaused = false), cancel: () => undefined };
    },
    close: () => undefined,
  });
  list = new GatewayList(['a', 'b', 'c'].map(gateway), { monotonicMs: () => ++nowMs });
});

it('passes on a request that was not sent, once to each gateway', () => {
  send();
  for (let i = 0; i < 3; i++) sent[i].end(failure(false));
  expect(route()).toBe('abc');
  expect(outcomes).toMatchObject([{ sent: false }]);
});

it.each([failure(true), answer(503)])(
  'returns any other failure, and uses the next gateway from then on',
  (outcome) => {
    send();
    send();
    for (const { end } of sent) end(outcome);
    expect(outcomes).toEqual([outcome, outcome]);
    send();
    sent[2].end(answer(404));
    send();
    expect(route()).toBe('aabb');
  },
);

it('leaves a silent gateway, but not one that has answered another request', () => {
  const cancel = send();
  send();
  sent[1].end(answer(200));
  cancel();
  send()();
  send();
  expect(route()).toBe('aaab');
});

it('leaves a gateway that has fallen silent just after a request was sent', () => {
  send();
  const cancel = send();
  sent[0].end(answer(200));
  nowMs += 5000;
  cancel();
  send();
  expect(route()).toBe('aab');
});

it('passes nothing on after a cancellation or the end', () => {
  send()();
  sent[0].end(failure(false));
  send();
  list.close();
  sent[1].end(failure(false));
  expect(route()).toBe('ab');
  expect(outcomes).toHaveLength(2);
});

it('opens the next stream at the next gateway', () => {
  const reader = { opened: () => true, piece: () => undefined, closed: () => undefined };
  list.stream(REQUEST, reader);
  sent[0].end(failure(true));
  list.stream(REQUEST, reader).cancel();
  list.stream(REQUEST, reader);
  expect(route()).toBe('abc');
});

it('pauses and resumes the stream of its gateway', () => {
  const stream = list.stream(REQUEST, {
    opened: () => true,
    piece: () => undefined,
    closed: () => undefined,
  });
  stream.pause();
  expect(isPaused).toBe(true);
  stream.resume();
  expect(isPaused).toBe(false);
});
