import {
  Agent as HttpAgent,
  type IncomingHttpHeaders,
  type IncomingMessage,
  request as httpRequest,
} from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { pipeline, Readable, type Transform } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { createSecureContext } from 'node:tls';
import { createBrotliDecompress, createGunzip, createZstdDecompress } from 'node:zlib';
import type { Outcome } from '@holdfast/client';
import { asError } from '@holdfast/io';
import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { ClusterError } from './cluster-error.ts';
import { currentToken, splitAddresses, type Target } from './connection.ts';

/** Extra time for the response after the deadline of the cluster, in milliseconds. */
const GRACE_MS = 2000;
/** A request gets more time for its body, so that a slow link is not mistaken for a failure. */
const UPLOAD_BYTES_PER_MS = 100;
/** Lists of jobs and ranges can be much longer than a value. */
const RESPONSE_BYTES = 256 * 1024 * 1024;

/** By content coding. */
const DECODERS: ReadonlyMap<string | undefined, () => Transform> = new Map<string, () => Transform>([
  ['gzip', createGunzip],
  ['br', createBrotliDecompress],
  ['zstd', createZstdDecompress],
]);
/** A value of `Accept-Encoding` for each coding that responses can have. */
export const CONTENT_CODINGS = [...DECODERS.keys()] as readonly string[];

interface Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

interface Response<Body> {
  readonly headers: IncomingHttpHeaders;
  readonly body: Body;
}

/**
 * Requests that are sent once and exactly as given. They are for routes that the client library has no methods for: the admin app, the
 * audit log, the probes of `doctor`, and the lines of an export. Failures are `ClusterError`s.
 */
export class HttpConnection implements AsyncDisposable {
  /** The one in use is first. */
  readonly #origins: string[];
  readonly #agent: HttpAgent;
  readonly #token: Target['token'];
  readonly #deadlineMs: number;
  readonly #server: string | undefined;

  /** @param server what errors call it, where that is not the gateway of the command line */
  constructor({ url, token, https: tls, deadlineMs }: Target, server?: string) {
    this.#server = server;
    this.#origins = splitAddresses(url).map((one) => new URL(one).origin);
    this.#agent = url.startsWith('https:')
      ? new HttpsAgent({
          keepAlive: true,
          secureContext: createSecureContext({ ...tls, allowPartialTrustChain: true }),
        })
      : new HttpAgent({ keepAlive: true });
    this.#deadlineMs = deadlineMs;
    this.#token = token;
  }

  /** Returns a successful response, from the first address that accepts a connection. */
  async request(request: Request): Promise<Response<Buffer>> {
    for (let left = this.#origins.length - 1; ; left--) {
      try {
        return await this.#requestOnce(request);
      } catch (error) {
        if (!(error instanceof ClusterError) || error.status !== 0) throw error;
        this.#origins.push(...this.#origins.splice(0, 1));
        if (left === 0 || (error.outcome !== 'not_applied' && request.method !== 'GET')) throw error;
      }
    }
  }

