/** Counts running operations, so that a database is closed after they have ended. */
export class RunningOperations {
  #count = 0;
  #onIdle: (() => void) | undefined;

  /** Counts the promise until it settles. */
  async add<T>(operation: PromiseLike<T>): Promise<T> {
    this.#count++;
    try {
      return await operation;
    } finally {
      if (--this.#count === 0) this.#onIdle?.();
    }
  }

  /** Resolves when no operation is running. No new one may start meanwhile. */
  idle(): Promise<void> {
    if (this.#count === 0) return Promise.resolve();
    return new Promise((resolve) => (this.#onIdle = resolve));
  }
}
