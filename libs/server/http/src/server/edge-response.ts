import {
  type IncomingMessage,
  type OutgoingHttpHeader,
  type OutgoingHttpHeaders,
  ServerResponse,
} from 'node:http';
import { Socket } from 'node:net';
import { headerName } from './header-name.ts';
import { closeLingering } from './lingering-close.ts';

/** After an early response, a remaining body of up to this many bytes is read and the connection continues. */
const READ_ON_BYTES_MAX = 64 * 1024;

type Fields = OutgoingHttpHeaders | OutgoingHttpHeader[];

/** The last response of a connection. */
const last = Symbol('last response');
interface EdgeSocket extends Socket {
  [last]?: EdgeResponse;
}

/**
 * A response with documented spelling of header fields, which also reaches a client that is still sending its request,
 * for example after a rejection for its token, size, path or rate. If the rest of the body is short, it is read and the
 * connection continues. Otherwise the connection is closed, but only after the client can have read the response.
 */
export class EdgeResponse<R extends IncomingMessage = IncomingMessage> extends ServerResponse<R> {
  constructor(request: R, options?: object) {
    // @ts-expect-error: the server passes options that the types of Node.js do not have.
    super(request, options);
    (request.socket as EdgeSocket)[last] = this;
  }

  override setHeader(name: string, value: number | string | readonly string[]): this {
    return super.setHeader(headerName(name), value);
  }

  override writeHead(status: number, reason?: string | Fields, fields?: Fields): this {
    const { req } = this;
    if (!req.complete && hasBody(req)) this.#answerEarly();
    if (typeof reason === 'string') return super.writeHead(status, reason, spelled(fields));
    return super.writeHead(status, spelled(reason));
  }

  #answerEarly(): void {
    const { req } = this;
    const { socket } = req;
    const length = Number(req.headers['content-length'] ?? Number.POSITIVE_INFINITY);
    if (length > READ_ON_BYTES_MAX) this.shouldKeepAlive = false;
    // The HTTP server calls this after the last response of a connection.
    socket.destroySoon = () => {
      if (req.complete) Socket.prototype.destroySoon.call(socket);
      else closeLingering(socket);
    };
  }
}

/** The last response of a connection, also when it is finished; undefined before the first. */
export function lastResponse(socket: Socket): ServerResponse | undefined {
  return (socket as EdgeSocket)[last];
}

/**
 * Whether an error response can be written to the connection: the current request has no response yet, and no earlier
 * one waits for its own.
 */
export function canRefuse(socket: Socket): boolean {
  const response = lastResponse(socket);
  if (response === undefined) return true;
  if (response.req.complete) return response.writableFinished;
  return response.socket !== null && !response.headersSent;
}

function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || (headers['content-length'] ?? '0') !== '0';
}

function spelled(fields: Fields | undefined): Fields | undefined {
  // Alternating names and values are from code that already spells them correctly.
  if (fields === undefined || Array.isArray(fields)) return fields;
  const list: OutgoingHttpHeader[] = [];
  for (const name in fields) {
    const value = fields[name];
    if (value !== undefined) list.push(headerName(name), value);
  }
  return list;
}
