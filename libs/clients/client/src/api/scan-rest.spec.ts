import type { KeyspaceId } from '@holdfast/io';
import { expect, it } from 'vitest';
import { FakeCluster, USERS } from '../../testing/fake-cluster.ts';
import { optionsOfRest, getScanRest } from './scan.ts';

it('reads the rest of a scan only in the keyspace in which it began', async () => {
  const cluster = await FakeCluster.start(1);
  const users = (await cluster.readyClient()).keyspace<number>('users');
  for (const key of ['a', 'b']) await cluster.clock.settle(users.set(key, 1));
  const first = users.scan({ limit: 1 });
  await cluster.clock.settle(first.next());
  const rest = optionsOfRest(getScanRest(first)!);
  const second = users.scan(rest);
  expect((await cluster.clock.settle(second.next())).value?.key).toBe('b');
  expect(getScanRest(second)).toBeUndefined();

  cluster.keyspaces = [{ ...cluster.keyspaces[0], keyspaceId: (USERS + 1) as KeyspaceId }];
  cluster.generation++;
  const recreated = (await cluster.readyClient()).keyspace<number>('users');
  await expect(cluster.clock.settle(recreated.scan(rest).next())).rejects.toMatchObject({
    code: 'HF_KEYSPACE_NOT_FOUND',
  });
});
