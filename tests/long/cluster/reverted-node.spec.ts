/** The only node of a cluster returns to a copy of its directory, while its clients keep running. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TransactionKeys } from '@holdfast/client';
import { expect, it } from 'vitest';
import { LaunchedCluster, WAIT_MS_MAX } from '../../framework/launched-cluster.ts';
import { SingleNode } from '../../framework/single-node.ts';

/** Returns what it has read before `revert`. */
type Read = (keys: TransactionKeys<number>, key: string, revert: () => Promise<void>) => Promise<unknown>;

const READS: Readonly<Record<string, Read>> = {
  async twice(keys, key, revert) {
    const item = await keys.get(key);
    await revert();
    await keys.get(key);
    return item?.value;
  },
  async increment(keys, key, revert) {
    const item = await keys.get(key);
    await revert();
    await keys.increment(key);
    return item?.value;
  },
  async scan(keys, key, revert) {
    const rows = await Array.fromAsync(keys.scan({ prefix: key }));
    await revert();
    return rows.at(0)?.value;
  },
};

const CASES = Object.entries(READS).flatMap(([name, read]) => [
  { read, key: `${name}/updated`, kept: 1, lost: 2 },
  { read, key: `${name}/inserted`, kept: undefined, lost: 2 },
  { read, key: `${name}/deleted`, kept: 1, lost: undefined },
]);

it('a transaction over HTTP does not commit what it has read of a lost write', async () => {
  await using cluster = await LaunchedCluster.start({ isSingle: true });
  await using db = await cluster.connect('http://');
  const keys = db.keyspace<number>('default');
  const write = (key: string, value?: number) =>
    value === undefined ? keys.delete(key) : keys.set(key, value);
  const copyStopped = async (from: string, to: string): Promise<void> => {
    await cluster.end('single', 'SIGTERM');
    rmSync(join(cluster.directory, to), { recursive: true, force: true });
    cpSync(join(cluster.directory, from), join(cluster.directory, to), { recursive: true });
    await cluster.restart('single');
  };
  for (const { key, kept } of CASES) await write(key, kept);
  await copyStopped('node-1', 'copy');
  for (const { key, lost } of CASES) await write(key, lost);

  const arrivals = CASES.map(() => Promise.withResolvers<void>());
  const reverted = Promise.all(arrivals.map(({ promise }) => promise)).then(() =>
    copyStopped('copy', 'node-1'),
  );
  const results = CASES.map(({ read, key }, i) =>
    db.transaction(
      async (tx) => {
        tx.in(keys).set(`done/${key}`, 1);
        const value = await read(tx.in(keys), key, () => {
          arrivals[i].resolve();
          return reverted;
        });
        return `${key}: ${String(value)}`;
      },
      { deadlineMs: WAIT_MS_MAX },
    ),
  );
  expect(await Promise.all(results)).toEqual(CASES.map(({ key, kept }) => `${key}: ${kept}`));
});

it('a recovery of the copy ends the watches and snapshots that have seen a lost write', async () => {
  const cluster = new SingleNode();
  const keys = cluster.connect().keyspace<number>('default');
  await cluster.run(async () => {
    let node = await cluster.open();
    await keys.set('k', 1);
    await node.stop();
    const copy = await cluster.read();
    node = await cluster.open();
    const { revision } = await keys.set('k', 2);
    await node.stop();
    await cluster.revert(copy);
    await cluster.recover();
    await cluster.open();

    const compacted = { code: 'HF_COMPACTED' };
    await expect(keys.get('k', { revision })).rejects.toMatchObject(compacted);
    await expect(Array.fromAsync(keys.watch({ prefix: '', from: revision }))).rejects.toMatchObject(
      compacted,
    );
    expect((await keys.get('k'))?.value).toBe(1);
  });
});
