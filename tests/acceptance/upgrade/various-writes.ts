import { type Client, HoldfastError } from '@holdfast/client';

/** Keys with these first letters are in different ranges. */
const RANGES = 'adnt';
const TTL_MS = 300;
const ROWS = 40;

/**
 * Writes of many kinds through the client library, which nodes of different builds must carry out alike. Each writer has
 * keys of its own, so it knows every result.
 */
export class VariousWrites {
  readonly failures: string[] = [];
  done = 0;
  readonly #db: Client;
  readonly #ended: Promise<unknown>;
  #stopped = false;

  constructor(db: Client) {
    this.#db = db;
    this.#ended = Promise.all(Array.from(RANGES, (letter) => this.#write(`${letter}/various/`)));
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#ended;
  }

  async #write(prefix: string): Promise<void> {
    const numbers = this.#db.keyspace<number>('default');
    const [count, sum, copy] = ['count', 'sum', 'copy'].map((name) => prefix + name);
    for (let i = 1; !this.#stopped; i++) {
      const row = `${prefix}row/${i % ROWS}`;
      await this.#expect(`count ${prefix}`, i, async () => (await numbers.increment(count)).value);
      await this.#expect(`row ${row}`, i, async () => {
        await numbers.set(row, i, i % 5 === 0 ? { ttlMs: TTL_MS } : {});
        return i % 5 === 0 ? i : (await numbers.get(row))?.value;
      });
      await this.#expect(`transaction ${prefix}`, true, async () => {
        const steps = numbers.atomic().check(count, { value: i }).set(copy, i).increment(sum);
        return (await steps.commit()).committed;
      });
      if (i % ROWS === 0) await this.#expect(`deletion ${prefix}`, true, () => this.#clear(`${prefix}row/`));
    }
  }

  async #clear(prefix: string): Promise<boolean> {
    return (await this.#db.keyspace<number>('default').deleteRange({ prefix })) > 0;
  }

  async #expect<T>(what: string, expected: T, call: () => Promise<T | undefined>): Promise<void> {
    this.done++;
    try {
      const result = await call();
      if (result !== expected) this.failures.push(`${what}: ${String(result)}, not ${String(expected)}`);
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      this.failures.push(`${what}: ${error.code}, ${error.outcome}: ${error.message}`);
    }
  }
}
