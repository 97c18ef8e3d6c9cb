import { type Cancel, type Clock, asError } from '@holdfast/io';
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

/**
 * Calls are collected for up to `ms` milliseconds while so many requests are open, so that slow ones cannot take all connections. The
 * same holds for a few calls behind more than `calls` others: responses arrive in parts, and pipelines would get ever smaller (the silly
 * window syndrome of RFC 813). While calls queue in the cluster, they may wait here for as long instead, up to `msMax`, because a busy
 * gateway handles a large pipeline at a much lower cost for each call.
 */
const LINGER = { ms: 5, msMax: 25, requests: 32, calls: 8 } as const;
/** A turn sends half of the unanswered calls, or at least so many, so that the client and the cluster do not wait for each other. */
const TURN_CALLS_MIN = 32;
/** How long calls are sent alone after a pipeline was refused as a whole, or has failed before its first line, in milliseconds. */
const PAUSE_MS = { refused: 60_000, failed: 1000 } as const;
/** The weight of the last response in moving averages. */
const SMOOTHING = 1 / 64;
const GIVEN_UP = new Error('given up');

type Outcome = HttpAnswer | HttpFailure;

interface Call {
  readonly request: HttpRequest;
  /** Undefined when it has ended. */
  done: ((outcome: Outcome) => void) | undefined;
  /** Its position among the calls that were sent, from 1. */
  sequence: number;
  sentAtMs: number;
  /** At most one of these two carries it. */
  alone: HttpSending | undefined;
  pipeline: PipelineStream<Call> | undefined;
  index: number;
}

/**
 * Sends the concurrent requests for one gateway together, as `POST /v1/pipeline` (ADR 0156). Each one ends as it would alone, so
 * deadlines, retries and failover remain with the callers of this exchange.
 *
 * It has no window: a pipeline consists of the calls to which the flow control has given room since the previous one (ADR 0172).
 */
export class PipeliningExchange implements HttpExchange, PipelineSink<Call> {
  readonly #http: HttpExchange;
  readonly #clock: Clock;
  /** The unsent calls, oldest first. */
  readonly #queue = new Set<Call>();
  #sentSequence = 0;
  /** That of the newest call that was answered, so that a slow call stops counting when a later one has passed it. */
  #answeredSequence = 0;
  #openRequests = 0;
  #averageBytes = 0;
  /** Of the calls that were answered. Their difference is the time in queues, as in TCP Vegas. The least one follows a longer route slowly. */
  readonly #roundTripMs = { average: 0, least: Number.POSITIVE_INFINITY };
  #pausedUntilMs = Number.NEGATIVE_INFINITY;
  #isPlanned = false;
  #cancelLinger: Cancel | undefined;

  constructor(http: HttpExchange, clock: Clock) {
    this.#http = http;
    this.#clock = clock;
  }

  send(request: HttpRequest, done: (outcome: Outcome) => void): HttpSending {
    if (request.canPipeline !== true || (request.body?.length ?? 0) > PIPELINED_REQUEST_BYTES_MAX)
      return this.#http.send(request, done);
    const call: Call = {
      request,
      done,
      sequence: 0,
      sentAtMs: 0,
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

  answered(call: Call, response: HttpAnswer | 'alone'): void {
    if (response === 'alone') this.#sendAlone(call);
    else this.#finish(call, response);
  }

  ended(unanswered: readonly Call[], outcome: Outcome | undefined, hasOpened: boolean): void {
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
      this.#advance(call.sequence);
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
    const ahead = this.#sentSequence - this.#answeredSequence;
    const lingers = this.#openRequests >= LINGER.requests || ahead > Math.max(LINGER.calls, this.#queue.size);
    const { average, least } = this.#roundTripMs;
    const lingerMs = Math.min(LINGER.msMax, Math.max(LINGER.ms, average - least));
    if (lingers && !this.#isPaused) this.#cancelLinger ??= this.#clock.schedule(lingerMs, this.#flush);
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
    const byCredential = new Map<string | undefined, Call[]>();
    const unanswered = this.#sentSequence - this.#answeredSequence + this.#queue.size;
    const lastSequence = this.#sentSequence + Math.max(TURN_CALLS_MIN, Math.ceil(unanswered / 2));
    for (const call of this.#queue) {
      if (this.#sentSequence === lastSequence) break;
      this.#queue.delete(call);
      call.sequence = ++this.#sentSequence;
      const { authorization } = call.request.headers;
      const calls = byCredential.get(authorization);
      if (calls === undefined) byCredential.set(authorization, [call]);
      else calls.push(call);
    }
    for (const calls of byCredential.values()) this.#dispatch(calls);
    if (this.#sentSequence === lastSequence) this.#plan();
  };

  /** @param calls with the same credential */
  #dispatch(calls: Call[]): void {
    const nowMs = this.#clock.monotonicMs();
    for (const call of calls) call.sentAtMs = nowMs;
    if (this.#isPaused || (calls.length === 1 && this.#openRequests < LINGER.requests))
      for (const call of calls) this.#sendAlone(call);
    else while (calls.length > 0) this.#sendPipeline(calls);
  }

  /** Sends as many of the first calls as fit, and removes them from the list. */
  #sendPipeline(calls: Call[]): void {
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

  #sendAlone(call: Call): void {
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

  #isUnsent(call: Call): boolean {
    return this.#queue.has(call) || (call.alone?.isUnsent?.() ?? call.pipeline?.isUnsent) === true;
  }

  #cancel(call: Call): void {
    if (call.alone !== undefined) return call.alone();
    this.#failLater(call, !this.#isUnsent(call), GIVEN_UP);
    this.#queue.delete(call);
    call.pipeline?.leave(call.index);
  }

  #failLater(call: Call, sent: boolean, reason: unknown): void {
    void Promise.resolve().then(() => this.#finish(call, { kind: 'failure', sent, reason: asError(reason) }));
  }

  #finish(call: Call, outcome: Outcome): void {
    const { done } = call;
    if (done === undefined) return;
    call.done = undefined;
    if (outcome.kind === 'answer') this.#observe(this.#clock.monotonicMs() - call.sentAtMs, outcome);
    this.#advance(call.sequence);
    done(outcome);
  }

  #observe(tookMs: number, { body }: HttpAnswer): void {
    const roundTrip = this.#roundTripMs;
    this.#averageBytes += SMOOTHING * (body.length - this.#averageBytes);
    roundTrip.average += SMOOTHING * (tookMs - roundTrip.average);
    roundTrip.least = Math.min(tookMs, roundTrip.least + SMOOTHING ** 2);
  }

  #advance(sequence: number): void {
    this.#answeredSequence = Math.max(this.#answeredSequence, sequence);
    this.#plan();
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
