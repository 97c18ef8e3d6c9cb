import { type Client, text } from '@holdfast/client';
import { type Random, randomInteger, randomPick } from '@holdfast/io';
import type { History } from '../checkers/history.ts';
import { type SetCall, setProblems, type SetResult } from '../checkers/set.ts';
import { Violation } from '../checkers/violation.ts';
import type { TestClock } from '../rig/cluster.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';

type SetHistory = History<SetCall, SetResult>;

/** Sets as `KEYSPACE/PREFIX`, each in one range of the default keyspace. */
export const SETS: readonly string[] = ['default/box-', 'default/hat-', 'default/pot-', 'default/urn-'];
/** After this many operations the workers begin new sets, so that scans stay short in a long run. */
const GENERATION_OPERATIONS = 2_000;

/** Adds keys that are never written again, and sometimes scans them. No key is lost, and every key was added. */
export class SetWorkload extends RecordedWorkload<SetCall, SetResult> {
  readonly name = 'set';
  readonly #sets: readonly string[];

  /** @param sets each as `KEYSPACE/PREFIX`; the keyspaces must exist when the workers start */
  constructor(clock: TestClock, sets: readonly string[] = SETS) {
    super(clock);
    this.#sets = sets;
  }

  protected createWorker(world: WorkerWorld): Worker {
    return new SetWorker(world, this.history, this.#sets);
  }

  async judge(client: Client): Promise<void> {
    const bySet = Map.groupBy(this.history.operations, ({ key }) => key);
    const checks = Array.from(bySet, async ([set, operations]) => {
      const [problem] = setProblems(operations, await list(client, set, FINAL_READ_MS));
      if (problem !== undefined) throw new Violation('set', `${set} ${problem}`);
    });
    await Promise.all(checks);
  }
}

class SetWorker extends Worker<SetHistory> {
  readonly #sets: readonly string[];

  constructor(world: WorkerWorld, history: SetHistory, sets: readonly string[]) {
    super(world, history);
    this.#sets = sets;
  }

  protected async step(random: Random): Promise<void> {
    const generation = Math.floor(this.history.operations.length / GENERATION_OPERATIONS);
    const set = `${randomPick(random, this.#sets)}${generation}-`;
    const { deadlineMs } = this.pace;
    if (randomInteger(random, 0, 9) === 0) {
      const call = this.history.invoke(this.process, set, { kind: 'list' });
      await this.record<SetCall, SetResult>(call, true, async () => ({
        kind: 'keys',
        keys: await list(this.client, set, deadlineMs),
      }));
      return;
    }
    const [keyspace, prefix] = set.split('/');
    const key = `${prefix}${this.process}-${this.steps}`;
    const call = this.history.invoke(this.process, set, { kind: 'add', key });
    await this.record<SetCall, SetResult>(call, false, async () => {
      await this.client.keyspace(keyspace, text).set(key, buildSetValue(key), { deadlineMs });
      this.writes++;
      return { kind: 'added' };
    });
  }
}

/** The value of a key of a set, so that readers can check it. */
export function buildSetValue(key: string): string {
  return `${key};`.repeat(1 + (key.length % 20));
}

/** @throws HoldfastError; Violation for a wrong value. */
async function list(client: Client, set: string, deadlineMs: number): Promise<readonly string[]> {
  const [keyspace, prefix] = set.split('/');
  const keys: string[] = [];
  // Small pages, so that a scan continues across changes of the leader. That can take longer than the retention.
  const rows = client.keyspace(keyspace, text).scan({ prefix, deadlineMs, pageSize: 20, snapshot: false });
  for await (const { key = '', value } of rows) {
    if (value !== buildSetValue(key)) throw new Violation('set', `${key} holds ${JSON.stringify(value)}`);
    keys.push(key);
  }
  return keys;
}
