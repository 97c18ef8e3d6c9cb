/**
 * `npm run measure:tracing`: what tracing costs a request that is not traced: processor time in the gateway for a request with one frame,
 * and in a node for a write.
 */
import type { SentFrame } from '@holdfast/client';
import { HttpRequests } from '@holdfast/http';
import { createLogger, samplerOf } from '@holdfast/telemetry';
import { OpKind } from '@holdfast/wire';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { FlightRecorder } from '../apps/data-node/src/tracing/flight-recorder.ts';
import { RequestTraces } from '../apps/gateway/src/tracing/request-traces.ts';

const REQUESTS = 500_000;
const ROUNDS = 7;

const spans = { add: () => undefined };
const log = createLogger({ app: 'gateway', level: 'info' });
const sampler = samplerOf({ OTEL_TRACES_SAMPLER: 'always_off' });
const traces = new RequestTraces({ spans, sampler, slowMs: 500, log });

type Hook = (request: FastifyRequest, reply: FastifyReply, done: () => void) => void;
/** The hooks that a route gets. */
function hooksOf(url: string): readonly Hook[] {
  const route: { url: string; onRequest?: Hook[]; preHandler?: Hook[] } = { url };
  traces.follow({
    decorateRequest: () => undefined,
    addHook: (_: string, onRoute: (one: typeof route) => void) => onRoute(route),
  } as unknown as FastifyInstance);
  return [...(route.onRequest ?? []), ...(route.preHandler ?? [])];
}

const reply = { statusCode: 200 } as FastifyReply;
const ANSWERED = { id: 'x', method: 'PUT', route: '/', status: 200, problem: undefined };
const frame = { node: 1, address: 'a:1', count: 1, sentAtMs: 1, answeredAtMs: 2 } as unknown as SentFrame;
function requestTo(url: string): () => void {
  const hooks = hooksOf(url);
  const done = (): void => undefined;
  return () => {
    const request = { headers: {}, trace: undefined } as unknown as FastifyRequest;
    for (const hook of hooks) hook(request, reply, done);
    request.trace?.sent({ ...frame });
    traces.ended(ANSWERED, 1, request.trace);
  };
}

const { observer } = new FlightRecorder(spans);
const port = {};
let index = 0;
/** The events of one entry with one write, which is the least that can share them. */
function write(): void {
  index++;
  const entry = { index, term: 1, kind: 0, data: new Uint8Array(0) };
  const ready = { entries: [entry], committed: [] } as never;
  observer.ready?.(1 as never, ready);
  observer.persisted?.(1 as never, ready);
  observer.ready?.(1 as never, { entries: [], committed: [entry] } as never);
  const last = { kind: OpKind.put, range: 1 as never };
  observer.answered?.({ port, requestId: index, sinceMs: 1, begunMs: 1, readableMs: 0, operations: 1, last });
  observer.applied?.(1 as never, entry as never);
}

function measure(name: string, work: () => void): void {
  const rounds = Array.from({ length: ROUNDS }, () => {
    const before = process.cpuUsage();
    for (let i = 0; i < REQUESTS; i++) work();
    const { user, system } = process.cpuUsage(before);
    return (user + system) / REQUESTS;
  }).toSorted((a, b) => a - b);
  console.log(`${name.padEnd(44)} ${(rounds[ROUNDS >> 1] ?? 0).toFixed(3)} us`);
}

const requests = new HttpRequests();
let count: ((request: object, reply: object, done: () => void) => void) | undefined;
requests.follow({
  decorateReply: () => undefined,
  addHook: (_: string, hook: typeof count) => (count = hook),
} as unknown as FastifyInstance);
const counted = { method: 'PUT', routeOptions: { url: '/v1/keyspaces/:keyspace/keys/*' } };
measure('gateway, metrics of a request', () =>
  count?.(counted, { statusCode: 200, elapsedTime: 1.5 }, () => undefined),
);
measure('gateway, untraced, single key', requestTo('/v1/keyspaces/:keyspace/keys/*'));
measure('gateway, untraced, any other route', requestTo('/v1/keyspaces/:keyspace/keys'));
measure('node, untraced, a write alone in its entry', write);
