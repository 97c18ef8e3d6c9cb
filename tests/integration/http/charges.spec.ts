/** Every way to store bytes is charged to its caller, and refused beyond the quota of its keyspace (ADR 0144). */
import type { Client } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectSdk, defineTable } from '../../framework/dynamodb-sdk.ts';
import { parseBody } from '../../framework/http.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const BYTES = 50_000;
const LARGE = { text: 'x'.repeat(BYTES), n: 0 };
/** Longer than the interval between two measurements. */
const QUOTA_LAG_MS = 7000;
const FULL = { code: 'HF_KEYSPACE_FULL', outcome: 'not_applied' };

let cluster: InProcessCluster;
let root: DirectClient;
let tenants = 0;

beforeAll(async () => {
  cluster = await InProcessCluster.start();
  root = await cluster.connect();
  await root.keyspaces.create('k');
  await root.keyspaces.create('k-leaderless', { replication: { mode: 'leaderless', write: 3 } });
  await root.keyspaces.create('k-sets', { replication: { mode: 'leaderless', write: 3, values: 'set' } });
  await root.cluster.split('k', 'x');
  await root.keyspace('k').set('row', LARGE);
});
afterAll(async () => {
  await root.close();
  await cluster[Symbol.asyncDispose]();
});

async function createTenant(limits: object = {}) {
  const tenant = `t${++tenants}`;
  const body = JSON.stringify({ tenant, grants: [{ role: 'admin', keyspace: 'k*' }], limits });
  const created = await cluster.http.request('POST', '/v1/api-keys', {
    body,
    headers: { 'content-type': 'application/json' },
  });
  const { key } = parseBody(created) as { readonly key: string };
  const readUsage = async () =>
    (
      parseBody(await cluster.http.request('GET', `/v1/usage?tenant=${tenant}`)) as {
        total: Record<string, number>;
      }
    ).total;
  return { key, db: cluster.newGatewayClient(cluster.gatewayUrl, key), readUsage };
}

/** Each of them stores about `BYTES`. */
const WRITES: Readonly<Record<string, (db: Client) => PromiseLike<unknown>>> = {
  'a put': (db) => db.keyspace('k').set('row', LARGE),
  'a conditional put': (db) => db.keyspace('k').set('row', LARGE, { where: 'n >= 0' }),
  'a patch': (db) => db.keyspace('k').update('row', { n: 1 }),
  'a patch that another range decides': (db) =>
    db.keyspace('k').atomic().update('row', { n: 2 }).delete('z').commit(),
  'the steps after a failed check': (db) =>
    db
      .keyspace('k')
      .atomic()
      .check('row', { exists: false })
      .otherwise((steps) => steps.update('row', { n: 3 }))
      .commit(),
  UPDATE: (db) => db.query(`UPDATE k SET n = n + 1 WHERE _key = 'row'`),
  'INSERT … SELECT': (db) =>
    db.query(`INSERT INTO k (_key, text) SELECT 'copy${tenants}', text FROM k WHERE _key = 'row'`),
  'UPDATE in a transaction': (db) =>
    db.transaction((tx) => tx.query(`UPDATE k SET n = 5 WHERE _key = 'row'`).all()),
  'a message': (db) => db.keyspace('k').queue('q').enqueue(LARGE),
  'a delayed message': (db) => db.keyspace('k').queue('later').enqueue(LARGE, { delayMs: 1000 }),
  'a message in a transaction': (db) =>
    db.keyspace('k').atomic().enqueue(db.keyspace('k').queue('q'), LARGE).commit(),
  'a leaderless put': (db) => db.keyspace('k-leaderless').set('row', LARGE),
  'a change of a set': (db) =>
    db
      .keyspace('k-sets')
      .change('row', { add: Array.from({ length: 100 }, (_, i) => String(i).padEnd(BYTES / 100)) }),
};

describe('committed bytes', () => {
  it.each(Object.keys(WRITES))('of %s are charged', async (name) => {
    const { db, readUsage } = await createTenant();
    await WRITES[name](db);
    expect((await readUsage())['bytes_written'] / BYTES).toBeCloseTo(1, 1);
  });

  it('are not charged for a failed condition or a repetition, and statements count their rows', async () => {
    const { db, readUsage } = await createTenant();
    for (let i = 0; i < 2; i++) await db.keyspace('k').set('row', LARGE, { idempotencyKey: 'once' });
    await expect(db.keyspace('k').set('row', LARGE, { where: 'n < 0' })).rejects.toThrow(
      'HF_PRECONDITION_FAILED',
    );
    await db.query(`INSERT INTO k (_key, n) VALUES ('a', -1), ('b', -1)`);
    await db.query('DELETE FROM k WHERE n = -1');
    const usage = await readUsage();
    expect(usage).toMatchObject({ puts: 5, deletes: 2 });
    expect(usage['bytes_written'] / BYTES).toBeCloseTo(1, 1);
  });

  it('include the copies in feeds, and use up the limit of the key', async () => {
    for (const [name, prefix] of [
      ['f1', ''],
      ['f2', 'r'],
      ['f3', 'other'],
    ])
      await root.keyspace('k').feeds.put(name, { queue: name, prefix });
    await cluster.advance(500);
    const { db, readUsage } = await createTenant({ bytesPerSecond: 100 });
    await db.keyspace('k').update('row', { n: 1 });
    expect((await readUsage())['bytes_written'] / BYTES / 5).toBeCloseTo(1, 1);
    const refused = await db
      .keyspace('k')
      .get('absent')
      .catch((error: unknown) => error);
    expect(refused).toMatchObject({ code: 'HF_QUOTA_EXCEEDED' });
    expect((refused as { retryAfterMs: number }).retryAfterMs).toBeGreaterThan((1000 * BYTES) / 100);
  });
});

