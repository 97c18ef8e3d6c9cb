import { EMPTY_BYTES, type KeyspaceId, nodeId, utf8 } from '@holdfast/io';
import { Tree, WriteBatch } from '@holdfast/lsm';
import { SimDisk } from '@holdfast/sim';
import { StoredRowsBuilder, StoredRowsReader } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { encodeStoredValue } from '../../base/stored-value.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { Hints } from './hints.ts';

const AWAY = nodeId(2);
const DELETED = 4 as KeyspaceId;
const CARTS = 5 as KeyspaceId;
const VALUE = encodeStoredValue(EMPTY_BYTES, utf8('pen'), 0);

/** Hints for a node that is back, and has every keyspace but the deleted one, or that was removed from the cluster. */
async function hintsOf(written: readonly KeyspaceId[], wasRemoved = (): boolean => false) {
  const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: 'tree', wal: true });
  const write = (batch: WriteBatch): Promise<void> => tree.write(batch, { sync: true });
  const batch = new WriteBatch();
  for (const keyspace of written) batch.put(dataKey(keyspace, utf8('k')), 7, VALUE);
  await write(batch);
  const received: string[] = [];
  const hints = new Hints(
    {
      time: { nowMs: () => 1_000 },
      hybridClock: { now: () => 8 },
      settings: { hintedHandoff: true },
    } as never,
    { tree, write, read: (key: Uint8Array) => Promise.resolve(tree.get(key)) } as never,
    {
      canReach: () => !wasRemoved(),
      send: (_node, _kind, keyspace, content, done) => {
        const reader = new StoredRowsReader(content);
        while (reader.next()) received.push(`${keyspace} ${reader.revision}`);
        done(keyspace === DELETED ? undefined : EMPTY_BYTES);
      },
    },
    (keyspace) => keyspace !== DELETED,
    wasRemoved,
  );
  const rows = new StoredRowsBuilder(64);
  rows.add(utf8('k'), VALUE, 7);
  const kept = written.map((keyspace) => hints.keep(AWAY, keyspace, rows.bytes));
  return { hints, received, kept };
}

it('a hint that is still on its way to the disk is delivered, too', async () => {
  const { hints, received, kept } = await hintsOf([CARTS]);
  hints.tick();
  await Promise.all(kept);
  await expect.poll(() => hints.sinceMs(AWAY), { interval: 1 }).toBeUndefined();
  expect(received).toEqual(['5 7']);
});

it('hints of a deleted keyspace do not hold up others', async () => {
  const { hints, received, kept } = await hintsOf([DELETED, CARTS]);
  await Promise.all(kept);
  hints.tick();
  await expect.poll(() => hints.sinceMs(AWAY), { interval: 1 }).toBeUndefined();
  expect(received).toEqual(['5 7']);
});

it('nothing waits for a node that was removed from the cluster', async () => {
  let isRemoved = false;
  const { hints, received, kept } = await hintsOf([CARTS], () => isRemoved);
  await Promise.all(kept);
  expect(hints.waiting()).toMatchObject([{ node: AWAY }]);
  isRemoved = true;
  hints.tick();
  expect(hints.waiting()).toEqual([]);
  expect(received).toEqual([]);
});
