import type { Socket } from 'node:net';
import { HoldfastError } from '@holdfast/wire';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { EvictingPool } from './evicting-pool.ts';
import { FairShares } from './fair-shares.ts';

declare module 'fastify' {
  interface FastifyInstance {
    /** Set by {@link limitConnections}. */
    readonly connections?: ConnectionLimits;
  }
}

/** Connections of one process that have presented a valid token. One principal gets at most half of them. */
export const AUTHENTICATED_CONNECTIONS_MAX = 32_768;
/** Connections of one process that have not presented a valid token yet. Beyond that, the oldest one is closed. */
export const UNAUTHENTICATED_CONNECTIONS_MAX = 2048;
/** Pipelined HTTP/1.1 requests that wait on a connection without a valid token. Beyond that, the connection is closed. */
export const UNAUTHENTICATED_PIPELINED_REQUESTS_MAX = 32;
/** Pipelined HTTP/1.1 requests that wait on a connection with a valid token. Beyond that, the connection is closed. */
export const PIPELINED_REQUESTS_MAX = 128;

/** The limits of a server on its connections, with either version of HTTP. */
export class ConnectionLimits {
  readonly #unauthenticated: EvictingPool<Socket>;
  readonly #shares: FairShares;
  /** The number of pipelined requests that wait on each connection. */
  readonly #waiting = new WeakMap<Socket, number>();

  constructor(
    unauthenticatedMax = UNAUTHENTICATED_CONNECTIONS_MAX,
    authenticatedMax = AUTHENTICATED_CONNECTIONS_MAX,
  ) {
    this.#unauthenticated = new EvictingPool(unauthenticatedMax, (socket) => socket.destroy());
    this.#shares = new FairShares(authenticatedMax);
  }

  /** Counts a new connection. A second call for the same one has no effect. */
  accept(socket: Socket): void {
    if (socket.destroyed || this.#unauthenticated.has(socket)) return;
    socket.once('close', () => this.#unauthenticated.delete(socket));
    this.#unauthenticated.add(socket);
  }

  /** Ends the count of a connection whose TLS handshake is complete. Its `TLSSocket` is accepted in its place. */
  release(socket: Socket): void {
    this.#unauthenticated.delete(socket);
  }

  /** Whether the connection was accepted here, and has not presented a valid token. */
  isUnauthenticated(socket: Socket): boolean {
    return this.#unauthenticated.has(socket);
  }

  /**
   * Call this for every request with a valid token. A connection counts for the principal of its first one.
   *
   * @throws HoldfastError HF_OVERLOADED when the principal already has its share of the connections.
   */
  authenticated(socket: Socket, principal: string): void {
    if (!this.#unauthenticated.has(socket)) return;
    if (!this.#shares.take(principal)) {
      const detail = 'this token has too many open connections';
      throw new HoldfastError('HF_OVERLOADED', { detail, outcome: 'not_applied' });
    }
    this.#unauthenticated.delete(socket);
    socket.once('close', () => this.#shares.release(principal));
  }

  /** Call this for every request. Node.js begins all requests that it has read, which can be thousands, and keeps their responses in memory. */
  limitPipelined(socket: Socket, reply: FastifyReply): void {
    // A response gets its socket when the previous one is sent.
    if (reply.raw.socket !== null) return;
    const countMax = this.isUnauthenticated(socket)
      ? UNAUTHENTICATED_PIPELINED_REQUESTS_MAX
      : PIPELINED_REQUESTS_MAX;
    if (this.#countWaiting(socket, 1) > countMax) socket.destroy();
    reply.raw.once('socket', () => this.#countWaiting(socket, -1));
    // A request behind the last response of its connection must not be executed (RFC 9112, section 9.6).
    if (!socket.writable) reply.hijack();
  }

  #countWaiting(socket: Socket, change: number): number {
    const count = (this.#waiting.get(socket) ?? 0) + change;
    this.#waiting.set(socket, count);
    return count;
  }
}

/** Limits the connections of a server. `addEdgeHook` limits the requests on each of them. */
export function limitConnections(
  fastify: FastifyInstance,
  limits = new ConnectionLimits(),
): ConnectionLimits {
  fastify.decorate('connections', limits);
  fastify.server.on('connection', (socket: Socket) => limits.accept(socket));
  return limits;
}

/**
 * A hook for routes without a token, which delays a pipelined request until the previous response is sent. Otherwise a
 * client that reads nothing could have all of these responses built and kept in memory.
 */
export function awaitEarlierResponses(
  _request: FastifyRequest,
  { raw }: FastifyReply,
  done: () => void,
): void {
  if (raw.socket === null) raw.once('socket', () => setImmediate(done));
  else done();
}
