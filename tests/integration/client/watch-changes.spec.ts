import type { Client, Watch } from '@holdfast/client';
import { open } from '@holdfast/client/node';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { startTestCluster, type TestCluster } from '@holdfast/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

let cluster: TestCluster;
let gateway: string;
beforeAll(async () => {
  cluster = await startTestCluster();
  gateway = await cluster.listen();
});
afterAll(() => cluster.close());

/** The changes of a watch, until the key `end` is written. */
async function changesOf(watch: Watch<unknown>): Promise<string[]> {
  const changes: string[] = [];
  for await (const event of watch) {
    if (event.type === 'progress') continue;
    if (event.key === 'end') break;
    changes.push(`${event.type} ${event.key}`);
  }
  return changes;
}

/** The time of the cluster stands still while there is only a watch. */
async function withTime<T>(work: Promise<T>): Promise<T> {
  const state = { isOver: false };
  const end = (): boolean => (state.isOver = true);
  work.then(end, end);
  while (!state.isOver) await cluster.advance('200ms');
  return work;
}

describe.each(['holdfast', 'http'])('a watch over %s', (way) => {
  let db: Client;
  beforeAll(() => {
    db = way === 'http' ? open(gateway) : cluster.connect();
  });
  afterAll(() => db.close());

  /** A new keyspace with two ranges. */
  async function create(name: string) {
    await db.keyspaces.create(`${name}-${way}`);
    await cluster.connect().cluster.split(`${name}-${way}`, 'm');
    return db.keyspace<number>(`${name}-${way}`);
  }

  it('reports only the deletions of keys that had a value', async () => {
    const keys = await create('deletions');
    const { revision: from } = await keys.set('start', 0);
    await keys.setMany(['c', 'd', 'y'].map((key) => [key, 1]));
    await keys.delete('a');
    await fetch(`${gateway}/v1/keyspaces/${keys.name}/keys/a`, {
      method: 'DELETE',
      headers: { authorization: 'Bearer any' },
    });
    await db.batch().delete(keys, 'a').delete(keys, 'c').delete(keys, 'c').send();
    await keys.atomic().delete('a').set('b', 1).delete('b').set('d', 2).delete('d').commit();
    await keys.atomic().delete('a').set('x', 1).delete('x').commit();
    await keys.atomic().delete('a').delete('y').delete('y').commit();
    await db.transaction((tx) => {
      tx.in(keys).set('b', 1);
      tx.in(keys).delete('z');
    });
    await keys.set('end', 0);
    const changes = await withTime(changesOf(keys.watch({ from })));
    expect(changes.slice(3)).toEqual(['delete c', 'delete d', 'delete y', 'put b']);
  });

  it('rejects the revision of a missing key as its start', () => {
    expect(() => db.keyspace('default').watch({ from: 0 })).toThrow('from');
  });

  it(
    'starts at the revision of a scan, and resumes, however long nothing has changed',
    FULL_SCALE_ONLY,
    async () => {
      const keys = await create('quiet');
      const { revision: written } = await keys.set('a', 1);
      await cluster.advance('1h');
      const rows = keys.scan({ snapshot: true });
      await rows.next();
      const ended = new AbortController();
      const watch = keys.watch({ from: rows.revision, signal: ended.signal });
      const quiet = changesOf(watch);
      for (let i = 0; i < 4; i++) {
        await cluster.advance('6m');
        const now = keys.scan();
        await now.next();
        const hasArrived = expect
          .poll(() => watch.resume, { interval: 5 })
          .toBeGreaterThanOrEqual(now.revision!);
        await withTime(Promise.resolve(hasArrived));
      }
      ended.abort();
      expect(await quiet).toEqual([]);

      await keys.set('z', 1);
      await keys.set('end', 0);
      expect(await withTime(changesOf(keys.watch({ from: watch.resume })))).toEqual(['put z']);
      await expect(keys.get('a', { revision: written })).rejects.toMatchObject({ code: 'HF_COMPACTED' });
    },
  );
});
