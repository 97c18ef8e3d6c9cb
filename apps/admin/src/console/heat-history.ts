import type { KeyHeat } from '@holdfast/service';

/** Width of a column in milliseconds, equal to the sampling window of the nodes. */
export const HEAT_STEP_MS = 10_000;
/** An hour. */
const COLUMNS_MAX = 360;
/** Maximum number of keys per column and kind of operation. The counts of further keys are added to the key before them. */
const KEYS_MAX = 1024;

export type OperationKind = 'reads' | 'writes';

/** Operations by tree key. The key is Latin-1 text, which has the order of the bytes. */
type KeyCounts = ReadonlyMap<string, number>;

export interface HeatColumn {
  readonly atMs: number;
  readonly reads: KeyCounts;
  readonly writes: KeyCounts;
}

/** The sampled keys of the last hour, in bounded memory. */
export class HeatHistory {
  #columns: HeatColumn[] = [];

  get columns(): readonly HeatColumn[] {
    return this.#columns;
  }

  /** Adds the samples of one window of a node. */
  add(atMs: number, { ranges }: KeyHeat): void {
    const start = Math.floor(atMs / HEAT_STEP_MS) * HEAT_STEP_MS;
    const last = this.#columns.at(-1);
    const column = last?.atMs === start ? last : { atMs: start, reads: new Map(), writes: new Map() };
    const next = {
      atMs: start,
      reads: bounded(
        withSamples(
          column.reads,
          ranges.map(({ reads }) => reads),
        ),
      ),
      writes: bounded(
        withSamples(
          column.writes,
          ranges.map(({ writes }) => writes),
        ),
      ),
    };
    const others = last?.atMs === start ? this.#columns.slice(0, -1) : this.#columns;
    this.#columns = [...others.slice(-(COLUMNS_MAX - 1)), next];
  }
}

function withSamples(
  counts: KeyCounts,
  samples: readonly { readonly count: number; readonly keys: readonly string[] }[],
): KeyCounts {
  const sum = new Map(counts);
  for (const { count, keys } of samples) {
    for (const key of keys) {
      const text = Buffer.from(key, 'base64url').toString('latin1');
      sum.set(text, (sum.get(text) ?? 0) + count / keys.length);
    }
  }
  return sum;
}

/** Keeps the keys with the most operations. The counts of the others are added to the key before them. */
function bounded(counts: KeyCounts): KeyCounts {
  if (counts.size <= KEYS_MAX) return counts;
  const kept = new Set(
    [...counts]
      .toSorted((a, b) => b[1] - a[1])
      .slice(0, KEYS_MAX)
      .map(([key]) => key),
  );
  const result = new Map<string, number>();
  let at: string | undefined;
  let early = 0;
  for (const [key, count] of [...counts].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    if (kept.has(key)) at = key;
    if (at === undefined) early += count;
    else result.set(at, (result.get(at) ?? 0) + count + early);
    if (at !== undefined) early = 0;
  }
  return result;
}
