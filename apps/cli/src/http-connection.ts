import { addAbortSignal, Readable } from 'node:stream';
import { EventParser, type ServerEvent } from '@holdfast/client/event-parser';
import type { HttpAnswer, HttpExchange, HttpFailure, HttpRequest } from '@holdfast/client/http-exchange';
import { NodeHttpExchange } from '@holdfast/client/node-http-exchange';
import type { Cancel } from '@holdfast/io';
import { ClusterError } from './cluster-error.ts';
import type { Target } from './connection.ts';
import { UsageError } from './usage-error.ts';

/** Extra time for the response after the deadline of the cluster, in milliseconds. */
const GRACE_MS = 2000;
/** A request gets more time for its body, so that a slow link is not mistaken for a failure. */
const UPLOAD_BYTES_PER_MS = 100;
/** Lists of jobs and ranges can be much longer than a value. */
const RESPONSE_BYTES = 256 * 1024 * 1024;

interface Request {
  readonly method: HttpRequest['method'];
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/**
 * Requests that are sent once and exactly as given, over the HTTP connections of the client library. They are for routes that
 * the library has no methods for: the admin app, the audit log, and the probes of `doctor`. Failures are `ClusterError`s.
 */
export class HttpConnection implements AsyncDisposable {
  readonly #exchange: HttpExchange;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #timeoutMs: number;

  /** @throws UsageError for several addresses. */
  constructor({ url, token, https: tls, deadlineMs }: Target) {
    if (url.includes(',')) throw new UsageError(`${url}: this command takes one address`);
    this.#timeoutMs = deadlineMs + GRACE_MS;
    this.#exchange = new NodeHttpExchange(
      new URL(url),
      { schedule },
      { connectTimeoutMs: this.#timeoutMs, tls },
    );
    this.#headers = {
      'holdfast-deadline-ms': String(deadlineMs),
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    };
  }

  /** Returns a successful response. */
  async request(request: Request): Promise<HttpAnswer> {
    const { promise, resolve } = Promise.withResolvers<HttpAnswer | HttpFailure>();
    const cancel = this.#exchange.send(this.#toHttpRequest(request), resolve);
    const timeoutMs = this.#timeoutMs + Math.floor((request.body?.length ?? 0) / UPLOAD_BYTES_PER_MS);
    const cancelTimer = schedule(timeoutMs, () => {
      resolve(failure(`no response within ${timeoutMs} ms`, cancel.isUnsent?.() !== true));
      cancel();
    });
    const outcome = await promise;
    cancelTimer();
    if (outcome.kind === 'failure' || outcome.status >= 400) throw toClusterError(outcome);
    return outcome;
  }

  async json(request: Request): Promise<unknown> {
    return JSON.parse(new TextDecoder().decode((await this.request(request)).body)) as unknown;
  }

  /**
   * The server-sent events of one response. The stream only ends with an error: when the response ends, after `silenceMs`
   * without data, or when `signal` is aborted.
   */
  events(request: Request, silenceMs: number, signal: AbortSignal): AsyncIterable<ServerEvent> {
    const parser = new EventParser();
    // Errors are queued like events, because a destroyed stream would drop the events before them.
    const queue = addAbortSignal(signal, new Readable({ objectMode: true, read: () => undefined }));
    const fail = (outcome: HttpAnswer | HttpFailure): void => void queue.push(toClusterError(outcome));
    const timer = setTimeout(() => fail(failure(`no data for ${silenceMs} ms`)), silenceMs).unref();
    const stream = this.#exchange.stream(this.#toHttpRequest(request), {
      opened: ({ status }) => status < 400,
      piece: (bytes) => {
        timer.refresh();
        try {
          for (const event of parser.push(bytes)) queue.push(event);
        } catch (error) {
          fail(failure(String(error)));
        }
      },
      closed: (outcome) => fail(outcome ?? failure('the response ended')),
    });
    queue.once('close', () => {
      clearTimeout(timer);
      stream.cancel();
    });
    return throwErrors(queue);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#exchange.close();
    return Promise.resolve();
  }

  #toHttpRequest({ method, path, headers, body }: Request): HttpRequest {
    return {
      method,
      target: path,
      headers: { ...this.#headers, ...headers },
      body: body === undefined ? undefined : Buffer.from(body),
      answerBytesMax: RESPONSE_BYTES,
    };
  }
}

function schedule(delayMs: number, callback: () => void): Cancel {
  const timer = setTimeout(callback, delayMs);
  return () => clearTimeout(timer);
}

async function* throwErrors(queue: AsyncIterable<ServerEvent | Error>): AsyncGenerator<ServerEvent> {
  for await (const item of queue) {
    if (item instanceof Error) throw item;
    yield item;
  }
}

function failure(message: string, sent = true): HttpFailure {
  return { kind: 'failure', sent, reason: new Error(message) };
}

function toClusterError(outcome: HttpAnswer | HttpFailure): ClusterError {
  if (outcome.kind === 'answer')
    return new ClusterError(parseProblem(outcome.status, new TextDecoder().decode(outcome.body)));
  return new ClusterError({
    status: 0,
    code: 'unreachable',
    detail: outcome.reason.message || outcome.reason.name,
    outcome: outcome.sent ? 'unknown' : 'not_applied',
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
