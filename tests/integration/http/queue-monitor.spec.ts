/** The figures of all queues, which the console shows and takes its verdict from. */
import type { DirectClient } from '@holdfast/client/direct';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { QueueMonitor } from '../../../apps/admin/src/console/queue-monitor.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

let cluster: InProcessCluster;
let db: DirectClient;
let monitor: QueueMonitor;
let nowMs = 0;

beforeAll(async () => {
  cluster = await InProcessCluster.start();
  db = cluster.newClient();
  for (const name of ['shop', 'mail', 'unused']) await db.keyspaces.create(name);
  monitor = new QueueMonitor(db, () => nowMs);
});
afterAll(() => cluster[Symbol.asyncDispose]());

async function stepAfter(ms: number) {
  nowMs += ms;
  await monitor.step({ intervalMs: 5000 });
  return monitor.survey.queues.map(({ keyspace, figures }) => ({ keyspace: keyspace.name, ...figures }));
}

function enqueue(keyspace: string, name: string, length = 1) {
  return db.coordination.enqueue(
    { keyspace, name },
    Array.from({ length }, () => ({ body: '1' })),
  );
}

it('measures the depth, the age and the throughput of queues that no worker has used', async () => {
  const orders = { keyspace: 'shop', name: 'orders' };
  await enqueue('shop', 'orders', 3);
  // Like the events of a feed, messages of a group are not ready until somebody has sorted them.
  const grouped = { body: '1', group: 'a' };
  await db.coordination.enqueue({ keyspace: 'mail', name: 'events' }, [grouped, grouped]);
  expect(await stepAfter(0)).toMatchObject([
    { keyspace: 'mail', name: 'events', ready: 1, blocked: 1 },
    { ...orders, ready: 3, oldestAgeMs: expect.any(Number) as number, enqueuedPerSecond: undefined },
  ]);
  expect(monitor.survey.isComplete).toBe(true);

  await enqueue('shop', 'orders', 20);
  const [{ receipt }] = await db.coordination.receive(orders);
  await db.coordination.acknowledge({ ...orders, receipt });
  expect((await stepAfter(4999))[1]).toMatchObject({ ready: 3 });
  expect(await stepAfter(1)).toMatchObject([
    { enqueuedPerSecond: 0, finishedPerSecond: 0, oldestAgeMs: expect.any(Number) as number },
    { ready: 22, enqueuedPerSecond: 4, finishedPerSecond: 0.2 },
  ]);
  expect(await db.keyspaceAdmin.hasCompanion('unused', {})).toBe(false);
});

it('forgets a deleted keyspace, and has no negative rate for a queue that was created again', async () => {
  await db.keyspaces.delete('mail');
  await db.coordination.purge({ keyspace: 'shop', name: 'orders', deletesQueue: true });
  await enqueue('shop', 'orders');
  expect(await stepAfter(5000)).toMatchObject([{ name: 'orders', ready: 1, enqueuedPerSecond: undefined }]);
});

it('shows nothing outdated after a pause, and measures many queues in bounded steps', async () => {
  await Promise.all(Array.from({ length: 119 }, (_, i) => enqueue('shop', `q${i}`)));
  nowMs += 60_001;
  expect(monitor.survey).toEqual({ queues: [], troubled: [], isComplete: false });
  const progress = [];
  for (let i = 0; i < 3; i++) progress.push([(await stepAfter(1000)).length, monitor.survey.isComplete]);
  expect(progress).toEqual([
    [48, false],
    [98, false],
    [120, true],
  ]);
});
