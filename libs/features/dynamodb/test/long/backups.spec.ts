import { createBackup, DirectoryStore, restoreBackup } from '@holdfast/backup';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { expect, it } from 'vitest';
import { Tables, toKeySchema } from '../../testing/tables.ts';

const WAIT_MS = 300_000;
const Item = { id: { S: 'a' }, at: { N: '1' }, tag: { B: 'AP8=' } };

async function expectTable(world: BackupCluster, tables: Tables, TableName: string): Promise<void> {
  const query = {
    TableName,
    IndexName: 'by-tag',
    KeyConditionExpression: 'tag = :t',
    ExpressionAttributeValues: { ':t': Item.tag },
  };
  await expect(world.settle(world.client.keyspace(TableName).set('k', {}))).rejects.toMatchObject({
    code: 'HF_SCHEMA_VIOLATION',
  });
  expect((await tables.send('Query', query)).Items).toEqual([Item]);
}

it('restores a table in place, under another name, and into another cluster', async () => {
  const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
  const source = new BackupCluster(1, objects);
  const tables = new Tables(source, source.client);
  const { TableDescription } = await tables.create(
    { id: 'S', at: 'N', tag: 'B' },
    {
      GlobalSecondaryIndexes: [
        { IndexName: 'by-tag', KeySchema: toKeySchema('tag'), Projection: { ProjectionType: 'ALL' } },
      ],
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
    },
  );
  await tables.send('PutItem', { Item });
  const { id: backup } = await source.settle(createBackup(source.backups), WAIT_MS);
  await tables.send('DeleteItem', { Key: { id: Item.id, at: Item.at } });

  await source.settle(
    restoreBackup(source.backups, { backup, part: { keyspace: 'items', to: 'copy' } }),
    WAIT_MS,
  );
  await expectTable(source, tables, 'copy');
  await tables.send('UpdateTable', { DeletionProtectionEnabled: true });
  await source.settle(
    restoreBackup(source.backups, { backup, part: { keyspace: 'items' }, rollback: true }),
    WAIT_MS,
  );
  await expectTable(source, tables, 'items');
  expect((await tables.send('DescribeTable')).Table).toMatchObject({
    LatestStreamArn: undefined,
    DeletionProtectionEnabled: true,
  });
  // The stream lacks the changes of the restore.
  await expect(
    tables.send('DescribeStream', { StreamArn: TableDescription.LatestStreamArn }),
  ).rejects.toThrow('not found');
  await tables.send('UpdateTable', {
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
  });

  const target = new BackupCluster(2, objects);
  await target.settle(restoreBackup(target.backups, { backup }), WAIT_MS);
  await expectTable(target, new Tables(target, target.client), 'items');
});

it('refuses rows that are no items of the table, and the replacement of a protected table', async () => {
  const world = new BackupCluster(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
  const tables = new Tables(world, world.client);
  await tables.create({ id: 'S' }, { DeletionProtectionEnabled: true });
  // More than a restore writes without a staging keyspace.
  await world.settle(world.client.keyspace('default').set('a', { text: 'x'.repeat(200_000) }));
  const { id: backup } = await world.settle(createBackup(world.backups), WAIT_MS);
  const restore = (mode: object) =>
    world.settle(
      restoreBackup(world.backups, { backup, part: { keyspace: 'default', to: 'items' }, ...mode }),
      WAIT_MS,
    );
  await expect(restore({ overwrite: true })).rejects.toMatchObject({ code: 'HF_SCHEMA_VIOLATION' });
  await expect(restore({ rollback: true })).rejects.toThrow('deletion protection');
  expect(await world.settle(world.client.keyspace('items').count({ prefix: '' }))).toBe(0);
});

it('describes a stream that a restore has ended as disabled, and enables a new one', async () => {
  const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
  const [source, target] = [1, 2].map((seed) => new BackupCluster(seed, objects));
  const StreamSpecification = { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' };
  const { TableDescription: before } = await new Tables(source, source.client).create(
    { id: 'S' },
    { StreamSpecification },
  );
  // It expires before the restore, so the stream would lack its removal.
  await source.settle(source.client.keyspace('items').set('a', { id: 'a' }, { ttlMs: 10_000 }));
  const { id: backup } = await source.settle(createBackup(source.backups), WAIT_MS);
  await target.pass(60_000);
  const { attention } = await target.settle(restoreBackup(target.backups, { backup }), WAIT_MS);
  expect(attention).toMatchObject([
    { kind: 'stream', command: expect.stringContaining('--table-name items') },
  ]);
  const tables = new Tables(target, target.client);
  expect((await tables.send('DescribeTable')).Table).toMatchObject({ StreamSpecification: undefined });
  await tables.send('UpdateTable', { StreamSpecification });
  const { Table: after } = await tables.send('DescribeTable');
  expect(after).toMatchObject({ StreamSpecification });
  expect(after.LatestStreamArn).not.toBe(before.LatestStreamArn);
});
