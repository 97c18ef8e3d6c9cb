import { type Kv, openKv } from '@deno/kv';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { createApiKey } from '../../framework/api-keys.ts';
import { type LaunchedCluster, sharedProcess } from '../../framework/launched-cluster.ts';

let cluster: LaunchedCluster;
beforeAll(async () => {
  cluster = await sharedProcess();
});

async function open(accessToken = cluster.rootKey): Promise<Kv> {
  const kv = await openKv(`${cluster.gatewayUrl}/kv/default`, { accessToken });
  onTestFinished(() => kv.close());
  return kv;
}

const list = (kv: Kv, prefix: string, options = {}): Promise<unknown[]> =>
  Array.fromAsync(kv.list({ prefix: [prefix] }, options), ({ value }) => value);

it('sets, lists and deletes keys', async () => {
  const kv = await open();
  for (const n of [10, 2, 3, 1]) await kv.set(['listed', n], { n });
  await kv.delete(['listed', 3]);
  expect(await list(kv, 'listed', { batchSize: 2 })).toEqual([{ n: 1 }, { n: 2 }, { n: 10 }]);
  expect(await list(kv, 'listed', { reverse: true, limit: 2 })).toEqual([{ n: 10 }, { n: 2 }]);
});

it('commits only if the checks hold', async () => {
  const kv = await open();
  const key = ['checked'];
  const write = async (versionstamp: string | null, value: number): Promise<boolean> =>
    (await kv.atomic().check({ key, versionstamp }).set(key, value).commit()).ok;
  expect([await write(null, 1), await write(null, 2)]).toEqual([true, false]);
  const { versionstamp } = await kv.get(key);
  expect([await write(versionstamp, 3), await write(versionstamp, 4)]).toEqual([true, false]);
  expect((await kv.get(key)).value).toBe(3);
});

it('computes sums, minima and maxima', async () => {
  const kv = await open();
  for (const n of [5n, 3n]) await kv.atomic().sum(['n', 1], n).min(['n', 2], n).max(['n', 3], n).commit();
  expect(await list(kv, 'n')).toMatchObject([{ value: 8n }, { value: 3n }, { value: 5n }]);
});

it('lets a value expire, and not before its time', async () => {
  const kv = await open();
  await kv.set(['expiring', 1], 'later', { expireIn: 3_600_000 });
  await kv.set(['expiring', 2], 'soon', { expireIn: 100 });
  await expect.poll(() => list(kv, 'expiring')).toEqual(['later']);
});

it('reports a change of one of several watched keys', async () => {
  const kv = await open();
  // @deno/kv 0.14.0 omits the first result while none of the keys has a value.
  await kv.set(['watched', 1], 'old');
  const reader = kv
    .watch([
      ['watched', 1],
      ['watched', 2],
    ])
    .getReader();
  const next = async (): Promise<unknown> => (await reader.read()).value?.map(({ value }) => value);
  expect(await next()).toEqual(['old', null]);
  await kv.set(['watched', 2], 'new');
  expect(await next()).toEqual(['old', 'new']);
  await reader.cancel();
});

it('refuses the writes of a reader, and hides keys outside of its prefix', async () => {
  const root = await open();
  for (const name of ['own', 'foreign']) await root.set([name, 1], name);
  const { key } = await createApiKey(cluster, {
    role: 'read',
    keyspace: 'default',
    prefix: '\u0002own\u0000',
  });
  const kv = await open(key);
  await expect(kv.set(['own', 1], 'changed')).rejects.toThrow('403');
  expect(await list(kv, 'own')).toEqual(['own']);
  expect((await kv.get(['foreign', 1])).value).toBeNull();
  await expect(list(kv, 'foreign')).rejects.toThrow('403');
});
