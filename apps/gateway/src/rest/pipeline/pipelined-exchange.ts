import type { IncomingHttpHeaders } from 'node:http';
import { parse as parseQuery } from 'node:querystring';
import { actAs, type AuditedRequest, type Caller, toActor, toOrigin } from '@holdfast/access';
import {
  type AnsweredRequest,
  type Credential,
  type Problem,
  problemFields,
  toHoldfastError,
  toProblem,
} from '@holdfast/http';
import type { AdmissionQueue, AdmissionRequest } from '@holdfast/io';
import type { OpResult } from '@holdfast/client';
import { badRequest, DEADLINE_MS_DEFAULT, HoldfastError, type Outcome, isMediaType } from '@holdfast/wire';
import type { FastifyInstance } from 'fastify';
import { classifyRequest, isUpkeep, toQueuedMs } from '../../core/access-gate.ts';
import { SHED } from '../../core/admission.ts';
import type { CallerOperation } from '../../core/caller/caller-client.ts';
import { MemoryRefusal, SMALL_BODY_BYTES } from '../../core/exchange/held-bytes.ts';
import type { RequestContext } from '../../core/exchange/request-context.ts';
import type { ResponseWriter } from '../../core/exchange/response-writer.ts';
import { readMember } from '../../core/json-body.ts';
import { readableBy, ResultSink, withOutcome } from '../../core/reply-sink.ts';
import { hasLeaseOrFence, readDeadline } from '../../core/request-options.ts';
import type { RequestTrace } from '../../core/tracing/request-trace.ts';
import type { KeyQuery } from '../keys/key-operations.ts';
import { KEY_ROUTE } from '../keys/key-target.ts';
import { toStored } from '../values/json-value.ts';
import type { PipelineReply } from './pipeline-reply.ts';
import { requestSchema } from './pipeline-schema.ts';
import type { PipelineServices } from './pipeline-services.ts';
import { type PipelinedRequest, type PipelinedRoute } from './pipelined-routes.ts';

const NONE = Object.freeze({});

