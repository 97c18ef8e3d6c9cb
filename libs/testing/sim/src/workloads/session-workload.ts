import { type Client, json } from '@holdfast/client';
import { type Random, randomChance, randomInteger } from '@holdfast/io';
import type { History } from '../checkers/history.ts';
import { type SessionCall, sessionProblems, type SessionResult } from '../checkers/session.ts';
import { Violation } from '../checkers/violation.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { Worker, type WorkerWorld } from './worker.ts';

type SessionHistory = History<SessionCall, SessionResult>;

/** Key prefixes, one in each range. Each worker writes its own key. */
const PREFIXES = ['day-', 'fog-', 'rain-', 'wind-'];

/** Each worker numbers the writes of its key, and reads all keys from any replica above its minimal revision. */
export class SessionWorkload extends RecordedWorkload<SessionCall, SessionResult> {
  readonly name = 'session';
  readonly #keys: string[] = [];

  protected createWorker(world: WorkerWorld): Worker {
    const own = `${PREFIXES[this.#keys.length % PREFIXES.length]}${world.process}`;
    this.#keys.push(own);
    return new SessionWorker(world, this.history, own, this.#keys);
  }

  judge(_client: Client): Promise<void> {
    const [problem] = sessionProblems(this.history.operations);
    if (problem !== undefined) throw new Violation('session', problem);
    return Promise.resolve();
  }
}

class SessionWorker extends Worker<SessionHistory> {
  readonly #own: string;
  /** The keys of all workers. Grows while workers are created. */
  readonly #keys: readonly string[];
  readonly #keyspace = this.client.keyspace('default', json<number>());
  #number = 0;
  /** Newest revision that this session has seen. */
  #floor = 0;

  constructor(world: WorkerWorld, history: SessionHistory, own: string, keys: readonly string[]) {
    super(world, history);
    this.#own = own;
    this.#keys = keys;
  }

  protected async step(random: Random): Promise<void> {
    const { deadlineMs } = this.pace;
    let result: SessionResult | undefined;
    if (randomInteger(random, 0, 2) === 0) {
      const number = ++this.#number;
      const call = this.history.invoke(this.process, this.#own, { kind: 'write', number });
      result = await this.record(call, false, async () => {
        // With a key of the last range, which then decides the write of the own key.
        const { revision } = randomChance(random, 0.3)
          ? await this.#keyspace
              .atomic()
              .set(this.#own, number)
              .set(`zone-${this.process}`, number)
              .commit({ deadlineMs })
          : await this.#keyspace.set(this.#own, number, { deadlineMs });
        this.writes++;
        return { number, revision };
      });
    } else {
      const key = this.#keys[randomInteger(random, 0, this.#keys.length - 1)]!;
      const call = this.history.invoke(this.process, key, { kind: 'read' });
      const minRevision = this.#floor;
      result = await this.record(call, true, async () => {
        const item = await this.#keyspace.get(key, { deadlineMs, consistency: 'eventual', minRevision });
        return { number: item?.value ?? 0, revision: item?.revision ?? 0 };
      });
    }
    this.#floor = Math.max(this.#floor, result?.revision ?? 0);
  }
}
