import { Prng } from '@holdfast/io';
import { type BatchProgress, Checkpoint, runInBatches } from '@holdfast/transactions';
import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

it('repeats a batch whose range is split between its reads and its commit', async () => {
  const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
  const client = cluster.connect(0);
  const { clock } = cluster.addClientMachine(9);
  await cluster.settle(client.keyspace('default').setMany(['a', 'z'].map((key) => [key, { n: 0 }])));
  let commits = 0;
  const run = runInBatches<BatchProgress>({
    client,
    clock,
    random: new Prng(1),
    text: 'UPDATE "default" SET n = n + 1 WHERE n >= 0',
    parameters: [],
    checkpoint: new Checkpoint(client, 'default', 'checkpoint'),
    readProgress: (row) => row,
    toRow: (progress) => progress,
    checkStop: () => undefined,
    onProgress: () => undefined,
    beforeCommit: async () => {
      if (commits++ === 0) await client.cluster.split('default', 'm');
    },
  });
  expect(await cluster.settle(run)).toMatchObject({ next: null, changed: 2 });
  const rows = await cluster.settle(client.keyspace('default').getMany(['a', 'z']));
  expect([commits, rows.map((row) => row?.value)]).toEqual([2, [{ n: 1 }, { n: 1 }]]);
});

it.each([
  'SELECT _key, n FROM source WHERE',
  'SELECT s._key, s.n FROM source s JOIN source_names o ON o._key = s._key WHERE',
  'SELECT _key || tag, n FROM source AS s CROSS JOIN UNNEST(s.tags) AS tag WHERE',
])('refuses an expiring row before the first batch of %s', async (select) => {
  const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
  const client = cluster.connect(0);
  const { clock } = cluster.addClientMachine(9);
  const copy = (condition: string): Promise<BatchProgress> =>
    runInBatches<BatchProgress>({
      client,
      clock,
      random: new Prng(1),
      text: `INSERT INTO copy (_key, n) ${select} ${select.includes(' s.') ? 's.' : ''}${condition} ORDER BY 1`,
      parameters: [],
      keysMax: 1,
      checkpoint: new Checkpoint(client, 'default', 'checkpoint'),
      readProgress: (row) => row,
      toRow: (progress) => progress,
      checkStop: () => undefined,
      onProgress: () => undefined,
    });
  const run = async (): Promise<void> => {
    for (const name of ['source', 'source_names', 'copy']) await client.keyspaces.create(name);
    for (const [n, key] of ['a', 'b', 'c'].entries()) {
      await client.keyspace('source').set(key, { n, tags: ['x'] }, key === 'c' ? { ttlMs: 3_600_000 } : {});
      await client.keyspace('source_names').set(key, {});
    }
    await expect(copy('n >= 0')).rejects.toThrow('a selected row expires');
    expect(await client.query('SELECT _key FROM copy').all()).toEqual([]);
    expect(await copy('n < 2')).toMatchObject({ changed: 2 });
  };
  await cluster.settle(run(), 600_000);
});
