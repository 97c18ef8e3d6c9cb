import { decodeUtf8, keyspaceId, utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { Consistency, OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';

it('concurrent weak reads of system records each return their own record', async () => {
  // The records must stay in memory, because a read from the disk returns a copy.
  const world = new SimulatedCluster({ nodes: 1, settings: { memtableBytes: 2 ** 20 } }).startAll();
  const client = world.connect(0);
  const [keyspace, names] = [keyspaceId(0), ['record/a', 'record/b', 'record/c']];
  for (const key of names.map((name) => utf8(name)))
    await world.settle(client.execute({ kind: OpKind.put, keyspace, key, value: key }));

  for (let round = 0; round < 5; round++) {
    const reads = names.map((name) =>
      client.execute({ kind: OpKind.get, keyspace, key: utf8(name), consistency: Consistency.eventual }),
    );
    expect((await world.settle(Promise.all(reads))).map(({ value }) => decodeUtf8(value))).toEqual(names);
  }
});
