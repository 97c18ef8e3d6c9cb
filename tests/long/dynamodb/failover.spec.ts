import { until } from '@holdfast/launcher';
import { expect, it } from 'vitest';
import { LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { connectSdk, defineTable } from '../../framework/dynamodb-sdk.ts';

it('counts exactly, and shows 64 callers no error, while each node is killed in turn', async () => {
  await using cluster = await LaunchedCluster.start();
  const gateways = [cluster.gatewayUrl, (await cluster.addGateway()).url];
  const sdks = await Promise.all(gateways.map((url) => connectSdk(url, cluster.rootKey)));
  await sdks[0].createTable(defineTable('counters'));
  const item = { TableName: 'counters', Key: { id: { S: 'hot' } } };
  const update = {
    ...item,
    UpdateExpression: 'ADD n :one',
    ExpressionAttributeValues: { ':one': { N: '1' } },
    ReturnValues: 'UPDATED_NEW',
  } as const;
  const counts: number[] = [];
  const errors: unknown[] = [];
  let isRunning = true;
  const callers = Array.from({ length: 64 }, async (_, i) => {
    while (isRunning)
      await sdks[i % 2].updateItem(update).then(
        ({ Attributes }) => counts.push(Number(Attributes?.['n'].N)),
        (error: unknown) => errors.push(error),
      );
  });
  const progress = async (): Promise<void> => {
    const goal = counts.length + 200;
    await until('the callers continue', WAIT_MS_MAX, () => counts.length >= goal || errors.length > 0);
  };
  try {
    // One of them is the leader.
    for (const node of cluster.nodes) {
      await progress();
      await cluster.end(node, 'SIGKILL');
      await progress();
      await cluster.restart(node);
    }
  } finally {
    isRunning = false;
    await Promise.all(callers);
  }
  expect(errors).toEqual([]);
  expect(counts.toSorted((a, b) => a - b)).toEqual(counts.map((_, i) => i + 1));
  expect((await sdks[0].getItem(item)).Item?.['n'].N).toBe(String(counts.length));
});