describe('beyond its quota, a keyspace', () => {
  beforeAll(async () => {
    await root.keyspace('k').set('acknowledged', 1, { idempotencyKey: 'before' });
    for (const name of ['k', 'k-leaderless', 'k-sets'])
      await root.keyspaces.update(name, { quotaBytes: 10_000 });
    await cluster.advance(QUOTA_LAG_MS);
  });

  it.each(Object.keys(WRITES))('refuses %s', async (name) => {
    await expect(WRITES[name]((await createTenant()).db)).rejects.toMatchObject(FULL);
  });

  it('refuses a feed that would copy its rows', async () => {
    const created = root.keyspace('k').feeds.put('copy', { queue: 'copy', includeExisting: true });
    await expect(created).rejects.toMatchObject(FULL);
  });

  it('repeats the result of an earlier write, and leaves other keyspaces alone', async () => {
    await root.keyspace('k').set('acknowledged', 1, { idempotencyKey: 'before' });
    await root.keyspace('default').set('row', LARGE);
    expect(await root.keyspace('k').get('acknowledged')).toMatchObject({ value: 1 });
  });

  it('has its quota changed only by an administrator of the cluster', async () => {
    const { db } = await createTenant();
    await expect(db.keyspaces.update('k', { quotaBytes: 0 })).rejects.toMatchObject({ code: 'HF_FORBIDDEN' });
    expect(await db.keyspaces.update('k', { keyBytesMax: 99 })).toMatchObject({
      quotaBytes: 10_000,
      isFull: true,
    });
    await root.keyspaces.update('k-leaderless', { quotaBytes: 0 });
    await WRITES['a leaderless put'](db);
  });

  it('acknowledges a message beside a refused one', async () => {
    await root.keyspaces.create('small', { quotaBytes: 1 });
    const queue = root.keyspace('small').queue('q');
    await queue.enqueue(1);
    await cluster.advance(QUOTA_LAG_MS);
    const [message] = await queue.receive();
    const results = await Promise.allSettled([queue.enqueue(2), message.acknowledge()]);
    expect(results).toMatchObject([{ reason: FULL }, { status: 'fulfilled' }]);
  });

  it('can be emptied, while its feeds continue, and then accepts writes again', async () => {
    const keys = root.keyspace('k');
    await keys.delete('acknowledged');
    await root.query(`DELETE FROM k WHERE _key = 'row'`);
    await root.query('DELETE FROM k WHERE TRUE');
    await cluster.advance(QUOTA_LAG_MS);
    await expect(keys.set('row', 1)).rejects.toMatchObject(FULL);
    const bodies: unknown[] = [];
    for (const name of ['q', 'later', 'f1', 'f2']) {
      for (let messages; (messages = await keys.queue(name).receive({ waitMs: 200 })).length > 0;) {
        bodies.push(messages[0].body);
        await messages[0].acknowledge();
      }
    }
    expect(bodies).toContainEqual(expect.objectContaining({ type: 'delete', key: 'row' }));
    await cluster.advance(QUOTA_LAG_MS);
    await keys.set('row', 1);
  });
});

it('the items of a table are charged, and have its quota', async () => {
  const { key, readUsage } = await createTenant();
  const sdk = await connectSdk(cluster.gatewayUrl, key);
  const item = { TableName: 'k-table', Key: { id: { S: 'a' } } };
  await sdk.createTable(defineTable(item.TableName));
  await sdk.putItem({ TableName: item.TableName, Item: { ...item.Key, text: { S: LARGE.text } } });
  const update = { ...item, UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': { N: '1' } } };
  await sdk.updateItem(update);
  expect((await readUsage())['bytes_written'] / BYTES / 2).toBeCloseTo(1, 1);
  expect(await root.keyspaces.update(item.TableName, { quotaBytes: 1 })).toMatchObject({
    owner: { tenant: `t${tenants}` },
  });
  await cluster.advance(QUOTA_LAG_MS);
  await expect(sdk.updateItem(update)).rejects.toThrow('HF_KEYSPACE_FULL');
  await sdk.deleteItem(item);
});

it(
  'a range is split between its keyspaces long before their schemas reach its limit',
  FULL_SCALE_ONLY,
  async () => {
    const ids: number[] = [];
    for (let i = 0; i < 9; i++) {
      ids.push((await root.keyspaces.create(`wide-${i}`)).id);
      await root.schemas.set(`wide-${i}`, { description: 'x'.repeat(130_000) });
    }
    await cluster.advance(2000);
    expect(ids).toContain((await root.cluster.fetchRanges()).at(-1)?.start.keyspace);
  },
);
