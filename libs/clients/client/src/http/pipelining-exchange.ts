import { type Cancel, type Clock, asError } from '@holdfast/io';
import type { PipelineFormer } from '../base/flow/pipeline-former.ts';
import {
  PIPELINE_CALLS_MAX,
  PIPELINE_CHARS_MAX,
  PIPELINED_REQUEST_BYTES_MAX,
  PIPELINED_RESPONSE_BYTES_MAX,
} from '../base/limits.ts';
import type {
  HttpAnswer,
  HttpExchange,
  HttpFailure,
  HttpRequest,
  HttpSending,
  HttpStream,
  HttpStreamReader,
} from './http-exchange.ts';
import { formatPipelined, pipelineRequest } from './pipeline-codec.ts';
import { type PipelineSink, PipelineStream } from './pipeline-stream.ts';

/** While so many requests are open, calls are collected too, so that slow ones cannot take all connections. */
const OPEN_REQUESTS_MAX = 32;
/** How long calls are sent alone after a pipeline was refused as a whole, or has failed before its first line, in milliseconds. */
const PAUSE_MS = { refused: 60_000, failed: 1000 } as const;
/** The weight of the last response in the average size. */
const SMOOTHING = 1 / 64;
const GIVEN_UP = new Error('given up');

type Outcome = HttpAnswer | HttpFailure;

/** One attempt of a call, until its response. */
interface Member {
  readonly request: HttpRequest;
  /** Undefined when it has ended. */
  done: ((outcome: Outcome) => void) | undefined;
  /** At most one of these two carries it. */
  alone: HttpSending | undefined;
  pipeline: PipelineStream<Member> | undefined;
  index: number;
}

/**
 * Sends the concurrent requests for one gateway together, as `POST /v1/pipeline` (ADR 0156). Each one ends as it would alone, so
 * deadlines, retries and failover remain with the callers of this exchange.
 *
 * The window of the client decides which calls leave together, and when (ADR 0172).
 */
export class PipeliningExchange implements HttpExchange, PipelineSink<Member> {
  readonly #http: HttpExchange;
  readonly #clock: Clock;
  readonly #former: PipelineFormer;
  /** The unsent calls, oldest first. */
  readonly #queue = new Set<Member>();
  #openRequests = 0;
  #averageBytes = 0;
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  #isPlanned = false;
  #cancelLinger: Cancel | undefined;

  constructor(http: HttpExchange, clock: Clock, former: PipelineFormer) {
    this.#former = former;
    this.#http = http;
    this.#clock = clock;
  }

  send(request: HttpRequest, done: (outcome: Outcome) => void): HttpSending {
    if (request.canPipeline !== true || (request.body?.length ?? 0) > PIPELINED_REQUEST_BYTES_MAX)
      return this.#http.send(request, done);
    const call: Member = {
      request,
      done,
      alone: undefined,
      pipeline: undefined,
      index: 0,
    };
    this.#queue.add(call);
    this.#plan();
    const cancel = (): void => this.#cancel(call);
    cancel.isUnsent = (): boolean => this.#isUnsent(call);
    return cancel;
  }

  stream(request: HttpRequest, reader: HttpStreamReader): HttpStream {
    return this.#http.stream(request, reader);
  }