/** One request of a pipeline, and its response. It has its own admission, charge, trace, audit records and metrics. */
export class PipelinedExchange
  extends ResultSink
  implements AdmissionRequest, AnsweredRequest, PipelinedRequest, ResponseWriter
{
  readonly id: string;
  readonly exchange: RequestContext;
  readonly caller: Caller;
  readonly server: FastifyInstance;
  method = 'POST';
  url = '';
  headers: IncomingHttpHeaders = NONE;
  query: KeyQuery = NONE;
  body: Uint8Array | undefined;
  trace: RequestTrace | undefined;
  deadlineMs = DEADLINE_MS_DEFAULT;
  queuedMs = 0;
  status = 0;
  problem: Problem | undefined;
  /** Whether the request has its line. */
  hasBegun = false;
  readonly unsentBytes = 0;
  readonly declaredBytes = 0;
  readonly #services: PipelineServices;
  readonly #pipeline: PipelineReply;
  readonly #index: number;
  readonly #startMs = performance.now();
  /** Undefined until the request is known to be valid, and for one that must be sent alone. */
  #route: PipelinedRoute | undefined;
  #invalid: HoldfastError | undefined;
  /** The keyspace whose definition the request changes. */
  #administered: string | undefined;
  #queue: AdmissionQueue | undefined;
  #respond: ((result: OpResult) => void) | undefined;
  /** Header fields about the limits of the caller. */
  #limits: readonly string[] | undefined;

  constructor(services: PipelineServices, pipeline: PipelineReply, index: number) {
    super();
    this.#services = services;
    this.#pipeline = pipeline;
    this.#index = index;
    this.id = `${pipeline.request.id}.${index}`;
    this.server = pipeline.request.server;
    this.exchange = services.exchanges.begin(pipeline.context.caller, this);
    this.caller = this.exchange.caller;
  }

  get route(): string {
    return this.#route?.pattern ?? '';
  }

  get tenant(): number {
    return this.caller.tenant;
  }

  get authorization(): Credential | undefined {
    return this.#pipeline.context.responseWriter.authorization;
  }

  get isOver(): boolean {
    return this.hasBegun || this.#pipeline.context.responseWriter.isOver;
  }

  /** Validates the request, and queues it. @param json an element of `requests` */
  admit(json: unknown): void {
    const { admission, traces } = this.#services;
    try {
      this.#route = this.#read(json);
    } catch (error) {
      // It is queued and charged like any other, so that invalid requests are not free.
      this.#invalid = toHoldfastError(error);
    }
    this.trace = traces?.startTrace(this.headers);
    if (isUpkeep(this)) return this.start(0);
    this.#queue =
      this.route === KEY_ROUTE && !hasLeaseOrFence(this.headers) ? admission.keys : admission.requests;
    this.#queue.admit(this);
  }

  start(waitedMs: number): void {
    const release = (): void => this.#queue?.release(this);
    if (this.isOver) return release();
    this.exchange.releaseSlot = release;
    this.queuedMs = toQueuedMs(waitedMs);
    const { traces } = this.#services;
    // The queue calls this in the asynchronous context of any other request.
    actAs(
      () => toOrigin(this.describe(), toActor(this.caller.principal)),
      () => (traces === undefined ? this.#execute() : traces.run(this.trace, () => this.#execute())),
    );
  }

  shed(): void {
    this.refuse(SHED);
  }

  submit(operation: CallerOperation, respond: (result: OpResult) => void): void {
    this.#respond = respond;
    this.exchange.client.submit(operation, this);
  }

  markAdministrative(keyspace: string): void {
    this.#administered = keyspace;
  }

  describe(): AuditedRequest {
    const { id, method, route, url } = this;
    return {
      ...this.#pipeline.audited,
      id,
      method,
      route,
      keyspace: this.#administered ?? /^\/v1\/keyspaces\/([^/]+)/.exec(url)?.[1],
    };
  }

  showLimits(policy: string, state: string): void {
    this.#limits = ['RateLimit-Policy', policy, 'RateLimit', state];
  }

  refuse(error: HoldfastError): void {
    if (!this.hasBegun) this.exchange.noteRefusal(error, this.#administered !== undefined);
    this.sendProblem(error, []);
  }

  cut(): void {
    this.#pipeline.context.responseWriter.cut();
  }

  sendValue(fields: readonly string[], value: Uint8Array | undefined): void {
    this.#send(value === undefined ? 304 : 200, fields, value);
  }

  sendConcurrent(fields: readonly string[], json: Uint8Array): void {
    this.#send(300, fields, json);
  }

  sendWritten(fields: readonly string[], json: Uint8Array | string): void {
    this.#send(200, fields, json);
  }

  sendResult(fields: readonly string[], body: Uint8Array, outcome: Outcome): void {
    try {
      this.#send(200, fields, body);
    } catch (error) {
      throw error instanceof MemoryRefusal ? withOutcome(error, outcome) : error;
    }
  }

  sendProblem(error: HoldfastError, fields: readonly string[]): void {
    if (this.hasBegun) return;
    this.problem = toProblem(error, this.id, readableBy(this.caller));
    this.#send(this.problem.status, [...fields, ...problemFields(error)], JSON.stringify(this.problem));
  }

  sendAlone(): void {
    if (this.hasBegun) return;
    this.#pipeline.sendAlone(this.#index);
    this.hasBegun = true;
    this.#services.exchanges.end(this.exchange);
  }

  protected answer(result: OpResult): void {
    this.#respond?.(result);
  }

  protected onException(thrown: unknown, outcome: Outcome): void {
    this.server.faults.note('answer', thrown, this.id);
    this.refuse(new HoldfastError('HF_INTERNAL', { outcome, cause: thrown }));
  }

  /** @returns undefined for a request that must be sent alone. @throws HoldfastError HF_BAD_REQUEST */
  #read(json: unknown): PipelinedRoute | undefined {
    const request = readMember(requestSchema, json, ['requests', this.#index]);
    const { method, target, headers = NONE, value, text, base64 } = request;
    [this.method, this.url, this.headers] = [method, target, headers];
    if (this.headers.authorization !== undefined)
      throw badRequest('the requests of a pipeline share its credential');
    if ((value ?? text ?? base64) !== undefined) this.body = toStored(request).value;
    if (value !== undefined && this.headers['content-type'] === undefined)
      this.headers = { ...headers, 'content-type': 'application/json' };
    const bodyBytes = this.body?.length ?? 0;
    const queryAt = target.indexOf('?');
    const route = this.#services.findRoute(method, queryAt < 0 ? target : target.slice(0, queryAt));
    // A larger body would have to be parsed in steps.
    if (route === undefined || bodyBytes > SMALL_BODY_BYTES) return undefined;
    if (!isMediaType(this.headers['content-type'] ?? 'text/plain'))
      throw new HoldfastError('HF_UNSUPPORTED_MEDIA_TYPE');
    if (queryAt >= 0) this.query = parseQuery(target.slice(queryAt + 1), '&', '=', { maxKeys: 0 });
    const refusal = route.input.findRefusal(this, bodyBytes > 0);
    if (refusal !== undefined) throw refusal;
    this.deadlineMs = readDeadline(this);
    return route;
  }

  #execute(): void {
    const { exchanges, secret } = this.#services;
    try {
      exchanges.admit(this.exchange, classifyRequest(this));
      this.#pipeline.context.passOn(this.body?.length ?? 0, this.exchange);
      if (this.#invalid !== undefined) this.refuse(this.#invalid);
      else if (this.#route === undefined) this.sendAlone();
      else this.#route.handle(this, secret)?.catch((error: unknown) => this.#fail(error));
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (error instanceof HoldfastError) this.failed(error, 0);
    else this.onException(error, 'unknown');
  }

  /** Has no effect after another response. */
  #send(status: number, fields: readonly string[], body: Uint8Array | string | undefined): void {
    if (this.hasBegun) return;
    this.#pipeline.send(this.#index, status, this.#limits?.concat(fields) ?? fields, body);
    this.hasBegun = true;
    this.status = status;
    this.exchange.answerBytes = body?.length ?? 0;
    const { exchanges, requests, traces } = this.#services;
    const elapsedMs = performance.now() - this.#startMs;
    requests.count(this, elapsedMs);
    traces?.ended(this, elapsedMs, this.trace);
    exchanges.end(this.exchange);
  }
}
