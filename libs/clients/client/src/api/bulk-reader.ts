import { asError } from '@holdfast/io';
import type { CallOptions, Transport } from '@holdfast/transport';
import { DEADLINE_MS_MAX, HoldfastError } from '@holdfast/wire';
import { cancelledError, closedError } from '../base/error-classification.ts';
import { findFlow } from '../base/flow/admission.ts';
import { Claim, LANE } from '../base/flow/lane.ts';

/** The input of a bulk call: an array, or any other iterable, such as a generator or a stream. It is read as fast as it can be sent. */
export type BulkInput<T> = Iterable<T> | AsyncIterable<T>;

/** The call that reads an input. Its explicit deadline, its signal and the closing of its client end a wait for the next entry. */
interface ReadingCall extends CallOptions {
  readonly transport: Transport;
}

/** Reads the input of a bulk call in groups, and converts its entries. It is at most one entry ahead of its groups. */
export class BulkReader<Entry, Converted> {
  /** The deadline of the call, and the place of its next group in the flow control. */
  readonly claim: Claim;
  readonly #source:
    | { readonly isAsync: false; readonly iterator: Iterator<Entry> }
    | { readonly isAsync: true; readonly iterator: AsyncIterator<Entry> };
  readonly #convert: (entry: Entry) => Converted;
  readonly #sizeOf: (converted: Converted) => number;
  readonly #call: ReadingCall;
  /** Of a collection; 0 for an iterator. */
  readonly #length: number = 0;
  #readCount = 0;
  /** The next group, as far as it has been read. */
  #group: Converted[] = [];
  #groupBytes = 0;
  #isDone = false;
  #isInterrupted = false;

  constructor(
    input: BulkInput<Entry>,
    convert: (entry: Entry) => Converted,
    sizeOf: (converted: Converted) => number,
    call: ReadingCall,
  ) {
    this.#call = call;
    this.claim = new Claim().begin(
      LANE.bulk,
      0,
      'never',
      call.transport.clock.monotonicMs(),
      call.deadlineMs,
    );
    this.#convert = convert;
    this.#sizeOf = sizeOf;
    if (!(Symbol.iterator in input)) {
      this.#source = { isAsync: true, iterator: input[Symbol.asyncIterator]() };
    } else if (Array.isArray(input) || input instanceof Map || input instanceof Set) {
      // Callers often clear a collection as soon as they have passed it on.
      const entries = Array.from<Entry>(input);
      this.#length = entries.length;
      this.#source = { isAsync: false, iterator: entries.values() };
    } else {
      this.#source = { isAsync: false, iterator: input[Symbol.iterator]() };
    }
  }

  /** The last group has been returned. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /**
   * The next group, which is empty only if the input is. An entry above `bytesMax` is alone in its group.
   * @throws the error of the input or of the conversion; HoldfastError `HF_CANCELLED` or `HF_DEADLINE_EXCEEDED` if the call ends first
   */
  read(bytesMax: number, countMax = Number.POSITIVE_INFINITY): Converted[] | Promise<Converted[]> {
    const source = this.#source;
    if (source.isAsync) return this.#readAsync(source.iterator, bytesMax, countMax);
    for (;;) {
      const group = this.#add(source.iterator.next(), bytesMax, countMax);
      if (group !== undefined) return group;
    }
  }

  /** The time at which a group is sent. @throws HoldfastError if the call has been aborted, or has no time left */
  checkTime(): number {
    const { transport, signal } = this.#call;
    if (signal?.aborted === true) throw cancelledError(signal.reason);
    const nowMs = transport.clock.monotonicMs();
    if (nowMs >= this.claim.deadlineAtMs) throw lateGroupError();
    return nowMs;
  }

  /** Lets an iterator that was not read to its end free its resources. */
  close(): void {
    if (this.#isDone) return;
    // The error that has stopped the call is more useful than one of its cleanup.
    new Promise((resolve) => resolve(this.#source.iterator.return?.())).catch(() => undefined);
  }

  /**
   * Completes the results of a call that has stopped with an error for each entry that was not sent.
   * @param cause why it has stopped
   */
  withUnsent<Result>(results: readonly Result[], cause: unknown): (Result | HoldfastError)[] {
    const isOwn = cause instanceof HoldfastError && cause.outcome === 'not_applied';
    const error = new HoldfastError(isOwn ? cause.code : 'HF_CANCELLED', {
      outcome: 'not_applied',
      detail: `not sent, because the call has stopped: ${(isOwn ? cause.detail : undefined) ?? asError(cause).message}`,
      cause,
    });
    // An iterator that has thrown can have no unsent entry, and its failure must still be reported.
    const count = Math.max(this.#length, this.#readCount, this.#isDone ? 0 : results.length + 1);
    return Array.from({ length: count }, (_, i) => (i < results.length ? results[i] : error));
  }

  async #readAsync(iterator: AsyncIterator<Entry>, bytesMax: number, countMax: number): Promise<Converted[]> {
    const { transport, signal } = this.#call;
    const control = findFlow(transport);
    if (control?.isClosed === true) throw closedError();
    if (signal?.aborted === true) throw cancelledError(signal.reason);
    let reject: (error: HoldfastError) => void;
    const interruption = new Promise<never>((_, given) => (reject = given));
    const interrupt = (error: HoldfastError): void => {
      this.#isInterrupted = true;
      reject(error);
    };
    const abort = (): void => interrupt(cancelledError(signal?.reason));
    signal?.addEventListener('abort', abort);
    const stopListening = control?.onClose(() => interrupt(closedError()));
    const leftMs = Math.max(0, this.claim.deadlineAtMs - transport.clock.monotonicMs());
    const cancelTimer =
      leftMs <= DEADLINE_MS_MAX
        ? transport.clock.schedule(leftMs, () => interrupt(lateGroupError()))
        : undefined;
    try {
      return await Promise.race([this.#collect(iterator, bytesMax, countMax), interruption]);
    } finally {
      signal?.removeEventListener('abort', abort);
      stopListening?.();
      cancelTimer?.();
    }
  }

  async #collect(iterator: AsyncIterator<Entry>, bytesMax: number, countMax: number): Promise<Converted[]> {
    for (;;) {
      const step = await iterator.next();
      const group = this.#isInterrupted ? [] : this.#add(step, bytesMax, countMax);
      if (group !== undefined) return group;
    }
  }

  /** Returns the group that this step of the iterator has completed, if any. */
  #add(step: IteratorResult<Entry>, bytesMax: number, countMax: number): Converted[] | undefined {
    const group = this.#group;
    if (step.done === true) {
      this.#isDone = true;
      return group;
    }
    this.#readCount++;
    const converted = this.#convert(step.value);
    const bytes = this.#sizeOf(converted);
    if (group.length === 0 || (group.length < countMax && this.#groupBytes + bytes <= bytesMax)) {
      group.push(converted);
      this.#groupBytes += bytes;
      return undefined;
    }
    this.#group = [converted];
    this.#groupBytes = bytes;
    return group;
  }
}

/** The error of a group for which the explicit deadline of its call has left no time. */
function lateGroupError(): HoldfastError {
  return new HoldfastError('HF_DEADLINE_EXCEEDED', { detail: 'the deadline of the call has passed' });
}
