import { type Client, HoldfastError } from '@holdfast/client';

const WRITERS = 8;

/** Writes every key once, remembers what was acknowledged, and reads some of it again. */
export class AcknowledgedWrites {
  readonly acknowledged: string[] = [];
  /** Requests that have failed, by the code of the error, and reads that have found something else. */
  readonly failures: string[] = [];
  readonly #failed = new Set<string>();
  readonly #db: Client;
  readonly #ended: Promise<unknown>;
  #stopped = false;

  constructor(db: Client) {
    this.#db = db;
    this.#ended = Promise.all(Array.from({ length: WRITERS }, (_, i) => this.#write(i)));
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#ended;
  }

  /** The acknowledged keys that are not there. */
  async lost(): Promise<readonly string[]> {
    const values = await this.#db.keyspace<number>('default').getMany(this.acknowledged);
    return this.acknowledged.filter((_, i) => values[i] === undefined);
  }

  async #write(writer: number): Promise<void> {
    const keys = this.#db.keyspace<number>('default');
    for (let i = 0; !this.#stopped; i++) {
      const key = writerKey(writer, i);
      try {
        await keys.set(key, i);
        this.acknowledged.push(key);
        const earlier = writerKey(writer, i >> 1);
        const read = await keys.get(earlier);
        if (read?.value !== i >> 1 && !this.#failed.has(earlier))
          this.failures.push(`${earlier}: ${read?.value}`);
      } catch (error) {
        // A leader that leaves may take a write with it, which was then not acknowledged.
        if (!(error instanceof HoldfastError)) throw error;
        this.#failed.add(key);
        this.failures.push(`${key}: ${error.message}`);
      }
    }
  }
}

/** Keys of several ranges in turns. */
function writerKey(writer: number, i: number): string {
  return `${'adnt'.charAt(i % 4)}/${writer}/${i}`;
}
