import { expect, it } from 'vitest';
import { sharedProcess } from '../../framework/launched-cluster.ts';
import { FragilePath } from '../../framework/fragile-path.ts';
import { connect } from '../../framework/patient-client.ts';

const TRIALS = 100;

it('aborts the signal of a holder that is cut off before its successor is granted the lock, 100 times out of 100', async () => {
  const cluster = await sharedProcess();
  await using successors = await connect(cluster.nodesUrl);
  const trial = async (_: unknown, i: number): Promise<readonly unknown[]> => {
    const path = await FragilePath.to(cluster.gatewayUrl);
    try {
      await using holder = await connect(path.url, { token: cluster.rootKey });
      const lock = await holder.lock(`cut-off/${i}`, { ttlMs: 2000 + 20 * i });
      const granted = successors.lock(`cut-off/${i}`);
      // The trials are cut at different points of their first renewals.
      await successors.coordination.inspectLock({
        keyspace: 'default',
        name: lock.name,
        known: lock.token,
        waitMs: 25 * i,
      });
      path.isolate();
      await using next = await granted;
      const { aborted } = lock.signal;
      const write = await successors
        .keyspace('default')
        .set('report', i, { fence: lock })
        .catch((error: unknown) => error);
      return [aborted, next.token > lock.token, (write as { code?: string }).code];
    } finally {
      await path.stop();
    }
  };
  const results = await Promise.all(Array.from({ length: TRIALS }, trial));
  expect(results).toEqual(Array.from({ length: TRIALS }, () => [true, true, 'HF_LOCK_NOT_HELD']));
});
