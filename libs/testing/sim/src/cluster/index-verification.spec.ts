import { expect, it } from 'vitest';
import { CalmCluster } from '../../testing/calm-cluster.ts';

it('verify reports a conflict, and no missing keyspace, when a rebuild replaces the index meanwhile', async () => {
  const calm = new CalmCluster().start();
  const { indexes } = calm.connect(0);
  const operator = calm.connect(1);
  const built = async (): Promise<void> => {
    while ((await operator.indexes.describe('default', 'by-mail')).state !== 'ready');
    await operator.indexes.settle();
  };
  await calm.within(operator.keyspace('default').set('ada', { mail: 'ada@example.com' }));
  await calm.within(indexes.create('default', 'by-mail', ['mail'], { unique: true }).then(built));
  // The verifying client is far away: the rebuild takes less time than one of its round trips.
  for (const host of calm.cluster.serverHosts)
    calm.cluster.network.link(host, calm.cluster.clientHosts[0]).clogMs = 300;
  const verified = indexes.verify('default', 'by-mail').catch((error: unknown) => error);
  await calm.pass(900);
  await calm.within(operator.indexes.rebuild('default', 'by-mail').then(built));
  expect(await calm.within(verified)).toMatchObject({ code: 'HF_CONFLICT' });
});
