import { ALL_RIGHTS, DynamoDb } from '@holdfast/dynamodb';
import type { DirectClient } from '@holdfast/client/direct';
import { type SimulatedCluster } from '@holdfast/sim';

export type Item = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

/** The members of responses that the tests read. */
export interface Output {
  readonly Item?: Item;
  readonly Items: Item[];
  readonly Attributes?: Item;
  readonly LastEvaluatedKey?: Item;
  readonly Responses: { readonly Item?: Item }[];
  readonly TableDescription: { readonly LatestStreamArn: string };
  readonly Table: { readonly LatestStreamArn?: string; readonly DeletionProtectionEnabled: boolean };
  readonly Streams: { readonly StreamArn: string }[];
  readonly StreamDescription: { readonly Shards: { readonly ShardId: string }[] };
  readonly ShardIterator: string;
  readonly NextShardIterator?: string;
  readonly Records: {
    eventName: string;
    userIdentity?: object;
    dynamodb: { SequenceNumber: string; OldImage?: Item; NewImage?: Item };
  }[];
}

const OF_STREAMS = /Stream|Shard|Records/;

export function toKeySchema(...names: readonly string[]): readonly object[] {
  return names.map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? 'HASH' : 'RANGE' }));
}

/** The API of one gateway of a simulated cluster, for the table `items`. */
export class Tables {
  readonly api: DynamoDb;
  readonly #world: SimulatedCluster;

  constructor(world: SimulatedCluster, client: DirectClient) {
    this.api = new DynamoDb(client);
    this.#world = world;
  }

  /** Time passes only in {@link send} and the methods of the cluster. */
  begin(operation: string, input: object = {}, invocation?: string): Promise<Output> {
    const target = `DynamoDB${OF_STREAMS.test(operation) ? 'Streams' : ''}_20120810.${operation}`;
    return this.api.execute(
      target,
      { TableName: 'items', ...input },
      { rights: ALL_RIGHTS, region: 'local', host: 'gateway:7700', invocation },
    ) as Promise<Output>;
  }

  send(operation: string, input?: object, invocation?: string): Promise<Output> {
    return this.#world.settle(this.begin(operation, input, invocation));
  }

  /** @param types of all key attributes, beginning with those of the table */
  create(types: Readonly<Record<string, string>>, settings: object = {}): Promise<Output> {
    return this.send('CreateTable', {
      AttributeDefinitions: Object.entries(types).map(([AttributeName, AttributeType]) => ({
        AttributeName,
        AttributeType,
      })),
      KeySchema: toKeySchema(...Object.keys(types).slice(0, 2)),
      BillingMode: 'PAY_PER_REQUEST',
      ...settings,
    });
  }

  async readAll(operation: 'Query' | 'Scan', input: object): Promise<readonly Item[]> {
    const items: Item[] = [];
    let ExclusiveStartKey: Item | undefined;
    do {
      const page: Output = await this.send(operation, { ...input, ExclusiveStartKey });
      items.push(...page.Items);
      ExclusiveStartKey = page.LastEvaluatedKey;
    } while (ExclusiveStartKey !== undefined);
    return items;
  }

  async openShard(StreamArn: string, ShardIteratorType: string, SequenceNumber?: string): Promise<string> {
    const [{ ShardId }] = (await this.send('DescribeStream', { StreamArn })).StreamDescription.Shards;
    return (await this.send('GetShardIterator', { StreamArn, ShardId, ShardIteratorType, SequenceNumber }))
      .ShardIterator;
  }

  /** Polls until there are so many records, or the shard has ended. */
  async readRecords(iterator: string, count = Number.POSITIVE_INFINITY): Promise<Output['Records']> {
    const records: Output['Records'] = [];
    for (
      let ShardIterator: string | undefined = iterator, polls = 0;
      ShardIterator !== undefined && records.length < count;
      polls++
    ) {
      if (polls === 100) throw new Error(`the stream has only ${records.length} records`);
      const page: Output = await this.send('GetRecords', { ShardIterator });
      records.push(...page.Records);
      ShardIterator = page.NextShardIterator;
      await this.#world.pass(200);
    }
    return records;
  }
}
