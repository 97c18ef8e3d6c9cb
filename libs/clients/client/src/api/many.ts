import type { Operation, OpResult, OpSink, Transport, AbortSignalLike, MapResult } from '@holdfast/transport';
import { type HoldfastError, isWrite } from '@holdfast/wire';
import { MANY_WINDOW_OPS } from '../base/limits.ts';
import { PerKeySequencer } from './per-key-sequencer.ts';

/** For each operation, in order: its result or its error. */
export type ManyResults<T> = readonly (T | HoldfastError)[];

/**
 * Runs many operations, a limited number at a time, and settles one promise for all. Operations on the same key are
 * executed in order, all others independently: some can fail while others are applied. After an abort, each unfinished
 * operation fails with its own outcome.
 */
export function executeMany<T extends object | undefined>(
  transport: Transport,
  operations: readonly Operation[],
  map: MapResult<T>,
  signal: AbortSignalLike | undefined,
): Promise<ManyResults<T>> {
  return new Promise((resolve, reject) => {
    const writes = operations.some(({ kind }) => isWrite(kind));
    const together = transport.together?.() ?? transport;
    const way = writes ? new PerKeySequencer(together) : together;
    new ManySink(way, operations, map, signal, resolve, reject).fill();
  });
}

class ManySink<T> implements OpSink {
  readonly sharedRetries = { paid: 0 };
  readonly #transport: Pick<Transport, 'submit' | 'cancel'>;
  readonly #operations: readonly Operation[];
  readonly #map: MapResult<T>;
  readonly #resolve: (results: ManyResults<T>) => void;
  readonly #reject: (reason: unknown) => void;
  readonly #signal: AbortSignalLike | undefined;
  readonly #results: (T | HoldfastError)[];
  /** Cancels the operations in progress; only with a signal. */
  readonly #cancels: Map<number, () => void> | undefined;
  #next = 0;
  #underWay = 0;
  #filling = false;
  #broken = false;

  constructor(
    transport: Pick<Transport, 'submit' | 'cancel'>,
    operations: readonly Operation[],
    map: MapResult<T>,
    signal: AbortSignalLike | undefined,
    resolve: (results: ManyResults<T>) => void,
    reject: (reason: unknown) => void,
  ) {
    this.#transport = transport;
    this.#operations = operations;
    this.#map = map;
    this.#signal = signal;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#results = new Array<T | HoldfastError>(operations.length);
    this.#cancels = signal === undefined ? undefined : new Map();
    signal?.addEventListener('abort', this.#abort);
  }

  /** Submits as many as allowed, and settles when all have ended. */
  fill(): void {
    if (this.#filling) return;
    this.#filling = true;
    while (!this.#broken && this.#underWay < MANY_WINDOW_OPS && this.#next < this.#operations.length)
      this.#submit();
    this.#filling = false;
    if (this.#broken || this.#underWay > 0) return;
    this.#signal?.removeEventListener('abort', this.#abort);
    this.#resolve(this.#results);
  }

  done(result: OpResult, tag: number): void {
    try {
      this.#results[tag] = this.#map(result, this.#operations[tag]);
    } catch (error) {
      // The codec rejects the bytes: start no further operations.
      this.#broken = true;
      this.#signal?.removeEventListener('abort', this.#abort);
      this.#reject(error);
    }
    this.#ended(tag);
  }

  failed(error: HoldfastError, tag: number): void {
    this.#results[tag] = error;
    this.#ended(tag);
  }

  #submit(): void {
    const index = this.#next++;
    this.#underWay++;
    const op = this.#transport.submit(this.#operations[index], this, index);
    if (this.#cancels === undefined || op === undefined) return;
    const { serial } = op;
    const cancel = (): void => this.#transport.cancel(op, serial, this.#signal?.reason);
    if (this.#signal?.aborted === true) cancel();
    else this.#cancels.set(index, cancel);
  }

  #ended(tag: number): void {
    this.#underWay--;
    this.#cancels?.delete(tag);
    this.fill();
  }

  readonly #abort = (): void => {
    for (const cancel of this.#cancels?.values() ?? []) cancel();
  };
}
