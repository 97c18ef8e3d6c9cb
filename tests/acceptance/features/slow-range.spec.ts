import { expect, it } from 'vitest';
import { LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { connectToGateway } from '../../framework/patient-client.ts';
import { PipelineProxy } from '../../framework/pipeline-proxy.ts';

it('calls for a range without a leader delay no other call of their client', async () => {
  await using cluster = await LaunchedCluster.start();
  await using proxy = await PipelineProxy.start(cluster.gatewayUrl);
  await using db = await connectToGateway(proxy.url, { token: cluster.rootKey, deadlineMs: 2 * WAIT_MS_MAX });
  const keys = db.keyspace<number>('default');
  await keys.set('z', 0);
  const stopped = cluster.nodes.slice(1);
  for (const node of stopped) await cluster.end(node, 'SIGKILL');
  let ended = 0;
  // More than the window of the client, and than its connections for single requests.
  const writes = Array.from({ length: 200 }, () => keys.increment('z').finally(() => ended++));
  // These need no leader.
  const reads = Array.from({ length: 20 }, () => keys.get('a', { consistency: 'eventual' }));
  expect([await Promise.all(reads), ended]).toEqual([reads.map(() => undefined), 0]);
  expect(proxy.targets).toContain('/v1/pipeline');
  await cluster.restart(...stopped);
  await Promise.all(writes);
  expect((await keys.get('z'))?.value).toBe(200);
});
