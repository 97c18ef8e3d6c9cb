import { Prng, randomInteger, randomPick } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { type Age, mustYield, type Priority, Waiting } from '../../range/state/transactions/priority.ts';
import { Coordination, type Errand } from './coordination.ts';

const RANGES = 9;

/** A range with one lock. Requests wait in their order. */
class Range {
  holder: { readonly client: Client; readonly priority: Priority } | undefined;
  readonly queue: (() => void)[] = [];

  release(client: Client): void {
    if (this.holder?.client !== client) return;
    this.holder = undefined;
    for (const resume of this.queue.splice(0)) resume();
  }
}

/** A transaction that locks its ranges as its coordination says. The last one decides and is not locked. */
class Client {
  attempt = 0;
  isDone = false;
  readonly #coordination = new Coordination();
  readonly #age: Age;
  readonly #ranges: readonly Range[];
  readonly #later: (event: () => void) => void;

  /** @param ranges in the order of their keys */
  constructor(age: Age, ranges: readonly Range[], later: (event: () => void) => void) {
    this.#age = age;
    this.#ranges = ranges;
    this.#later = later;
  }

  begin(): void {
    this.#perform(this.#coordination.begin(this.#ranges.length - 1));
  }

  /** Nothing has happened for a while. */
  timeOut(): void {
    if (!this.isDone && this.#ranges.some(({ holder }) => holder?.client === this)) this.#restart();
  }

  /** Runs a step unless the attempt has ended by then. */
  #within(step: () => void): () => void {
    const { attempt } = this;
    return () => this.attempt === attempt && step();
  }

  #perform(errands: readonly Errand[]): void {
    for (const errand of errands)
      this.#later(this.#within(() => (errand.kind === 'decide' ? this.#decide() : this.#lock(errand))));
  }

  #lock(errand: Errand & { readonly kind: 'prepare' }): void {
    const { part, waiting } = errand;
    const range = this.#ranges[part];
    if (range.holder === undefined) {
      range.holder = {
        client: this,
        priority: { ...this.#age, waiting: waiting ?? Waiting.inOrder },
      };
      this.#later(this.#within(() => this.#perform(this.#coordination.prepared())));
    } else if (waiting === undefined || mustYield(this.#age, waiting, range.holder.priority)) {
      this.#coordination.conflicted(part);
      this.#restart();
    } else {
      range.queue.push(this.#within(() => this.#lock(errand)));
    }
  }

  #decide(): void {
    const { holder, queue } = this.#ranges.at(-1)!;
    if (holder === undefined) {
      expect(this.#ranges.slice(0, -1).every((range) => range.holder?.client === this)).toBe(true);
      this.isDone = true;
      this.#release();
    } else if (this.#ranges.length > 1 && mustYield(this.#age, 'deciding', holder.priority)) {
      this.#release();
      queue.push(this.#within(() => this.begin()));
    } else {
      queue.push(this.#within(() => this.#decide()));
    }
  }

  #restart(): void {
    this.#release();
    this.#later(this.#within(() => this.begin()));
  }

  #release(): void {
    this.attempt++;
    for (const range of this.#ranges) range.release(this);
  }
}

describe('the order of locks', () => {
  it('one other range is locked with waiting, and several at once without', () => {
    const pair = new Coordination();
    expect(pair.begin(1)).toEqual([{ kind: 'prepare', part: 0, waiting: Waiting.inOrder }]);
    expect(pair.prepared()).toEqual([{ kind: 'decide' }]);
    expect(new Coordination().begin(2)).toEqual(
      [0, 1].map((part) => ({ kind: 'prepare', part, waiting: undefined })),
    );
  });

  it('after a conflict, a transaction waits for that part, and then for younger ones in all others', () => {
    const wide = new Coordination();
    wide.conflicted(2);
    expect(wide.begin(4)).toEqual([{ kind: 'prepare', part: 2, waiting: Waiting.first }]);
    expect(wide.prepared()).toEqual(
      [0, 1, 3].map((part) => ({ kind: 'prepare', part, waiting: Waiting.forYounger })),
    );
    expect([wide.prepared(), wide.prepared(), wide.prepared()]).toEqual([[], [], [{ kind: 'decide' }]]);
  });

  it('ends every transaction, in whatever order messages arrive, and hardly ever by a timeout', () => {
    let timeouts = 0;
    for (let seed = 1; seed <= 300; seed++) {
      const random = new Prng(seed);
      const ranges = Array.from({ length: RANGES }, () => new Range());
      const events: (() => void)[] = [];
      const clients = Array.from({ length: randomInteger(random, 2, 12) }, (_, i) => {
        const own = new Set(
          Array.from({ length: randomInteger(random, 1, RANGES) }, () => randomPick(random, ranges)),
        );
        return new Client(
          // Some begin at the same revision.
          { beganAt: i % 3, id: Uint8Array.of(i) },
          ranges.filter((range) => own.has(range)),
          (event) => events.push(event),
        );
      });
      for (const client of clients) client.begin();
      for (let left = 10_000; events.length > 0 && left > 0; left--) {
        const [event] = events.splice(randomInteger(random, 0, events.length - 1), 1);
        event();
        if (events.length > 0 || clients.every(({ isDone }) => isDone)) continue;
        timeouts++;
        for (const client of clients) client.timeOut();
      }
      expect([seed, clients.filter(({ isDone }) => !isDone).length]).toEqual([seed, 0]);
    }
    expect(timeouts).toBeLessThan(3);
  });
});
