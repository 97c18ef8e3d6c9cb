import { type Change, ChangeKind, type Client, text, type WatchSink } from '@holdfast/client';
import { EMPTY_BYTES, type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { type ExpiryCall, expiring, expiryProblems, type ExpiryResult } from '../checkers/expiry.ts';
import type { History } from '../checkers/history.ts';
import { Violation } from '../checkers/violation.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';

type ExpiryHistory = History<ExpiryCall, ExpiryResult>;

/** Key prefixes, one in each range. */
const PREFIXES = ['bloom-', 'frost-', 'petal-', 'thaw-'];
/** Number of newest keys that are read. */
const KEYS_READ = 12;
const TTL_MS: readonly [number, number] = [50, 4_000];
/** Time for the removal of expired values and the notification of watches, in milliseconds. */
const SWEPT_MS = 12_000;

/** Keys with a time to live that are overwritten, incremented, deleted, read and watched. */
export class ExpiryWorkload extends RecordedWorkload<ExpiryCall, ExpiryResult> {
  readonly name = 'expiry';
  /** The newest keys of all workers. */
  readonly #keys: string[] = [];
  #watcher: Watcher | undefined;

  protected createWorker(world: WorkerWorld): Worker {
    this.#watcher ??= new Watcher(world.client);
    return new ExpiryWorker(world, this.history, this.#keys);
  }

  async judge(client: Client): Promise<void> {
    const [problem] = expiryProblems(this.history.operations);
    if (problem !== undefined) throw new Violation('expiry', problem);
    const keys = expiring(this.history.operations);
    const lastExpiryMs = Math.max(0, ...keys.values()) / 1000;
    await this.clock.sleep(Math.max(0, lastExpiryMs + SWEPT_MS - this.clock.nowMs()));
    const keyspace = client.keyspace('default', text);
    for (const key of keys.keys()) {
      const item = await keyspace.get(key, { deadlineMs: FINAL_READ_MS });
      if (item !== undefined) throw new Violation('expiry', `${key} is there for ever`);
      if (this.#watcher?.holds(key) === true)
        throw new Violation('expiry-watched', `no watch has reported that ${key} has expired`);
    }
    this.#watcher?.stop();
  }
}

/** Follows all keys, and records which of them have a value. */
class Watcher implements WatchSink {
  readonly #handle;
  readonly #held = new Set<string>();
  /** It has missed changes that are not kept any more. */
  #isBlind = false;

  constructor(client: Client) {
    this.#handle = client.watch(
      { keyspace: 'default', start: EMPTY_BYTES, end: EMPTY_BYTES, after: 0 },
      this,
    );
  }

  holds(key: string): boolean {
    return !this.#isBlind && this.#held.has(key);
  }

  stop(): void {
    this.#handle.cancel();
  }

  change(change: Change): void {
    const key = new TextDecoder().decode(change.record.key);
    if (change.record.kind === ChangeKind.put) this.#held.add(key);
    else this.#held.delete(key);
    this.#handle.taken(change);
  }

  progress(): void {}

  ended(): void {
    this.#isBlind = true;
  }
}

/** A key that only this worker writes. */
interface Own {
  readonly key: string;
  readonly counts: boolean;
}

class ExpiryWorker extends Worker<ExpiryHistory> {
  readonly #keys: string[];
  readonly #keyspace = this.client.keyspace('default', text);
  #own: Own | undefined;
  #serial = 0;

  constructor(world: WorkerWorld, history: ExpiryHistory, keys: string[]) {
    super(world, history);
    this.#keys = keys;
  }

  protected async step(random: Random): Promise<void> {
    if (this.#keys.length === 0 || randomChance(random, 0.3)) await this.#write(random);
    else await this.#read(randomPick(random, this.#keys));
  }

  async #write(random: Random): Promise<void> {
    if (this.#own === undefined || randomChance(random, 0.3)) this.#own = this.#newKey(random);
    const { key, counts } = this.#own;
    const { deadlineMs } = this.pace;
    const ttlMs = randomChance(random, 0.9) ? randomInteger(random, ...TTL_MS) : 0;
    const value = `${this.process}-${++this.#serial}`;
    const kind = randomChance(random, 0.1) ? 'delete' : counts ? 'count' : 'write';
    const call = this.history.invoke(
      this.process,
      key,
      kind === 'delete' ? { kind } : kind === 'count' ? { kind, ttlMs } : { kind, value, ttlMs },
    );
    const written = await this.record<ExpiryCall, ExpiryResult>(call, false, async () => {
      let made: string | undefined;
      if (kind === 'delete') await this.#keyspace.delete(key, { deadlineMs });
      else if (kind === 'write') await this.#keyspace.set(key, (made = value), { ttlMs, deadlineMs });
      else made = String((await this.#keyspace.increment(key, 1, { ttlMs, deadlineMs })).value);
      this.writes++;
      return { value: made };
    });
    // The outcome is unknown, so this key is not written any more.
    if (written === undefined) this.#own = undefined;
  }

  #newKey(random: Random): Own {
    const key = `${randomPick(random, PREFIXES)}${this.process}-${++this.#serial}`;
    this.#keys.push(key);
    if (this.#keys.length > KEYS_READ) this.#keys.shift();
    return { key, counts: randomChance(random, 0.3) };
  }

  async #read(key: string): Promise<void> {
    const call = this.history.invoke(this.process, key, { kind: 'read' });
    await this.record(call, true, async () => ({
      value: (await this.#keyspace.get(key, { deadlineMs: this.pace.deadlineMs }))?.value,
    }));
  }
}
