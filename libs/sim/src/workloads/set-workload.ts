import { type Client, type Keyspace, text } from '@holdfast/client';
import { type Random, randomInteger, randomPick } from '@holdfast/io';
import type { History } from '../checkers/history.ts';
import { type SetCall, setProblems, type SetResult } from '../checkers/set.ts';
import { Violation } from '../checkers/violation.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';

type SetHistory = History<SetCall, SetResult>;

/** Prefixes of sets, each in one range of the default keyspace. */
const PREFIXES = ['box-', 'hat-', 'pot-', 'urn-'];

/** Adds keys that are never written again, and sometimes scans them. No key is lost, and every key was added. */
export class SetWorkload extends RecordedWorkload<SetCall, SetResult> {
  readonly name = 'set';
  readonly #prefixes: readonly string[];

  constructor(nowUs: () => number, random: Random) {
    super(nowUs);
    this.#prefixes = PREFIXES.slice(0, randomInteger(random, 1, PREFIXES.length));
  }

  worker(world: WorkerWorld): Worker {
    return new SetWorker(world, this.history, this.#prefixes);
  }

  async judge(client: Client): Promise<void> {
    const keyspace = client.keyspace('default', text);
    for (const prefix of this.#prefixes) {
      const final = await list(keyspace, prefix, FINAL_READ_MS);
      const own = this.history.operations.filter(({ key }) => key === prefix);
      const [problem] = setProblems(own, final);
      if (problem !== undefined) throw new Violation('set', `${prefix} ${problem}`);
    }
  }
}

class SetWorker extends Worker<SetHistory> {
  readonly #prefixes: readonly string[];
  readonly #keyspace = this.client.keyspace('default', text);

  constructor(world: WorkerWorld, history: SetHistory, prefixes: readonly string[]) {
    super(world, history);
    this.#prefixes = prefixes;
  }

  protected async step(random: Random): Promise<void> {
    const prefix = randomPick(random, this.#prefixes);
    const { deadlineMs } = this.pace;
    if (randomInteger(random, 0, 9) === 0) {
      const call = this.history.invoke(this.process, prefix, { kind: 'list' });
      await this.record<SetCall, SetResult>(call, true, async () => ({
        kind: 'keys',
        keys: await list(this.#keyspace, prefix, deadlineMs),
      }));
      return;
    }
    const key = `${prefix}${this.process}-${this.steps}`;
    const call = this.history.invoke(this.process, prefix, { kind: 'add', key });
    await this.record<SetCall, SetResult>(call, false, async () => {
      await this.#keyspace.set(key, buildContent(key), { deadlineMs });
      this.writes++;
      return { kind: 'added' };
    });
  }
}

/** The value of a key, so that readers can check it. */
function buildContent(key: string): string {
  return `${key};`.repeat(1 + (key.length % 20));
}

/** @throws HoldfastError; Violation for a wrong value. */
async function list(
  keyspace: Keyspace<string>,
  prefix: string,
  deadlineMs: number,
): Promise<readonly string[]> {
  const keys: string[] = [];
  // Small pages, so that a scan continues across changes of the leader. That can take longer than the retention.
  for await (const { key = '', value } of keyspace.scan({
    prefix,
    deadlineMs,
    pageSize: 20,
    snapshot: false,
  })) {
    if (value !== buildContent(key)) throw new Violation('set', `${key} holds ${JSON.stringify(value)}`);
    keys.push(key);
  }
  return keys;
}
