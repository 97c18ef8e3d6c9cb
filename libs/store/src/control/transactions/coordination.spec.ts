import { Prng, randomInteger, randomPick } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { Coordination, type Errand } from './coordination.ts';

const RANGES = 9;

/** A range with one lock. Requests wait in their order. */
class Range {
  holder: Client | undefined;
  readonly queue: { readonly client: Client; readonly attempt: number; readonly go: () => void }[] = [];

  release(client: Client): void {
    if (this.holder === client) this.holder = undefined;
    while (this.holder === undefined && this.queue.length > 0) {
      const { client: next, attempt, go } = this.queue.shift()!;
      if (next.attempt !== attempt) continue;
      this.holder = next;
      go();
    }
  }
}

/** A transaction that locks its ranges as its coordination says. The last one decides and is not locked. */
class Client {
  attempt = 0;
  isDone = false;
  readonly #coordination = new Coordination();
  readonly #ranges: readonly Range[];
  readonly #later: (event: () => void) => void;

  /** @param ranges in the order of their keys */
  constructor(ranges: readonly Range[], later: (event: () => void) => void) {
    this.#ranges = ranges;
    this.#later = later;
  }

  begin(): void {
    this.attempt++;
    this.#perform(this.#coordination.begin(this.#ranges.length - 1));
  }

  #perform(errands: readonly Errand[]): void {
    const { attempt } = this;
    for (const errand of errands) {
      this.#later(() => {
        if (this.attempt !== attempt) return;
        if (errand.kind === 'decide') this.#decide();
        else this.#lock(errand.part, errand.waits);
      });
    }
  }

  #lock(part: number, waits: boolean): void {
    const range = this.#ranges[part];
    const { attempt } = this;
    const go = (): void =>
      this.#later(() => this.attempt === attempt && this.#perform(this.#coordination.prepared()));
    if (range.holder === undefined) {
      range.holder = this;
      go();
    } else if (waits) {
      range.queue.push({ client: this, attempt, go });
    } else {
      this.#conflicted();
    }
  }

  /** Nothing has happened for a while. */
  timeOut(): void {
    if (!this.isDone && this.#coordination.waitsOutOfOrder) this.#conflicted();
  }

  #conflicted(): void {
    this.#coordination.conflicted();
    this.attempt++;
    this.#release();
    this.#later(() => this.begin());
  }

  #decide(): void {
    const last = this.#ranges.at(-1)!;
    if (last.holder !== undefined) {
      last.queue.push({ client: this, attempt: this.attempt, go: () => this.#finish(last) });
      return;
    }
    this.#finish(last);
  }

  #finish(last: Range): void {
    expect(this.#ranges.slice(0, -1).every(({ holder }) => holder === this)).toBe(true);
    this.isDone = true;
    this.attempt++;
    last.release(this);
    this.#release();
  }

  #release(): void {
    for (const range of this.#ranges) range.release(this);
  }
}

describe('the order of locks', () => {
  it('one other range is locked with waiting, several at once without, and in order after a conflict', () => {
    const pair = new Coordination();
    expect(pair.begin(1)).toEqual([{ kind: 'prepare', part: 0, waits: true }]);
    expect(pair.prepared()).toEqual([{ kind: 'decide' }]);
    const three = new Coordination();
    expect(three.begin(2)).toEqual([0, 1].map((part) => ({ kind: 'prepare', part, waits: false })));
    three.conflicted();
    expect(three.begin(2)).toEqual([{ kind: 'prepare', part: 0, waits: true }]);
    expect(three.prepared()).toEqual([{ kind: 'prepare', part: 1, waits: true }]);
    expect(three.prepared()).toEqual([{ kind: 'decide' }]);
  });

  it('a wide transaction twice waits for its first part, and then for all others out of order', () => {
    const wide = new Coordination();
    for (const next of [[1, 2, 3], [1, 2, 3], [1]]) {
      wide.conflicted();
      expect(wide.begin(4)).toEqual([{ kind: 'prepare', part: 0, waits: true }]);
      expect(wide.prepared()).toEqual(next.map((part) => ({ kind: 'prepare', part, waits: true })));
      expect(wide.waitsOutOfOrder).toBe(next.length > 1);
    }
  });

  it('ends every transaction, in whatever order messages arrive', () => {
    for (let seed = 1; seed <= 300; seed++) {
      const random = new Prng(seed);
      const ranges = Array.from({ length: RANGES }, () => new Range());
      const events: (() => void)[] = [];
      const clients = Array.from({ length: randomInteger(random, 2, 12) }, () => {
        const own = new Set(
          Array.from({ length: randomInteger(random, 1, RANGES) }, () => randomPick(random, ranges)),
        );
        return new Client(
          ranges.filter((range) => own.has(range)),
          (event) => events.push(event),
        );
      });
      for (const client of clients) client.begin();
      for (let left = 10_000; events.length > 0 && left > 0; left--) {
        const [event] = events.splice(randomInteger(random, 0, events.length - 1), 1);
        event();
        if (events.length === 0) for (const client of clients) client.timeOut();
      }
      expect([seed, clients.filter(({ isDone }) => !isDone).length]).toEqual([seed, 0]);
    }
  });
});
