import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { Tree, WriteBatch } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { expect, it } from 'vitest';
import { dataKey } from '../../base/tree-keys.ts';
import { decodeIndexChange } from '../../range/state/indexes/index-change.ts';
import { IndexWork } from './index-work.ts';

it('builds in long steps only while the range has no other writes', async () => {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
  const batch = new WriteBatch();
  for (let i = 0; i < 100; i++) batch.put(dataKey(1, utf8(`k${i}`)), 5, EMPTY_BYTES);
  tree.apply(batch);
  let proposed = Promise.withResolvers<readonly [change: Uint8Array, waiter: { applied(): void }]>();
  const replica = {
    id: 2,
    isLeader: true,
    applied: { index: 0 },
    descriptor: {
      start: dataKey(1, EMPTY_BYTES),
      end: dataKey(2, EMPTY_BYTES),
      indexes: [{ id: 1, keyspace: 1, state: 'building', next: EMPTY_BYTES }],
    },
    admission: { getCosts: () => ({ ofStored: () => 0 }) },
    mutation: (waiter: { applied(): void }) => ({
      write: (...op: Uint8Array[]) => proposed.resolve([op[3], waiter]),
    }),
  };
  const context = { tree, settings: { stepRows: 10 }, clock: { defer: (task: () => void) => task() } };
  const parts = [context, { due: [replica], wake: () => undefined }, { isShort: false }, {}];
  new IndexWork(...(parts as unknown as ConstructorParameters<typeof IndexWork>)).tick();
  for (const [rows, otherWrites] of [
    [10, 0],
    [40, 1],
    [10, 0],
    [40, 0],
  ]) {
    const [change, waiter] = await proposed.promise;
    expect(decodeIndexChange(change)).toMatchObject({ kind: 'fill', rows });
    proposed = Promise.withResolvers();
    replica.applied.index += 1 + otherWrites;
    waiter.applied();
  }
});
