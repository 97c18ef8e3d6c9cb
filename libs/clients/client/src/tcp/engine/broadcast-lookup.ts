import { type Cancel, type Clock, type Random, equalJitterMs } from '@holdfast/io';
import type { LookupOperation, Operation, OpResult, OpSink, RangeEntry, Ticket } from '@holdfast/transport';
import { HoldfastError, OpKind } from '@holdfast/wire';
import { RETRY_MS } from '../../base/limits.ts';
import type { PendingOp } from './pending-op.ts';

export interface LookupHost {
  readonly clock: Clock;
  readonly random: Random;
  /** Ranges of the map in use. */
  readonly ranges: readonly RangeEntry[];
  refreshMap(): void;
  whenReady(callback: (failure: HoldfastError | undefined) => void): Cancel;
  submitTo(operation: Operation, sink: OpSink, tag: number): PendingOp | undefined;
  cancel(ticket: Ticket, serial: number, cause: unknown): void;
}

/** Whether the operation is a request to one range as the map describes it: if that has changed, another map is needed. */
export function asksKnownRange({ kind, limit }: Pick<PendingOp, 'kind' | 'limit'>): boolean {
  return kind === OpKind.lookup && limit !== 0;
}

/**
 * Searches all ranges for the record of an idempotency key: the record is in the range of its write, which the key does
 * not determine. One record is sufficient. The key is absent only when every range has responded, and each still had the
 * keys that it has in the map: otherwise a range that was split off could have the record, and a caller would write again.
 */
export class BroadcastLookup implements OpSink, Ticket {
  readonly serial = 0;
  readonly #host: LookupHost;
  readonly #sink: OpSink;
  readonly #tag: number;
  #inFlight: { readonly op: PendingOp; readonly serial: number }[] = [];
  readonly #cancelDeadline: Cancel;
  readonly #endsAtMs: number;
  readonly #operation: LookupOperation;
  /** Number of the round whose responses count. */
  #round = 0;
  #cancelRetry: Cancel | undefined;
  /** Set while the ranges are unknown. */
  #cancelReadiness: Cancel | undefined;
  #left = 0;
  #over = false;
  #failure: HoldfastError | undefined;

  constructor(host: LookupHost, operation: LookupOperation, sink: OpSink, tag: number, deadlineMs: number) {
    this.#host = host;
    this.#sink = sink;
    this.#tag = tag;
    this.#operation = operation;
    const { clock } = host;
    this.#endsAtMs = clock.monotonicMs() + deadlineMs;
    this.#cancelDeadline = clock.schedule(deadlineMs, () => {
      const detail = 'not every range responded in time';
      this.#fail(new HoldfastError('HF_DEADLINE_EXCEEDED', { detail, cause: this.#failure }));
    });
    // Deferred, so that the caller gets its ticket first.
    clock.defer(() => {
      if (this.#over) return;
      this.#cancelReadiness = host.whenReady((failure) => {
        if (failure === undefined) this.#sendRequest();
        else this.#fail(failure);
      });
    });
  }

  done(result: OpResult, round: number): void {
    if (this.#over || round !== this.#round) return;
    this.#left--;
    if (result.found || (this.#left === 0 && this.#failure === undefined)) {
      this.#end();
      this.#sink.done(result, this.#tag);
    } else if (this.#left === 0 && this.#failure !== undefined) {
      this.#fail(this.#failure);
    }
  }

  failed(error: HoldfastError, round: number): void {
    if (this.#over || round !== this.#round) return;
    if (error.code === 'HF_WRONG_RANGE') {
      this.#resend();
      return;
    }
    this.#left--;
    this.#failure = error;
    if (this.#left === 0) this.#fail(error);
  }

  cancel(cause: unknown): void {
    this.#fail(new HoldfastError('HF_CANCELLED', { outcome: 'not_applied', cause }));
  }

  #sendRequest(): void {
    const { ranges, clock } = this.#host;
    const deadlineMs = this.#endsAtMs - clock.monotonicMs();
    this.#left = ranges.length;
    this.#failure = undefined;
    const round = this.#round;
    for (const { rangeId: range, generation } of ranges) {
      const operation = { ...this.#operation, range, generation, deadlineMs };
      const op = this.#host.submitTo(operation, this, round);
      if (op !== undefined) this.#inFlight.push({ op, serial: op.serial });
    }
  }

  /** Asks all ranges of a newer map. */
  #resend(): void {
    const inFlight = this.#inFlight;
    this.#inFlight = [];
    const delayMs = equalJitterMs(RETRY_MS, this.#round++, this.#host.random);
    for (const { op, serial } of inFlight) this.#host.cancel(op, serial, undefined);
    this.#host.refreshMap();
    this.#cancelRetry = this.#host.clock.schedule(delayMs, () => this.#sendRequest());
  }

  #fail(error: HoldfastError): void {
    if (this.#over) return;
    this.#end();
    this.#sink.failed(error, this.#tag);
  }

  /** Ignores all further responses. */
  #end(): void {
    this.#over = true;
    this.#cancelDeadline();
    this.#cancelReadiness?.();
    this.#cancelRetry?.();
    for (const { op, serial } of this.#inFlight) this.#host.cancel(op, serial, undefined);
  }
}
