import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { type ErrorCode, HoldfastError } from '@holdfast/wire';
import type { FastifyHttpOptions, FastifyInstance } from 'fastify';
import { canRefuse, EdgeResponse } from './edge-response.ts';
import { closeLingering } from './lingering-close.ts';
import { toHoldfastError, PROBLEM_CONTENT_TYPE, toProblem } from '../problems/problem.ts';
import { replyProblem } from '../problems/problem-reply.ts';
import { requestIds } from './request-id.ts';

/**
 * Most bytes of the request line and the header fields.
 *
 * This is enough for a key of 4 KiB with every byte percent-encoded.
 */
export const HTTP_HEADER_BYTES_MAX = 32 * 1024;
/** From the first byte of a request to the end of its header fields, in milliseconds. */
const HTTP_HEADERS_MS_MAX = 10_000;
/** Interval between checks for slow requests, in milliseconds. */
const HTTP_CHECK_MS = 2000;
/** From the first byte of a request to the end of its body, in milliseconds. */
export const HTTP_REQUEST_MS_MAX = 60_000;

/**
 * Options of Fastify for all apps: limits for header fields and slow requests, request ids, and problem documents even
 * for invalid HTTP. No log line per request.
 */
export function httpEdgeOptions(): FastifyHttpOptions<Server> {
  return {
    logger: false,
    genReqId: requestIds(),
    requestIdHeader: false,
    requestTimeout: HTTP_REQUEST_MS_MAX,
    return503OnClosing: false,
    http: {
      ServerResponse: EdgeResponse,
      // `addEdgeHook` rejects requests without one, with a reason.
      requireHostHeader: false,
      maxHeaderSize: HTTP_HEADER_BYTES_MAX,
      headersTimeout: HTTP_HEADERS_MS_MAX,
      connectionsCheckingInterval: HTTP_CHECK_MS,
    },
    routerOptions: { maxParamLength: HTTP_HEADER_BYTES_MAX },
    frameworkErrors: (error, _request, reply) => replyProblem(reply, toHoldfastError(error)),
    clientErrorHandler: refuseRaw,
  };
}

/**
 * Sets `X-Request-Id` in every response, prevents caching unless the route allows it, and rejects requests with a
 * missing, repeated or invalid `Host` (RFC 9112, section 3.2). Call this before other hooks are added.
 *
 * @param isDraining while it returns true, each response of HTTP/1 closes its connection
 */
export function addEdgeHook(fastify: FastifyInstance, isDraining?: () => boolean): void {
  fastify.decorateReply('problem', undefined);
  fastify.decorateReply('isLongPoll', false);
  fastify.addHook('onRequest', (request, reply, done) => {
    const { socket, httpVersionMajor } = request.raw;
    fastify.connections?.limitPipelined(socket, reply);
    if (reply.sent) return;
    // The audit log needs the address. A socket remembers it from the first access on, and cannot find it after the caller has left.
    void socket.remoteAddress;
    reply.header('x-request-id', request.id).header('cache-control', 'no-store');
    if (httpVersionMajor === 1 && isDraining?.() === true) reply.header('connection', 'close');
    if (hasOneHost(request.raw)) done();
    else replyProblem(reply, new HoldfastError('HF_BAD_REQUEST', { detail: 'a request has one Host field' }));
  });
}

/** Answers requests for unknown routes without reading their bodies, which the framework would buffer for any caller. */
export function refuseUnknownRoutes(fastify: FastifyInstance): void {
  fastify.addHook('onRequest', (request, reply, done) => {
    if (request.is404) replyProblem(reply, new HoldfastError('HF_NOT_FOUND'));
    else done();
  });
}

/** A host name, an address, or an IPv6 address in brackets, with an optional port; empty if the target has none. */
const HOST = /^(?:[\w.~!$&'()*+,;=%-]*|\[[\w.~!$&'()*+,;=:]+\])(?::\d*)?$/;

/** Whether the value of a `Host` field is valid. */
export function isHost(text: string): boolean {
  return HOST.test(text);
}

function hasOneHost({ rawHeaders, headers, httpVersionMajor, httpVersionMinor }: IncomingMessage): boolean {
  if (httpVersionMajor === 2) return isHost(String(headers[':authority'] ?? headers.host));
  let count = 0;
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const name = rawHeaders[i];
    if (name.length === 4 && name.toLowerCase() === 'host') count++;
  }
  // HTTP/1.0 does not have this field.
  return count === 1 ? isHost(headers.host ?? '') : count === 0 && httpVersionMinor === 0;
}

const CODE_OF_PARSER: Readonly<Record<string, ErrorCode>> = {
  HPE_HEADER_OVERFLOW: 'HF_HEADERS_TOO_LARGE',
  ERR_HTTP_REQUEST_TIMEOUT: 'HF_REQUEST_TIMEOUT',
};

/** Responds to invalid HTTP and closes the connection, because the start of the next request is unknown. */
function refuseRaw(error: Error & { readonly code?: string }, socket: Socket): void {
  if (!socket.writable || error.code === 'ECONNRESET' || !canRefuse(socket)) {
    socket.destroy();
    return;
  }
  const code = CODE_OF_PARSER[error.code ?? ''] ?? 'HF_BAD_REQUEST';
  const problem = toProblem(
    new HoldfastError(code, code === 'HF_BAD_REQUEST' ? { detail: 'not HTTP' } : {}),
    '',
  );
  const body = JSON.stringify(problem);
  socket.write(
    `HTTP/1.1 ${problem.status} ${problem.title}\r\n` +
      `Content-Type: ${PROBLEM_CONTENT_TYPE}\r\nContent-Length: ${Buffer.byteLength(body)}\r\n` +
      `Cache-Control: no-store\r\nConnection: close\r\n\r\n${body}`,
  );
  closeLingering(socket);
}
