import { type Cancel, type Clock, type Random, storeU32, utf8, base64Url } from '@holdfast/io';
import type {
  ReadyCallback,
  ClusterTopology,
  Submitter,
  Ticket,
  Transport,
  Operation,
  OpSink,
  WatchHandle,
  WatchQuery,
  WatchSink,
} from '@holdfast/transport';
import { type HoldfastError, isWrite, allSteps, takesIdempotencyKey } from '@holdfast/wire';
import { BRIEF_CALL_MS_MAX } from '../limits.ts';

/** Size of the random part of the keys, in bytes. */
const ID_BYTES = 16;

/**
 * Gives every write without an idempotency key a generated one for all its attempts. The write is then applied once and
 * returns its first result, even if this client or a proxy repeats it. The cluster stores such a key for minutes.
 */
export class IdempotentWrites implements Transport {
  readonly #transport: Transport;
  /** Different for each client. Keys are short, because every replica stores each of them three times. */
  readonly #prefix: string;
  readonly #isCovered: (operation: Operation, deadlineMs: number) => boolean;
  #count = 0;

  /** @param isCovered whether the transport itself makes a write idempotent */
  constructor(
    transport: Transport,
    random: Random,
    isCovered: (operation: Operation, deadlineMs: number) => boolean = () => false,
  ) {
    this.#isCovered = isCovered;
    this.#transport = transport;
    const id = new Uint8Array(ID_BYTES);
    for (let at = 0; at < ID_BYTES; at += 4) storeU32(id, at, random.nextU32());
    this.#prefix = base64Url(id);
  }

  get clock(): Clock {
    return this.#transport.clock;
  }

  get deadlineMs(): number {
    return this.#transport.deadlineMs;
  }

  get pendingOps(): number {
    return this.#transport.pendingOps;
  }

  get lastError(): HoldfastError | undefined {
    return this.#transport.lastError;
  }

  get topology(): ClusterTopology | undefined {
    return this.#transport.topology;
  }

  whenReady(callback: ReadyCallback): Cancel {
    return this.#transport.whenReady(callback);
  }

  connectAll(timeoutMs: number): Promise<void> {
    return this.#transport.connectAll(timeoutMs);
  }

  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined {
    return this.#transport.submit(this.#isUnnamed(operation) ? this.#named(operation) : operation, sink, tag);
  }

  together(): Submitter {
    const inner = this.#transport.together?.();
    if (inner === undefined) return this;
    return {
      clock: inner.clock,
      deadlineMs: inner.deadlineMs,
      submit: (operation, sink, tag) =>
        inner.submit(this.#isUnnamed(operation) ? this.#named(operation) : operation, sink, tag),
      cancel: (ticket, serial, cause) => inner.cancel(ticket, serial, cause),
    };
  }

  cancel(ticket: Ticket, serial: number, cause: unknown): void {
    this.#transport.cancel(ticket, serial, cause);
  }

  watch(query: WatchQuery, sink: WatchSink): WatchHandle {
    return this.#transport.watch(query, sink);
  }

  parts(...interval: Parameters<Transport['parts']>): ReturnType<Transport['parts']> {
    return this.#transport.parts(...interval);
  }

  close(): void {
    this.#transport.close();
  }

  /** A transaction without writes can be repeated anyway, and its response may be too large to be stored. */
  #isUnnamed(operation: Operation): boolean {
    const { kind, idempotencyKey, transaction, deadlineMs = this.deadlineMs } = operation;
    if (!takesIdempotencyKey(kind) || (idempotencyKey !== undefined && idempotencyKey.length > 0))
      return false;
    if (transaction === undefined) return !this.#isCovered(operation, deadlineMs);
    return allSteps(transaction).some((step) => isWrite(step.kind));
  }

  #named(operation: Operation): Operation {
    const { deadlineMs = this.deadlineMs } = operation;
    return {
      ...operation,
      idempotencyKey: utf8(`${this.#prefix}${(++this.#count).toString(36)}`),
      briefRecord: deadlineMs <= BRIEF_CALL_MS_MAX ? true : 'long-call',
    };
  }
}
