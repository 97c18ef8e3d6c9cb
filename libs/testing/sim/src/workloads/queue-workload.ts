import { type Client, text } from '@holdfast/client';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import type { History } from '../checkers/history.ts';
import { type QueueCall, queueProblems, type QueueResult } from '../checkers/queue.ts';
import { Violation } from '../checkers/violation.ts';
import type { TestClock } from '../rig/cluster.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { maybeOnce } from './transaction.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';

type QueueHistory = History<QueueCall, QueueResult>;

/** Prefixes of queues, each in one range of the default keyspace. */
const PREFIXES = ['batch-', 'duty-', 'mail-', 'task-'];
const JOBS_MAX = 12;
const CONTENT_BYTES = 300;

/**
 * Adds jobs, looks for the first or the last one, and takes it, so that most keys have no value any more. A look never
 * misses an existing job, and never finds a removed one.
 */
export class QueueWorkload extends RecordedWorkload<QueueCall, QueueResult> {
  readonly name = 'queue';
  readonly #prefixes: readonly string[];

  constructor(clock: TestClock, random: Random) {
    super(clock);
    this.#prefixes = PREFIXES.slice(0, randomInteger(random, 1, PREFIXES.length));
  }

  protected createWorker(world: WorkerWorld): Worker {
    return new QueueWorker(world, this.history, this.#prefixes);
  }

  async judge(client: Client): Promise<void> {
    const jobs = client.keyspace('default', text);
    for (const prefix of this.#prefixes) {
      const left: string[] = [];
      for await (const { key = '' } of jobs.scan({
        prefix,
        keysOnly: true,
        snapshot: false,
        deadlineMs: FINAL_READ_MS,
      }))
        left.push(key);
      const own = this.history.operations.filter(({ key }) => key === prefix);
      const [problem] = queueProblems(own, left);
      if (problem !== undefined) throw new Violation('queue', problem);
    }
  }
}

class QueueWorker extends Worker<QueueHistory> {
  readonly #prefixes: readonly string[];
  readonly #jobs = this.client.keyspace('default', text);

  constructor(world: WorkerWorld, history: QueueHistory, prefixes: readonly string[]) {
    super(world, history);
    this.#prefixes = prefixes;
  }

  protected async step(random: Random): Promise<void> {
    const prefix = randomPick(random, this.#prefixes);
    const dice = randomInteger(random, 0, 99);
    if (dice < 25) await this.#add(random, prefix);
    else if (dice < 97) await this.#work(random, prefix);
    else await this.#clear(random, prefix);
  }

  #perform(
    prefix: string,
    call: QueueCall,
    perform: () => Promise<QueueResult | undefined>,
  ): Promise<unknown> {
    const isRead = call.kind === 'look';
    return this.record(this.history.invoke(this.process, prefix, call), isRead, perform);
  }

  /** Most jobs are added at the end. An urgent one can be added among removed ones. */
  async #add(random: Random, prefix: string): Promise<void> {
    const place = randomChance(random, 0.2) ? randomInteger(random, 0, this.steps) : this.steps;
    const name = `${prefix}${String(place).padStart(6, '0')}-${this.process}-${this.steps}`;
    const jobs = Array.from({ length: randomInteger(random, 1, JOBS_MAX) }, (_, i) => `${name}-${i + 10}`);
    await this.#perform(prefix, { kind: 'add', jobs }, async () => {
      const transaction = this.#jobs.atomic();
      for (const job of jobs) transaction.set(job, job.padEnd(CONTENT_BYTES, '.'));
      await transaction.commit({ deadlineMs: this.pace.deadlineMs, ...maybeOnce(random, name) });
      this.writes++;
      return { kind: 'done' };
    });
  }

  /** Looks for a job, and takes it. */
  async #work(random: Random, prefix: string): Promise<void> {
    const { deadlineMs } = this.pace;
    const last = randomChance(random, 0.3);
    let found: { readonly job: string; readonly revision: number } | undefined;
    await this.#perform(prefix, { kind: 'look', last }, async () => {
      for await (const { key = '', revision } of this.#jobs.scan({
        prefix,
        reverse: last,
        snapshot: false,
        limit: 1,
        deadlineMs,
      }))
        found = { job: key, revision };
      return { kind: 'seen', job: found?.job };
    });
    if (found === undefined) return;
    const { job, revision } = found;
    await this.#perform(prefix, { kind: 'take', job }, async () => {
      const taking = this.#jobs.atomic().check(job, { revision }).delete(job).get(job);
      const once = maybeOnce(random, `${this.process}-take-${this.steps}`);
      const { committed, results } = await taking.commit({ deadlineMs, ...once });
      this.writes++;
      if (!committed) return undefined;
      if (results[1] !== undefined)
        throw new Violation('queue', `a transaction sees ${job}, which it has deleted`);
      return { kind: 'done' };
    });
  }

  async #clear(random: Random, prefix: string): Promise<void> {
    const before = `${prefix}${String(randomInteger(random, 0, this.steps)).padStart(6, '0')}`;
    await this.#perform(prefix, { kind: 'clear', before }, async () => {
      await this.#jobs.deleteRange({ start: prefix, end: before, deadlineMs: this.pace.deadlineMs });
      this.writes++;
      return { kind: 'done' };
    });
  }
}
