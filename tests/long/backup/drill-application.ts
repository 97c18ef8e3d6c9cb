import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams';
import type { Client, FeedEvent } from '@holdfast/client';
import { until } from '@holdfast/launcher';
import { migrate } from '@holdfast/migrate/node';
import { expect } from 'vitest';
import { defineTable } from '../../framework/dynamodb-sdk.ts';
import { WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { connect } from '../../framework/patient-client.ts';
import type { Receiver } from '../../framework/webhook-receiver.ts';

/** What an operator gives the application. */
export interface Deployment {
  url: string;
  token: string;
  credentials: { accessKeyId: string; secretAccessKey: string };
  /** Of the clocks of the servers. */
  clockOffsetMs: number;
}

/** A service that uses every kind of lasting object, and has no code for recovery. */
export class DrillApplication {
  readonly deployment: Deployment;
  readonly #migrations: string;
  readonly #receiver: Receiver;
  #orders = 0;

  constructor(deployment: Deployment, directory: string, receiver: Receiver) {
    this.deployment = deployment;
    this.#migrations = join(directory, 'migrations');
    this.#receiver = receiver;
    mkdirSync(this.#migrations);
    this.addMigration(
      '1_create.sql',
      `CREATE KEYSPACE shop; CREATE KEYSPACE carts WITH (replication = 'leaderless');
       CREATE UNIQUE INDEX by_number ON shop (number);
       ALTER KEYSPACE shop SET SCHEMA '{"type": "object"}';
       INSERT INTO shop (_key, cents) VALUES ('price', 3);`,
    );
  }

  addMigration(file: string, text: string): void {
    writeFileSync(join(this.#migrations, file), text);
  }

  connect(): Promise<Client> {
    return connect(this.deployment.url, { token: this.deployment.token });
  }

  /** What every start does. @returns the state of its feed */
  async start(): Promise<string> {
    await using db = await this.connect();
    await migrate(db, this.#migrations);
    const shop = db.keyspace('shop');
    await shop.schedules.put('tick', { cron: '* * * * * *', queue: 'ticks', catchUpMs: 10_000 });
    await this.withTables(async (tables) => {
      if ((await tables.listTables()).TableNames?.length === 1) return;
      await tables.createTable({
        ...defineTable('items'),
        StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
      });
      await tables.updateTimeToLive({
        TableName: 'items',
        TimeToLiveSpecification: { Enabled: true, AttributeName: 'until' },
      });
    });
    return (await shop.feeds.put('search', { queue: 'changes', prefix: 'order/', omitUnchanged: true }))
      .state;
  }

  /** Takes one order through every object, and fails if one of them does not work. */
  async serve(): Promise<void> {
    await using db = await this.connect();
    const [shop, number] = [db.keyspace('shop'), ++this.#orders];
    const id = `order/${number}`;
    await using _lock = await db.lock('checkout', { keyspace: 'shop' });
    await using _leadership = await db.election('scheduler', { keyspace: 'shop' }).campaign(id);
    await using lease = await db.lease({ ttlMs: WAIT_MS_MAX });
    await shop.set('instance', {}, { lease });
    expect(await db.rateLimit('orders', { keyspace: 'shop', limit: 100, periodMs: 60_000 })).toMatchObject({
      allowed: true,
    });
    await db.keyspace('carts').set(id, {});

    await shop.set(id, { number }, { idempotencyKey: `order-${number}` });
    await expect(shop.set('twin', { number })).rejects.toMatchObject({ code: 'HF_NOT_UNIQUE' });
    await expect(shop.set('text', '')).rejects.toMatchObject({ code: 'HF_SCHEMA_VIOLATION' });
    const event = await until('the feed has the order', WAIT_MS_MAX, async () =>
      (await shop.queue<FeedEvent>('changes').receive({ waitMs: 1000 })).at(0),
    );
    expect(event.body).toMatchObject({ type: 'put', key: id });
    await event.acknowledge();

    const last = (await shop.schedules.get('tick'))?.lastAtMs;
    await until(
      'the schedule runs',
      WAIT_MS_MAX,
      async () => (await shop.schedules.get('tick'))?.lastAtMs !== last,
    );
    await shop.queue('mail').enqueue(id);
    await until('the webhook is called', WAIT_MS_MAX, async () =>
      this.#receiver.requests.some(({ body }) => body === `"${id}"`),
    );

    await this.withTables(async (tables, streams) => {
      await tables.putItem({ TableName: 'items', Item: { id: { S: id } } });
      expect(
        (await tables.describeTimeToLive({ TableName: 'items' })).TimeToLiveDescription?.AttributeName,
      ).toBe('until');
      const StreamArn = (await tables.describeTable({ TableName: 'items' })).Table?.LatestStreamArn;
      const ShardId = (await streams.describeStream({ StreamArn })).StreamDescription?.Shards?.[0].ShardId;
      const { ShardIterator } = await streams.getShardIterator({
        StreamArn,
        ShardId,
        ShardIteratorType: 'TRIM_HORIZON',
      });
      await until(
        'the stream has the item',
        WAIT_MS_MAX,
        async () =>
          (await streams.getRecords({ ShardIterator })).Records?.at(-1)?.dynamodb?.Keys?.['id'].S === id,
      );
    });
  }

  async withTables(use: (tables: DynamoDB, streams: DynamoDBStreams) => Promise<unknown>): Promise<void> {
    const { url, credentials, clockOffsetMs: systemClockOffset } = this.deployment;
    const config = { endpoint: `${url}/dynamodb`, region: 'us-east-1', credentials, systemClockOffset };
    const [tables, streams] = [new DynamoDB(config), new DynamoDBStreams(config)];
    tables.middlewareStack.add(ignoreDate, { step: 'deserialize' });
    streams.middlewareStack.add(ignoreDate, { step: 'deserialize' });
    try {
      await use(tables, streams);
    } finally {
      tables.destroy();
      streams.destroy();
    }
  }
}

/** The SDK sets its clock by the field `Date`, which Node.js takes from the real clock even if that of the process is shifted. */
function ignoreDate<In, Out extends { readonly response: unknown }>(next: (input: In) => Promise<Out>) {
  return async (input: In): Promise<Out> => {
    const output = await next(input);
    delete (output.response as { headers: { date?: string } }).headers.date;
    return output;
  };
}
