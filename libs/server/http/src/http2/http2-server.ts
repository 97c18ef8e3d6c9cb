import type { ClientRequest, RequestOptions } from 'node:http';
import {
  constants,
  createServer,
  type Http2ServerRequest,
  type Http2ServerResponse,
  type Http2Session,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import type { Socket } from 'node:net';
import type { HoldfastError } from '@holdfast/wire';
import type { ConnectionLimits } from '../server/connection-limits.ts';
import { EvictingPool } from '../server/evicting-pool.ts';
import { FairShares } from '../server/fair-shares.ts';
import { toHoldfastError } from '../problems/problem.ts';
import type { DirectService } from './direct-service.ts';
import {
  HTTP2_CONNECTION_STREAMS_MAX,
  HTTP2_PUBLIC_BODY_BYTES_MAX,
  HTTP2_ROUTED_STREAMS_PER_TURN_MAX,
  HTTP2_STREAMS_MAX,
  HTTP2_UNAUTHENTICATED_BYTES_MAX,
  HTTP2_UNAUTHENTICATED_CONNECTION_STREAMS_MAX,
  HTTP2_UNAUTHENTICATED_CONNECTIONS_MAX,
  HTTP2_UNAUTHENTICATED_STREAM_MS_MAX,
  HTTP2_UNAUTHENTICATED_STREAMS_MAX,
  HTTP2_UNAUTHENTICATED_STREAMS_PER_TURN_MAX,
} from './limits.ts';
import { type RequestHead, parseRequestHead } from './request-head.ts';
import { abort, RequestStream } from './request-stream.ts';

/** Interval between checks of the deadlines, in milliseconds. */
const CHECK_MS = 1000;
/** Time for a client to close its side of a connection that has ended, in milliseconds. */
const CLOSE_MS_MAX = 10_000;
/** The flow-control window of a stream until its connection has presented a valid token, in bytes: the default of HTTP/2. */
const FIRST_WINDOW_BYTES = 65_535;
/** The window of the connection and of its streams after that, in bytes. Every write of Deno fits into it. */
const WINDOW_BYTES = 1024 * 1024;
/** What the `Readable` of a stream buffers in addition to the window, in bytes. */
const HIGH_WATER_MARK_BYTES = 64 * 1024;
/** More streams without a token than health checks and documentation pages need on one connection. */
const BUSY_STREAMS = 8;
/** An estimate of the memory of a stream without its fields and body, in bytes. */
const STREAM_BYTES = 8 * 1024;

const SERVER_OPTIONS = {
  settings: { maxConcurrentStreams: HTTP2_UNAUTHENTICATED_CONNECTION_STREAMS_MAX },
  // In megabytes, including unsent data: a piece of a response for each stream has to fit.
  maxSessionMemory: 128,
  // Otherwise a field with a blank at its end is dropped silently, even `If-Match`. `parseRequestHead` rejects the request.
  strictFieldWhitespaceValidation: false,
};

const REFUSALS = new WeakMap<object, HoldfastError>();

/** Why the token of an HTTP/2 request was refused before it was routed. Routes that need a token must answer with this error. */
export function findTokenRefusal(request: object): HoldfastError | undefined {
  return REFUSALS.get(request);
}

export interface Http2ServerOptions {
  readonly service: DirectService;
  /** Begins a request to the HTTP/1.1 server, for a request with a valid token that is not served directly. */
  readonly ordinary: (options: RequestOptions, connection: object) => ClientRequest;
  /** Answers a request without a valid token. It must not read the body, except as `readsPublicBody` says. */
  readonly route: (request: Http2ServerRequest, response: Http2ServerResponse) => void;
  readonly connections: ConnectionLimits | undefined;
  /** A connection without streams is closed after this time, in milliseconds. */
  readonly idleMs: number;
}

interface Connection {
  readonly socket: Socket;
  readonly session: ServerHttp2Session;
  /** The open streams, with the time at which each must end unless its token is valid. */
  readonly streams: Map<ServerHttp2Stream, RequestStream | { readonly deadlineMs: number }>;
  isAuthenticated: boolean;
  /** When it last had a stream, or began to close. */
  activeAtMs: number;
}

/** A request that has not shown a valid token. */
interface Arrival {
  readonly connection: Connection;
  readonly request: Http2ServerRequest;
  readonly response: Http2ServerResponse;
  readonly head: RequestHead;
}

/**
 * Serves HTTP/2 connections with `node:http2`, within limits for all of them together. The token of a stream is checked
 * first: nothing reads its body or passes it on to the HTTP/1.1 server before that.
 */
export class Http2Server {
  readonly #options: Http2ServerOptions;
  /** It does not listen: it gets its connections from {@link serve}. */
  readonly #server = createServer(SERVER_OPTIONS, (request, response) => this.#arrived(request, response));
  readonly #connections = new Map<Http2Session | undefined, Connection>();
  readonly #shares = new FairShares(HTTP2_STREAMS_MAX);
  readonly #unauthenticated = new EvictingPool(HTTP2_UNAUTHENTICATED_CONNECTIONS_MAX, destroy);
  /** Streams whose token is being looked up, by the bytes that they can buffer. */
  readonly #unchecked = new EvictingPool(HTTP2_UNAUTHENTICATED_BYTES_MAX, evict);
  /** Streams without a valid token, and those of them that wait for their response. */
  readonly #refused = new EvictingPool(HTTP2_UNAUTHENTICATED_STREAMS_MAX, (arrival: Arrival) => {
    this.#unanswered.delete(arrival);
    evict(arrival);
  });
  readonly #unanswered = new Set<Arrival>();
  /** By principal, the starts of requests that wait for their turn at the routes. */
  readonly #queued = new Map<string, (() => void)[]>();
  /** New connections, of which one per turn of the event loop gets its session. */
  readonly #accepted = new Set<Socket>();
  #opening: NodeJS.Immediate | undefined;
  #answering: NodeJS.Immediate | undefined;
  /** Runs while there are connections. */
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: Http2ServerOptions) {
    this.#options = options;
  }

  /** Takes over a connection whose first bytes are the preface of HTTP/2. */
  serve(socket: Socket): void {
    // The first bytes of a connection can begin a hundred streams, so many connections at once would block the process.
    this.#accepted.add(socket.on('error', () => undefined));
    socket.once('close', () => this.#accepted.delete(socket));
    if (this.#opening === undefined) this.#opening = setImmediate(this.#openNext);
  }

  readonly #openNext = (): void => {
    const [socket] = this.#accepted;
    this.#accepted.delete(socket);
    this.#opening = this.#accepted.size > 0 ? setImmediate(this.#openNext) : undefined;
    if (socket?.destroyed === false) this.#open(socket);
  };

  #open(socket: Socket): void {
    // The HTTP/1.1 server keeps a connection open after its client has closed it; `node:http2` does not expect that.
    socket.once('end', () => socket.destroy());
    this.#server.once('session', (session) => {
      const activeAtMs = performance.now();
      const connection = { socket, session, streams: new Map(), isAuthenticated: false, activeAtMs };
      this.#connections.set(session, connection);
      this.#unauthenticated.add(connection);
      this.#timer ??= setInterval(() => this.#check(), CHECK_MS).unref();
      socket.once('close', () => this.#closed(connection));
      if (this.#isClosed) end(connection);
    });
    joinBufferedBytes(socket);
    this.#server.emit('connection', socket);
  }

  /** Closes every current connection after its last response. */
  endConnections(): void {
    for (const connection of this.#connections.values()) end(connection);
  }

  /** Like {@link endConnections}, also for future connections. */
  close(): void {
    this.#isClosed = true;
    this.endConnections();
  }

  #closed(connection: Connection): void {
    this.#connections.delete(connection.session);
    this.#unauthenticated.delete(connection);
    if (this.#connections.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #arrived(request: Http2ServerRequest, response: Http2ServerResponse): void {
    const { stream } = request;
    const connection = this.#connections.get(stream.session);
    const head = parseRequestHead(request.rawHeaders);
    if (connection === undefined || head === undefined) {
      stream.close(constants.NGHTTP2_PROTOCOL_ERROR);
      return;
    }
    const arrival = { connection, request, response, head };
    connection.streams.set(stream, { deadlineMs: performance.now() + HTTP2_UNAUTHENTICATED_STREAM_MS_MAX });
    stream.once('close', () => {
      connection.streams.delete(stream);
      connection.activeAtMs = performance.now();
      this.#unchecked.delete(arrival);
      this.#refused.delete(arrival);
      this.#unanswered.delete(arrival);
    });
    let principal: string | Promise<string>;
    try {
      principal = this.#options.service.authenticate(head, connection.socket);
    } catch (error) {
      this.#refuse(arrival, error);
      return;
    }
    if (typeof principal === 'string') {
      this.#admit(arrival, principal);
      return;
    }
    const unreadBytes =
      HIGH_WATER_MARK_BYTES + (connection.isAuthenticated ? WINDOW_BYTES : FIRST_WINDOW_BYTES);
    const bodyBytes = head.declaredBytes < unreadBytes ? head.declaredBytes : unreadBytes;
    this.#unchecked.add(arrival, STREAM_BYTES + head.bytes + (stream.endAfterHeaders ? 0 : bodyBytes));
    principal.then(
      (id) => this.#admit(arrival, id),
      (error: unknown) => this.#refuse(arrival, error),
    );
  }

  #admit(arrival: Arrival, principal: string): void {
    const { connection, request, head } = arrival;
    const { stream } = request;
    const { service, ordinary } = this.#options;
    this.#unchecked.delete(arrival);
    if (stream.closed || stream.destroyed) return;
    try {
      if (!connection.isAuthenticated) this.#trust(connection, principal);
    } catch (error) {
      this.#refuse(arrival, error);
      return;
    }
    if (!this.#shares.take(principal)) {
      stream.close(constants.NGHTTP2_REFUSED_STREAM);
      return;
    }
    const ended = (): void => this.#shares.release(principal);
    const start = (): void => {
      const parts = { service, ordinary, connection: connection.socket, ended };
      if (stream.closed || stream.destroyed) ended();
      else connection.streams.set(stream, new RequestStream(stream, head, parts));
    };
    if (!head.isUnusual && service.collects(head)) return start();
    if (this.#queued.size === 0) setImmediate(this.#startQueued);
    if (this.#queued.get(principal)?.push(start) === undefined) this.#queued.set(principal, [start]);
  }

  readonly #startQueued = (): void => {
    for (let i = 0; i < HTTP2_ROUTED_STREAMS_PER_TURN_MAX && this.#queued.size > 0; i++) {
      const [[principal, starts]] = this.#queued;
      this.#queued.delete(principal);
      starts.shift()?.();
      if (starts.length > 0) this.#queued.set(principal, starts);
    }
    if (this.#queued.size > 0) setImmediate(this.#startQueued);
  };

  /** Raises the limits of a connection after its first valid token. @throws HoldfastError HF_OVERLOADED */
  #trust(connection: Connection, principal: string): void {
    const { socket, session } = connection;
    this.#options.connections?.authenticated(socket, principal);
    connection.isAuthenticated = true;
    this.#unauthenticated.delete(connection);
    session.settings({ maxConcurrentStreams: HTTP2_CONNECTION_STREAMS_MAX, initialWindowSize: WINDOW_BYTES });
    session.setLocalWindowSize(WINDOW_BYTES);
  }

  /** Leaves a request to the routes, which answer public ones and reject the others. */
  #refuse(arrival: Arrival, thrown: unknown): void {
    const { connection, request, head } = arrival;
    const { stream } = request;
    this.#unchecked.delete(arrival);
    if (stream.closed || stream.destroyed) return;
    // A connection that keeps opening streams while the pool is full is closed before it has opened all of them.
    if (this.#refused.isFull && !connection.isAuthenticated && connection.streams.size > BUSY_STREAMS) {
      destroy(connection);
      return;
    }
    REFUSALS.set(request, toHoldfastError(thrown));
    const isRead =
      head.declaredBytes <= HTTP2_PUBLIC_BODY_BYTES_MAX &&
      this.#options.service.readsPublicBody?.(head) === true;
    // Any other body is dropped. After a reset instead, some clients lose the response, such as curl 7.88 and httpx 0.29.
    if (!isRead) stream.resume();
    this.#unanswered.add(arrival);
    this.#refused.add(arrival);
    if (this.#answering === undefined) this.#answering = setImmediate(this.#answer);
  }

  readonly #answer = (): void => {
    let left = HTTP2_UNAUTHENTICATED_STREAMS_PER_TURN_MAX;
    for (const arrival of this.#unanswered) {
      if (left-- === 0) break;
      this.#unanswered.delete(arrival);
      const { request, response } = arrival;
      try {
        if (!request.stream.closed && !request.stream.destroyed) this.#options.route(request, response);
      } catch (error) {
        this.#options.service.onException(error);
        abort(request.stream);
      }
    }
    this.#answering = this.#unanswered.size > 0 ? setImmediate(this.#answer) : undefined;
  };

  #check(): void {
    const nowMs = performance.now();
    for (const connection of this.#connections.values()) {
      const { session, streams, activeAtMs } = connection;
      for (const [stream, { deadlineMs }] of streams) if (nowMs > deadlineMs) abort(stream);
      if (streams.size > 0) continue;
      if (session.closed || session.destroyed) {
        if (nowMs - activeAtMs > CLOSE_MS_MAX) destroy(connection);
      } else if (nowMs - activeAtMs > this.#options.idleMs) {
        end(connection);
      }
    }
  }
}

/** A session of Node.js 26.10 has crashed the process while it took over buffered bytes. It is safe with a single chunk. */
function joinBufferedBytes(socket: Socket): void {
  if (socket.readableLength > 0) socket.unshift(socket.read(socket.readableLength));
}

function end(connection: Connection): void {
  connection.activeAtMs = performance.now();
  connection.session.close();
}

function destroy({ session, socket }: Connection): void {
  session.destroy();
  socket.destroy();
}

/** A connection that has presented a valid token can be that of a proxy, whose other requests must continue. */
function evict({ connection, request: { stream } }: Arrival): void {
  if (!connection.isAuthenticated) destroy(connection);
  else if (stream.headersSent) abort(stream);
  else stream.close(constants.NGHTTP2_REFUSED_STREAM);
}
