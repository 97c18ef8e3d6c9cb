import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Authenticator, Caller } from '@holdfast/access';
import {
  type ConnectionLimits,
  findCredential,
  type HttpRequests,
  requestIds,
  type RouteInput,
} from '@holdfast/http';
import type { AdmissionQueue } from '@holdfast/io';
import type { RequestContext } from '../../core/exchange/request-context.ts';
import type { Exchanges } from '../../core/exchange/exchanges.ts';
import { SMALL_BODY_BYTES } from '../../core/exchange/held-bytes.ts';
import type { Faults } from '../../core/faults.ts';
import {
  deleteOperation,
  type KeyOperation,
  type KeyQuery,
  type KeyRequest,
  patchOperation,
  putOperation,
  readOperation,
} from '../keys/key-operations.ts';
import { KEY_ROUTE } from '../keys/key-target.ts';
import { ROUTE_INPUTS } from '../route-inputs.ts';
import type { Readiness } from '../../core/readiness.ts';
import type { RequestTraces } from '../../core/tracing/request-traces.ts';
import { FastConnection, type FastRequestHandler } from './fast-connection.ts';
import { FastExchange, type FastPathContext, type ResponseConnection } from './fast-exchange.ts';
import type { PlainRequest } from './plain-request.ts';
import { hasLeaseOrFence } from '../../core/request-options.ts';

interface Method {
  readonly toOperation: (request: KeyRequest) => KeyOperation;
  readonly input: RouteInput | undefined;
}
const METHODS: Readonly<Partial<Record<string, Method>>> = {
  GET: { toOperation: readOperation, input: ROUTE_INPUTS.of('GET', KEY_ROUTE) },
  PUT: { toOperation: putOperation, input: ROUTE_INPUTS.of('PUT', KEY_ROUTE) },
  PATCH: { toOperation: patchOperation, input: ROUTE_INPUTS.of('PATCH', KEY_ROUTE) },
  DELETE: { toOperation: deleteOperation, input: ROUTE_INPUTS.of('DELETE', KEY_ROUTE) },
};
const KEY_PATH = /^\/v1\/keyspaces\/[\w.~-]+\/keys\/[^?]/;
/** Parameters without any encoding. */
const PLAIN_QUERY = /^[a-z_]+=[\w.-]*(?:&[a-z_]+=[\w.-]*)*$/;
/** A subset of the media types that the framework accepts. */
const PLAIN_MEDIA_TYPE = /^[\w.+-]+\/[\w.+-]+(?:;|$)/;
const NO_QUERY: KeyQuery = {};

export interface FastPathParts {
  readonly authenticator: Authenticator;
  readonly exchanges: Exchanges;
  readonly requests: HttpRequests;
  readonly traces: RequestTraces | undefined;
  readonly faults: Faults;
  readonly readiness: Readiness;
  readonly queue: AdmissionQueue;
}

/**
 * Serves the requests for single keys without the framework and without the streams of `node:http`, which cost more than
 * the rest of such a request. Checks, operations and responses are those of the ordinary routes. A request that is
 * invalid, unusual or rejected before it has any effect takes the ordinary path, so each of these rules exists once.
 */
export class FastPath implements FastRequestHandler, FastPathContext {
  readonly exchanges: Exchanges;
  readonly faults: Faults;
  readonly assignId = requestIds();
  /** Set when CORS is enabled. Caches must not give the response to a request without `Origin` to one with it. */
  variesByOrigin = false;
  readonly #parts: FastPathParts;
  /** Requests without a response. */
  #underWay = 0;
  #server: Server | undefined;
  #limits: ConnectionLimits | undefined;
  #closed: (() => void) | undefined;
  /** Valid for one second. */
  #commonFields = '';
  #second = 0;

  constructor(parts: FastPathParts) {
    this.#parts = parts;
    this.exchanges = parts.exchanges;
    this.faults = parts.faults;
  }

