import { type AuditedRequest, type Authenticator, type Caller, identifyStream } from '@holdfast/access';
import {
  type AnsweredRequest,
  type Credential,
  findCredential,
  type DirectRequest,
  type DirectResponse,
  type DirectService,
  toHoldfastError,
  type HttpRequests,
  isHost,
  type Problem,
  toProblem,
  requestIds,
  retryAfterSeconds,
} from '@holdfast/http';
import type { AdmissionQueue, AdmissionRequest } from '@holdfast/io';
import type { HoldfastError } from '@holdfast/wire';
import { SHED } from '../core/admission.ts';
import type { ResponseWriter } from '../core/exchange/response-writer.ts';
import type { RequestContext } from '../core/exchange/request-context.ts';
import type { Exchanges } from '../core/exchange/exchanges.ts';
import { SMALL_BODY_BYTES } from '../core/exchange/held-bytes.ts';
import type { Faults } from '../core/faults.ts';
import type { RequestTrace } from '../core/tracing/request-trace.ts';
import type { RequestTraces } from '../core/tracing/request-traces.ts';
import type { ConnectCall, ConnectOperations } from './connect-operations.ts';
import { toConnectError, MESSAGE_TYPE, toRefusal } from './connect-problem.ts';
import { READ_ROUTE, WRITE_ROUTE } from './connect-controller.ts';
import type { EndpointLevel } from './metadata.ts';
import { hasLeaseOrFence, readDeadline } from '../core/request-options.ts';

const PATH = /^\/kv\/([\w.~-]+)\/(strong|eventual)\/[\w-]+\/(snapshot_read|atomic_write)$/;

export interface DirectConnectParts {
  readonly operations: ConnectOperations;
  readonly authenticator: Authenticator;
  readonly exchanges: Exchanges;
  readonly requests: HttpRequests;
  readonly traces: RequestTraces | undefined;
  readonly faults: Faults;
  readonly queue: AdmissionQueue;
}

/**
 * Serves reads and atomic writes of Deno, which speaks only HTTP/2, without the framework. Limits, rights, operations and
 * responses are those of the ordinary routes, which also get every request that is unusual.
 */
export class DirectConnect implements DirectService {
  readonly parts: DirectConnectParts;
  readonly assignId = requestIds();

  constructor(parts: DirectConnectParts) {
    this.parts = parts;
  }

  authenticate(request: DirectRequest, connection: object): string | Promise<string> {
    return identifyStream(this.parts.authenticator, request, connection);
  }

  collects({ method, url, headers }: DirectRequest): boolean {
    const { host, origin, 'content-length': length = '0' } = headers;
    const isSimple = method === 'POST' && origin === undefined && host !== undefined && isHost(host);
    // The controller refuses them.
    if (hasLeaseOrFence(headers)) return false;
    return isSimple && Number(length) <= SMALL_BODY_BYTES && PATH.test(url);
  }

  serve(request: DirectRequest, body: Uint8Array, response: DirectResponse): boolean {
    const { url, headers } = request;
    const [, keyspace, level, method] = PATH.exec(url) ?? [];
    let caller: Caller | Promise<Caller>;
    try {
      const { connection } = response;
      caller = this.parts.authenticator.authenticate(findCredential(headers, connection), connection);
    } catch {
      return false;
    }
    if (caller instanceof Promise) {
      caller.catch(() => undefined);
      return false;
    }
    try {
      new DirectExchange(this, request, response, method === 'atomic_write').run(caller, {
        keyspace,
        level: level as EndpointLevel,
        url,
        isDeno: headers['user-agent']?.startsWith('Deno/') === true,
        body,
      });
    } catch (error) {
      // Otherwise it would end all requests of the connection.
      this.onException(error);
      response.cut();
    }
    return true;
  }

  onException(error: unknown): void {
    this.parts.faults.note('answer', error, '');
  }
}

class DirectExchange implements ResponseWriter, AnsweredRequest {
  readonly #service: DirectConnect;
  readonly #response: DirectResponse;
  readonly #headers: DirectRequest['headers'];
  readonly #isWrite: boolean;
  readonly #trace: RequestTrace | undefined;
  readonly #startMs = performance.now();
  readonly id: string;
  readonly authorization: Credential | undefined;
  readonly method = 'POST';
  readonly declaredBytes = 0;
  /** The message of the response. */
  #working: Promise<Uint8Array> | undefined;
  /** Header fields about the limits of the caller. */
  #limits: readonly string[] = [];
  /** 0 = no response yet. */
  status = 0;
  problem: Problem | undefined;

