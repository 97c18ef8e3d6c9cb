import { STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import type { AuditedRequest, Caller } from '@holdfast/access';
import type { OpResult } from '@holdfast/client';
import {
  type AnsweredRequest,
  type Credential,
  findCredential,
  toHoldfastError,
  type Problem,
  problemFields,
  toProblem,
} from '@holdfast/http';
import { HoldfastError, type Outcome, DEADLINE_MS_DEFAULT } from '@holdfast/wire';
import type { AdmissionRequest } from '@holdfast/io';
import type { ResponseWriter } from '../../core/exchange/response-writer.ts';
import type { RequestContext } from '../../core/exchange/request-context.ts';
import type { Exchanges } from '../../core/exchange/exchanges.ts';
import { SHED } from '../../core/admission.ts';
import type { Faults } from '../../core/faults.ts';
import type { KeyOperation } from '../keys/key-operations.ts';
import { type KeyResponder, respondToKeyOperation, VALUE_CACHING } from '../keys/key-reply.ts';
import { KEY_ROUTE } from '../keys/key-target.ts';
import { readableBy, ResultSink } from '../../core/reply-sink.ts';
import type { RequestTrace } from '../../core/tracing/request-trace.ts';
import { JOINED_BYTES_MAX, latin1Text, writePieces } from '../../core/whole-reply.ts';
import type { PlainRequest } from './plain-request.ts';

/** What all requests of the fast path share. */
export interface FastPathContext {
  readonly exchanges: Exchanges;
  readonly faults: Faults;
  assignId(request: PlainRequest): string;
  /** The header fields that `node:http` and the framework add to a response. */
  commonFields(): string;
  /** Called once for each exchange. */
  ended(answered: FastExchange, exchange: RequestContext): void;
}

/** The connection to which an exchange writes its response. */
export interface ResponseConnection {
  readonly socket: Socket;
  /** Called when the response is written. */
  answered(): void;
}

export interface FastExchangeParts {
  readonly request: PlainRequest;
  readonly operation: KeyOperation;
  readonly caller: Caller;
  readonly trace: RequestTrace | undefined;
}

/** A request for one key, and its response, which is written directly to the connection. */
export class FastExchange
  extends ResultSink
  implements AdmissionRequest, AnsweredRequest, ResponseWriter, KeyResponder
{
  readonly id: string;
  readonly startMs = performance.now();
  readonly trace: RequestTrace | undefined;
  readonly #path: FastPathContext;
  readonly #connection: ResponseConnection;
  readonly #request: PlainRequest;
  readonly #operation: KeyOperation;
  readonly #exchange: RequestContext;
  /** Header fields about the limits of the caller. */
  #limits = '';
  /** 0 = no response yet. */
  status = 0;
  problem: Problem | undefined;
  isOver = false;

  constructor(
    path: FastPathContext,
    connection: ResponseConnection,
    { request, operation, caller, trace }: FastExchangeParts,
  ) {
    super();
    this.#path = path;
    this.#connection = connection;
    this.#request = request;
    this.#operation = operation;
    this.trace = trace;
    this.id = path.assignId(request);
    this.#exchange = path.exchanges.begin(caller, this);
  }

  get method(): string {
    return this.#request.method;
  }

  get route(): string {
    return KEY_ROUTE;
  }

  get authorization(): Credential | undefined {
    return findCredential(this.#request.headers, this.#connection.socket);
  }

  get hasBegun(): boolean {
    return this.status !== 0;
  }

  get unsentBytes(): number {
    return this.#connection.socket.writableLength;
  }

  readonly declaredBytes = 0;

  get tenant(): number {
    return this.#exchange.caller.tenant;
  }

  get deadlineMs(): number {
    return this.#operation.deadlineMs ?? DEADLINE_MS_DEFAULT;
  }

  shed(): void {
    this.refuse(SHED);
  }

  /** Checks the limits and rights of the caller, and sends the operation. */
  start(waitedMs: number): void {
    if (this.isOver) return;
    const operation =
      waitedMs < 1
        ? this.#operation
        : { ...this.#operation, deadlineMs: this.deadlineMs - Math.floor(waitedMs) };
    try {
      this.#path.exchanges.admit(this.#exchange);
      // Not before: the framework does not read the body of a request beyond the limits.
      this.#exchange.arrived(this.#request.bodyBytes);
      this.#exchange.client.submit(operation, this);
    } catch (error) {
      if (error instanceof HoldfastError) {
        this.#exchange.noteRefusal(error);
        this.failed(error, 0);
      } else {
        this.onException(error, toHoldfastError(error).outcome);
      }
    }
  }

  describe(): AuditedRequest {
    const { method, headers } = this.#request;
    return { id: this.id, method, route: KEY_ROUTE, address: this.#connection.socket.remoteAddress, headers };
  }

  /** The connection has ended. */
  aborted(): void {
    this.#end();
  }

  showLimits(policy: string, state: string): void {
    this.#limits = `RateLimit-Policy: ${policy}\r\nRateLimit: ${state}\r\n`;
  }

  refuse(error: HoldfastError): void {
    this.sendProblem(error, []);
  }

  cut(): void {
    this.#connection.socket.destroy();
  }

  sendValue(fields: readonly string[], value: Uint8Array | undefined): void {
    if (value !== undefined) this.#exchange.holdLarge(value.length);
    this.#send(value === undefined ? 304 : 200, VALUE_CACHING, fields, value);
  }

  sendConcurrent(fields: readonly string[], json: Uint8Array): void {
    this.#exchange.holdLarge(json.length);
    this.#send(300, VALUE_CACHING, fields, json);
  }

  sendWritten(fields: readonly string[], json: Uint8Array | string): void {
    if (typeof json !== 'string') this.#exchange.holdLarge(json.length);
    this.#send(200, 'no-store', fields, json);
  }

  sendProblem(error: HoldfastError, fields: readonly string[]): void {
    const problem = toProblem(error, this.id, readableBy(this.#exchange.caller));
    if (!this.hasBegun) this.problem = problem;
    this.#send(
      problem.status,
      'no-store',
      [...fields, ...problemFields(error)],
      Buffer.from(JSON.stringify(problem)),
    );
  }

  protected answer(result: OpResult): void {
    respondToKeyOperation(this, result, this.#operation, this.#request.headers);
  }

  protected onException(thrown: unknown, outcome: Outcome): void {
    this.#path.faults.note('answer', thrown, this.id);
    if (this.hasBegun) this.cut();
    else this.refuse(new HoldfastError('HF_INTERNAL', { outcome, cause: thrown }));
  }

  /**
   * Has no effect after another response, or after the end of the connection.
   *
   * @param body bytes, or ASCII; undefined for a response without `Content-Length`
   */
  #send(
    status: number,
    caching: string,
    fields: readonly string[],
    body: Uint8Array | string | undefined,
  ): void {
    if (this.hasBegun || this.isOver) return;
    this.status = status;
    let head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n`;
    for (let i = 0; i < fields.length; i += 2) head += `${fields[i]}: ${fields[i + 1]}\r\n`;
    if (body !== undefined) head += `Content-Length: ${body.length}\r\n`;
    head += `X-Request-Id: ${this.id}\r\nCache-Control: ${caching}\r\n${this.#limits}${this.#path.commonFields()}\r\n`;
    const { socket } = this.#connection;
    this.#exchange.answerBytes = body?.length ?? 0;
    if (typeof body === 'string') head += body;
    else if (body !== undefined && body.length <= JOINED_BYTES_MAX) head += latin1Text(body);
    if (socket.writable) socket.write(head, 'latin1');
    if (typeof body === 'object' && body.length > JOINED_BYTES_MAX && socket.writable) {
      writePieces(socket, body, this.#exchange, () => this.#end());
    } else {
      this.#end();
    }
  }

  #end(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#path.ended(this, this.#exchange);
    this.#connection.answered();
  }
}
