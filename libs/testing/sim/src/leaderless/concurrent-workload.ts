import type { SetOptions, Written } from '@holdfast/client';
import { type Random, randomInteger, randomPick } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { ConcurrentCall, ConcurrentResult } from '../checkers/concurrent-values.ts';
import { KEYS, LeaderlessWorker } from './leaderless-workload.ts';

/** What a client has seen of a key. */
interface Seen {
  readonly context: Uint8Array | undefined;
  readonly values: readonly string[];
}

const NOTHING: Seen = { context: undefined, values: [] };

/** Reads of a few keys that keep concurrent values, and writes that replace what was read, or nothing. */
export class ConcurrentWorker extends LeaderlessWorker<ConcurrentCall, ConcurrentResult, string> {
  readonly #seen = new Map<string, Seen>();
  #number = 0;

  protected async step(random: Random): Promise<void> {
    const key = randomPick(random, KEYS);
    const level = randomPick(random, this.levels);
    const choice = randomInteger(random, 0, 9);
    // Without a context, a value stands beside all others.
    const seen = choice === 0 ? NOTHING : (this.#seen.get(key) ?? NOTHING);
    const options = { deadlineMs: this.pace.deadlineMs, consistency: level, context: seen.context };
    if (choice < 5) {
      const value = `${this.process}-${++this.#number}`;
      const call = this.history.invoke(this.process, key, {
        kind: 'put',
        value,
        replaces: seen.values,
        level,
      });
      const before = this.repeats();
      await this.record(call, false, async () => {
        const { context, isFull = false } = await this.#put(key, value, options);
        if (isFull) return undefined;
        this.writes++;
        if (context !== undefined) this.#seen.set(key, { context, values: [value] });
        return { isRepeated: this.repeats() > before };
      });
    } else if (choice < 6 && seen.context !== undefined) {
      const call = this.history.invoke(this.process, key, { kind: 'delete', replaces: seen.values, level });
      await this.record(call, false, async () => {
        await this.keyspace.delete(key, options);
        this.writes++;
        return {};
      });
    } else {
      const call = this.history.invoke(this.process, key, { kind: 'get', level });
      await this.record(call, true, async () => {
        const { values, context } = await this.keyspace.getConcurrent(key, {
          consistency: options.consistency,
          deadlineMs: options.deadlineMs,
        });
        const found = values.map(({ value }) => value);
        this.#seen.set(key, { context, values: found });
        return { values: found };
      });
    }
  }

  async #put(
    key: string,
    value: string,
    options: SetOptions,
  ): Promise<Partial<Written> & { isFull?: boolean }> {
    try {
      return await this.keyspace.set(key, value, options);
    } catch (error) {
      if (error instanceof HoldfastError && error.code === 'HF_CONCURRENT_VALUES') return { isFull: true };
      throw error;
    }
  }
}
