import type { Cancel } from '@holdfast/io';
import type { ReadyCallback } from '@holdfast/transport';
import type { HoldfastError } from '@holdfast/wire';

/** Callbacks that wait for an event of a transport, such as its first map. */
export class Readiness {
  readonly #callbacks = new Set<ReadyCallback>();

  /** @returns removes the callback */
  add(callback: ReadyCallback): Cancel {
    this.#callbacks.add(callback);
    return () => this.#callbacks.delete(callback);
  }

  settle(failure: HoldfastError | undefined): void {
    const callbacks = [...this.#callbacks];
    this.#callbacks.clear();
    for (const callback of callbacks) callback(failure);
  }
}
