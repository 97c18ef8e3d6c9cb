import type { SeriesWindow } from './messages.ts';
import { type Combine, parseCombine } from './series.ts';

/** The resolution of stored values, and the number of steps. */
interface TierOptions {
  readonly stepMs: number;
  readonly steps: number;
}

/** An hour by the second, and a day by the half minute. */
const TIERS: readonly TierOptions[] = [
  { stepMs: 1000, steps: 3600 },
  { stepMs: 30_000, steps: 2880 },
];

/** Maximum number of series. 32 nodes and the cluster need a fifth of them. */
const SERIES_MAX = 1024;

/** One resolution, with a ring buffer per series. */
class Tier {
  readonly stepMs: number;
  readonly #steps: number;
  readonly #series = new Map<string, Float32Array>();
  /** Number of the latest step since 1970. */
  #last = -1;
  /** Number of values that were combined in the latest step. */
  #combined = 0;

  constructor({ stepMs, steps }: TierOptions) {
    this.stepMs = stepMs;
    this.#steps = steps;
  }

  record(atMs: number, values: Readonly<Record<string, number | null>>): void {
    const step = Math.floor(atMs / this.stepMs);
    // After a backward change of the wall clock, recorded values are kept.
    if (step < this.#last) return;
    if (step > this.#last) this.#advance(step);
    this.#combined++;
    for (const [name, value] of Object.entries(values)) {
      if (value === null) continue;
      const ring = this.#getRing(name);
      if (ring === undefined) continue;
      const at = step % this.#steps;
      ring[at] = combined(parseCombine(name), ring[at] ?? Number.NaN, value, this.#combined);
    }
  }

  /** Whether the time is still in the buffer. */
  reaches(ms: number): boolean {
    return Math.floor(ms / this.stepMs) > this.#last - this.#steps;
  }

  get names(): Iterable<string> {
    return this.#series.keys();
  }

  /** The combined value of `[fromMs, toMs)`; null without data. */
  read(name: string, fromMs: number, toMs: number): number | null {
    const ring = this.#series.get(name);
    if (ring === undefined) return null;
    const combine = parseCombine(name);
    let value = Number.NaN;
    let count = 0;
    const first = Math.max(Math.floor(fromMs / this.stepMs), this.#last - this.#steps + 1);
    const end = Math.min(Math.ceil(toMs / this.stepMs), this.#last + 1);
    for (let step = first; step < end; step++) {
      const one = ring[step % this.#steps] ?? Number.NaN;
      if (Number.isNaN(one)) continue;
      value = combined(combine, value, one, ++count);
    }
    return count === 0 ? null : value;
  }

  #advance(step: number): void {
    const skipped = this.#last < 0 ? this.#steps : Math.min(step - this.#last, this.#steps);
    for (const ring of this.#series.values()) {
      for (let i = 0; i < skipped; i++) ring[(step - i) % this.#steps] = Number.NaN;
    }
    this.#last = step;
    this.#combined = 0;
  }

  #getRing(name: string): Float32Array | undefined {
    let ring = this.#series.get(name);
    if (ring === undefined && this.#series.size < SERIES_MAX) {
      ring = new Float32Array(this.#steps).fill(Number.NaN);
      this.#series.set(name, ring);
    }
    return ring;
  }
}

/** @param count number of values so far, including this one */
function combined(combine: Combine, known: number, value: number, count: number): number {
  if (Number.isNaN(known)) return value;
  return combine === 'max' ? Math.max(known, value) : known + (value - known) / count;
}

/** The history of series in bounded memory, with a lower resolution for older values. */
export class History {
  readonly #tiers: readonly Tier[];

  constructor(tiers: readonly TierOptions[] = TIERS) {
    this.#tiers = tiers.map((options) => new Tier(options));
  }

  /** @param values one per series; null without a measurement */
  record(atMs: number, values: Readonly<Record<string, number | null>>): void {
    for (const tier of this.#tiers) tier.record(atMs, values);
  }

  /** The mean of a series over a recent time; 0 without data. */
  mean(name: string, fromMs: number, toMs: number): number {
    return this.#tiers[0]?.read(name, fromMs, toMs) ?? 0;
  }

  /** All series in complete steps, from the step that contains `fromMs` up to `toMs`. */
  read(fromMs: number, toMs: number, stepMs: number): SeriesWindow {
    const start = Math.floor(fromMs / stepMs) * stepMs;
    const steps = Math.max(0, Math.floor((toMs - start) / stepMs));
    const tier = this.#tiers.find((one) => one.reaches(start)) ?? this.#tiers.at(-1);
    const series: Record<string, readonly (number | null)[]> = {};
    for (const name of tier?.names ?? []) {
      series[name] = Array.from({ length: steps }, (_, i) => {
        const value = tier?.read(name, start + i * stepMs, start + (i + 1) * stepMs) ?? null;
        return value === null ? null : rounded(value);
      });
    }
    return { fromMs: start, stepMs, series };
  }
}

/** Rounds to four digits, which is sufficient for charts. */
export function rounded(value: number): number {
  return Number(value.toPrecision(4));
}
