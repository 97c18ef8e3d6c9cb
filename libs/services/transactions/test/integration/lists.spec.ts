import { SimulatedCluster } from '@holdfast/sim';
import { expect, it } from 'vitest';

it('runs each statement of a list once, and copies no earlier writes for it', async () => {
  const cluster = new SimulatedCluster({ nodes: 1 }).startAll();
  const client = cluster.connect(0);
  const copied: number[] = [];
  const page: typeof client.statements.page = (request) => {
    copied.push(request.transaction?.writes.length ?? 0);
    return client.statements.page(request);
  };
  const texts = Array.from({ length: 16 }, (_, i) => [
    `INSERT INTO "default" (_key, n) VALUES ('${i}/a', 0), ('${i}/b', 0)`,
    `UPDATE "default" SET n = n + 1 WHERE _key LIKE '${i}/%'`,
  ]).flat();
  const statements = texts.map((text) => ({ text, parameters: [], expect: { min: 2, max: 2 } }));
  const result = await cluster.settle(
    client.lists.transact({ statements, enqueue: [] }, { statements: { page } }),
  );
  expect(result).toHaveProperty('results.length', 32);
  expect(copied).toEqual(texts.map(() => 0));
  const sum = client.query('SELECT SUM(n) AS n FROM "default"').first();
  expect(await cluster.settle(sum)).toEqual({ n: 32 });
});
