import {
  type Change,
  ChangeKind,
  type Client,
  text,
  type WatchHandle,
  type WatchSink,
} from '@holdfast/client';
import {
  EMPTY_BYTES,
  prefixEnd,
  type Random,
  randomChance,
  randomInteger,
  randomPick,
  utf8,
} from '@holdfast/io';
import type { HoldfastError } from '@holdfast/wire';
import type { History } from '../checkers/history.ts';
import { Violation } from '../checkers/violation.ts';
import {
  type Followed,
  type ToldChange,
  type WatchedCall,
  type WatchedResult,
  watchProblems,
} from '../checkers/watch.ts';
import { persistently } from './persistently.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';

type WatchHistory = History<WatchedCall, WatchedResult>;

/** A few keys in each range of the default keyspace. A follower watches one of these prefixes, or all keys. */
const PREFIXES = ['bee/', 'fly/', 'owl/', 'yak/'];
const KEYS_EACH = 3;

const decoder = new TextDecoder();

/**
 * Writes keys that followers watch. Followers lose connections and leaders like all clients, stop and resume their
 * watches, and sometimes consume changes late.
 */
export class WatchWorkload extends RecordedWorkload<WatchedCall, WatchedResult> {
  readonly name = 'watch';
  readonly #followers: Follower[] = [];

  protected createWorker(world: WorkerWorld): Worker {
    const follower = new Follower(`follower ${world.process}`, world.client, world.random.fork());
    this.#followers.push(follower);
    return new WatchWorker(world, this.history, follower);
  }

