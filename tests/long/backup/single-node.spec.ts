import { createBackup, restoreBackup } from '@holdfast/backup';
import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { uncompressedCodec } from '../../../libs/testing/sim/src/world/backup-codec.ts';
import { BackupProcess, type Bucket } from '../../../libs/testing/sim/testing/backup-processes.ts';

function startCluster(seed: number, nodes: number, bucket: Bucket) {
  const cluster = new SimulatedCluster({ seed, nodes }).startAll();
  const db = cluster.newClient();
  const { clock } = cluster.addClientMachine(1);
  const { world } = new BackupProcess({ client: db, clock, codec: uncompressedCodec }, bucket, seed);
  return { db, world, run: <T>(work: () => Promise<T>) => cluster.settle(db.ready().then(work)) };
}

it.each([1, 3])(
  'a single node restores the leaderless keyspaces of %i nodes, with a factor of 3',
  async (nodes) => {
    const bucket: Bucket = new Map();
    const source = startCluster(1, nodes, bucket);
    const { identity: fromCluster } = await source.run(async () => {
      const { db } = source;
      await db.keyspaces.create('carts', { replication: { mode: 'leaderless' } });
      await db.keyspaces.create('visits', { replication: { mode: 'leaderless', values: 'counter' } });
      await db.keyspace('carts').set('k', 'full');
      await db.keyspace('visits').increment('k', 7);
      return createBackup(source.world);
    });

    const { db, world, run } = startCluster(2, 1, bucket);
    await run(async () => {
      await restoreBackup(world, { fromCluster });
      await restoreBackup(world, { fromCluster, part: { keyspace: 'carts', to: 'copy' } });
      const items = await Promise.all(['carts', 'copy', 'visits'].map((name) => db.keyspace(name).get('k')));
      expect(items.map((item) => item?.value)).toEqual(['full', 'full', 7]);
      expect(await db.keyspaces.describe('carts')).toMatchObject({ replication: { factor: 3 } });
    });
  },
);
