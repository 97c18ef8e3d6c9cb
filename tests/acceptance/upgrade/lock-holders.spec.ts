import { expect, it } from 'vitest';
import { prepareBuild } from '../../../tools/release/prepare-build.ts';
import { LATEST_RELEASE } from '../../../tools/release/releases.ts';
import { LaunchedCluster } from '../../framework/launched-cluster.ts';

it('shares a lock between a gateway of the latest release and clients that name their holders', async () => {
  await using cluster = await LaunchedCluster.start({ build: prepareBuild(LATEST_RELEASE.commit).servers });
  await using web = await cluster.connect('http://');
  await using direct = await cluster.connect('holdfast://');
  const job = { keyspace: 'default', name: 'job' };
  const first = await web.lock('job');
  const second = direct.lock('job', { holder: 'next' });
  await expect
    .poll(() => direct.coordination.inspectLock(job))
    .toMatchObject({ holders: [{ token: first.token }], waiters: [{ holder: 'next' }] });
  await first.release();
  const { token } = await second;
  expect(await web.coordination.inspectLock(job)).toMatchObject({ holders: [{ token }], waiting: 0 });
});
