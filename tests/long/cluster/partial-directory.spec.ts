import { beforeAll, describe, expect, it } from 'vitest';
import { DIRECTORY, type Files, SingleNode } from '../../framework/single-node.ts';

/** A data directory after a first write, when the ends of the logs after a second one are recorded, and after a clean stop behind a third one. */
const copies: Record<'old' | 'crashed' | 'stopped', Files> = { old: {}, crashed: {}, stopped: {} };
const IDENTITY = `${DIRECTORY}/identity.json`;
const KEYSPACES = ['default', 'carts'];

beforeAll(async () => {
  const cluster = new SingleNode();
  await cluster.run(async () => {
    const node = await cluster.open();
    const db = cluster.connect();
    await db.keyspaces.create('carts', { replication: { mode: 'leaderless', factor: 1 } });
    const write = (value: number) => Promise.all(KEYSPACES.map((name) => db.keyspace(name).set('k', value)));
    await write(1);
    copies.old = await cluster.read();
    await write(2);
    await node.tree.flush();
    const recorded = (await cluster.read())[IDENTITY];
    do {
      await cluster.sleep(500);
      copies.crashed = await cluster.read();
    } while (copies.crashed[IDENTITY] === recorded);
    await write(3);
    await db.close();
    await node.stop();
    copies.stopped = await cluster.read();
  });
});

/** A directory whose `parts` come from another copy. */
function mix(files: Files, parts: readonly string[], other: Files): Files {
  const isPart = (path: string): boolean => parts.includes(path.split('/')[1]);
  return Object.fromEntries([
    ...Object.entries(files).filter(([path]) => !isPart(path)),
    ...Object.entries(other).filter(([path]) => isPart(path)),
  ]);
}

async function withDirectory(files: Files, work: (cluster: SingleNode) => Promise<void>): Promise<void> {
  const cluster = new SingleNode();
  await cluster.run(async () => {
    await cluster.write(files);
    await work(cluster);
  });
}

async function startAndRead(cluster: SingleNode): Promise<readonly unknown[]> {
  await cluster.open();
  await using db = cluster.connect();
  return await Promise.all(KEYSPACES.map(async (name) => (await db.keyspace(name).get('k'))?.value));
}

describe.each([
  ['crashed', 2],
  ['stopped', 3],
] as const)('a node that has %s', (end, last) => {
  it.each([['log'], ['leaderless'], ['log', 'hard-state']])(
    'does not start without its %s directory, or with an older copy',
    async (...parts) => {
      for (const [other, code] of [
        [{}, 'HF_NODE_DISK_LOST'],
        [copies.old, 'HF_NODE_DISK_STALE'],
      ] as const) {
        await withDirectory(mix(copies[end], parts, other), async (cluster) => {
          await expect(cluster.open()).rejects.toMatchObject({ code });
          await expect(cluster.open()).rejects.toMatchObject({ code });
          await cluster.inspect();
          await expect(cluster.open()).rejects.toMatchObject({ code });
          await cluster.write(mix({}, parts, copies[end]));
          expect(await startAndRead(cluster)).toEqual([last, last]);
        });
      }
    },
  );

  it.each(['tree', 'hard-state'])('rebuilds an older %s directory from the log', (part) =>
    withDirectory(mix(copies[end], [part], copies.old), async (cluster) => {
      expect(await startAndRead(cluster)).toEqual([last, last]);
    }),
  );
});

it.each([
  ['log', 'older', [2, 2]],
  ['log', 'lost', [2, 2]],
  ['leaderless', 'older', [2, 1]],
  ['leaderless', 'lost', [2, undefined]],
] as const)(
  'a recovery continues with what is left when %s is %s, and reports the loss',
  (part, kind, values) =>
    withDirectory(mix(copies.crashed, [part], kind === 'older' ? copies.old : {}), async (cluster) => {
      const { isStale, ranges } = await cluster.recover();
      expect(isStale).toBe(true);
      expect(new Set(ranges.map(({ state }) => state))).toEqual(new Set(['minority']));
      expect(await startAndRead(cluster)).toEqual(values);
    }),
);

it.each([['tree'], ['log', 'tree', 'hard-state']])(
  'a node without its %s neither starts nor is recovered',
  (...parts) =>
    withDirectory(mix(copies.stopped, parts, {}), async (cluster) => {
      await expect(cluster.recover()).rejects.toThrow('has lost its directory `tree`');
      await expect(cluster.open()).rejects.toMatchObject({ code: 'HF_NODE_DISK_LOST' });
    }),
);

it('a tree from before the start of the log stops the node, and a recovery warns about it', async () => {
  let files: Files = {};
  await withDirectory(copies.stopped, async (cluster) => {
    const node = await cluster.open({ segmentBytes: 64 * 1024, logKeepBytes: 1024, logDiskBytesKeep: 1024 });
    const db = cluster.connect();
    for (let i = 0; i < 30; i++) {
      await db.keyspace('default').set('k', String(Math.sin(i)).repeat(2000));
      await node.tree.flush();
      await cluster.sleep(500);
    }
    await db.close();
    await node.stop();
    files = mix(await cluster.read(), ['tree'], copies.stopped);
  });
  await withDirectory(files, (cluster) => expect(cluster.open()).rejects.toThrow('put the right one back'));
  await withDirectory(files, async (cluster) => {
    const { oldTrees, losses } = await cluster.recover();
    expect(oldTrees).toEqual([1]);
    expect(losses).not.toEqual([]);
    // The tree was last flushed after the second write.
    expect(await startAndRead(cluster)).toEqual([2, 3]);
  });
});
