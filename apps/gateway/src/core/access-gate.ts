import { addTokenGate, getCaller, type GateHook, refuse } from '@holdfast/access';
import type { Cancel, Clock, AdmissionRequest } from '@holdfast/io';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { FastifyResponseWriter } from './exchange/response-writer.ts';
import { EXCHANGES_TICK_MS, type Exchanges } from './exchange/exchanges.ts';
import type { Dependencies } from './dependencies.ts';
import { type Admission, SHED } from './admission.ts';
import { readDeadline } from './request-options.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** How long it has waited for its admission, in milliseconds, rounded down to {@link QUEUED_STEP_MS}. */
    queuedMs: number;
  }
}

/** Operations on a queue share a commit only if their deadlines are equal, so a short wait must not change the deadline. */
const QUEUED_STEP_MS = 50;

/** Routes with long responses; their number has a limit of its own. */
const WATCH_ROUTE = /\/watch$/;
/** The requests that renew or end a lease, a lock, a leadership or a delivery. */
const RENEWAL_TARGET =
  /^\/v1\/(?:leases|keyspaces\/[^/]+\/(?:locks|elections|queues))\/[^?]+:(?:renew|release|resign|extend|acknowledge)$/;

/**
 * Rejects requests without a valid token, except for public routes, and requests beyond the caller's limits; and counts
 * usage. Must be called before any route is added: it is attached to each route, so that nothing is decided from the
 * path of a request.
 */
export function addAccessGate(
  fastify: FastifyInstance,
  exchanges: Exchanges,
  { authenticator, management }: Pick<Dependencies, 'authenticator' | 'management'>,
): void {
  fastify.decorateRequest('exchange');
  // Must be added before the token gate, which inserts its hook before this one.
  fastify.addHook('onRoute', (route) => {
    if (!WATCH_ROUTE.test(route.url)) return;
    const others = route.onRequest ?? [];
    route.onRequest = [openWatch, ...(Array.isArray(others) ? others : [others])];
  });
  addTokenGate(fastify, {
    authenticator,
    admit(caller, request, reply) {
      request.exchange = exchanges.begin(caller, new FastifyResponseWriter(request, reply));
      request.caller = request.exchange.caller;
      if (!isPipeline(request)) exchanges.admit(request.exchange, isRenewal(request));
    },
  });
  fastify.addHook('onResponse', ({ exchange }, _reply, done) => {
    if (exchange !== undefined) exchanges.end(exchange);
    done();
  });
  if (management !== undefined) tickExchanges(fastify, exchanges, management.clock);
}

/**
 * Queues a request between its body and its handler, so that a slow upload holds no slot. Public routes such as probes, renewals and
 * watches are exempt. Must be called before any hook that gives the handler an asynchronous context.
 */
export function addAdmission(fastify: FastifyInstance, admission: Admission): void {
  const queue = admission.requests;
  fastify.decorateRequest('queuedMs', 0);
  fastify.server.on('connection', () => admission.connectionAccepted());
  fastify.addHook('preHandler', (request, reply, done) => {
    const { exchange } = request;
    if (
      exchange === undefined ||
      isRenewal(request) ||
      isPipeline(request) ||
      WATCH_ROUTE.test(request.routeOptions.url ?? '')
    )
      return done();
    const admitted: AdmissionRequest = {
      tenant: exchange.caller.tenant,
      deadlineMs: readDeadline(request),
      start(waitedMs) {
        if (waitedMs > 0 && exchange.responseWriter.isOver) return queue.release(admitted);
        request.queuedMs = toQueuedMs(waitedMs);
        exchange.releaseSlot = () => queue.release(admitted);
        done();
      },
      shed: () => refuse(reply, SHED),
    };
    queue.admit(admitted);
  });
}

/** The `queuedMs` of a request that has waited for so many milliseconds. */
export function toQueuedMs(waitedMs: number): number {
  return waitedMs - (waitedMs % QUEUED_STEP_MS);
}

/** Each request in a pipeline is admitted and charged by itself. */
function isPipeline({ method, url }: FastifyRequest): boolean {
  return method === 'POST' && url === '/v1/pipeline';
}

/** Whether the request bypasses the admission queue, and can use the reserve of its caller's budget. */
export function isRenewal({ method, url }: Pick<FastifyRequest, 'method' | 'url'>): boolean {
  return method === 'POST' && RENEWAL_TARGET.test(url);
}

function tickExchanges(fastify: FastifyInstance, exchanges: Exchanges, clock: Pick<Clock, 'schedule'>): void {
  let cancel: Cancel;
  const schedule = (): void => {
    cancel = clock.schedule(EXCHANGES_TICK_MS, () => {
      schedule();
      exchanges.tick();
    });
  };
  schedule();
  fastify.addHook('onClose', (_fastify, done) => {
    cancel();
    done();
  });
}

/** Counts an open watch of the caller until its response has ended. */
const openWatch: GateHook = (request, reply, done) => {
  // The reader has left while its token was checked, and `close` was emitted before.
  if (reply.raw.destroyed) return;
  const { budget } = getCaller(request);
  try {
    budget?.openWatch();
  } catch (error) {
    refuse(reply, error);
    return;
  }
  if (budget !== undefined) reply.raw.once('close', () => budget.closeWatch());
  done();
};
