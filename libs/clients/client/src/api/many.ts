import { assert } from '@holdfast/io';
import type {
  CallOptions,
  MapResult,
  Operation,
  OpResult,
  OpSink,
  Submitter,
  Transport,
} from '@holdfast/transport';
import type { HoldfastError } from '@holdfast/wire';
import { costOf, findFlow, isControlled } from '../base/flow/admission.ts';
import { FLOW_WINDOW_BYTES } from '../base/limits.ts';
import { type BulkInput, BulkReader } from './bulk-reader.ts';
import { PerKeySequencer } from './per-key-sequencer.ts';
import { PutCombiner } from './put-combiner.ts';

/** For each operation, in order: its result or its error. */
export type ManyResults<T> = readonly (T | HoldfastError)[];

/** How a bulk call translates its entries and their results. */
interface BulkCall<Entry, T> {
  readonly toOperation: (entry: Entry) => Operation;
  readonly map: MapResult<T>;
  /** Operations on the same key are executed in order. */
  readonly isOrdered: boolean;
  /** They are ordered puts with the same keyspace and options, so many can share a transaction. */
  readonly arePuts?: boolean;
}

/**
 * Runs many operations, group by group as the flow control has room for them, and settles one promise for all. Some can fail while
 * others are applied. When a group cannot be read or sent, the call ends with those that have been sent, each with its own outcome.
 *
 * @throws the error of the input if nothing has been sent; that of `map`
 */
export async function executeMany<Entry, T extends object | undefined>(
  transport: Transport,
  input: BulkInput<Entry>,
  { deadlineMs, signal }: CallOptions,
  { toOperation, map, isOrdered, arePuts = false }: BulkCall<Entry, T>,
): Promise<ManyResults<T>> {
  const { clock } = transport;
  const flow = findFlow(transport);
  const together: Submitter = isControlled(transport)
    ? {
        clock,
        deadlineMs: transport.deadlineMs,
        submit: transport.together(flow),
        cancel: (...given) => transport.cancel(...given),
      }
    : transport;
  const combiner = arePuts ? new PutCombiner(together) : undefined;
  const sink = new ManySink(isOrdered ? new PerKeySequencer(combiner ?? together) : together, map, signal);
  const reader = new BulkReader(input, toOperation, costOf, { transport, deadlineMs, signal });
  const { claim } = reader;
  let hasGroup = false;
  try {
    while (!reader.isDone) {
      // Operations that wait for an earlier one on their key take no room in the window, so they need a limit of their own.
      while (sink.unfinishedBytes >= FLOW_WINDOW_BYTES.max) await sink.progress();
      if (sink.failure !== undefined) break;
      const readAtMs = clock.monotonicMs();
      const read = reader.read(chooseGroupBytes(flow?.windowBytes));
      const group = Array.isArray(read) ? read : await read;
      hasGroup = true;
      if (group.length === 0) break;
      if (flow !== undefined) {
        const nowMs = clock.monotonicMs();
        // A slow input is not a queue that stands still.
        claim.sinceMs += nowMs - readAtMs;
        claim.bytes = group.reduce((sum, operation) => sum + costOf(operation), 0);
        if (!flow.tryAcquire(claim, nowMs)) await flow.acquire(claim, signal);
      }
      try {
        const nowMs = reader.checkTime();
        const submitAll = (): void => {
          for (const operation of group) sink.submit(claim.withRemainingDeadline(operation, nowMs));
        };
        if (combiner === undefined) submitAll();
        else combiner.combine(submitAll);
      } finally {
        // Each operation has taken its own room.
        flow?.release(claim);
      }
    }
  } catch (error) {
    if (!hasGroup) throw error;
    return reader.withUnsent(await sink.finish(), error);
  } finally {
    reader.close();
    if (!hasGroup) sink.stopListening();
  }
  return sink.finish();
}

/** A large window holds four groups, so that the client, the gateway and the nodes work at the same time. */
function chooseGroupBytes(windowBytes: number = FLOW_WINDOW_BYTES.max): number {
  return Math.max(windowBytes / 4, Math.min(windowBytes, FLOW_WINDOW_BYTES.initial));
}

/** Submits the operations of one call, and collects their results. */
class ManySink<T> implements OpSink {
  readonly #transport: Pick<Transport, 'submit' | 'cancel'>;
  readonly #map: MapResult<T>;
  readonly #signal: CallOptions['signal'];
  /** By position. Each is dropped when it has ended, and its value with it. */
  readonly #operations: (Operation | undefined)[] = [];
  readonly #results: (T | HoldfastError | undefined)[] = [];
  /** Cancels the operations in progress; only with a signal. */
  readonly #cancels = new Map<number, () => void>();
  #onProgress: (() => void) | undefined;
  /** The cost of the operations that have not ended. */
  unfinishedBytes = 0;
  /** What `map` has thrown, because a codec rejects a value. */
  failure: { readonly thrown: unknown } | undefined;

  constructor(
    transport: Pick<Transport, 'submit' | 'cancel'>,
    map: MapResult<T>,
    signal: CallOptions['signal'],
  ) {
    this.#transport = transport;
    this.#map = map;
    this.#signal = signal;
    signal?.addEventListener('abort', this.#abort);
  }

  submit(operation: Operation): void {
    const tag = this.#operations.length;
    const ticket = this.#transport.submit(operation, this, tag);
    this.#operations.push(operation);
    this.#results.push(undefined);
    this.unfinishedBytes += costOf(operation);
    if (this.#signal === undefined || ticket === undefined) return;
    const { serial } = ticket;
    this.#cancels.set(tag, () => this.#transport.cancel(ticket, serial, this.#signal?.reason));
  }

  /** Resolves when the next operation ends. */
  progress(): Promise<void> {
    return new Promise((resolve) => (this.#onProgress = resolve));
  }

  /** Waits for all submitted operations. @throws the {@link failure} */
  async finish(): Promise<ManyResults<T>> {
    while (this.unfinishedBytes > 0 && this.failure === undefined) await this.progress();
    this.stopListening();
    if (this.failure !== undefined) throw this.failure.thrown;
    return this.#results as ManyResults<T>;
  }

  stopListening(): void {
    this.#signal?.removeEventListener('abort', this.#abort);
  }

  done(result: OpResult, tag: number): void {
    const operation = this.#end(tag);
    try {
      this.#results[tag] = this.#map(result, operation);
    } catch (thrown) {
      this.failure ??= { thrown };
    }
  }

  failed(error: HoldfastError, tag: number): void {
    this.#end(tag);
    this.#results[tag] = error;
  }

  #end(tag: number): Operation {
    const operation = this.#operations[tag];
    assert(operation !== undefined, 'an operation ends once');
    this.#operations[tag] = undefined;
    this.unfinishedBytes -= costOf(operation);
    this.#cancels.delete(tag);
    this.#onProgress?.();
    this.#onProgress = undefined;
    return operation;
  }

  readonly #abort = (): void => {
    for (const cancel of this.#cancels.values()) cancel();
  };
}
