import { json, type Keyspace } from '@holdfast/client';
import { type Random, randomInteger, randomPick } from '@holdfast/io';
import type { History } from '../checkers/history.ts';
import type { CalledLevel, LeaderlessCall, LeaderlessResult } from '../checkers/leaderless.ts';
import type { TestClock } from '../rig/cluster.ts';
import { RecordedWorkload } from '../workloads/recorded-workload.ts';
import { Worker, type WorkerWorld } from '../workloads/worker.ts';

export const KEYS: readonly string[] = ['pen', 'ink', 'mat', 'map', 'cup', 'bag'];
const LEVELS: readonly CalledLevel[] = ['one', 'quorum', 'all', 'quorum'];

/** The operations of one kind of worker on a leaderless keyspace. */
export class LeaderlessWorkload<Call, Result> extends RecordedWorkload<Call, Result> {
  readonly name: string;
  protected readonly createWorker: (world: WorkerWorld) => Worker;

  constructor(name: string, clock: TestClock, Kind: WorkerKind<Call, Result>, target: WorkerTarget) {
    super(clock);
    this.name = name;
    this.createWorker = (world) => new Kind(world, this.history, target);
  }

  /** The run compares the replicas, and checks the history with what they have. */
  judge(): Promise<void> {
    return Promise.resolve();
  }
}

interface WorkerTarget {
  readonly keyspace: string;
  /** How often the client of a worker has sent an operation again. */
  readonly countRepeats: (process: number) => number;
  /** The levels from which the workers draw. Default: all of them. */
  readonly levels?: readonly CalledLevel[];
}

type WorkerKind<Call, Result> = new (
  world: WorkerWorld,
  history: History<Call, Result>,
  target: WorkerTarget,
) => Worker;

export abstract class LeaderlessWorker<Call, Result, Value> extends Worker<History<Call, Result>> {
  protected readonly keyspace: Keyspace<Value>;
  protected readonly repeats: () => number;
  protected readonly levels: readonly CalledLevel[];

  constructor(
    world: WorkerWorld,
    history: History<Call, Result>,
    { keyspace, countRepeats, levels = LEVELS }: WorkerTarget,
  ) {
    super(world, history);
    this.keyspace = this.client.keyspace(keyspace, json<Value>());
    this.levels = levels;
    this.repeats = () => countRepeats(world.process);
  }
}

/** Puts, deletions and reads of a few keys, with all levels. */
export class LatestWorker extends LeaderlessWorker<LeaderlessCall, LeaderlessResult, string> {
  #number = 0;

  protected async step(random: Random): Promise<void> {
    const { deadlineMs } = this.pace;
    const key = randomPick(random, KEYS);
    const level = randomPick(random, this.levels);
    const options = { deadlineMs, consistency: level };
    const choice = randomInteger(random, 0, 9);
    if (choice < 4) {
      const value = `${this.process}-${++this.#number}`;
      const call = this.history.invoke(this.process, key, { kind: 'put', value, level });
      await this.record(call, false, async () => {
        const { revision } = await this.keyspace.set(key, value, options);
        this.writes++;
        return { revision, value };
      });
    } else if (choice < 6) {
      const call = this.history.invoke(this.process, key, { kind: 'delete', level });
      await this.record(call, false, async () => {
        const { revision } = await this.keyspace.delete(key, options);
        this.writes++;
        return { revision, value: undefined };
      });
    } else {
      const call = this.history.invoke(this.process, key, { kind: 'get', level });
      await this.record(call, true, async () => {
        const item = await this.keyspace.get(key, options);
        return { revision: item?.revision ?? 0, value: item?.value };
      });
    }
  }
}
