declare module 'fastify' {
  interface FastifyInstance {
    readonly longWork: LongWork;
  }
}

/** Time for all long work together in one turn of the event loop, in milliseconds. */
const TURN_MS = 2;
/** Work that ends within this time is not interrupted, in milliseconds. */
const SHORT_MS = 0.5;
/** A gateway counts as shared for this time after requests of different tenants, in milliseconds. */
const SHARED_MS = 1000;

/** @returns true after the last step */
type Step = () => boolean;

/**
 * Runs long work in short steps. Between two turns, the event loop serves everything else. Several jobs alternate.
 *
 * While several tenants use the gateway, long work pauses for as long as it has just run. Otherwise the thread would
 * never sleep, and with more threads than processors, the scheduler would delay it and all requests of the process.
 */
export class LongWork {
  readonly #jobs: Step[] = [];
  readonly #turnMs: number;
  #isPlanned = false;
  #restsUntilMs = 0;
  #lastTenant = 0;
  #isSharedUntilMs = 0;

  constructor(turnMs = TURN_MS) {
    this.#turnMs = turnMs;
  }

  /** Call this with the tenant of every request. */
  arrived(tenant: number): void {
    if (tenant === this.#lastTenant) return;
    if (this.#lastTenant !== 0) this.#isSharedUntilMs = performance.now() + SHARED_MS;
    this.#lastTenant = tenant;
  }

  /** Whether several tenants use the gateway now. */
  get isShared(): boolean {
    return performance.now() < this.#isSharedUntilMs;
  }

  /** Runs all steps. @returns their result; rejects when a step throws. */
  run<T>(steps: Iterator<undefined, T, undefined>): Promise<T> {
    return new Promise<T>((resolve, reject) => this.#add(createStepper(steps, resolve, reject)));
  }

  /** Like {@link run}, but starts immediately, so that short work ends without a delay. */
  begin<T>(steps: Iterator<undefined, T, undefined>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const step = createStepper(steps, resolve, reject);
      const endsAtMs = performance.now() + Math.min(SHORT_MS, this.#turnMs);
      do {
        if (step()) return;
      } while (performance.now() < endsAtMs);
      this.#add(step);
    });
  }

  #add(step: Step): void {
    this.#jobs.push(step);
    this.#plan();
  }

  #plan(): void {
    if (this.#isPlanned || this.#jobs.length === 0) return;
    this.#isPlanned = true;
    const restMs = this.#restsUntilMs - performance.now();
    if (restMs > 0) setTimeout(this.#turn, restMs);
    else setImmediate(this.#turn);
  }

  readonly #turn = (): void => {
    this.#isPlanned = false;
    const startMs = performance.now();
    let nowMs = startMs;
    do {
      const step = this.#jobs.shift();
      if (step === undefined) break;
      if (!step()) this.#jobs.push(step);
      nowMs = performance.now();
    } while (nowMs < startMs + this.#turnMs);
    if (nowMs < this.#isSharedUntilMs) this.#restsUntilMs = nowMs + (nowMs - startMs);
    this.#plan();
  };
}

function createStepper<T>(
  steps: Iterator<undefined, T, undefined>,
  resolve: (value: T) => void,
  reject: (error: unknown) => void,
): Step {
  return () => {
    try {
      const { done, value } = steps.next();
      if (done !== true) return false;
      resolve(value);
    } catch (error) {
      reject(error);
    }
    return true;
  };
}
