import type { AbortSignalLike } from '@holdfast/transport';

/** An `AbortController` that is its own signal. The cores have neither of the two. */
export class Abort implements AbortSignalLike {
  readonly #listeners = new Set<() => void>();
  aborted = false;
  reason: unknown;

  abort(reason?: unknown): void {
    [this.aborted, this.reason] = [true, reason];
    for (const listener of this.#listeners) listener();
  }

  addEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.add(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners.delete(listener);
  }
}
