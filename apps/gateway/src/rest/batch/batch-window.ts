import type { Operation, OpResult, OpSink, Ticket, Transport } from '@holdfast/client';
import { findReturned, HoldfastError, isWrite, VALUE_BYTES_MAX } from '@holdfast/wire';
import { ANSWER_CHARS_MAX, type BatchSink } from './batch-reply.ts';

/** Reads that are sent before the size of any value is known. Their values fit into the response in any case. */
const FIRST_WAVE = Math.floor(ANSWER_CHARS_MAX / VALUE_BYTES_MAX);

/**
 * Sends the operations of one batch in order. A small request can read large values a thousand times. So after the
 * first reads, only as many are in progress as will fit into the rest of the response, estimated by the average size so
 * far. When the response accepts no further value, the reads in progress are given up and no others are sent. For small
 * values, this costs one more round trip. A patch that returns its document counts as a read.
 */
export class BatchWindow implements OpSink {
  readonly #ordered: Pick<Transport, 'submit' | 'cancel'>;
  readonly #sink: BatchSink;
  readonly #waiting: { readonly operation: Operation; readonly tag: number }[] = [];
  #next = 0;
  /** The operations in progress, by tag. */
  readonly #reads = new Map<number, Ticket | undefined>();
  readonly #writes = new Map<number, Ticket | undefined>();
  #answered = 0;
  #bytes = 0;
  #hasGivenUp = false;
  #hasLeft = false;
  readonly isDoneWithResults = true;

  /** @param sink receives the result of every operation */
  constructor(ordered: Pick<Transport, 'submit' | 'cancel'>, sink: BatchSink) {
    this.#ordered = ordered;
    this.#sink = sink;
  }

  /** Adds an operation. Call {@link begin} after the last one. */
  add(operation: Operation, tag: number): void {
    this.#waiting.push({ operation, tag });
  }

  /** Sends the first operations, in steps. The others follow when responses arrive. */
  *begin(): Generator<undefined, void, undefined> {
    while (this.#sendNext()) yield;
  }

  /**
   * The client has left: gives up everything in progress, in steps, and sends nothing more. Otherwise a tenant could leave
   * work behind that delays others, and send more.
   */
  *leave(): Generator<undefined, void, undefined> {
    this.#hasLeft = true;
    // From the last one on, or the next write of the same key would be sent.
    for (const ticket of [...this.#reads.values(), ...this.#writes.values()].reverse()) {
      if (ticket !== undefined) this.#ordered.cancel(ticket, ticket.serial, undefined);
      yield;
    }
    yield* this.begin();
  }

  /** False when no further operation can be sent now. */
  #sendNext(): boolean {
    const next = this.#waiting.at(this.#next);
    if (next === undefined) return false;
    const { operation, tag } = next;
    if (this.#hasLeft) {
      this.#next++;
      this.#sink.failed(new HoldfastError('HF_CANCELLED', { outcome: 'not_applied' }), tag);
      return true;
    }
    if (isWrite(operation.kind) && findReturned(operation) === undefined) {
      this.#next++;
      this.#writes.set(tag, this.#ordered.submit(operation, this, tag));
      return true;
    }
    const { refusal } = this.#sink;
    if (refusal === undefined && this.#reads.size >= this.#windowSize) return false;
    this.#next++;
    if (refusal === undefined) this.#reads.set(tag, this.#ordered.submit(operation, this, tag));
    else this.#sink.failed(refusal, tag);
    return true;
  }

  done(result: OpResult, tag: number): void {
    if (this.#reads.has(tag)) this.#bytes += result.value.length;
    this.#sink.done(result, tag);
    this.#ended(tag);
  }

  failed(error: HoldfastError, tag: number): void {
    // A patch that was given up can have been applied.
    const isGivenUp = error.code === 'HF_CANCELLED' && error.outcome === 'not_applied';
    this.#sink.failed(isGivenUp ? (this.#sink.refusal ?? error) : error, tag);
    this.#ended(tag);
  }

  #ended(tag: number): void {
    this.#writes.delete(tag);
    if (!this.#reads.delete(tag) || this.#hasLeft) return;
    this.#answered++;
    if (this.#sink.refusal !== undefined && !this.#hasGivenUp) this.#giveUpReads();
    while (this.#sendNext());
  }

  /** They fail at once. */
  #giveUpReads(): void {
    this.#hasGivenUp = true;
    for (const ticket of this.#reads.values()) {
      if (ticket !== undefined) this.#ordered.cancel(ticket, ticket.serial, undefined);
    }
  }

  /** The number of concurrent reads, at least one. */
  get #windowSize(): number {
    if (this.#answered === 0) return FIRST_WAVE;
    const left = ANSWER_CHARS_MAX - this.#bytes;
    return Math.max(1, left / Math.max(1, this.#bytes / this.#answered));
  }
}
