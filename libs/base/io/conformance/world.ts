/**
 * Where a suite runs. Real time passes by itself; simulated time passes while the suite waits. A suite never sleeps and
 * reads no clock of its own: it awaits what the contract promises, inside `run`.
 */
export interface World {
  /** Lets time pass until `work` settles, and settles like it. A simulation fails when no event is left. */
  run<T>(work: Promise<T>): Promise<T>;
  /** Called after each test. */
  end?(): Promise<void>;
}

/** The real world: promises settle by themselves. */
export const realTime: World = { run: (work) => work };

/** A promise that a callback resolves by {@link Signal.set}. */
export class Signal<T = void> {
  readonly promise: Promise<T>;
  readonly #resolve: (value: T) => void;

  constructor() {
    const { promise, resolve } = Promise.withResolvers<T>();
    this.promise = promise;
    this.#resolve = resolve;
  }

  set(value: T): void {
    this.#resolve(value);
  }
}