  /** After a last write in every range has reached all followers, their changes are compared with the history. */
  async judge(client: Client): Promise<void> {
    const keyspace = client.keyspace('default', text);
    let last = 0;
    for (const prefix of PREFIXES) {
      const written = await persistently(() =>
        keyspace.set(`${prefix}end`, 'end', { deadlineMs: FINAL_READ_MS }),
      );
      last = Math.max(last, written?.revision ?? 0);
    }
    await Promise.all(this.#followers.map((follower) => follower.reaches(last)));
    for (const follower of this.#followers) follower.stop();
    const [problem] = watchProblems(
      this.history.operations,
      this.#followers.flatMap((one) => one.followed()),
    );
    if (problem !== undefined) throw new Violation('watch', problem);
  }
}

class WatchWorker extends Worker<WatchHistory> {
  readonly #follower: Follower;
  readonly #keyspace = this.client.keyspace('default', text);

  constructor(world: WorkerWorld, history: WatchHistory, follower: Follower) {
    super(world, history);
    this.#follower = follower;
  }

  protected async step(random: Random): Promise<void> {
    this.#follower.step(random);
    const key = `${randomPick(random, PREFIXES)}${randomInteger(random, 1, KEYS_EACH)}`;
    const isPut = randomChance(random, 0.8);
    const value = `${this.process}-${this.steps}`;
    const otherPrefix = randomPick(random, PREFIXES);
    const isPair = randomChance(random, 0.4) && !key.startsWith(otherPrefix);
    const other = isPut && isPair ? `${otherPrefix}${randomInteger(random, 1, KEYS_EACH)}` : undefined;
    const call = this.history.invoke(
      this.process,
      key,
      isPut ? { kind: 'put', value, ...(other !== undefined && { other }) } : { kind: 'delete' },
    );
    const { deadlineMs } = this.pace;
    const write = (): Promise<WatchedResult> => {
      if (!isPut) return this.#keyspace.delete(key, { deadlineMs });
      if (other === undefined) return this.#keyspace.set(key, value, { deadlineMs });
      return this.#keyspace.atomic().set(key, value).set(other, `${value}+`).commit({ deadlineMs });
    };
    await this.record<WatchedCall, WatchedResult>(call, false, async () => {
      const { revision, existed } = await write();
      this.writes++;
      return { revision, existed };
    });
  }
}

/** A period in which a follower has missed nothing. */
interface Known {
  readonly after: number;
  upTo: number;
  told: ToldChange[];
}

/** A client with a watch and pauses. A gap, because changes were no longer kept, begins a new period. */
class Follower implements WatchSink {
  readonly #name: string;
  readonly #client: Client;
  readonly #prefix: string;
  readonly #histories: Known[] = [];
  #known: Known | undefined;
  #handle: WatchHandle | undefined;
  /** Changes that have arrived and are not consumed yet. */
  #untaken: Change[] = [];
  #isBusy = false;
  #goal: { readonly revision: number; readonly reached: () => void } | undefined;

  constructor(name: string, client: Client, random: Random) {
    this.#name = name;
    this.#client = client;
    this.#prefix = randomPick(random, ['', '', ...PREFIXES]);
  }

  /** Between two writes: stops, resumes, or pauses consuming. */
  step(random: Random): void {
    if (this.#handle === undefined) this.#begin();
    else if (randomChance(random, 0.05)) this.#leave();
    else if (randomChance(random, 0.1)) this.#isBusy = !this.#isBusy;
    if (!this.#isBusy) this.#take();
  }

  reaches(revision: number): Promise<void> {
    this.#isBusy = false;
    return new Promise((reached) => {
      this.#goal = { revision, reached };
      if (this.#handle === undefined) this.#begin();
      this.#take();
      this.#poll();
    });
  }

  stop(): void {
    this.#leave();
  }

  followed(): readonly Followed[] {
    return this.#histories.map((known, i) => ({
      ...known,
      name: `${this.#name}.${i}`,
      // Excludes keys of other workloads and the last writes.
      told: known.told.filter(({ key }) => isOurs(key)),
      follows: (key) => key.startsWith(this.#prefix),
    }));
  }

  change(change: Change): void {
    const { record, resume } = change;
    const known = this.#known;
    if (known === undefined)
      throw new Violation('watch', `${this.#name} reports a change before its revision is closed`);
    const value = record.kind === ChangeKind.put ? decoder.decode(record.value) : undefined;
    known.told.push({ key: decoder.decode(record.key), value, revision: record.revision });
    known.upTo = Math.max(known.upTo, resume);
    if (this.#isBusy) this.#untaken.push(change);
    else this.#handle?.taken(change);
    this.#poll();
  }

  progress(revision: number): void {
    if (this.#known === undefined) {
      this.#known = { after: revision, upTo: revision, told: [] };
      this.#histories.push(this.#known);
    }
    this.#known.upTo = Math.max(this.#known.upTo, revision);
    this.#poll();
  }

  ended(error: HoldfastError): void {
    this.#leave();
    if (error.code === 'HF_COMPACTED') this.#known = undefined;
    else if (error.code !== 'HF_INTERNAL') {
      throw new Violation('watch', `${this.#name} ended: ${error.message}`);
    }
    if (this.#goal !== undefined) this.#begin();
  }

  #begin(): void {
    const start = utf8(this.#prefix);
    const end = this.#prefix === '' ? EMPTY_BYTES : (prefixEnd(start) ?? EMPTY_BYTES);
    const after = this.#known?.upTo ?? 0;
    this.#handle = this.#client.watch({ keyspace: 'default', start, end, after }, this);
  }

  #leave(): void {
    this.#handle?.cancel();
    this.#handle = undefined;
    this.#untaken = [];
    const known = this.#known;
    // Changes of an incomplete transaction are sent again.
    if (known !== undefined) known.told = known.told.filter(({ revision }) => revision <= known.upTo);
  }

  #take(): void {
    for (const change of this.#untaken.splice(0)) this.#handle?.taken(change);
  }

  #poll(): void {
    if (this.#goal !== undefined && (this.#known?.upTo ?? 0) >= this.#goal.revision) this.#goal.reached();
  }
}

function isOurs(key: string): boolean {
  return PREFIXES.some((prefix) => key.startsWith(prefix)) && !key.endsWith('end');
}
