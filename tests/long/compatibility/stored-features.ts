/** Every feature that stores something. The check of a released feature must keep passing on the data that the release has written. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams';
import { openKv } from '@deno/kv';
import { bytes, type GatewayClient } from '@holdfast/client';
import { Webhook } from 'standardwebhooks';
import { expect, onTestFinished } from 'vitest';
import { connectSdk, defineTable } from '../../framework/dynamodb-sdk.ts';
import type { LaunchedCluster } from '../../framework/launched-cluster.ts';
import { connectToGateway } from '../../framework/patient-client.ts';
import { startReceiver } from '../../framework/webhook-receiver.ts';

export interface Context {
  readonly cluster: LaunchedCluster;
  readonly db: GatewayClient;
  /** How far the clock of the servers is ahead of the real one. */
  readonly clockOffsetMs: number;
  /** Runs the command, requires that it succeeds, and returns its output. */
  readonly holdfast: (...args: string[]) => Promise<string>;
}

interface Feature<Written = unknown, Read = never> {
  /** False if a restore omits the feature by design. */
  readonly isRestored?: boolean;
  /** Returns the ids and secrets that `check` needs, which are stored as JSON. */
  readonly write: (context: Context) => Promise<Written>;
  readonly check: (context: Context, written: Read) => Promise<void>;
}

const feature = <T>(definition: Feature<T, T>): Feature => definition;

const DAY_MS = 86_400_000;
const WAIT = { waitMs: 20_000 };
const BYTES = Uint8Array.of(0, 255, 128);
const LARGE = 'large '.repeat(3000);
const SETTINGS = { defaultTtlMs: DAY_MS, valueBytesMax: 4096, retentionMs: DAY_MS, quotaBytes: 2 ** 30 };
const RATE = { limit: 5, periodMs: 300 * DAY_MS };
const SCHEDULE = { cron: '0 3 1 6 *', timeZone: 'Europe/Berlin', queue: 'reports', body: { kind: 'sales' } };
const ITEM = {
  id: { S: 'a' },
  owner: { S: 'ada' },
  number: { N: '12345678901234567890.123456789' },
  binary: { B: BYTES },
  set: { SS: ['x', 'y'] },
  nested: { M: { list: { L: [{ NULL: true }, { BOOL: true }] } } },
};

const MIGRATION = { '1.sql': "UPDATE default SET runs = runs + 1 WHERE _key = 'migrated'" };
const SHOP_MIGRATIONS = {
  'records-keyspace.txt': 'shop-migrations\n',
  '1_create.sql': "CREATE KEYSPACE shop; INSERT INTO shop (_key, amount) VALUES ('tea', 45);",
  '2_cents.sql': 'UPDATE shop SET amount = amount * 100 WHERE TRUE; CREATE INDEX by_amount ON shop (amount);',
};
const PRICE_MIGRATION = { '1.sql': 'UPDATE tariffs SET amount = amount * 100 WHERE TRUE' };
/** Each way in which a statement is applied once. Every one adds to `n` of the row `a`. */
const STATEMENTS = {
  'by-key': ['/v1/query', { query: "UPDATE stock SET n = n + 1 WHERE _key = 'a'" }],
  atomic: ['/v1/query', { query: 'UPDATE stock SET n = n + $1 WHERE n >= 0 RETURNING n', parameters: [10] }],
  batches: ['/v1/query', { query: 'UPDATE stock SET n = n + 100 WHERE n >= 0', atomic: false }],
  list: ['/v1/statements', { statements: [{ query: 'UPDATE stock SET n = n + 1000 WHERE n >= 0' }] }],
} as const;

