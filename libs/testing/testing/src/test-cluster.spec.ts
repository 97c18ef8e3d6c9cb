import { HoldfastError } from '@holdfast/client';
import { connect } from '@holdfast/client/node';
import { expect, it } from 'vitest';
import { type FaultName, startTestCluster } from './index.ts';

it('is a cluster for the ordinary client, whose time passes on request', async () => {
  await using cluster = await startTestCluster();
  const sessions = cluster.connect().keyspace<{ user: string }>('default');
  await sessions.set('s', { user: 'ada' }, { ttlMs: 60 * 60 * 1000 });
  const startMs = cluster.nowMs;
  await cluster.advance('59m');
  expect((await sessions.get('s'))?.value).toEqual({ user: 'ada' });
  await cluster.advance('2m');
  expect(await sessions.get('s')).toBeUndefined();
  expect(cluster.nowMs - startMs).toBeGreaterThanOrEqual(61 * 60 * 1000);
});

it.each(['2026-01-01', '2028-02-29', '2089-12-31'])('starts on %s', async (day) => {
  await using cluster = await startTestCluster({ startAt: new Date(day) });
  const db = cluster.connect();
  const keys = db.keyspace<number>('default');
  await keys.set('a', 1, { ttlMs: 60_000 });
  const times = [cluster.nowMs, (await keys.get('a'))?.expiresAtMs ?? 0];
  expect(times.map((ms) => new Date(ms).toISOString().slice(0, 13))).toEqual([`${day}T00`, `${day}T00`]);
  await cluster.advance('1d');
  expect(await keys.get('a')).toBeUndefined();
});

it.each(['2025-12-31', '2090-01-01', 'soon'])('rejects the start date %s', async (day) => {
  await expect(startTestCluster({ startAt: new Date(day) })).rejects.toThrow('years 2026 to 2089');
});

it('reports to a watch that a value has expired while the time was advanced', async () => {
  await using cluster = await startTestCluster();
  const keys = cluster.connect().keyspace<number>('default');
  const { revision } = await keys.set('a', 1, { ttlMs: 60_000 });
  await cluster.advance('5m');
  const sinceMs = cluster.nowMs;
  const events = keys.watch({ from: revision })[Symbol.asyncIterator]();
  expect((await events.next()).value).toMatchObject({ key: 'a', type: 'delete' });
  expect(cluster.nowMs - sinceMs).toBeLessThan(10_000);
});

it('follows changes', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const keys = cluster.connect().keyspace<number>('default');
  const first = await keys.set('a', 1);
  const events = keys.watch({ from: first.revision })[Symbol.asyncIterator]();
  const next = events.next();
  await keys.set('a', 2);
  expect((await next).value).toMatchObject({ key: 'a', value: 2 });
});

/** What 60 writes meet, one after the other. */
async function outcomes(seed: number, faults: readonly FaultName[]): Promise<readonly string[]> {
  await using cluster = await startTestCluster({ seed, faults });
  const counter = cluster.connect({ exactlyOnce: false }).keyspace<number>('default');
  const seen: string[] = [];
  for (let i = 0; i < 60; i++) {
    seen.push(
      await counter.increment('n').then(
        ({ revision }) => `ok ${revision}`,
        (error: unknown) =>
          error instanceof HoldfastError ? `${error.code} ${error.outcome}` : String(error),
      ),
    );
  }
  return seen;
}

it('fails in the same way with the same seed', async () => {
  const faults = ['lost-answers', 'leader-dies', 'slow-disk'] as const;
  const first = await outcomes(7, faults);
  expect(first.some((outcome) => outcome.endsWith(' unknown'))).toBe(true);
  expect(await outcomes(7, faults)).toEqual(first);
  expect(await outcomes(8, faults)).not.toEqual(first);
});

it('loses its majority on request', async () => {
  await using cluster = await startTestCluster();
  const keys = cluster.connect({ deadlineMs: 1000 }).keyspace('default');
  cluster.fail('no-majority');
  await expect(keys.set('a', 1)).rejects.toMatchObject({ info: { status: 503 } });
  await cluster.advance('10s');
  expect(await keys.set('a', 1)).toMatchObject({ replayed: false });
});

it('serves HTTP', async () => {
  await using cluster = await startTestCluster();
  const url = await cluster.listen();
  await using db = await connect(url, { token: 'any' });
  await db.keyspace('default').set('a', { b: 1 });
  const response = await fetch(`${url}/v1/keyspaces/default/keys/a`);
  expect(await response.json()).toEqual({ b: 1 });
});

it('ends a long poll over HTTP', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  await using db = await connect(await cluster.listen(), { token: 'any' });
  expect(await db.queue('jobs').receive({ waitMs: 600 })).toEqual([]);
});

it('lets the time pass for which a change of declared types waits', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const db = cluster.connect();
  const schema = { properties: { due: { type: 'string', format: 'date' } } };
  await db.keyspaces.create('tasks');
  for (const change of [() => db.schemas.set('tasks', schema), () => db.schemas.delete('tasks')]) {
    const beforeMs = cluster.nowMs;
    await change();
    expect(cluster.nowMs - beforeMs).toBeGreaterThan(1000);
  }
});

it('lets the time pass while a new feed waits for its first closed revision', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  for (const name of ['a', 'b', 'c', 'd']) {
    const { feeds } = cluster.connect().keyspace('default');
    expect(await feeds.put(name, { queue: name })).toMatchObject({ state: 'running' });
    await cluster.advance(0);
  }
});
