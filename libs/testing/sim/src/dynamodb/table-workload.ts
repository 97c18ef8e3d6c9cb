import type { Client } from '@holdfast/client';
import { DynamoDbError } from '@holdfast/dynamodb';
import type { Random } from '@holdfast/io';
import type { History, Operation } from '../checkers/history.ts';
import type { Coverage } from '../checkers/violation.ts';
import type { TestClock } from '../rig/cluster.ts';
import { persistently } from '../workloads/persistently.ts';
import { RecordedWorkload } from '../workloads/recorded-workload.ts';
import { Worker, type WorkerWorld } from '../workloads/worker.ts';
import { FINAL_READ_MS } from '../workloads/workload.ts';
import type { Sdk } from './sdk.ts';

/** One operation of a worker. */
export interface Step<Call, Result> {
  readonly key: string;
  readonly call: Call;
  readonly isRead: boolean;
  /** Undefined: it was refused, and has changed nothing. */
  readonly perform: () => Promise<Result | undefined>;
}

export function toKey(id: string): { readonly id: { readonly S: string } } {
  return { id: { S: id } };
}

/** Resolves with undefined if a condition has failed. */
export async function unlessRefused<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof DynamoDbError && /^(?:ConditionalCheckFailed|TransactionCanceled)/.test(error.type))
      return undefined;
    throw error;
  }
}

/** A workload on a table of its own with the partition key `id`, which begins in several ranges. */
export abstract class TableWorkload<Call, Result> extends RecordedWorkload<Call, Result> {
  protected readonly sdk: Sdk;
  /** What has happened in the run. */
  protected readonly coverage: Coverage;
  /** Further parameters of `CreateTable`. */
  protected readonly settings: object = {};

  constructor(clock: TestClock, sdk: Sdk, coverage: Coverage) {
    super(clock);
    this.coverage = coverage;
    this.sdk = sdk;
  }

  protected abstract draw(random: Random): Step<Call, Result>;

  async setUp(client: Client): Promise<void> {
    await this.send('CreateTable', {
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      BillingMode: 'PAY_PER_REQUEST',
      ...this.settings,
    });
    for (const key of ['b', 'c'])
      await persistently(() => client.cluster.split(this.name, key, { deadlineMs: FINAL_READ_MS }));
  }

  protected send<Output>(operation: string, input: object): Promise<Output> {
    return this.sdk.send(operation, { TableName: this.name, ...input });
  }

  /** The items at one revision, with `TransactGetItems`. */
  protected async readTogether<Item>(ids: readonly string[]): Promise<readonly (Item | undefined)[]> {
    const TransactItems = ids.map((id) => ({ Get: { TableName: this.name, Key: toKey(id) } }));
    const { Responses } = await this.send<{ Responses: { Item?: Item }[] }>('TransactGetItems', {
      TransactItems,
    });
    return Responses.map(({ Item }) => Item);
  }

  protected createWorker(world: WorkerWorld): Worker {
    return new TableWorker(world, this.history, (random) => this.draw(random));
  }
}

class TableWorker<Call, Result> extends Worker<History<Call, Result>> {
  readonly #draw: (random: Random) => Step<Call, Result>;

  constructor(
    world: WorkerWorld,
    history: History<Call, Result>,
    draw: (random: Random) => Step<Call, Result>,
  ) {
    super(world, history);
    this.#draw = draw;
  }

  protected async step(random: Random): Promise<void> {
    const { key, call, isRead, perform } = this.#draw(random);
    const operation: Operation<Call, Result> = this.history.invoke(this.process, key, call);
    await this.record(operation, isRead, async () => {
      const result = await perform();
      if (!isRead) this.writes++;
      return result;
    });
  }
}