  /** Call this before the server listens. */
  attach(server: Server, limits: ConnectionLimits): void {
    this.#server = server;
    this.#limits = limits;
    const connections = new WeakMap<Socket, FastConnection>();
    server.on('connection', (socket) => connections.set(socket, new FastConnection(socket, this)));
    // Without a listener, the server would also close connections whose request is being served here.
    server.on('timeout', (socket) => {
      if (connections.get(socket)?.isBusy !== true) socket.destroy();
    });
  }

  /** Serves no more requests. Resolves when those in progress are answered. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#closed = resolve;
      if (this.#underWay === 0) resolve();
    });
  }

  waitsFor({ method, url, bodyBytes }: PlainRequest): boolean {
    return (
      (method === 'PUT' || method === 'PATCH') &&
      bodyBytes <= SMALL_BODY_BYTES &&
      KEY_PATH.test(url) &&
      this.#isOpen
    );
  }

  get #isOpen(): boolean {
    return this.#closed === undefined && !this.#parts.readiness.isDraining;
  }

  begin(
    connection: ResponseConnection,
    request: PlainRequest,
    body: Uint8Array | undefined,
  ): FastExchange | undefined {
    const { url, headers } = request;
    const { authenticator, traces } = this.#parts;
    const method = METHODS[request.method];
    const bodyBytes = body?.length ?? 0;
    if (method === undefined || bodyBytes > SMALL_BODY_BYTES || !KEY_PATH.test(url)) return undefined;
    const { input } = method;
    if (input === undefined || input.findIgnored(headers, bodyBytes > 0) !== undefined) return undefined;
    // These become transactions, whose cost is much greater than that of the framework.
    if (hasLeaseOrFence(headers)) return undefined;
    const mediaType = headers['content-type'];
    if (mediaType !== undefined && !PLAIN_MEDIA_TYPE.test(mediaType)) return undefined;
    const query = parseQuery(url, input.parameters);
    if (query === undefined || !this.#isOpen) return undefined;
    let caller: Caller | Promise<Caller>;
    let operation: KeyOperation;
    const trace = traces?.startTrace(headers);
    try {
      caller = authenticator.authenticate(findCredential(headers, connection.socket), connection.socket);
      if (caller instanceof Promise) {
        caller.catch(() => undefined);
        return undefined;
      }
      this.#limits?.authenticated(connection.socket, caller.principal.id);
      operation = method.toOperation({ url, headers, query, body, caller, trace });
    } catch {
      return undefined;
    }
    const exchange = new FastExchange(this, connection, { request, operation, caller, trace });
    this.#underWay++;
    this.#parts.queue.admit(exchange);
    return exchange;
  }

  ended(answered: FastExchange, exchange: RequestContext): void {
    this.#underWay--;
    this.exchanges.end(exchange);
    if (answered.hasBegun) {
      const elapsedMs = performance.now() - answered.startMs;
      this.#parts.requests.count(answered, elapsedMs);
      this.#parts.traces?.ended(answered, elapsedMs, answered.trace);
    }
    if (this.#underWay === 0) this.#closed?.();
  }

  commonFields(): string {
    const nowMs = Date.now();
    const second = Math.floor(nowMs / 1000);
    if (second !== this.#second) {
      const keepAliveSeconds = Math.floor((this.#server?.keepAliveTimeout ?? 0) / 1000);
      this.#second = second;
      this.#commonFields =
        `Date: ${new Date(nowMs).toUTCString()}\r\nConnection: keep-alive\r\n` +
        `Keep-Alive: timeout=${keepAliveSeconds}\r\n`;
    }
    return this.variesByOrigin ? `Vary: Origin\r\n${this.#commonFields}` : this.#commonFields;
  }
}

/** The parameters of a request target; undefined unless they are plain and known to the route. */
function parseQuery(url: string, names: ReadonlySet<string>): KeyQuery | undefined {
  const start = url.indexOf('?') + 1;
  if (start === 0) return NO_QUERY;
  const text = url.slice(start);
  if (!PLAIN_QUERY.test(text)) return undefined;
  const query: Record<string, string> = {};
  for (const part of text.split('&')) {
    const equals = part.indexOf('=');
    const name = part.slice(0, equals);
    if (!names.has(name) || name in query) return undefined;
    query[name] = part.slice(equals + 1);
  }
  return query;
}
