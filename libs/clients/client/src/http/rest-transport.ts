import { type Cancel, type Clock, type Random, utf8, equalJitterMs } from '@holdfast/io';
import {
  type ReadyCallback,
  type Ticket,
  type Operation,
  type OpSink,
  toRowsTransaction,
  type WatchHandle,
  type WatchQuery,
  type WatchSink,
} from '@holdfast/transport';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { closedError, FATAL } from '../base/error-classification.ts';
import { chooseLane, type ControlledTransport, costOf } from '../base/flow/admission.ts';
import type { CallSender } from '../base/flow/call.ts';
import type { FlowControl } from '../base/flow/flow-control.ts';
import { LANE, type LaneId } from '../base/flow/lane.ts';
import type { IdempotencyKeys } from '../base/retry/idempotent-writes.ts';
import { Readiness } from '../base/readiness.ts';
import { validateOperation } from '../base/refusal.ts';
import { MAP_RETRY_MS, READY_PROBE_MS, STREAMS_MAX } from '../base/limits.ts';
import { GatewayError, NO_RESPONSE } from './gateway-error.ts';
import type { HttpAnswer, HttpFailure } from './http-exchange.ts';
import { readRestAnswer } from './rest-answer.ts';
import { MigrationStreams } from './migration-streams.ts';
import { RestCall } from './rest-call.ts';
import { fitsValueObject } from './rest-values.ts';
import { errorOfFailure } from './rest-problem.ts';
import { unsupportedOverRest } from './rest-request.ts';
import { RestWatch } from './rest-watch.ts';
import { OperationCodec } from './operation-codec.ts';
import { RestCalls } from './rest-calls.ts';
import type { RestOptions } from './rest-options.ts';
import { Routes } from './routes.ts';

const READY_PROBE: Operation = { kind: OpKind.get, keyspace: 'readyz', key: utf8('-') };

/**
 * Sends operations to a gateway, which handles routing and leaders.
 *
 * Operations that are submitted {@link together} form batches, which have one response. Other calls share requests only in the
 * `PipeliningExchange` below this transport.
 */
export class RestTransport implements ControlledTransport {
  readonly topology = undefined;
  /** For the requests that are no operations. They share the retry loop, and end when this transport is closed. */
  readonly routes: Routes;
  readonly migrations: MigrationStreams;
  /** A revision that every range has passed; 0 while no write has been answered. */
  readonly getPastRevision: () => number;
  readonly #options: RestOptions;
  readonly #keys: IdempotencyKeys | undefined;
  readonly #calls: RestCalls;
  readonly #codec: OperationCodec;
  readonly #watches = new Set<RestWatch>();
  readonly #readiness = new Readiness();
  #lastError: HoldfastError | undefined;

