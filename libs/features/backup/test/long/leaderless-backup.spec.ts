import { createBackup, DirectoryStore, restoreBackup, verifyBackup } from '@holdfast/backup';
import { json } from '@holdfast/client';
import { SimDisk } from '@holdfast/sim';
import { BackupCluster } from '@holdfast/sim/testing/backup-cluster';
import { expect, it } from 'vitest';

const WAIT_MS_MAX = 200_000;

it('a backup has what any replica of a leaderless keyspace had, and restores it over later values', async () => {
  const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
  const source = new BackupCluster(1, objects);
  const { client, backups } = source;
  const create = (name: string, values: 'latest' | 'counter' | 'set' | 'concurrent'): Promise<unknown> =>
    source.settle(client.keyspaces.create(name, { replication: { mode: 'leaderless', values } }));
  await create('carts', 'latest');
  await create('hits', 'counter');
  await create('tags', 'set');
  await create('lists', 'concurrent');
  const carts = client.keyspace<string>('carts');
  const hits = client.keyspace<number>('hits');
  const tags = client.keyspace('tags', json<readonly string[]>());
  const lists = client.keyspace<string>('lists');
  for (const key of ['a', 'b', 'c']) await source.settle(carts.set(key, 'old', { consistency: 'all' }));

  // Only one replica has the latest writes, and the deletion.
  const [, ...others] = source.servers;
  for (const server of others) {
    server.wanted = false;
    source.kill(server, 'power');
  }
  await source.settle(carts.set('a', 'new'));
  await source.settle(carts.delete('b'));
  await source.settle(hits.increment('page', 7));
  await source.settle(tags.change('42', { add: ['pen', 'ink'] }));
  for (const item of ['x', 'y']) await source.settle(lists.set('42', item));
  for (const server of others) source.start(server);
  await source.settle(client.ready(WAIT_MS_MAX));
  const seen = async (from = client): Promise<unknown> => {
    const all = [];
    for (const name of ['carts', 'hits', 'tags', 'lists']) {
      const rows = [];
      for await (const { key, value } of from.keyspace(name).scan()) rows.push([key, value]);
      all.push(rows);
    }
    return all;
  };
  const expected = [
    [
      ['a', 'new'],
      ['c', 'old'],
    ],
    [['page', 7]],
    [['42', ['ink', 'pen']]],
    [
      ['42', 'x'],
      ['42', 'y'],
    ],
  ];
  await source.settle(createBackup(backups), WAIT_MS_MAX);
  const verified = await source.settle(verifyBackup(backups, { depth: 'restored' }), WAIT_MS_MAX);
  expect(verified.problems).toEqual([]);

  await source.settle(carts.set('a', 'later'));
  await source.settle(carts.delete('c'));
  await source.settle(hits.increment('page'));
  await source.settle(tags.change('42', { add: ['mat'], remove: ['pen'] }));
  await source.settle(lists.set('42', 'z'));
  for (const keyspace of ['carts', 'hits', 'tags', 'lists']) {
    const over = restoreBackup(backups, { part: { keyspace }, overwrite: true });
    await source.settle(over, WAIT_MS_MAX);
  }
  await source.pass(1000);
  expect(await source.settle(seen())).toEqual(expected);

  // An increment has no deleted key of its base.
  await source.settle(carts.delete('c', { consistency: 'all' }));
  const { id: backup } = await source.settle(createBackup(backups, { incremental: true }), WAIT_MS_MAX);
  const target = new BackupCluster(2, objects);
  await target.settle(target.client.ready(WAIT_MS_MAX));
  await target.settle(restoreBackup(target.backups, { backup }), WAIT_MS_MAX);
  await target.pass(1000);
  const [, ...merging] = expected;
  expect(await target.settle(seen(target.client))).toEqual([[['a', 'new']], ...merging]);
});

it('a leaderless keyspace that exceeds its quota is restored', async () => {
  const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
  const [source, target] = [new BackupCluster(1, objects), new BackupCluster(2, objects)];
  await source.settle(
    source.client.keyspaces.create('carts', { replication: { mode: 'leaderless' }, quotaBytes: 1 }),
  );
  await source.settle(source.client.keyspace<string>('carts').set('a', 'old', { consistency: 'all' }));
  await source.pass(7000);
  const { id: backup } = await source.settle(createBackup(source.backups), WAIT_MS_MAX);
  await target.settle(target.client.ready(WAIT_MS_MAX));
  await target.settle(restoreBackup(target.backups, { backup }), WAIT_MS_MAX);
  const carts = target.client.keyspace<string>('carts');
  expect(await target.settle(carts.get('a', { consistency: 'all' }))).toMatchObject({ value: 'old' });
  await expect(target.settle(carts.set('b', 'new'))).rejects.toMatchObject({ code: 'HF_KEYSPACE_FULL' });
});

it('a leaderless keyspace rejects writes until a complete restore has ended', async () => {
  const objects = new DirectoryStore(new SimDisk({ seed: 1 }), '/backups');
  const source = new BackupCluster(1, objects);
  await source.settle(source.client.keyspaces.create('carts', { replication: { mode: 'leaderless' } }));
  await source.settle(source.client.keyspace<string>('carts').set('a', 'old', { consistency: 'all' }));
  const { id: backup } = await source.settle(createBackup(source.backups), WAIT_MS_MAX);
  const target = new BackupCluster(2, objects);
  await target.settle(target.client.ready(WAIT_MS_MAX));
  const carts = target.client.keyspace<string>('carts');
  const answers: unknown[] = [];
  const onCheckpoint = async (): Promise<void> => {
    for (const write of [carts.set('a', 'new'), carts.delete('a')].map((call) =>
      call.catch((error: unknown) => error),
    ))
      answers.push(await write);
  };
  await target.settle(restoreBackup(target.backups, { backup, onCheckpoint }), WAIT_MS_MAX);
  const rejected = { code: 'HF_CONFLICT', outcome: 'not_applied' };
  expect(answers).toMatchObject([rejected, rejected]);
  await target.settle(carts.set('a', 'after', { consistency: 'all' }));
  expect(await target.settle(carts.get('a'))).toMatchObject({ value: 'after' });
});

it('a backup does not wait for a replica that dies while it compares', async () => {
  const source = new BackupCluster(1, new DirectoryStore(new SimDisk({ seed: 1 }), '/backups'));
  const { client, scheduler } = source;
  await source.settle(client.keyspaces.create('carts', { replication: { mode: 'leaderless' } }));
  const rows = Array.from({ length: 3000 }, (_, i) => [`k${i}`, 'x'.repeat(50)] as const);
  // All at once would be more than the small memtables of the simulator accept.
  for (let i = 0; i < rows.length; i += 100) {
    await source.settle(client.keyspace<string>('carts').setMany(rows.slice(i, i + 100)));
    await source.pass(200);
  }
  const sinceUs = scheduler.nowUs;
  const making = createBackup(source.backups);
  making.catch(() => undefined);
  await source.pass(20);
  const [, victim] = source.servers;
  victim!.wanted = false;
  source.kill(victim!, 'power');
  expect((await source.settle(making, WAIT_MS_MAX)).rows).toBeGreaterThanOrEqual(rows.length);
  expect(scheduler.nowUs - sinceUs).toBeLessThan(60_000_000);
});
