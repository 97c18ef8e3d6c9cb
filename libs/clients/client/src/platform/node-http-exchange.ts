import {
  Agent as HttpAgent,
  type ClientRequest,
  type IncomingMessage,
  request as httpRequest,
} from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { createSecureContext } from 'node:tls';
import type { Clock } from '@holdfast/io';
import {
  ANSWER_BYTES_MAX,
  type HttpAnswer,
  type HttpExchange,
  type HttpFailure,
  type HttpRequest,
  type HttpSending,
  type HttpStream,
  type HttpStreamReader,
} from '../http/http-exchange.ts';
import type { TlsOptions } from './connect-options.ts';
import { CONNECT_MS_MAX, type Connecting, connecting, toHead, readBody } from './http-parts.ts';
import { NodeHttpStream } from './http-stream.ts';
import type { Runtime } from './open-gateways.ts';
import { createClock, createRandom, nameProcess } from './platform.ts';

/** Most connections to one gateway; further requests wait. */
const CONNECTIONS_MAX = 64;
/** Most connections to one gateway for requests that wait for a lock, a leader or a message; further ones wait for a connection. */
const POLLS_MAX = 1024;
/** Most connections to one gateway for pipelines, each of which lasts as long as its slowest call. */
const PIPELINES_MAX = 1024;

type Done = (outcome: HttpAnswer | HttpFailure) => void;

export interface NodeHttpOptions {
  /** Longest wait for a TCP connection, in milliseconds. */
  readonly connectTimeoutMs?: number;
  /** For an `https:` origin. */
  readonly tls?: TlsOptions | undefined;
}

export const NODE_RUNTIME: Runtime = {
  createClock,
  createRandom,
  nameProcess,
  createExchange: (origin, clock, tls) => new NodeHttpExchange(origin, clock, { tls }),
  hasRequestScopes: false,
};

/** HTTP/1.1 to one origin over a pool of connections. */
export class NodeHttpExchange implements HttpExchange {
  readonly #origin: URL;
  readonly #pool: HttpAgent;
  readonly #separatePools: Readonly<Record<NonNullable<HttpRequest['pool']>, HttpAgent>>;
  /** Streams do not end, so each has its own connection. */
  readonly #streams: HttpAgent;
  readonly #secure: boolean;
  readonly #clock: Pick<Clock, 'schedule'>;
  readonly #connectTimeoutMs: number;
  /** An agent has listed a socket. In workerd, `node:http` is built on `fetch`, and sends requests without ever emitting `socket`. */
  #hasSockets = false;

  /**
   * @param origin only `http:` or `https:`, host and port are used
   * @throws Error when the certificate and the key in `tls` are invalid, or do not match
   */
  constructor(
    origin: URL,
    clock: Pick<Clock, 'schedule'>,
    { connectTimeoutMs = CONNECT_MS_MAX, tls }: NodeHttpOptions = {},
  ) {
    this.#connectTimeoutMs = connectTimeoutMs;
    this.#origin = origin;
    this.#clock = clock;
    this.#secure = origin.protocol === 'https:';
    const Agent = this.#secure ? HttpsAgent : HttpAgent;
    const context =
      tls === undefined
        ? {}
        : {
            secureContext: createSecureContext({
              ca: tls.ca,
              cert: tls.cert,
              key: tls.key,
              allowPartialTrustChain: true,
            }),
          };
    const createPool = (maxSockets: number): HttpAgent =>
      new Agent({ ...context, keepAlive: true, maxSockets, scheduling: 'lifo' });
    this.#pool = createPool(CONNECTIONS_MAX);
    this.#separatePools = {
      polls: createPool(POLLS_MAX),
      renewals: createPool(CONNECTIONS_MAX),
      pipelines: createPool(PIPELINES_MAX),
    };
    this.#streams = new Agent({ ...context, keepAlive: false });
  }

  send(request: HttpRequest, done: Done): HttpSending {
    const outgoing = this.#open(request, this.#pool);
    const state = connecting(outgoing, this.#clock, this.#connectTimeoutMs, this.#hasSockets);
    const exchange = new Exchange(outgoing, state, request.answerBytesMax ?? ANSWER_BYTES_MAX, done);
    outgoing.end(request.body);
    return Object.assign(() => exchange.cancel(), { isUnsent: () => !state.sent });
  }

  stream(request: HttpRequest, reader: HttpStreamReader): HttpStream {
    const outgoing = this.#open(request, this.#streams);
    const state = connecting(outgoing, this.#clock, this.#connectTimeoutMs, this.#hasSockets);
    const stream = new NodeHttpStream(outgoing, state, request.answerBytesMax ?? ANSWER_BYTES_MAX, reader);
    outgoing.end(request.body);
    return stream;
  }

  close(): void {
    this.#pool.destroy();
    for (const pool of Object.values(this.#separatePools)) pool.destroy();
    this.#streams.destroy();
  }

  #open({ method, target, headers, body, pool }: HttpRequest, byDefault: HttpAgent): ClientRequest {
    const { hostname, port } = this.#origin;
    const open = this.#secure ? httpsRequest : httpRequest;
    const length = body === undefined ? {} : { 'content-length': String(body.length) };
    const agent = pool === undefined ? byDefault : this.#separatePools[pool];
    const outgoing = open({
      agent,
      // Brackets around an IPv6 address are only valid in URLs.
      hostname: hostname.replace(/^\[(.*)\]$/, '$1'),
      port,
      method,
      path: target,
      headers: { ...headers, ...length },
    });
    this.#hasSockets ||= Object.keys(agent.sockets).length > 0;
    return outgoing;
  }
}

/** One request and its response. */
class Exchange {
  readonly #request: ClientRequest;
  readonly #connecting: Connecting;
  readonly #done: Done;
  readonly #answerBytesMax: number;
  #hasResponse = false;
  #over = false;

  constructor(request: ClientRequest, state: Connecting, answerBytesMax: number, done: Done) {
    this.#request = request;
    this.#connecting = state;
    this.#answerBytesMax = answerBytesMax;
    this.#done = done;
    request.on('response', (response) => this.#receive(response));
    request.on('error', (reason) => this.#fail(reason));
    // Bun 1.3.9 closes the request before its response ends. A response that breaks off reports its own error.
    request.on(
      'close',
      () => this.#over || this.#hasResponse || this.#fail(new Error('closed without an answer')),
    );
  }

  cancel(): void {
    this.#request.destroy(new Error('given up'));
  }

  #receive(response: IncomingMessage): void {
    this.#hasResponse = true;
    response.on('error', (reason) => this.#fail(reason));
    readBody(this.#request, response, this.#answerBytesMax, (body) => {
      if (this.#over) return;
      this.#over = true;
      this.#done({ kind: 'answer', ...toHead(response), body });
    });
  }

  #fail(reason: Error): void {
    if (this.#over) return;
    this.#over = true;
    this.#done({ kind: 'failure', sent: this.#connecting.sent, reason });
  }
}
