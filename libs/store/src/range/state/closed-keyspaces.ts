/** Most runs of deleted ids per range; as text they fit into a mark of the tree. */
export const CLOSED_RUNS_MAX = 32_768;

interface Run {
  readonly first: number;
  readonly last: number;
}

/**
 * Ids of deleted keyspaces, which are neither readable nor writable. Immutable.
 *
 * Ids are assigned in ascending order and never reused, so neighbours form runs with an existing keyspace between them.
 * The size therefore depends on the number of existing keyspaces, not of deleted ones.
 */
export class ClosedKeyspaces {
  static readonly NONE = new ClosedKeyspaces([]);
  /** Sorted, with at least one id between two runs. */
  readonly #runs: readonly Run[];
  /** The most recent id that was not closed. Most calls are about the same one. */
  #open = -1;

  private constructor(runs: readonly Run[]) {
    this.#runs = runs;
  }

  /** The ids from 1 to `last`, except for `open`. */
  static allBut(open: readonly number[], last: number): ClosedKeyspaces {
    const bounds = [0, ...open.filter((id) => id <= last).sort((a, b) => a - b), last + 1];
    const runs = bounds.slice(1).map((bound, i) => ({ first: bounds[i] + 1, last: bound - 1 }));
    return new ClosedKeyspaces(runs.filter((run) => run.first <= run.last));
  }

  get runs(): number {
    return this.#runs.length;
  }

  has(id: number): boolean {
    if (this.#runs.length === 0 || id === this.#open) return false;
    const run = this.#runs[this.#behind(id) - 1] as Run | undefined;
    if (run !== undefined && id <= run.last) return true;
    this.#open = id;
    return false;
  }

  /** The same ids and `id`, which is not one of them. */
  with(id: number): ClosedKeyspaces {
    const at = this.#behind(id);
    const [before, after] = [this.#runs[at - 1], this.#runs[at]] as readonly (Run | undefined)[];
    const joinsBefore = before?.last === id - 1;
    const joinsAfter = after?.first === id + 1;
    const run = { first: joinsBefore ? before.first : id, last: joinsAfter ? after.last : id };
    const from = joinsBefore ? at - 1 : at;
    return new ClosedKeyspaces(this.#runs.toSpliced(from, Number(joinsBefore) + Number(joinsAfter), run));
  }

  /** The ids of both. */
  union(other: ClosedKeyspaces): ClosedKeyspaces {
    const runs: Run[] = [];
    for (const run of [...this.#runs, ...other.#runs].sort((a, b) => a.first - b.first)) {
      const before = runs.at(-1);
      if (before === undefined || run.first > before.last + 1) runs.push(run);
      else runs[runs.length - 1] = { first: before.first, last: Math.max(before.last, run.last) };
    }
    return new ClosedKeyspaces(runs);
  }

  /** Runs as text: `2-5,7`. */
  toString(): string {
    return this.#runs.map(({ first, last }) => (first === last ? `${first}` : `${first}-${last}`)).join(',');
  }

  /** @param text from {@link toString} */
  static parse(text: string): ClosedKeyspaces {
    if (text === '') return ClosedKeyspaces.NONE;
    const runs = text.split(',').map((run): Run => {
      const [first, last = first] = run.split('-').map(Number);
      return { first, last };
    });
    return new ClosedKeyspaces(runs);
  }

  /** Position of the first run that begins after `id`. */
  #behind(id: number): number {
    let low = 0;
    let high = this.#runs.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#runs[middle].first <= id) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
