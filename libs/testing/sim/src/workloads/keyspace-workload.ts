import { type Client, type Keyspace, text } from '@holdfast/client';
import { type Random, randomChance, randomInteger } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { History } from '../checkers/history.ts';
import { type NameCall, nameProblems, type NameResult } from '../checkers/reused-keyspace.ts';
import { Violation } from '../checkers/violation.ts';
import { RecordedWorkload } from './recorded-workload.ts';
import { Worker, type WorkerWorld } from './worker.ts';
import { FINAL_READ_MS } from './workload.ts';
import { asDirect } from '../rig/as-direct.ts';

type NameHistory = History<NameCall, NameResult>;

const NAME = 'reused';
/** One in this many steps deletes the keyspace, and one in the next number reads it. */
const STEPS_PER_DELETION = 25;
const STEPS_PER_LIST = 10;

/**
 * Adds keys to a keyspace that other clients delete and create again with the same name. Clients learn of it late, or
 * end in the middle. No addition acknowledged after a deletion is lost, and no earlier key returns.
 */
export class KeyspaceWorkload extends RecordedWorkload<NameCall, NameResult> {
  readonly name = 'keyspace';

  protected createWorker(world: WorkerWorld): Worker {
    return new KeyspaceWorker(world, this.history);
  }

  async judge(client: Client): Promise<void> {
    const final = await list(client.keyspace(NAME, text), FINAL_READ_MS);
    const [problem] = nameProblems(this.history.operations, final ?? []);
    if (problem !== undefined) throw new Violation('keyspace', problem);
  }
}

class KeyspaceWorker extends Worker<NameHistory> {
  readonly #keyspace = this.client.keyspace(NAME, text);

  protected async step(random: Random): Promise<void> {
    if (randomInteger(random, 1, STEPS_PER_DELETION) === 1) await this.#delete(randomChance(random, 0.5));
    else if (randomInteger(random, 1, STEPS_PER_LIST) === 1) await this.#list();
    else await this.#add(randomInteger(random, 0, 2));
  }

  async #add(way: number): Promise<void> {
    const key = `${this.process}-${this.steps}`;
    const { deadlineMs } = this.pace;
    const found = await this.#perform({ kind: 'add', key }, async () => {
      if (way === 0) await this.#keyspace.set(key, key, { deadlineMs });
      else if (way === 1) await this.#keyspace.set(key, key, { deadlineMs, idempotencyKey: key });
      else await this.#keyspace.atomic().check(key, { exists: false }).set(key, key).commit({ deadlineMs });
      this.writes++;
      return { kind: 'added' };
    });
    if (!found) await this.#create();
  }

  async #list(): Promise<void> {
    await this.#perform({ kind: 'list' }, async () => {
      const keys = await list(this.#keyspace, this.pace.deadlineMs);
      return keys && { kind: 'keys', keys };
    });
  }

  /** @param purges also remove data of earlier keyspaces */
  async #delete(purges: boolean): Promise<void> {
    const options = { deadlineMs: this.pace.deadlineMs };
    await this.#perform({ kind: 'delete' }, async () => {
      await this.client.keyspaces.delete(NAME, options);
      return { kind: 'deleted' };
    });
    await this.#create();
    if (purges) await asDirect(this.client).keyspaces.purge(NAME, options).catch(ignoreFailure);
  }

  async #create(): Promise<void> {
    await this.#perform({ kind: 'create' }, async () => {
      await this.client.keyspaces.create(NAME, {}, { deadlineMs: this.pace.deadlineMs });
      return { kind: 'created' };
    });
  }

  /** False when there is no keyspace with this name. */
  async #perform(call: NameCall, perform: () => Promise<NameResult | undefined>): Promise<boolean> {
    let found = true;
    const operation = this.history.invoke(this.process, NAME, call);
    await this.record<NameCall, NameResult>(operation, call.kind === 'list', () =>
      perform().catch((error: unknown) => {
        if (!isNotFound(error)) throw error;
        found = false;
        return undefined;
      }),
    );
    return found;
  }
}

/** The name is unused, and nothing has happened. */
function isNotFound(error: unknown): boolean {
  const { code, outcome } = error instanceof HoldfastError ? error : {};
  return code === 'HF_KEYSPACE_NOT_FOUND' && outcome === 'not_applied';
}

function ignoreFailure(error: unknown): void {
  if (!(error instanceof HoldfastError)) throw error;
}

/** Undefined when there is no keyspace with this name. @throws HoldfastError */
async function list(keyspace: Keyspace<string>, deadlineMs: number): Promise<readonly string[] | undefined> {
  const keys: string[] = [];
  try {
    for await (const { key = '' } of keyspace.scan({ deadlineMs, keysOnly: true, snapshot: false }))
      keys.push(key);
    return keys;
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw error;
  }
}
