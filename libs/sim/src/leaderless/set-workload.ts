import { type Client, json, type Keyspace } from '@holdfast/client';
import { type Random, randomInteger, randomPick } from '@holdfast/io';
import type { History } from '../checkers/history.ts';
import type { SetCall, SetResult } from '../checkers/merging-sets.ts';
import { RecordedWorkload } from '../workloads/recorded-workload.ts';
import { Worker, type WorkerWorld } from '../workloads/worker.ts';
import { LEVELS } from './leaderless-workload.ts';

/** Few, so that clients add and remove the same element at the same time. */
export const SET_KEYS: readonly string[] = ['pen', 'ink'];
const ELEMENTS: readonly string[] = ['red', 'green', 'blue'];

/** Changes and reads of a few sets, with all levels. */
export class SetWorkload extends RecordedWorkload<SetCall, SetResult> {
  readonly name = 'sets';
  readonly #keyspace: string;
  readonly #countRepeats: (process: number) => number;

  /** @param repeatsOf how often the client of a worker has sent an operation again */
  constructor(nowUs: () => number, keyspace: string, countRepeats: (process: number) => number) {
    super(nowUs);
    this.#keyspace = keyspace;
    this.#countRepeats = countRepeats;
  }

  get operations(): History<SetCall, SetResult>['operations'] {
    return this.history.operations;
  }

  worker(world: WorkerWorld): Worker {
    return new SetWorker(world, this.history, this.#keyspace, () => this.#countRepeats(world.process));
  }

  /** The run compares the replicas, and checks the history with what they have. */
  judge(_client: Client): Promise<void> {
    return Promise.resolve();
  }
}

class SetWorker extends Worker {
  readonly #history: History<SetCall, SetResult>;
  readonly #keyspace: Keyspace<readonly string[]>;
  readonly #repeats: () => number;

  constructor(
    world: WorkerWorld,
    history: History<SetCall, SetResult>,
    keyspace: string,
    repeats: () => number,
  ) {
    super(world);
    this.#history = history;
    this.#keyspace = this.client.keyspace(keyspace, json<readonly string[]>());
    this.#repeats = repeats;
  }

  protected async step(random: Random): Promise<void> {
    const key = randomPick(random, SET_KEYS);
    const level = randomPick(random, LEVELS);
    const options = { deadlineMs: this.pace.deadlineMs, consistency: level };
    const element = randomPick(random, ELEMENTS);
    const kind = randomPick(random, ['add', 'add', 'remove', 'get'] as const);
    if (kind === 'get') {
      const call = this.#history.invoke(this.process, key, { kind, level });
      await this.record(this.#history, call, true, async () => {
        const item = await this.#keyspace.get(key, options);
        return { elements: item?.value ?? [] };
      });
      return;
    }
    // Some changes do both. An element that comes back with the same change is there afterwards.
    const both = kind === 'add' && randomInteger(random, 0, 3) === 0;
    const change = { [kind]: [element], ...(both && { remove: [element] }) };
    const call = this.#history.invoke(this.process, key, { kind, element, level });
    const before = this.#repeats();
    await this.record(this.#history, call, false, async () => {
      await this.#keyspace.change(key, change, options);
      this.writes++;
      return { isRepeated: this.#repeats() > before };
    });
  }
}
