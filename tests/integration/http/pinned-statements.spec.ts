import { expect, it } from 'vitest';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import { connect } from '../../framework/patient-client.ts';

it('a statement keeps its time and its types in a later transaction, and refuses a malformed pin', async () => {
  await using cluster = await InProcessCluster.start();
  await using db = await connect(cluster.gatewayUrl, { token: cluster.rootKey });
  await db.keyspaces.create('t');
  await db.keyspace('t').set('a', { at: '2026-01-01T12:00:00+05:00' });
  await db.schemas.set('t', { properties: { at: { type: 'string', format: 'date-time' } } });
  const text = "SELECT NOW() AS now FROM t WHERE at < '2026-01-01T10:00:00Z'";
  const run = (pinned?: string) =>
    db.statements.page({ text, parameters: [], transaction: { writes: [], pinned } });
  const first = await run();
  expect(first.rows).toHaveLength(1);
  await db.schemas.delete('t');
  expect((await run()).rows).toEqual([]);
  expect((await run(first.transaction?.pinned)).rows).toEqual(first.rows);

  const malformed = [
    null,
    { nowMs: 9e15, times: [] },
    { nowMs: 0, times: [1] },
    { nowMs: 0, times: ['x'.repeat(50_000)] },
  ];
  for (const pinned of [
    '',
    '?',
    ...malformed.map((json) => Buffer.from(JSON.stringify(json)).toString('base64url')),
  ])
    await expect(run(pinned)).rejects.toMatchObject({
      code: 'HF_BAD_REQUEST',
      detail: expect.stringContaining('invalid transaction.pinned') as string,
    });
});
