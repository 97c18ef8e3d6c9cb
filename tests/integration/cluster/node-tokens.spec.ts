import { expect, it } from 'vitest';
import { scaledCluster } from '../../framework/launched-cluster.ts';
import { connectToNodes } from '../../framework/patient-client.ts';

const openCluster = scaledCluster();

it('the data nodes of a local cluster accept its key, and no other user of the machine', async () => {
  const { nodesUrl, rootKey } = await openCluster();
  for (const token of [undefined, 'the-guess-of-another-user'])
    await expect(connectToNodes(nodesUrl, { token })).rejects.toMatchObject({ code: 'HF_UNAUTHENTICATED' });
  await using db = await connectToNodes(nodesUrl, { token: rootKey });
  expect(await db.keyspace('default').get('absent')).toBeUndefined();
});
