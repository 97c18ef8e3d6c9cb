/** The workloads of the simulator, as an application of DynamoDB would write them. */
import { DynamoDbError } from '@holdfast/dynamodb';
import { type Random, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { type Balances, type BankCall, bankProblems, type BankResult } from '../checkers/bank.ts';
import type { RegisterCall, RegisterResult } from '../checkers/history.ts';
import { checkRegisters } from '../checkers/linearizable.ts';
import { checkListAppend, type ListStep } from '../checkers/list-append.ts';
import { Violation } from '../checkers/violation.ts';
import { persistently } from '../workloads/persistently.ts';
import { type Step, TableWorkload, toKey, unlessRefused } from './table-workload.ts';

const IDS = ['a', 'b', 'c'];
const STREAM_POLL_MS = 200;

interface RegisterItem {
  readonly id: { readonly S: string };
  readonly content: { readonly S: string };
}

interface StreamRecord {
  readonly dynamodb: {
    readonly Keys: Pick<RegisterItem, 'id'>;
    readonly OldImage?: RegisterItem;
    readonly NewImage?: RegisterItem;
  };
}

/** Registers that are also read through a global index. Their stream must have every change once, in order. */
export class TableRegisters extends TableWorkload<RegisterCall, RegisterResult> {
  readonly name = 'registers';
  protected override readonly settings = {
    AttributeDefinitions: ['id', 'alias'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
    GlobalSecondaryIndexes: [
      {
        IndexName: 'by-alias',
        KeySchema: [{ AttributeName: 'alias', KeyType: 'HASH' }],
        Projection: { ProjectionType: 'ALL' },
      },
    ],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
  };
  readonly #known = new Map<string, string | undefined>();
  #values = 0;

  protected draw(random: Random): Step<RegisterCall, RegisterResult> {
    const key = randomPick(random, IDS);
    const kind = randomInteger(random, 0, 9);
    if (kind < 4)
      return { key, call: { kind: 'get' }, isRead: true, perform: () => this.#read(key, kind < 2) };
    const value = String(++this.#values);
    const expected = this.#known.get(key);
    const call: RegisterCall =
      kind === 4 ? { kind: 'delete' } : kind < 8 ? { kind: 'cas', expected, value } : { kind: 'put', value };
    return { key, call, isRead: false, perform: () => this.#write(key, call) };
  }

  async #read(key: string, isQueried: boolean): Promise<RegisterResult & { kind: 'value' }> {
    const query = {
      IndexName: 'by-alias',
      KeyConditionExpression: 'alias = :a',
      ExpressionAttributeValues: { ':a': { S: key } },
    };
    const item = isQueried
      ? (await this.send<{ Items: RegisterItem[] }>('Query', query)).Items.at(0)
      : (await this.send<{ Item?: RegisterItem }>('GetItem', { Key: toKey(key) })).Item;
    this.#known.set(key, item?.content.S);
    return { kind: 'value', value: item?.content.S };
  }

  async #write(key: string, call: RegisterCall): Promise<RegisterResult> {
    if (call.kind !== 'put' && call.kind !== 'cas') {
      await this.send('DeleteItem', { Key: toKey(key) });
      return { kind: 'done' };
    }
    const condition =
      call.kind === 'put'
        ? {}
        : call.expected === undefined
          ? { ConditionExpression: 'attribute_not_exists(id)' }
          : {
              ConditionExpression: 'content = :c',
              ExpressionAttributeValues: { ':c': { S: call.expected } },
            };
    const Item = { ...toKey(key), alias: { S: key }, content: { S: call.value } };
    if ((await unlessRefused(this.send('PutItem', { Item, ...condition }))) === undefined)
      return { kind: 'mismatch' };
    this.#known.set(key, call.value);
    return { kind: 'done' };
  }

  async judge(): Promise<void> {
    const { history } = this;
    for (const key of IDS) {
      const read = history.invoke(-1, key, { kind: 'get' });
      history.ok(read, await this.#read(key, false));
    }
    const { verdict, key, stuckAt } = checkRegisters(history.operations);
    if (verdict !== 'ok')
      throw new Violation(
        'linearizable',
        `${verdict}: key ${key}, no order explains ${JSON.stringify(stuckAt)}`,
      );
    const written = new Set<string>();
    const latest = new Map<string, string | undefined>();
    const { records, isTrimmed } = await this.#readStream();
    for (const { Keys, OldImage, NewImage } of records.map(({ dynamodb }) => dynamodb)) {
      const value = NewImage?.content.S;
      if (OldImage?.content.S !== latest.get(Keys.id.S) || written.has(value ?? ''))
        throw new Violation(
          'stream',
          `${JSON.stringify({ OldImage, NewImage })} does not follow ${latest.get(Keys.id.S)}`,
        );
      latest.set(Keys.id.S, value);
      if (value !== undefined) written.add(value);
    }
    for (const { call, result } of history.operations) {
      if (!('value' in call) || result === undefined) continue;
      if (result.kind === 'done' ? isTrimmed || written.has(call.value) : !written.has(call.value)) continue;
      throw new Violation('stream', `the stream does not agree with ${JSON.stringify({ call, result })}`);
    }
  }

  /** Disables the stream, and reads it to its end. Only a node that was short of space excuses a reported gap. */
  async #readStream(): Promise<{ readonly records: readonly StreamRecord[]; readonly isTrimmed: boolean }> {
    const send = async <Output>(operation: string, input: object): Promise<Output> =>
      (await persistently(() => this.sdk.send<Output>(operation, input, 'DynamoDBStreams'))) as Output;
    const isShortOfSpace = (): boolean => this.coverage.count('node short of space') > 0;
    await this.send('UpdateTable', { StreamSpecification: { StreamEnabled: false } }).catch(
      (error: unknown) => {
        // A stream with a gap counts as disabled already. Its reader must still be told of the gap.
        const isDisabled =
          error instanceof DynamoDbError && error.message.includes('not have an enabled stream');
        if (!isDisabled || !isShortOfSpace()) throw error;
      },
    );
    const { Table } = await this.send<{ Table: { LatestStreamArn: string } }>('DescribeTable', {});
    const StreamArn = Table.LatestStreamArn;
    const { StreamDescription } = await send<{ StreamDescription: { Shards: { ShardId: string }[] } }>(
      'DescribeStream',
      { StreamArn },
    );
    const start = {
      StreamArn,
      ShardId: StreamDescription.Shards[0].ShardId,
      ShardIteratorType: 'TRIM_HORIZON',
    };
    let { ShardIterator } = await send<{ ShardIterator?: string }>('GetShardIterator', start);
    const records: StreamRecord[] = [];
    while (ShardIterator !== undefined) {
      const page = await send<{ Records: StreamRecord[]; NextShardIterator?: string }>('GetRecords', {
        ShardIterator,
        Limit: 50,
      }).catch((error: unknown) => {
        const isGap = error instanceof DynamoDbError && error.type === 'TrimmedDataAccessException';
        if (!isGap || !isShortOfSpace()) throw error;
      });
      if (page === undefined) return { records, isTrimmed: true };
      records.push(...page.Records);
      ShardIterator = page.NextShardIterator;
      if (page.Records.length === 0) await this.clock.sleep(STREAM_POLL_MS);
    }
    return { records, isTrimmed: false };
  }
}

/** Transfers that add and subtract in the server, on condition of the balance. */
export class TableBank extends TableWorkload<BankCall, BankResult> {
  readonly name = 'bank';
  readonly #bank = { accounts: [...IDS, 'c2'], balance: 100 };

  protected draw(random: Random): Step<BankCall, BankResult> {
    const { accounts, balance } = this.#bank;
    const write = (call: BankCall, TransactItems: readonly object[]): Step<BankCall, BankResult> => ({
      key: this.name,
      call,
      isRead: false,
      perform: async () =>
        (await unlessRefused(this.send<object>('TransactWriteItems', { TransactItems }))) && { kind: 'done' },
    });
    const TableName = this.name;
    if (
      !this.history.operations.some(({ call, outcome }) => call.kind === 'open' && outcome === 'ok') &&
      randomChance(random, 0.3)
    ) {
      const put = { TableName, ConditionExpression: 'attribute_not_exists(id)' };
      return write(
        { kind: 'open' },
        accounts.map((id) => ({ Put: { ...put, Item: { ...toKey(id), balance: { N: String(balance) } } } })),
      );
    }
    if (randomChance(random, 0.3))
      return {
        key: this.name,
        call: { kind: 'read' },
        isRead: true,
        perform: async () => ({ kind: 'balances', balances: await this.#read() }),
      };
    const from = randomPick(random, accounts);
    const to = randomPick(
      random,
      accounts.filter((id) => id !== from),
    );
    const amount = randomInteger(random, 1, balance / 2);
    const update = { TableName, ExpressionAttributeValues: { ':n': { N: String(amount) } } };
    return write({ kind: 'transfer', from, to, amount }, [
      {
        Update: {
          ...update,
          Key: toKey(from),
          UpdateExpression: 'SET balance = balance - :n',
          ConditionExpression: 'balance >= :n',
        },
      },
      { Update: { ...update, Key: toKey(to), UpdateExpression: 'ADD balance :n' } },
    ]);
  }

  async #read(): Promise<Balances> {
    const { accounts } = this.#bank;
    const items = await this.readTogether<{ balance: { N: string } }>(accounts);
    return Object.fromEntries(accounts.map((id, i) => [id, items[i] && Number(items[i].balance.N)]));
  }

  async judge(): Promise<void> {
    const [problem] = bankProblems(this.#bank, this.history.operations, await this.#read());
    if (problem !== undefined) throw new Violation('bank', problem);
  }
}

interface ListItem {
  readonly entries: { readonly L: readonly { readonly N: string }[] };
}
type Steps = { readonly steps: readonly ListStep[] };

/** Appends in transactions, and single ones that return their list. An append that is applied twice shows as a duplicate. */
export class TableLists extends TableWorkload<Steps, Steps> {
  readonly name = 'lists';
  #values = 0;

  /** New lists after every 60 values keep the history short. */
  #listIds(generation = Math.floor(this.#values / 60)): readonly string[] {
    return IDS.map((id) => `${id}${generation}`);
  }

  protected draw(random: Random): Step<Steps, Steps> {
    const all = this.#listIds();
    const first = randomPick(random, all);
    const ids = all.filter((id) => id === first || randomChance(random, 0.3));
    const reads = ids.map((key): ListStep => ({ kind: 'read', key, values: undefined }));
    if (randomChance(random, 0.25))
      return { key: this.name, call: { steps: reads }, isRead: true, perform: () => this.#read(ids) };
    const appends = ids.map((key) => ({ kind: 'append', key, value: ++this.#values }) as const);
    const updates = appends.map(({ key, value }) => ({
      TableName: this.name,
      Key: toKey(key),
      UpdateExpression: 'SET entries = list_append(if_not_exists(entries, :none), :one)',
      ExpressionAttributeValues: { ':none': { L: [] }, ':one': { L: [{ N: String(value) }] } },
    }));
    const perform = async (): Promise<Steps> => {
      if (ids.length > 1) {
        const TransactItems = updates.map((Update) => ({ Update }));
        await this.send('TransactWriteItems', {
          TransactItems,
          ClientRequestToken: String(appends[0].value),
        });
        return { steps: appends };
      }
      const { Attributes } = await this.send<{ Attributes: ListItem }>('UpdateItem', {
        ...updates[0],
        ReturnValues: 'ALL_NEW',
      });
      return { steps: [...appends, toRead(first, Attributes)] };
    };
    return { key: this.name, call: { steps: appends }, isRead: false, perform };
  }

  async #read(ids: readonly string[]): Promise<Steps> {
    return { steps: (await this.readTogether<ListItem>(ids)).map((item, i) => toRead(ids[i], item)) };
  }

  async judge(): Promise<void> {
    for (let generation = 0; 60 * generation <= this.#values; generation++) {
      const read = this.history.invoke(-1, this.name, { steps: [] });
      this.history.ok(read, await this.#read(this.#listIds(generation)));
    }
    const [anomaly] = checkListAppend(
      this.history.operations.map((one) => ({ ...one, steps: (one.result ?? one.call).steps })),
    );
    if (anomaly !== undefined) throw new Violation('list-append', `${anomaly.name} ${anomaly.detail}`);
  }
}

function toRead(key: string, item: ListItem | undefined): ListStep {
  return { kind: 'read', key, values: item?.entries.L.map(({ N }) => Number(N)) ?? [] };
}