  /** Without `flow`, no call waits for room. Without `keys`, a write has only the idempotency key of its caller. */
  constructor(options: RestOptions, flow?: FlowControl, keys?: IdempotencyKeys) {
    this.#keys = keys;
    this.#options = options;
    this.#calls = new RestCalls(options, flow);
    this.#codec = new OperationCodec(options.clock);
    this.getPastRevision = this.#codec.getPastRevision;
    this.routes = new Routes(this.#calls, options);
    this.migrations = new MigrationStreams(this.#calls, options);
  }

  get random(): Random {
    return this.#options.random;
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  get deadlineMs(): number {
    return this.#options.deadlineMs;
  }

  get pendingOps(): number {
    return this.#calls.count;
  }

  getFlow(): FlowControl | undefined {
    return this.#calls.getFlow();
  }

  get lastError(): HoldfastError | undefined {
    return this.#lastError;
  }

  whenReady(callback: ReadyCallback): Cancel {
    if (this.#calls.isClosed) {
      callback(closedError());
      return () => undefined;
    }
    const settle: ReadyCallback = (failure) => {
      stop();
      callback(failure);
    };
    const forget = this.#readiness.add(settle);
    const stopProbing = this.#probe(settle);
    const stop = (): void => {
      forget();
      stopProbing();
    };
    return stop;
  }

  connectAll(): Promise<void> {
    return Promise.resolve();
  }

  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined {
    const lane = chooseLane(operation);
    const flow = lane === undefined ? undefined : this.getFlow();
    return this.#start(this.#calls, flow, lane ?? LANE.requests, operation, sink, tag);
  }

  together(flow: FlowControl | undefined): RestTransport['submit'] {
    const sender = this.#calls.together();
    return (operation, sink, tag) => this.#start(sender, flow, LANE.bulk, operation, sink, tag);
  }

  watch(query: WatchQuery, sink: WatchSink): WatchHandle {
    const { http, clock, random, isolatesCalls = false } = this.#options;
    if (isolatesCalls && this.#watches.size === STREAMS_MAX) {
      // Abandoned watches never end, and must not use up the limit. The oldest one is only not ended by `close` any more.
      const [oldest] = this.#watches;
      this.#watches.delete(oldest);
    }
    const refusal = this.#calls.isClosed ? closedError() : watchRefusal(query, this.#watches.size);
    if (refusal !== undefined) {
      const cancel = clock.schedule(0, () => sink.ended(refusal));
      return { taken: () => undefined, cancel };
    }
    const credentials = this.#calls;
    const closed = (watch: RestWatch): void => void this.#watches.delete(watch);
    const traceparent = this.#options.traceparent?.();
    const watch = new RestWatch({ http, clock, random, credentials, traceparent, closed }, query, sink);
    this.#watches.add(watch);
    return watch;
  }

  parts(): undefined {
    return undefined;
  }

  cancel(ticket: Ticket, _serial: number, cause: unknown): void {
    (ticket as RestCall).cancel(cause);
  }

  close(): void {
    if (this.#calls.isClosed) return;
    this.#readiness.settle(closedError());
    this.#calls.close();
    for (const watch of this.#watches) watch.end(closedError());
    this.#options.http.close();
  }

  /** Undefined when the operation is rejected. */
  #start(
    sender: CallSender,
    flow: FlowControl | undefined,
    lane: LaneId,
    given: Operation,
    sink: OpSink,
    tag: number,
  ): RestCall | undefined {
    const { clock, deadlineMs } = this.#options;
    const sendable =
      given.kind === OpKind.putRows && !fitsValueObject(given.value) ? toRowsTransaction(given) : given;
    const operation = this.#keys?.identify(sendable, deadlineMs) ?? sendable;
    const refusal = this.#calls.isClosed
      ? closedError()
      : (validateOperation(operation) ?? unsupportedOverRest(operation) ?? this.#calls.overload);
    if (refusal !== undefined) {
      clock.defer(() => sink.failed(refusal, tag));
      return undefined;
    }
    const call = new RestCall(sender, this.#codec, operation, this.#codec.describe(operation));
    call.begin(lane, costOf(operation), 'refusal', clock.monotonicMs(), operation.deadlineMs);
    this.#calls.prepare(call, operation.deadlineMs);
    call.start(flow, sink, tag);
    return call;
  }

  /** Polls the readiness of the gateway for one caller, until it is ready. @returns stops the polling */
  #probe(settle: ReadyCallback): Cancel {
    const { http, clock, random } = this.#options;
    let isStopped = false;
    let cancelStep: Cancel;
    const attempt = (failures: number): void => {
      const { authorization } = this.#calls;
      const headers: Record<string, string> = authorization === '' ? {} : { authorization };
      const cancel = http.send({ method: 'GET', target: '/readyz', headers, body: undefined }, (outcome) => {
        forget();
        if (isStopped) return;
        cancelStep = forget;
        const failure = readProbe(outcome);
        this.#lastError = failure;
        if (failure === undefined || FATAL.has(failure.code)) settle(failure);
        else
          cancelStep = clock.schedule(equalJitterMs(MAP_RETRY_MS, failures, random), () =>
            attempt(failures + 1),
          );
      });
      // A silent gateway must not hide the others.
      const forget = clock.schedule(READY_PROBE_MS * (failures + 1), () => cancelStep());
      cancelStep = () => {
        cancelStep = forget;
        forget();
        cancel();
      };
    };
    this.#lastError ??= new GatewayError('HF_UNAVAILABLE', NO_RESPONSE, {
      detail: 'no gateway has responded',
    });
    attempt(0);
    return () => {
      isStopped = true;
      cancelStep();
    };
  }
}

/** Why a gateway is not ready; undefined if it is. */
function readProbe(outcome: HttpAnswer | HttpFailure): HoldfastError | undefined {
  if (outcome.kind === 'failure') return errorOfFailure({ ...outcome, sent: false }, false);
  return outcome.status === 200 ? undefined : (readRestAnswer(READY_PROBE, outcome) as HoldfastError);
}

function watchRefusal({ keyspace }: WatchQuery, watches: number): HoldfastError | undefined {
  if (typeof keyspace !== 'string') {
    return new HoldfastError('HF_UNSUPPORTED', { detail: 'keyspaces by number are not available over HTTP' });
  }
  if (watches < STREAMS_MAX) return undefined;
  return new HoldfastError('HF_OVERLOADED', { detail: `this client has ${STREAMS_MAX} watches` });
}