  close(): void {
    this.#cancelLinger?.();
    for (const call of this.#queue) this.#cancel(call);
    this.#http.close();
  }

  answered(call: Member, response: HttpAnswer | 'alone'): void {
    if (response === 'alone') this.#sendAlone(call);
    else this.#finish(call, response);
  }

  ended(unanswered: readonly Member[], outcome: Outcome | undefined, hasOpened: boolean): void {
    this.#openRequests--;
    const isRefused = outcome?.kind === 'answer' && isRefusal(outcome);
    if (outcome !== undefined && !hasOpened)
      this.#pausedUntilMs =
        this.#clock.monotonicMs() + PAUSE_MS[isRefused && outcome.status !== 429 ? 'refused' : 'failed'];
    for (const call of unanswered) {
      if (outcome !== undefined && !isRefused) {
        this.#finish(call, outcome);
        continue;
      }
      call.pipeline = undefined;
      this.#queue.add(call);
      this.#plan();
    }
  }

  /** Without other requests, a call is sent before the event loop continues, together with those of the same `Promise.all`. */
  #plan(): void {
    if (this.#isPlanned || this.#queue.size === 0) return;
    this.#isPlanned = true;
    if (this.#openRequests === 0) void Promise.resolve().then(this.#flushOrLinger);
    else this.#clock.defer(this.#flushOrLinger);
  }

  readonly #flushOrLinger = (): void => {
    this.#isPlanned = false;
    const lingers = this.#openRequests >= OPEN_REQUESTS_MAX || this.#former.lingers(this.#queue.size);
    if (lingers && !this.#isPaused)
      this.#cancelLinger ??= this.#clock.schedule(this.#former.lingerMs, this.#flush);
    else this.#flush();
  };

  /** Large values are faster without JSON around them. */
  get #isPaused(): boolean {
    return (
      this.#averageBytes > PIPELINED_RESPONSE_BYTES_MAX || this.#clock.monotonicMs() < this.#pausedUntilMs
    );
  }

  readonly #flush = (): void => {
    this.#cancelLinger?.();
    this.#cancelLinger = undefined;
    const byCredential = new Map<string | undefined, Member[]>();
    let left = this.#former.countLeaving(this.#queue.size);
    for (const call of this.#queue) {
      if (left-- === 0) break;
      this.#queue.delete(call);
      const { authorization } = call.request.headers;
      const calls = byCredential.get(authorization);
      if (calls === undefined) byCredential.set(authorization, [call]);
      else calls.push(call);
    }
    for (const calls of byCredential.values()) this.#dispatch(calls);
    this.#plan();
  };

  /** @param calls with the same credential */
  #dispatch(calls: Member[]): void {
    if (this.#isPaused || (calls.length === 1 && this.#openRequests < OPEN_REQUESTS_MAX))
      for (const call of calls) this.#sendAlone(call);
    else while (calls.length > 0) this.#sendPipeline(calls);
  }

  /** Sends as many of the first calls as fit, and removes them from the list. */
  #sendPipeline(calls: Member[]): void {
    const { authorization } = calls[0].request.headers;
    const texts: string[] = [];
    for (let chars = 0; texts.length < Math.min(calls.length, PIPELINE_CALLS_MAX);) {
      const text = formatPipelined(calls[texts.length].request);
      chars += text.length;
      if (chars > PIPELINE_CHARS_MAX && texts.length > 0) break;
      texts.push(text);
    }
    const members = calls.splice(0, texts.length);
    try {
      const world = { http: this.#http, clock: this.#clock };
      const pipeline = new PipelineStream(world, pipelineRequest(texts, authorization), members, this);
      this.#openRequests++;
      for (const [index, call] of members.entries()) [call.pipeline, call.index] = [pipeline, index];
    } catch (error) {
      for (const call of members) this.#failLater(call, false, error);
    }
  }

  #sendAlone(call: Member): void {
    call.pipeline = undefined;
    try {
      call.alone = this.#http.send(call.request, (outcome) => {
        this.#openRequests--;
        this.#finish(call, outcome);
      });
      this.#openRequests++;
    } catch (error) {
      // Node.js throws for a token with a line break, and the caller is no longer on the stack.
      this.#failLater(call, false, error);
    }
  }

  #isUnsent(call: Member): boolean {
    return this.#queue.has(call) || (call.alone?.isUnsent?.() ?? call.pipeline?.isUnsent) === true;
  }

  #cancel(call: Member): void {
    if (call.alone !== undefined) return call.alone();
    this.#failLater(call, !this.#isUnsent(call), GIVEN_UP);
    this.#queue.delete(call);
    call.pipeline?.leave(call.index);
  }

  #failLater(call: Member, sent: boolean, reason: unknown): void {
    void Promise.resolve().then(() => this.#finish(call, { kind: 'failure', sent, reason: asError(reason) }));
  }

  #finish(call: Member, outcome: Outcome): void {
    const { done } = call;
    if (done === undefined) return;
    call.done = undefined;
    if (outcome.kind === 'answer')
      this.#averageBytes += SMOOTHING * (outcome.body.length - this.#averageBytes);
    this.#plan();
    done(outcome);
  }
}

/** Whether a pipeline has had no effect, for a reason that need not apply to its calls, such as a rule of a proxy. */
function isRefusal(answer: HttpAnswer): boolean {
  const { status } = answer;
  const isOfGateway = answer.header('content-type') === 'application/problem+json';
  if (status === 401) return !isOfGateway;
  // Alone, an acknowledgement can use the reserve of an exhausted budget.
  if (status === 429) return isOfGateway;
  // Proxies send 408, and codes of their own such as 499, when they give up a request that they have passed on.
  return status >= 300 && status <= 431 && status !== 408;
}