function migrate({ cluster, holdfast }: Context, files: Readonly<Record<string, string>>): Promise<string> {
  const directory = mkdtempSync(join(cluster.directory, 'migrations-'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return holdfast('migrate', directory);
}

/** Returns the bodies of the responses. */
async function sendStatements({ cluster }: Context): Promise<unknown[]> {
  const results = [];
  for (const [key, [path, request]] of Object.entries(STATEMENTS)) {
    const headers = { 'content-type': 'application/json', 'idempotency-key': `statement-${key}` };
    const { status, body } = await cluster.http.request('POST', path, {
      headers,
      body: JSON.stringify(request),
    });
    expect(status, body.toString()).toBe(200);
    results.push(JSON.parse(body.toString()));
  }
  return results;
}

export const FEATURES: Readonly<Record<string, Feature>> = {
  'values and revisions': feature({
    async write({ db }) {
      const keys = db.keyspace('default');
      await db.keyspace('default', bytes).set(BYTES, BYTES);
      await keys.set('patched', { a: 1, b: 2 });
      await keys.update('patched', { b: 3 });
      await keys.set('deleted/1', 1);
      await keys.deleteRange({ prefix: 'deleted/' });
      await keys.set('expired', 1, { ttlMs: 300_000 });
      return (await keys.set('large', LARGE, { ttlMs: DAY_MS })).revision;
    },
    async check({ db }, revision) {
      expect([...((await db.keyspace('default', bytes).get(BYTES))?.value ?? [])]).toEqual([...BYTES]);
      expect(
        await db.keyspace('default').getMany(['large', 'patched', 'deleted/1', 'expired']),
      ).toMatchObject([{ value: LARGE, revision }, { value: { a: 1, b: 3 } }, undefined, undefined]);
    },
  }),
  'transactions and idempotency keys': feature({
    write: ({ db }) =>
      db.keyspace('default').atomic().increment('a', 1).increment('z', 2).commit({ idempotencyKey: 'once' }),
    async check({ db }, { revision }) {
      const keys = db.keyspace('default');
      expect(
        await keys.atomic().increment('a', 1).increment('z', 2).commit({ idempotencyKey: 'once' }),
      ).toMatchObject({ revision });
      expect(await keys.getMany(['a', 'z'])).toMatchObject([{ value: 1 }, { value: 2 }]);
    },
  }),
  keyspaces: feature({
    async write({ db }) {
      await db.keyspaces.create('configured', SETTINGS);
      await db.keyspaces.create('dropped');
      await db.keyspaces.delete('dropped');
    },
    async check({ db }) {
      expect(await db.keyspaces.describe('configured')).toMatchObject(SETTINGS);
      await expect(db.keyspace('dropped').get('a')).rejects.toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
    },
  }),
  'history of changes': feature({
    isRestored: false,
    async write({ db }) {
      const { revision } = await db.keyspace('configured').set('a', 1);
      await db.keyspace('configured').set('a', 2);
      return revision;
    },
    async check({ db }, revision) {
      const values = [];
      for await (const event of db.keyspace('configured').watch({ prefix: '', from: revision - 1 }))
        if (event.type === 'put' && values.push(event.value) === 2) break;
      expect(values).toEqual([1, 2]);
    },
  }),
  indexes: feature({
    async write({ db }) {
      await db.keyspaces.create('users');
      await db.query('CREATE INDEX by_city ON users (city, age DESC)');
      await db.query('CREATE INDEX by_age ON users (age) GLOBAL');
      await db.query('CREATE UNIQUE INDEX by_email ON users (LOWER(email)) WHERE age >= 18');
      await db.keyspace('users').set('ada', { city: 'London', age: 36, email: 'Ada@example.com' });
    },
    async check({ db }) {
      for (const name of ['by_city', 'by_age', 'by_email'])
        expect(await db.indexes.verify('users', name)).toMatchObject({
          entries: 1,
          missing: [],
          foreign: [],
        });
      expect(await db.query('SELECT city FROM users WHERE age = 36').all()).toEqual([{ city: 'London' }]);
      const users = db.keyspace('users');
      await users.set('child', { age: 9, email: 'ada@example.com' });
      await expect(users.update('child', { age: 18 })).rejects.toMatchObject({ code: 'HF_NOT_UNIQUE' });
    },
  }),
  schemas: feature({
    async write({ db }) {
      await db.keyspaces.create('tickets');
      await db.schemas.set('tickets', {
        type: 'object',
        properties: { code: { type: 'string', pattern: '^[A-Z]+$' } },
      });
    },
    async check({ db }) {
      await db.keyspace('tickets').set('1', { code: 'A' });
      await expect(db.keyspace('tickets').set('1', { code: 'a' })).rejects.toMatchObject({
        code: 'HF_SCHEMA_VIOLATION',
      });
    },
  }),
  'leaderless values': feature({
    async write({ db }) {
      for (const values of ['latest', 'counter', 'set', 'concurrent'] as const)
        await db.keyspaces.create(values, { replication: { mode: 'leaderless', factor: 1, values } });
      await db.keyspace('latest').set('a', 1);
      await db.keyspace('counter').increment('a', 5);
      await db.keyspace('set').change('a', { add: ['x', 'y'] });
      await db.keyspace('set').change('a', { remove: ['x'] });
      for (const value of [1, 2]) await db.keyspace('concurrent').set('a', value);
    },
    async check({ db }) {
      const items = await Promise.all(['latest', 'counter', 'set'].map((name) => db.keyspace(name).get('a')));
      expect(items.map((item) => item?.value)).toEqual([1, 5, ['y']]);
      const siblings = await db.keyspace('concurrent').getConcurrent('a');
      expect(new Set(siblings.values.map(({ value }) => value))).toEqual(new Set([1, 2]));
    },
  }),
  'leases, locks and elections': feature({
    // The server is killed before the client releases these.
    async write({ db }) {
      const lease = await db.lease({ ttlMs: DAY_MS });
      await db.keyspace('default').set('leased', 1, { lease });
      await db.election('scheduler').campaign('ada', { ttlMs: DAY_MS });
      await db.lock('nightly', { ttlMs: DAY_MS });
      return lease.id;
    },
    async check({ cluster, db }, lease) {
      expect(await db.tryLock('nightly')).toBeUndefined();
      expect(await db.election('scheduler').leader()).toMatchObject({ value: 'ada' });
      expect(await db.keyspace('default').get('leased')).toMatchObject({ value: 1 });
      await cluster.http.request('DELETE', `/v1/leases/${lease}`);
      await expect.poll(() => db.keyspace('default').get('leased')).toBeUndefined();
    },
  }),
  queues: feature({
    async write({ db }) {
      const queue = db.queue('emails');
      await queue.enqueue('dead', { maxAttempts: 1 });
      await (await queue.receive(WAIT))[0].retry();
      await queue.enqueue('in flight', { group: 'ada' });
      await queue.enqueue('next of its group', { group: 'ada' });
      const [{ receipt }] = await queue.receive({ ...WAIT, visibilityMs: DAY_MS / 4 });
      await queue.enqueue('ready', { priority: 3 });
      const { id } = await queue.enqueue('delayed', { delayMs: DAY_MS });
      return { receipt, id };
    },
    async check({ cluster, db }, { receipt, id }) {
      const queue = db.queue('emails');
      expect(await queue.receive(WAIT)).toMatchObject([{ body: 'ready', priority: 3 }]);
      expect(await queue.receive({ waitMs: 0 })).toEqual([]);
      await cluster.call(cluster.gatewayUrl, 'POST', '/v1/keyspaces/default/queues/emails:acknowledge', {
        receipt,
      });
      expect(await queue.receive(WAIT)).toMatchObject([{ body: 'next of its group' }]);
      expect(await queue.cancel(id)).toEqual({ isChanged: true, state: 'delayed' });
      expect(await Array.fromAsync(queue.messages('dead'))).toMatchObject([{ body: 'dead' }]);
    },
  }),
  'rate limits': feature({
    write: ({ db }) => db.rateLimit('login', RATE),
    async check({ db }) {
      expect(await db.rateLimit('login', RATE)).toMatchObject({ remaining: 3 });
    },
  }),
  schedules: feature({
    write: ({ db }) => db.keyspace('default').schedules.put('yearly', SCHEDULE),
    async check({ db }) {
      const { schedules } = db.keyspace('default');
      expect(await schedules.get('yearly')).toMatchObject(SCHEDULE);
      await schedules.run('yearly');
      expect(await db.queue('reports').receive(WAIT)).toMatchObject([{ body: SCHEDULE.body }]);
    },
  }),
  'change feeds': feature({
    async write({ db }) {
      await db.keyspaces.create('prices');
      const prices = db.keyspace('prices');
      await prices.feeds.put('search', { queue: 'changes' });
      await prices.set('tea', 300);
      await expect.poll(() => prices.queue('changes').stats()).toMatchObject({ ready: 1 });
    },
    async check({ db }) {
      await db.keyspace('prices').set('tea', 350);
      for (const value of [300, 350]) {
        const [message] = await db.keyspace('prices').queue('changes').receive(WAIT);
        expect(message.body).toMatchObject({ key: 'tea', new: { value } });
        await message.acknowledge();
      }
    },
  }),
  webhooks: feature({
    write: ({ db }) => db.webhooks.set('default', 'paid', { url: 'http://127.0.0.1:8080/' }),
    async check({ db }, { secret = '' }) {
      const receiver = await startReceiver();
      await db.webhooks.set('default', 'paid', { url: receiver.url });
      await db.queue('paid').enqueue(1);
      const { headers, body } = await receiver.next();
      const sentAt = new Date(1000 * Number(headers['webhook-timestamp']));
      expect(headers['webhook-signature']).toBe(
        new Webhook(secret).sign(headers['webhook-id'], sentAt, body),
      );
    },
  }),
  'API keys': feature({
    write: ({ db }) => db.access.createKey({ tenant: 'acme', grants: [{ keyspace: 'users', role: 'read' }] }),
    async check({ cluster }, { key }) {
      await using reader = await connectToGateway(cluster.gatewayUrl, { token: key });
      expect(await reader.keyspace('users').get('ada')).toMatchObject({ value: { age: 36 } });
      await expect(reader.keyspace('users').delete('ada')).rejects.toMatchObject({ code: 'HF_FORBIDDEN' });
    },
  }),
  'DynamoDB tables, streams and credentials': feature({
    async write({ cluster, db, clockOffsetMs }) {
      const { key } = await db.access.createKey({
        tenant: 'acme',
        grants: [{ keyspace: '*', role: 'admin' }],
      });
      const sdk = await connectSdk(cluster.gatewayUrl, key, { systemClockOffset: clockOffsetMs });
      await sdk.createTable({
        ...defineTable('items'),
        AttributeDefinitions: ['id', 'owner'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
        GlobalSecondaryIndexes: [
          {
            IndexName: 'owners',
            KeySchema: [{ AttributeName: 'owner', KeyType: 'HASH' }],
            Projection: { ProjectionType: 'ALL' },
          },
        ],
        StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
      });
      await sdk.putItem({ TableName: 'items', Item: ITEM });
      return sdk.config.credentials();
    },
    async check({ cluster, clockOffsetMs }, credentials) {
      const config = { credentials, systemClockOffset: clockOffsetMs };
      const sdk = await connectSdk(cluster.gatewayUrl, cluster.rootKey, config);
      expect((await sdk.getItem({ TableName: 'items', Key: { id: ITEM.id } })).Item).toEqual(ITEM);
      expect((await sdk.scan({ TableName: 'items', IndexName: 'owners' })).Items).toEqual([ITEM]);

      const streams = new DynamoDBStreams({
        ...config,
        endpoint: sdk.config.endpoint!,
        region: sdk.config.region,
      });
      onTestFinished(() => streams.destroy());
      const StreamArn = (await sdk.describeTable({ TableName: 'items' })).Table?.LatestStreamArn;
      const images = [];
      for (const { ShardId } of (await streams.describeStream({ StreamArn })).StreamDescription?.Shards ??
        []) {
        const { ShardIterator } = await streams.getShardIterator({
          StreamArn,
          ShardId,
          ShardIteratorType: 'TRIM_HORIZON',
        });
        const { Records = [] } = await streams.getRecords({ ShardIterator });
        images.push(...Records.map(({ dynamodb }) => dynamodb?.NewImage));
      }
      expect(images).toEqual([ITEM]);
    },
  }),
  'Deno KV entries': feature({
    async write({ cluster, db }) {
      await db.keyspaces.create('deno');
      using kv = await openKv(`${cluster.gatewayUrl}/kv/deno`, { accessToken: cluster.rootKey });
      return (await kv.set(['users', 1, true], new Map([['at', new Date(5)]]))).versionstamp;
    },
    async check({ cluster }, versionstamp) {
      using kv = await openKv(`${cluster.gatewayUrl}/kv/deno`, { accessToken: cluster.rootKey });
      expect(await kv.get(['users', 1, true])).toMatchObject({
        value: new Map([['at', new Date(5)]]),
        versionstamp,
      });
    },
  }),
  migrations: feature({
    async write(context) {
      await context.db.keyspace('default').set('migrated', { runs: 0 });
      await migrate(context, MIGRATION);
    },
    async check(context) {
      await migrate(context, MIGRATION);
      expect(await context.db.keyspace('default').get('migrated')).toMatchObject({ value: { runs: 1 } });
    },
  }),
  'migrations that create keyspaces': feature({
    write: (context) => migrate(context, SHOP_MIGRATIONS),
    async check(context) {
      const stray = [
        { name: 'records-keyspace.txt', text: 'stray' },
        { name: '2_cents.sql', text: SHOP_MIGRATIONS['2_cents.sql'] },
      ];
      await expect(context.db.migrations.apply(stray)).rejects.toThrow('in doubt');
      await migrate(context, {
        ...SHOP_MIGRATIONS,
        '3_tax.sql': 'UPDATE shop SET amount = amount + 1 WHERE TRUE',
      });
      expect(await context.db.query('SELECT amount FROM shop WHERE amount > 0').all()).toEqual([
        { amount: 4501 },
      ]);
    },
  }),
  'the history that governs a keyspace': feature({
    async write(context) {
      await context.db.keyspaces.create('tariffs');
      await context.db.keyspace('tariffs').set('tea', { amount: 45 });
      await migrate(context, { 'records-keyspace.txt': 'price-migrations', ...PRICE_MIGRATION });
    },
    async check(context) {
      const withRecords = (name: string) => [
        { name: 'records-keyspace.txt', text: name },
        { name: '1.sql', text: PRICE_MIGRATION['1.sql'] },
      ];
      await expect(context.db.migrations.apply(withRecords('other'))).rejects.toThrow('in doubt');
      expect(await context.db.migrations.apply(withRecords('price-migrations'))).toBe(0);
    },
  }),
  'idempotency keys of statements': feature({
    async write(context) {
      await context.db.keyspaces.create('stock');
      await context.db.cluster.split('stock', 'm');
      for (const key of ['a', 'z']) await context.db.keyspace('stock').set(key, { n: 0 });
      return sendStatements(context);
    },
    async check(context, results) {
      expect(await sendStatements(context)).toMatchObject(results);
      const rows = await context.db.keyspace('stock').getMany(['a', 'z']);
      expect(rows).toMatchObject([{ value: { n: 1111 } }, { value: { n: 1110 } }]);
    },
  }),
  'schedules of jobs': feature({
    write: ({ holdfast }) =>
      holdfast('job', 'schedule', 'set', 'yearly', 'compaction', '--cron', SCHEDULE.cron),
    async check({ holdfast }) {
      expect(await holdfast('job', 'schedule', 'list')).toMatch(/yearly +compaction +0 3 1 6/);
    },
  }),
  jobs: feature({
    isRestored: false,
    write: ({ holdfast }) => holdfast('job', 'start', 'index-verify', 'keyspace=users', 'index=by_city'),
    async check({ holdfast }) {
      expect(await holdfast('job', 'list', '--kind', 'index-verify')).toMatch(/by_city +done/);
    },
  }),
  'audit log': feature({
    isRestored: false,
    write: ({ holdfast }) => holdfast('audit', 'head'),
    async check({ holdfast }, pin) {
      await holdfast('audit', 'verify', '--pin', pin.trim());
      expect(await holdfast('audit', '--action', 'keyspace.delete')).toContain('dropped');
    },
  }),
};
