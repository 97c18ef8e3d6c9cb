import { SimulatedCluster } from '@holdfast/sim';
import { expect, it, vi } from 'vitest';
import { CommandBuilder } from '../../src/log/commands/command-builder.ts';
import { MutationKind } from '../../src/log/commands/command.ts';

const ROWS = Array.from({ length: 1000 }, (_, n) => [`k${n}`, { n }] as const);

it.each([
  ['UPDATE t SET n = n + 1 WHERE TRUE', [{ rows: 1000, total: 500_500 }]],
  ['DELETE FROM t WHERE n > 0', [{ rows: 1, total: 0 }]],
])('each batch of %s is one block in the log', async (text, after) => {
  const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
  const db = cluster.connect(0);
  await cluster.settle(db.keyspaces.create('t'));
  await cluster.settle(db.query('CREATE INDEX by_n ON t (n)').all());
  await cluster.settle(db.keyspace('t').setMany(ROWS));
  using write = vi.spyOn(CommandBuilder.prototype, 'write');
  await cluster.settle(db.query(text, [], { atomic: false }).all());
  expect(write.mock.calls.filter(([kind]) => kind === MutationKind.putRows)).toHaveLength(2);
  expect(await cluster.settle(db.query('SELECT COUNT(*) AS rows, SUM(n) AS total FROM t').all())).toEqual(
    after,
  );
  expect(await cluster.settle(db.indexes.verify('t', 'by_n'))).toMatchObject({ missing: [], foreign: [] });
});
