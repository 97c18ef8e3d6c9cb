import { median, percentile } from './statistics.ts';
import type { Store } from './stores.ts';

interface Round {
  readonly perSecond: number;
  readonly latenciesMs: readonly number[];
  readonly cpuSeconds: Readonly<Record<string, number>>;
}

/** Runs `call` in a closed loop for each caller. @returns the latency of each call, in milliseconds */
export async function callRepeatedly(
  call: () => PromiseLike<unknown>,
  callers: number,
  seconds: number,
): Promise<number[]> {
  const latenciesMs: number[] = [];
  const endMs = performance.now() + 1000 * seconds;
  const loop = async (): Promise<void> => {
    for (let startMs = performance.now(); startMs < endMs; startMs = performance.now()) {
      await call();
      latenciesMs.push(performance.now() - startMs);
    }
  };
  await Promise.all(Array.from({ length: callers }, loop));
  return latenciesMs;
}

/** The rounds of one kind of call against one store. */
export class Series {
  readonly store: Store;
  readonly #call: () => PromiseLike<unknown>;
  readonly #rounds: Round[] = [];

  /** Measures all series in each round, so that a machine whose speed drifts slows them alike. Every other round runs backwards. */
  static async alternate(
    all: readonly Series[],
    load: Readonly<Record<'callers' | 'seconds' | 'rounds', number>>,
  ): Promise<void> {
    for (let round = 0; round < load.rounds; round++)
      for (const series of round % 2 === 0 ? all : all.toReversed())
        await series.#measure(load.callers, load.seconds);
  }

  constructor(store: Store, call: () => PromiseLike<unknown>) {
    this.store = store;
    this.#call = call;
  }

  get latenciesMs(): number[] {
    return this.#rounds.flatMap((round) => round.latenciesMs);
  }

  /** The median of the ratios of the calls per second, round by round. */
  rateOver(other: Series): number {
    return median(this.#rounds.map((round, i) => round.perSecond / other.#rounds[i].perSecond));
  }

  /** The median of the ratios of the median latencies, round by round. */
  latencyOver(other: Series): number {
    return median(
      this.#rounds.map((round, i) => median(round.latenciesMs) / median(other.#rounds[i].latenciesMs)),
    );
  }

  /** A row for `console.table`: the median rate, latencies, and the processor time of each kind of process for one call. */
  summarize(): Record<string, number> {
    const { latenciesMs } = this;
    const cpu = Object.keys(this.#rounds[0].cpuSeconds).map((name) => {
      const seconds = this.#rounds.reduce((sum, round) => sum + round.cpuSeconds[name], 0);
      return [`${name}, µs`, Math.round((1e6 * seconds) / latenciesMs.length)] as const;
    });
    return {
      'per second': Math.round(median(this.#rounds.map((round) => round.perSecond))),
      'p50, ms': toFigure(percentile(latenciesMs, 0.5)),
      'p99, ms': toFigure(percentile(latenciesMs, 0.99)),
      ...Object.fromEntries(cpu),
    };
  }

  async #measure(callers: number, seconds: number): Promise<void> {
    const before = this.#readCpuSeconds();
    const startMs = performance.now();
    const latenciesMs = await callRepeatedly(this.#call, callers, seconds);
    // Both understate the rate: the first by the wait for a slow last call, the second by the work on each caller's last call.
    const perSecond = Math.max(
      (1000 * latenciesMs.length) / (performance.now() - startMs),
      (latenciesMs.length - callers) / seconds,
    );
    const used = Object.entries(this.#readCpuSeconds()).map(
      ([name, total]) => [name, total - before[name]] as const,
    );
    this.#rounds.push({ perSecond, latenciesMs, cpuSeconds: Object.fromEntries(used) });
  }

  #readCpuSeconds(): Readonly<Record<string, number>> {
    const { user, system } = process.cpuUsage();
    return { client: (user + system) / 1e6, ...this.store.readCpuSeconds() };
  }
}

/** Rounds to three significant digits. */
export function toFigure(value: number): number {
  return Number(value.toPrecision(3));
}
