import type { Clock } from '@holdfast/io';
import type { HistoryLimits } from '../../base/watch-limits.ts';

/** The passes of one tenant, open or waiting. */
interface Reader {
  readonly tenant: unknown;
  open: number;
  waiting: number;
  /** Versions that it has read, on a scale that all tenants share. */
  had: number;
}

interface Paused {
  readonly reader: Reader;
  readonly resume: () => void;
}

/**
 * Passes over old versions, which watches need that begin in the past. In each turn of the event loop one of them
 * continues: that of the tenant with the fewest versions so far (start-time fair queueing, like `WorkShares`). The length
 * of a pass is unknown at its beginning, so its place in the queue follows from what it has read.
 */
export class HistoryReads {
  readonly #clock: Pick<Clock, 'defer'>;
  readonly #limits: HistoryLimits;
  readonly #readers = new Map<unknown, Reader>();
  #open = 0;
  /** What the tenant had that was served last. A new tenant starts there. */
  #level = 0;
  readonly #waiting: Paused[] = [];
  readonly #paused: Paused[] = [];

  constructor(clock: Pick<Clock, 'defer'>, limits: HistoryLimits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /**
   * Runs a pass, now or later.
   * @param read calls `pause` with the number of versions since its last call, and continues when that resolves
   */
  async run<T>(
    tenant: unknown,
    read: (pause: (versions: number) => Promise<void>) => Promise<T>,
  ): Promise<T> {
    const reader = this.#getReader(tenant);
    if (this.#mayBegin(reader)) {
      this.#begin(reader);
    } else {
      reader.waiting++;
      await new Promise<void>((resume) => this.#waiting.push({ reader, resume }));
    }
    try {
      return await read((versions) => this.#pause(reader, versions));
    } finally {
      this.#end(reader);
    }
  }

  #getReader(tenant: unknown): Reader {
    let reader = this.#readers.get(tenant);
    if (reader === undefined) {
      reader = { tenant, open: 0, waiting: 0, had: this.#level };
      this.#readers.set(tenant, reader);
    }
    return reader;
  }

  #mayBegin({ open }: Reader): boolean {
    return this.#open < this.#limits.readsMax && open < this.#limits.readsPerTenantMax;
  }

  #begin(reader: Reader): void {
    this.#open++;
    reader.open++;
    reader.had = Math.max(reader.had, this.#level);
  }

  #pause(reader: Reader, versions: number): Promise<void> {
    reader.had += versions;
    return new Promise((resume) => {
      this.#paused.push({ reader, resume });
      if (this.#paused.length === 1) this.#clock.defer(this.#turn);
    });
  }

  readonly #turn = (): void => {
    const next = takeFirst(this.#paused, () => true);
    if (next === undefined) return;
    this.#level = Math.max(this.#level, next.reader.had);
    next.resume();
    if (this.#paused.length > 0) this.#clock.defer(this.#turn);
  };

  #end(reader: Reader): void {
    this.#open--;
    reader.open--;
    const next = takeFirst(this.#waiting, (waiting) => this.#mayBegin(waiting));
    if (next !== undefined) {
      next.reader.waiting--;
      this.#begin(next.reader);
      next.resume();
    }
    // A tenant keeps its place between two passes as long as others are before it.
    for (const { tenant, open, waiting, had } of this.#readers.values()) {
      if (open + waiting === 0 && (had <= this.#level || this.#open === 0)) this.#readers.delete(tenant);
    }
  }
}

/** Removes and returns the pass of the tenant that has had the least; of equals, the first. */
function takeFirst(passes: Paused[], mayGo: (reader: Reader) => boolean): Paused | undefined {
  let first = -1;
  for (const [i, { reader }] of passes.entries()) {
    if (mayGo(reader) && (first < 0 || reader.had < passes[first].reader.had)) first = i;
  }
  return first < 0 ? undefined : passes.splice(first, 1)[0];
}
