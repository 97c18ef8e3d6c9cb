import type { HoldfastError } from '@holdfast/wire';
import type { Operation } from './operation.ts';
import type { Transport } from './transport.ts';
import type { AbortSignalLike } from './call-options.ts';
import type { OpResult, OpSink } from './op-result.ts';

/** Converts a result for the caller. */
export type MapResult<T> = (result: OpResult, operation: Operation) => T;

/** Settles one promise with the converted result. */
class PromiseSink<T> implements OpSink {
  readonly #resolve: (value: T) => void;
  readonly #reject: (reason: unknown) => void;
  readonly #map: MapResult<T>;
  readonly #operation: Operation;
  #unlisten: (() => void) | undefined;

  constructor(
    resolve: (value: T) => void,
    reject: (reason: unknown) => void,
    map: MapResult<T>,
    operation: Operation,
  ) {
    this.#resolve = resolve;
    this.#reject = reject;
    this.#map = map;
    this.#operation = operation;
  }

  /** Cancels the operation when the signal is aborted. */
  listen(signal: AbortSignalLike, onAbort: () => void): void {
    signal.addEventListener('abort', onAbort);
    this.#unlisten = () => signal.removeEventListener('abort', onAbort);
  }

  done(result: OpResult): void {
    this.#unlisten?.();
    let value: T;
    try {
      value = this.#map(result, this.#operation);
    } catch (error) {
      // A codec that rejects the bytes fails this call, not the connection, which is shared.
      this.#reject(error);
      return;
    }
    this.#resolve(value);
  }

  failed(error: HoldfastError): void {
    this.#unlisten?.();
    this.#reject(error);
  }
}

/** Submits `operation`. Creates only the sink and the promise per call. */
export function execute<T>(
  transport: Transport,
  operation: Operation,
  map: MapResult<T>,
  signal: AbortSignalLike | undefined,
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const sink = new PromiseSink<T>(resolve, reject, map, operation);
    const op = transport.submit(operation, sink, 0);
    if (signal === undefined || op === undefined) return;
    const { serial } = op;
    const cancel = (): void => transport.cancel(op, serial, signal.reason);
    if (signal.aborted) cancel();
    else sink.listen(signal, cancel);
  });
}

/** Returns a result as it is. */
export const asIs = (result: OpResult): OpResult => result;