  constructor(
    service: DirectConnect,
    { headers }: DirectRequest,
    response: DirectResponse,
    isWrite: boolean,
  ) {
    this.#service = service;
    this.#response = response;
    this.#headers = headers;
    this.#isWrite = isWrite;
    this.#trace = service.parts.traces?.startTrace(headers);
    this.id = service.assignId({ headers });
    this.authorization = findCredential(headers, response.connection);
  }

  get route(): string {
    return this.#isWrite ? WRITE_ROUTE : READ_ROUTE;
  }

  get isOver(): boolean {
    return this.#response.isOver;
  }

  get hasBegun(): boolean {
    return this.status !== 0;
  }

  get unsentBytes(): number {
    return this.#response.unsentBytes;
  }

  run(caller: Caller, request: Omit<ConnectCall, 'exchange'>): void {
    const { operations, exchanges, queue } = this.#service.parts;
    const exchange = exchanges.begin(caller, this);
    const call = { ...request, exchange };
    this.#response.onOver = () => {
      if (!this.hasBegun && this.#isWrite && this.#working !== undefined)
        operations.left(call, this.#working);
      this.#ended(exchange);
    };
    try {
      exchanges.admit(exchange);
      exchange.arrived(request.body.length);
      const admitted: AdmissionRequest = {
        tenant: caller.tenant,
        deadlineMs: readDeadline({ headers: this.#headers }),
        start: () => {
          // A client that has left repeats its write, and no response is kept for that repetition.
          if (this.isOver || this.hasBegun) return queue.release(admitted);
          exchange.releaseSlot = () => queue.release(admitted);
          this.#execute(call);
        },
        shed: () => this.refuse(SHED),
      };
      queue.admit(admitted);
    } catch (error) {
      this.refuse(toHoldfastError(error));
    }
  }

  #execute(call: ConnectCall): void {
    const { operations, traces, faults } = this.#service.parts;
    const { exchange } = call;
    const work = (): Promise<Uint8Array> => (this.#isWrite ? operations.write(call) : operations.read(call));
    this.#working = traces === undefined ? work() : traces.run(this.#trace, work);
    this.#working
      .then(
        (message) => {
          exchange.answerBytes = message.length;
          this.#send(200, MESSAGE_TYPE, message);
        },
        (thrown: unknown) => {
          const error = toConnectError(thrown, faults, this.id);
          exchange.noteRefusal(error);
          this.refuse(error);
        },
      )
      .catch((error: unknown) => {
        // No framework catches it, and the process must continue.
        faults.note('answer', error, this.id);
        this.cut();
      });
  }

  describe(): AuditedRequest {
    const { id, method, route } = this;
    return { id, method, route, address: this.#response.connection.remoteAddress, headers: this.#headers };
  }

  showLimits(policy: string, state: string): void {
    this.#limits = ['ratelimit-policy', policy, 'ratelimit', state];
  }

  refuse(error: HoldfastError): void {
    const problem = toProblem(error, this.id);
    if (!this.hasBegun) this.problem = problem;
    const { status, contentType, body } = toRefusal(problem, this.#isWrite);
    const retryAfter = retryAfterSeconds(error);
    this.#send(
      status,
      contentType,
      body,
      retryAfter === undefined ? [] : ['retry-after', String(retryAfter)],
    );
  }

  cut(): void {
    this.#response.cut();
  }

  #send(status: number, contentType: string, body: Uint8Array, more: readonly string[] = []): void {
    if (!this.isOver && !this.hasBegun) this.status = status;
    const fields = ['content-type', contentType, 'content-length', String(body.length)];
    fields.push('x-request-id', this.id, 'cache-control', 'no-store', ...more, ...this.#limits);
    this.#response.respond(status, fields, body);
  }

  #ended(exchange: RequestContext): void {
    const { exchanges, requests, traces } = this.#service.parts;
    exchanges.end(exchange);
    if (!this.hasBegun) return;
    const elapsedMs = performance.now() - this.#startMs;
    requests.count(this, elapsedMs);
    traces?.ended(this, elapsedMs, this.#trace);
  }
}
