import { type Clock, compareBytes, Prng, type Random, randomChance, randomInteger, utf8 } from '@holdfast/io';
import { SimDisk } from '@holdfast/sim';
import { type ModelEntry, keyName, TreeModel } from './tree-model.ts';
import { WriteBatch } from '../src/memtable/write-batch.ts';
import { Tree } from '../src/tree/tree.ts';
import { type CursorOptions, READS_MIN } from '../src/read/cursor.ts';

const KEYS = 60;
const keyAt = (number: number): Uint8Array => utf8(`k${String(number).padStart(3, '0')}`);

/**
 * Writes and deletes keys in runs, so that most have no value, while cursors of all kinds iterate over them. Whenever a
 * cursor yields, more is written. Each cursor must return the state at its creation.
 */
export class CursorWalks {
  readonly #random: Random;
  readonly #model = new TreeModel();
  readonly #batch = new WriteBatch();
  #tree!: Tree;
  #revision = 1;
  shown = 0;
  stops = 0;

  constructor(seed: number) {
    this.#random = new Prng(seed);
  }

  async run(steps: number): Promise<void> {
    const random = this.#random;
    const disk = new SimDisk({ seed: 1, map: randomChance(random, 0.5) ? 'copy' : 'none' });
    const clock: Clock = {
      wallMs: () => 0,
      monotonicMs: () => 0,
      schedule: () => () => undefined,
      defer: (task) => {
        if (randomChance(random, 0.5)) this.#write();
        queueMicrotask(task);
      },
    };
    const options = {
      memtableBytes: 16_384,
      blockBytes: 256,
      tableBytes: 2_048,
      levelBaseBytes: 8_192,
      level0StallTables: 1_000,
      emptyKeysMin: randomInteger(random, 1, 4),
      readsPerTurn: randomInteger(random, 1, 40),
    };
    this.#tree = await Tree.open({ disk, directory: '/t', options, clock });
    for (let step = 0; step < steps; step++) {
      if (randomChance(random, 0.5)) this.#write();
      else await this.#walk();
      if (randomChance(random, 0.01)) await this.#tree.flush();
      if (randomChance(random, 0.01)) await this.#tree.compactRange();
    }
    await this.#tree.close();
  }

  /** A run of keys: mostly deletions, sometimes with a single put in the middle. */
  #write(): void {
    const random = this.#random;
    const batch = this.#batch;
    const isPut = randomChance(random, 0.4);
    const first = randomInteger(random, 0, KEYS - 1);
    const count = isPut ? randomInteger(random, 1, 3) : randomInteger(random, 1, 20);
    batch.clear();
    this.#revision++;
    for (let i = first; i < Math.min(KEYS, first + count); i++) {
      const key = keyAt(i);
      this.#revision += randomInteger(random, 0, 1);
      const value = Uint8Array.of(randomChance(random, 0.5) ? 0 : randomInteger(random, 1, 9), i);
      if (isPut) batch.put(key, this.#revision, value);
      else batch.delete(key, this.#revision);
      this.#model.put(key, this.#revision, isPut ? value : undefined);
    }
    if (randomChance(random, 0.02)) {
      this.#revision++;
      batch.deleteRange(keyAt(first), keyAt(first + count), this.#revision);
      this.#model.deleteRange(keyAt(first), keyAt(first + count), this.#revision);
    }
    this.#tree.apply(batch);
  }

  async #walk(isOuter = true): Promise<void> {
    const random = this.#random;
    const reverse = randomChance(random, 0.5);
    const revision = randomChance(random, 0.3)
      ? Math.max(0, this.#revision - randomInteger(random, 0, 60))
      : this.#revision;
    const now = randomInteger(random, 0, 9);
    const isWhole = randomChance(random, 0.3);
    let start = isWhole ? undefined : keyAt(randomInteger(random, 0, KEYS));
    let end = randomChance(random, 0.3) ? undefined : keyAt(randomInteger(random, 0, KEYS));
    const readsMax = randomChance(random, 0.5) ? READS_MIN : undefined;
    const limit = randomChance(random, 0.5) ? 1 : KEYS;
    const expected = this.#expected(start, end, revision, reverse, now);
    let seen = 0;
    for (let isOver = false; !isOver && seen < limit;) {
      const options: CursorOptions = {
        ...(start === undefined ? {} : { start }),
        ...(end === undefined ? {} : { end }),
        // The newest state, or a given revision: several pages have the same state only with a revision.
        ...(revision === this.#revision && readsMax === undefined ? {} : { revision }),
        ...(now === 0 ? {} : { expiry: { now, findEnd: (value, valueStart) => value[valueStart]! } }),
        ...(readsMax === undefined ? {} : { readsMax }),
        reverse,
      };
      const cursor = this.#tree.iterator(options);
      while (seen < limit && (cursor.next() || (await cursor.load()))) {
        const entry = expected[seen++];
        if (
          entry === undefined ||
          compareBytes(entry.key, cursor.key) !== 0 ||
          entry.revision !== cursor.revision
        )
          throw new Error(`${keyName(cursor.key)}@${cursor.revision} for ${describeEntry(entry)}`);
        this.shown++;
        if (randomChance(random, 0.1)) this.#write();
        // Another cursor can learn spans that this one must not use.
        if (isOuter && randomChance(random, 0.1)) await this.#walk(false);
      }
      const { stoppedAt } = cursor;
      cursor.close();
      isOver = stoppedAt === undefined;
      if (stoppedAt === undefined) continue;
      this.stops++;
      if (reverse) end = utf8(`${keyName(stoppedAt)}\0`);
      else start = stoppedAt;
    }
    if (seen < Math.min(limit, expected.length))
      throw new Error(`${describeEntry(expected[seen])} is not shown`);
  }

  #expected(
    start: Uint8Array | undefined,
    end: Uint8Array | undefined,
    revision: number,
    reverse: boolean,
    now: number,
  ): readonly ModelEntry[] {
    const all = this.#model.scan(start, end, revision, reverse);
    return all.filter(({ value }) => now === 0 || value![0] === 0 || value![0]! > now);
  }
}

function describeEntry(entry: ModelEntry | undefined): string {
  return entry === undefined ? 'nothing' : `${keyName(entry.key)}@${entry.revision}`;
}
