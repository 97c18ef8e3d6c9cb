import { type BackupWorld, MissingObjectError, type ObjectStore } from '@holdfast/backup';
import { type Clock, concatBytes, Prng, randomChance, randomInteger, sleep } from '@holdfast/io';

/** The objects of a bucket, by name. */
export type Bucket = Map<string, Uint8Array>;

const DAY_MS = 24 * 60 * 60 * 1000;

/**
 * A process that works on a shared bucket. Its wall clock is wrong by up to ten days, its requests take random times,
 * and its listings come in any order. It can be killed or paused between any two requests.
 */
export class BackupProcess {
  readonly world: BackupWorld;
  /** Called before each request takes effect. The request waits for a returned promise, and fails with a thrown error. */
  onRequest: ((kind: 'put' | 'get' | 'list' | 'delete', name: string) => Promise<void> | void) | undefined;
  /** Called after each change of the bucket. */
  onChange: (() => void) | undefined;
  readonly #clock: Clock;
  readonly #random: Prng;
  #isKilled = false;
  #pausedUntilMs = 0;

  constructor(shared: Omit<BackupWorld, 'objects' | 'random'>, bucket: Bucket, seed: number) {
    const { clock } = shared;
    const random = new Prng(seed);
    this.#clock = clock;
    this.#random = random;
    const skewMs = randomInteger(random, -10, 10) * DAY_MS;
    const own: Clock = {
      wallMs: () => clock.wallMs() + skewMs,
      monotonicMs: () => clock.monotonicMs(),
      defer: (task) => clock.defer(task),
      schedule: (delayMs, task) => {
        let isCancelled = false;
        const cancel = clock.schedule(delayMs, () => void this.#running().then(() => isCancelled || task()));
        return () => {
          isCancelled = true;
          cancel();
        };
      },
    };
    this.world = { ...shared, clock: own, random, objects: this.#store(bucket) };
  }

  /** None of its requests and timers has an effect from now on, and its tasks never settle. */
  kill(): void {
    this.#isKilled = true;
  }

  pause(ms: number): void {
    this.#pausedUntilMs = this.#clock.monotonicMs() + ms;
  }

  async #running(): Promise<void> {
    const leftMs = this.#pausedUntilMs - this.#clock.monotonicMs();
    if (leftMs > 0) await this.#sleep(leftMs);
    if (this.#isKilled) await new Promise(() => undefined);
  }

  #sleep(ms: number): Promise<void> {
    return sleep(this.#clock, ms);
  }

  async #request(kind: 'put' | 'get' | 'list' | 'delete', name: string): Promise<void> {
    await this.#sleep(randomInteger(this.#random, 1, randomChance(this.#random, 0.03) ? 300 : 4));
    await this.onRequest?.(kind, name);
    await this.#running();
  }

  #store(bucket: Bucket): ObjectStore {
    const request = this.#request.bind(this);
    const random = this.#random;
    return {
      put: async (name, content) => {
        const chunks = [];
        for await (const chunk of content) chunks.push(chunk);
        await request('put', name);
        bucket.set(name, concatBytes(chunks));
        this.onChange?.();
      },
      async *get(name) {
        await request('get', name);
        const bytes = bucket.get(name);
        if (bytes === undefined) throw new MissingObjectError(name);
        yield bytes;
      },
      async *list(prefix) {
        await request('list', prefix);
        yield* [...bucket]
          .filter(([name]) => name.startsWith(prefix))
          .map(([name, { length: bytes }]) => ({ name, bytes, rank: random.nextU32() }))
          .sort((a, b) => a.rank - b.rank);
      },
      delete: async (name) => {
        await request('delete', name);
        bucket.delete(name);
        this.onChange?.();
      },
    };
  }
}
