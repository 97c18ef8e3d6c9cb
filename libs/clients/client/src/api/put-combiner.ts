import type { Clock } from '@holdfast/io';
import type {
  Operation,
  OpResult,
  OpSink,
  PutOperation,
  RequestedStep,
  Submitter,
  Ticket,
} from '@holdfast/transport';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { combinePuts } from '../base/combine-puts.ts';
import { divideBySize } from '../base/request-size.ts';

/**
 * Fewer puts gain little from a transaction, which takes a second round if they are in several ranges. This many rows of 1 KB fit into
 * the smallest window, so a busy cluster does not get single puts, which cost it more.
 */
const COMBINED_PUTS_MIN = 32;

type PlainPut = PutOperation & RequestedStep;

interface Put extends Ticket {
  /** The ticket of the operation that has it now. */
  sent?: Ticket | undefined;
  sentSerial?: number | undefined;
  readonly request: PlainPut;
  readonly sink: OpSink;
  readonly tag: number;
}

/**
 * Sends many puts of one `setMany` as one block: one request, one idempotency key and one record, instead of one for each row. If
 * the cluster refuses it, the puts are sent separately, so that each has its own outcome.
 *
 * Invariant: the puts in progress have the same keyspace and options, and different keys.
 */
export class PutCombiner implements Submitter {
  readonly clock: Clock;
  readonly deadlineMs: number;
  readonly #transport: Submitter;
  #group: Put[] | undefined;
  /** The cause is likely to affect the later groups too: invalid rows, or a keyspace without transactions. */
  #wasRefused = false;

  constructor(transport: Submitter) {
    this.#transport = transport;
    this.clock = transport.clock;
    this.deadlineMs = transport.deadlineMs;
  }

  /** Sends the operations that `submitAll` submits. Those that are submitted at other times are sent at once. */
  combine(submitAll: () => void): void {
    const group: Put[] = [];
    this.#group = this.#wasRefused ? undefined : group;
    try {
      submitAll();
    } finally {
      this.#group = undefined;
      for (const puts of divideBySize(group)) {
        if (puts.length >= COMBINED_PUTS_MIN) this.#sendTogether(puts);
        else for (const put of puts) this.#send([put], put.request, put.sink, put.tag);
      }
    }
  }

  submit(operation: Operation, sink: OpSink, tag: number): Ticket {
    const put: Put = { serial: 0, request: operation as PlainPut, sink, tag };
    if (this.#group !== undefined && isPlainPut(operation)) this.#group.push(put);
    else this.#send([put], operation, sink, tag);
    return put;
  }

  /** Cancels the others of its transaction too. */
  cancel({ sent, sentSerial = 0 }: Put, _serial: number, cause: unknown): void {
    if (sent !== undefined) this.#transport.cancel(sent, sentSerial, cause);
  }

  #sendTogether(puts: readonly Put[]): void {
    const { deadlineMs } = puts[0].request;
    const sentMs = this.clock.monotonicMs();
    const done = (result: OpResult): void => {
      for (const { sink, tag } of puts) sink.done(result, tag);
    };
    const failed = (error: HoldfastError): void => {
      const leftMs = deadlineMs && Math.max(1, Math.floor(deadlineMs - (this.clock.monotonicMs() - sentMs)));
      const isRefusal = error.outcome === 'not_applied' && !error.retryable && error.code !== 'HF_CANCELLED';
      this.#wasRefused ||= isRefusal;
      for (const put of puts) {
        if (isRefusal) this.#send([put], { ...put.request, deadlineMs: leftMs }, put.sink, put.tag);
        else put.sink.failed(error, put.tag);
      }
    };
    let operation: Operation;
    try {
      operation = combine(puts.map(({ request }) => request));
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return failed(error);
    }
    this.#send(puts, operation, { done, failed }, 0);
  }

  #send(puts: readonly Put[], operation: Operation, sink: OpSink, tag: number): void {
    const sent = this.#transport.submit(operation, sink, tag);
    for (const put of puts) [put.sent, put.sentSerial] = [sent, sent?.serial];
  }
}

/** @throws HoldfastError */
function combine(puts: readonly PlainPut[]): Operation {
  const [{ keyspace, key, ttlMs, patchFlags, deadlineMs }] = puts;
  if (patchFlags === undefined) return combinePuts(puts, { keyspace, ttlMs, deadlineMs });
  // The rows of a block cannot keep their expiry.
  const transaction = { checks: [], success: puts, failure: [] };
  return { kind: OpKind.transaction, keyspace, key, transaction, deadlineMs };
}

/** Whether a step of a transaction has the same effect and result. */
function isPlainPut(operation: Operation): boolean {
  const { kind, where, fence, lease, returnExisted, consistency, minRevision, context } = operation;
  return (
    kind === OpKind.put &&
    returnExisted !== true &&
    (where ?? fence ?? lease ?? consistency ?? minRevision ?? context) === undefined
  );
}
