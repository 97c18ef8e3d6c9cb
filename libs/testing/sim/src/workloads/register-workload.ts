import type { Client } from '@holdfast/client';
import { type Random, randomInteger, randomPick } from '@holdfast/io';
import type { HoldfastError } from '@holdfast/wire';
import type { History, Operation, RegisterCall, RegisterResult } from '../checkers/history.ts';
import { checkRegisters } from '../checkers/linearizable.ts';
import { checkRevisions } from '../checkers/revisions.ts';
import { Violation } from '../checkers/violation.ts';
import type { TestClock } from '../rig/cluster.ts';
import { checkIndex } from './index-workload.ts';
import { persistently } from './persistently.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import {
  accessByKey,
  accessDocuments,
  NAME_FIELD,
  type Register,
  type RegisterAccess,
} from './register-access.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';

/** One key in each range of the default keyspace, and two more. */
export const REGISTER_KEYS: readonly string[] = ['apple', 'banana', 'cherry', 'kiwi', 'lemon', 'strawberry'];
/** After this many operations the workers continue with new keys, so that no history is too long for the checker. */
const GENERATION_OPERATIONS = 25_000;
/** The process of the final reads in the history. */
const READER = -1;
const NAME_INDEX = 'by-register-name';

/**
 * Puts, gets, deletes and comparisons on a few keys. Every value is written once, so that a read identifies the write.
 * Checked for linearizability, key by key.
 */
export class RegisterWorkload extends RecordedWorkload {
  readonly name: string = 'register';
  readonly #keys: readonly string[];
  readonly #getAccess: (client: Client, process: number) => RegisterAccess;

  /** @param getAccess how a worker reaches the keys; the final reads have the process -1 */
  constructor(
    clock: TestClock,
    keys: readonly string[] = REGISTER_KEYS,
    getAccess = (client: Client, _process: number): RegisterAccess => accessByKey(client),
  ) {
    super(clock);
    this.#keys = keys;
    this.#getAccess = getAccess;
  }

  protected createWorker(world: WorkerWorld): Worker {
    return new RegisterWorker(world, this.history, this.#keys, this.#getAccess(world.client, world.process));
  }

  /** A final read of each key joins the history, so that a lost last write is noticed. */
  async judge(client: Client): Promise<void> {
    const { history } = this;
    const access = this.#getAccess(client, READER);
    for (const key of new Set(history.operations.map((operation) => operation.key))) {
      const read = history.invoke(READER, key, { kind: 'get' });
      const found = await persistently(() => access.get(key, FINAL_READ_MS));
      if (found === undefined) history.fail(read);
      else history.ok(read, { kind: 'value', ...found });
    }
    checkRevisions(history.operations);
    const { verdict, key, stuckAt } = checkRegisters(history.operations);
    if (verdict === 'ok') return;
    const invariant = verdict === 'violation' ? 'linearizable' : 'linearizable-unknown';
    throw new Violation(invariant, `key ${key}, no order explains ${JSON.stringify(stuckAt)}`);
  }
}

/** Registers that the first worker reads by their keys, and the others through an index. Both must show one history. */
export class IndexedRegisterWorkload extends RegisterWorkload {
  override readonly name = 'indexed register';

  constructor(clock: TestClock) {
    const keys = REGISTER_KEYS.map((key) => `${key}.document`);
    let first: number | undefined;
    const isFirst = (process: number): boolean => process === (first ??= process);
    super(clock, keys, (client, process) => accessDocuments(client, !isFirst(process)));
  }

  /** The index is built while the workers write. */
  async setUp(client: Client): Promise<void> {
    const options = { deadlineMs: FINAL_READ_MS };
    await persistently(() => client.indexes.create('default', NAME_INDEX, [NAME_FIELD], options));
  }

  override async judge(client: Client): Promise<void> {
    await super.judge(client);
    await checkIndex(client, NAME_INDEX);
  }
}

class RegisterWorker extends Worker<History> {
  readonly #keys: readonly string[];
  readonly #access: RegisterAccess;
  /** What this worker has last seen of each key, for its comparisons. */
  readonly #known = new Map<string, Register>();

  constructor(world: WorkerWorld, history: History, keys: readonly string[], access: RegisterAccess) {
    super(world, history);
    this.#keys = keys;
    this.#access = access;
  }

  protected async step(random: Random): Promise<void> {
    const generation = Math.floor(this.history.operations.length / GENERATION_OPERATIONS);
    const name = randomPick(random, this.#keys);
    const operation = this.#choose(random, generation === 0 ? name : `${name}.${generation}`);
    await this.record(
      operation,
      operation.call.kind === 'get',
      () => this.#perform(operation),
      (error) => this.#toResult(operation, error),
    );
  }

  #choose(random: Random, key: string): Operation {
    const kind = randomInteger(random, 0, 9);
    const value = `${this.process}-${this.steps}`;
    const known = this.#known.get(key);
    let call: RegisterCall = { kind: 'put', value };
    if (kind < 4) call = { kind: 'get' };
    else if (kind === 4) call = { kind: 'delete' };
    else if (kind < 7 && known !== undefined) call = { kind: 'cas', expected: known.value, value };
    return this.history.invoke(this.process, key, call);
  }

  async #perform({ key, call }: Operation): Promise<RegisterResult | undefined> {
    const { deadlineMs } = this.pace;
    if (call.kind === 'get') {
      const found = await this.#access.get(key, deadlineMs);
      if (found === undefined) return undefined;
      this.#known.set(key, found);
      return { kind: 'value', value: found.value, revision: found.revision };
    }
    const value = call.kind === 'delete' ? undefined : call.value;
    let condition: 'absent' | number | undefined;
    if (call.kind === 'cas')
      condition = call.expected === undefined ? 'absent' : this.#known.get(key)?.revision;
    const revision = await (value === undefined
      ? this.#access.delete(key, deadlineMs)
      : this.#access.put(key, value, deadlineMs, condition));
    this.writes++;
    this.#known.set(key, { value, revision });
    return { kind: 'done', revision };
  }

  /** Converts errors that are results. */
  #toResult({ key, call }: Operation, { code, revision }: HoldfastError): RegisterResult | undefined {
    if (code !== 'HF_PRECONDITION_FAILED' || call.kind !== 'cas') return undefined;
    this.#known.delete(key);
    return { kind: 'mismatch', ...(revision !== undefined && { revision }) };
  }
}
