import {
  type ClientRequest,
  type IncomingMessage,
  request,
  type ServerResponse,
  type RequestOptions,
  type Server,
} from 'node:http';
import type { Socket } from 'node:net';
import { Duplex, duplexPair } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import { inheritTls } from '../https/client-certificate.ts';
import { HTTP_HEADER_BYTES_MAX } from '../server/http-edge.ts';
import type { DirectResponse, DirectService } from './direct-service.ts';
import { Http2Server } from './http2-server.ts';
import { detachConnectionListeners } from '../server/node-internals.ts';

/** The first bytes of every HTTP/2 connection (RFC 9113, section 3.4). */
const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1');
/** From the start of a connection to its first bytes, in milliseconds. */
const FIRST_BYTES_MS_MAX = 10_000;

/**
 * Copies what is written to one side of a pair of streams. Routes free the memory of a large response when it is sent, and the other
 * side has not read all of it by then.
 */
function copying(side: Duplex): Duplex {
  const wrapper = new Duplex({
    read: () => void side.resume(),
    write: (chunk: Buffer, _encoding, done) => void side.write(Buffer.from(chunk), done),
    final: (done) => void side.end(done),
    destroy(error, done) {
      side.destroy(error ?? undefined);
      done(error);
    },
  });
  side.on('data', (chunk) => wrapper.push(chunk) || side.pause());
  side.on('end', () => wrapper.push(null));
  side.on('error', (error) => wrapper.destroy(error)).on('close', () => wrapper.destroy());
  return wrapper;
}

/**
 * Serves HTTP/2 on the port of an HTTP/1.1 server: behind `addHttps`, or without TLS for clients that know it in advance (RFC
 * 9113, section 3.3), such as Deno. The first bytes of a connection decide. Requests of both protocols take the same routes.
 *
 * @param idleMs connections without requests are closed after this time, in milliseconds
 * @param service checks tokens, and serves some requests without the routes
 * @returns ends all connections with their last response; new ones are accepted until the server is closed
 */
export function addHttp2(fastify: FastifyInstance, idleMs: number, service: DirectService): () => void {
  const http1 = fastify.server as Server;
  const listeners = detachConnectionListeners(http1);
  const ordinary = (options: RequestOptions, connection: DirectResponse['connection']): ClientRequest =>
    request({
      ...options,
      maxHeaderSize: HTTP_HEADER_BYTES_MAX,
      createConnection() {
        const [near, side] = duplexPair();
        const far = copying(side);
        inheritTls(far, connection);
        listeners.parse(Object.assign(far, { remoteAddress: connection.remoteAddress }));
        return near;
      },
    });
  const http2 = new Http2Server({
    service,
    ordinary,
    // The framework also works with the compatibility API of `node:http2`.
    route: (incoming, response) =>
      fastify.routing(incoming as unknown as IncomingMessage, response as unknown as ServerResponse),
    connections: fastify.connections,
    idleMs,
  });

  http1.on('connection', (socket: Socket) => {
    const drop = (): void => void socket.destroy();
    fastify.connections?.accept(socket);
    // Not a timeout of the socket, which every byte would restart.
    const timer = setTimeout(drop, FIRST_BYTES_MS_MAX);
    socket.once('error', drop).once('close', () => clearTimeout(timer));
    let first = Buffer.alloc(0);
    const poll = (): void => {
      const bytes = socket.read() as Buffer | null;
      if (bytes !== null) first = Buffer.concat([first, bytes]);
      const { length } = first;
      if (bytes !== null && length < PREFACE.length && PREFACE.subarray(0, length).equals(first)) {
        // With these bytes the socket would be readable again at once, and the process would do nothing else.
        socket.once('readable', poll);
        return;
      }
      clearTimeout(timer);
      if (socket.destroyed) return;
      socket.off('error', drop);
      if (length > 0) socket.unshift(first);
      if (first.subarray(0, PREFACE.length).equals(PREFACE)) http2.serve(socket);
      else listeners.emit(socket);
    };
    socket.once('readable', poll);
  });
  fastify.addHook('preClose', (done) => {
    http2.close();
    done();
  });
  return () => http2.endConnections();
}