  async #requestOnce(request: Request): Promise<Response<Buffer>> {
    const timeoutMs =
      this.#deadlineMs + GRACE_MS + Math.floor((request.body?.length ?? 0) / UPLOAD_BYTES_PER_MS);
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(new Error(`no response within ${timeoutMs} ms`)), timeoutMs);
    try {
      const { headers, body } = await this.#send(request, timeout.signal);
      return { headers, body: await buffer(body) };
    } finally {
      clearTimeout(timer);
    }
  }

  async json(request: Request): Promise<unknown> {
    return JSON.parse((await this.request(request)).body.toString()) as unknown;
  }

  /**
   * The server-sent events of one response. The stream only ends with an error: when the response ends, after `silenceMs`
   * without data, or when `signal` is aborted.
   */
  async *events(
    request: Request,
    silenceMs: number,
    signal: AbortSignal,
  ): AsyncGenerator<EventSourceMessage> {
    // The response is read while the caller pauses, so that a pause is not taken for silence.
    const queue = new Readable({ objectMode: true, read: () => undefined });
    const parser = createParser({ onEvent: (event) => void queue.push(event) });
    const end = new AbortController();
    const timer = setTimeout(() => end.abort(new Error(`no data for ${silenceMs} ms`)), silenceMs).unref();
    const read = async (): Promise<never> => {
      const { body } = await this.#send(request, AbortSignal.any([signal, end.signal]));
      const decoder = new TextDecoder();
      for await (const chunk of body) {
        timer.refresh();
        parser.feed(decoder.decode(chunk, { stream: true }));
      }
      throw unreachable(new Error('the response ended'), 'unknown');
    };
    // The error is queued like an event, because a destroyed stream would drop the events before it.
    read().catch((error: unknown) => queue.push(asError(error)));
    try {
      for await (const item of queue as AsyncIterable<EventSourceMessage | Error>) {
        if (item instanceof Error) throw item;
        yield item;
      }
    } finally {
      clearTimeout(timer);
      end.abort();
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy();
    return Promise.resolve();
  }

  /** Resolves with the head of a successful response. */
  async #send(
    { method, path, headers, body }: Request,
    signal: AbortSignal,
  ): Promise<Response<AsyncIterable<Buffer>>> {
    const isSecure = this.#agent instanceof HttpsAgent;
    const token = currentToken({ token: this.#token });
    const common = {
      'holdfast-deadline-ms': String(this.#deadlineMs),
      ...(token !== undefined && { authorization: `Bearer ${token}` }),
    };
    const options = { agent: this.#agent, method, path, headers: { ...common, ...headers }, signal };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      // Nothing is sent before the connection is established.
      let outcome: Outcome = 'not_applied';
      const outgoing = (isSecure ? httpsRequest : httpRequest)(this.#origins[0], options, resolve);
      outgoing.on('socket', (socket) => {
        if (outgoing.reusedSocket) outcome = 'unknown';
        else socket.once(isSecure ? 'secureConnect' : 'connect', () => (outcome = 'unknown'));
      });
      outgoing.on('error', (error) => reject(unreachable(signal.reason ?? error, outcome, this.#server)));
      outgoing.end(body);
    });
    const { statusCode: status = 0 } = response;
    const decoder = DECODERS.get(response.headers['content-encoding'])?.();
    // The reader gets the error of either stream from the decoder.
    const chunks = readChunks(decoder ? pipeline(response, decoder, () => undefined) : response, signal);
    if (status >= 400) throw new ClusterError(parseProblem(status, (await buffer(chunks)).toString()));
    return { headers: response.headers, body: chunks };
  }
}

async function* readChunks(response: AsyncIterable<Buffer>, signal: AbortSignal): AsyncGenerator<Buffer> {
  let bytes = 0;
  try {
    for await (const chunk of response) {
      bytes += chunk.length;
      if (bytes > RESPONSE_BYTES) throw new Error(`the response has more than ${RESPONSE_BYTES} bytes`);
      yield chunk;
    }
  } catch (error) {
    throw unreachable(signal.reason ?? error, 'unknown');
  }
}

function unreachable(reason: unknown, outcome: Outcome, server?: string): ClusterError {
  const { message, name } = asError(reason);
  return new ClusterError({
    status: 0,
    code: 'unreachable',
    detail: `${server === undefined ? '' : `${server} does not respond: `}${message || name}`,
    outcome,
    retryable: true,
  });
}

function parseProblem(status: number, text: string): Readonly<Record<string, unknown>> {
  try {
    const problem: unknown = JSON.parse(text);
    if (typeof problem === 'object' && problem !== null) return { status, ...problem };
  } catch {
    // The response is from a proxy and not JSON.
  }
  return { status, title: 'a response that is not a problem document', outcome: 'unknown' };
}
