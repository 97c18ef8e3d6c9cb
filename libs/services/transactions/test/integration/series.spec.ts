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

it.each([
  { tags: 'wxyz', copied: 'abcd', commits: 4 },
  // The first batch takes a value that the second one has found free.
  { tags: 'xxyy', copied: 'ac', commits: 5 },
])(
  'reads the next batch during a commit while that helps, with the unique values $tags',
  async ({ tags, copied, commits }) => {
    const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
    const client = cluster.connect(0);
    const { clock } = cluster.addClientMachine(9);
    for (const name of ['source', 'copy']) await cluster.settle(client.keyspaces.create(name));
    await cluster.settle(client.query('CREATE UNIQUE INDEX by_tag ON copy (tag)').all(), 60_000);
    await cluster.settle(
      client.keyspace('source').setMany(['a', 'b', 'c', 'd'].map((key, i) => [key, { tag: tags[i] }])),
    );
    const events: string[] = [];
    const checkpoint = new Checkpoint<BatchProgress>(client, 'default', 'checkpoint');
    const run = runInBatches<BatchProgress>({
      client: {
        execute: (operation) => client.execute(operation),
        statements: {
          page(request) {
            if (request.transaction !== undefined) events.push('read');
            return client.statements.page(request);
          },
        },
      },
      clock,
      random: new Prng(1),
      text: 'INSERT INTO copy (_key, tag) SELECT _key, tag FROM source ON CONFLICT DO NOTHING',
      parameters: [],
      keysMax: 1,
      checkpoint: {
        read: () => checkpoint.read(),
        // In simulated time, so the read of the next batch ends first.
        write: (...parts) =>
          new Promise<void>((resolve) => clock.schedule(500, resolve)).then(() => checkpoint.write(...parts)),
      },
      readProgress: (row) => row,
      toRow: (progress) => progress,
      checkStop: () => undefined,
      beforeCommit: () => Promise.resolve(void events.push('commit')),
      onProgress: () => void events.push('done'),
    });
    expect(await cluster.settle(run, 60_000)).toMatchObject({ next: null, changed: copied.length });
    const rows = await cluster.settle(Array.fromAsync(client.keyspace('copy').scan()));
    expect(rows.map(({ key }) => key).join('')).toBe(copied);
    expect(events.slice(0, 5)).toEqual(['read', 'commit', 'read', 'done', 'commit']);
    expect(events.filter((event) => event === 'commit')).toHaveLength(commits);
  },
);
