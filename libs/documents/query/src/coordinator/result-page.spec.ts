import { describe, expect, it } from 'vitest';
import { MemoryCluster } from '../../testing/memory-cluster.ts';
import { makeRow } from '../../testing/run-query.ts';

const ROWS = 3000;
/** The result has about 9 MiB, so its pages end because of their size. */
const TEXT = 'x'.repeat(3000);
const rows = Array.from({ length: ROWS }, (_, i) =>
  makeRow(`k${1000 + i}`, { n: (i * 7) % ROWS, text: TEXT }),
);
const IN_ORDER = rows.map((_, i) => i);
const SORT = 'SELECT n, text FROM k ORDER BY n';

function createCluster(): MemoryCluster {
  const cluster = new MemoryCluster();
  cluster.keyspaces.set('k', { rows, splits: ['k1010', 'k3000'] });
  return cluster;
}

const toNumbers = (result: readonly Record<string, unknown>[]): unknown[] => result.map(({ n }) => n);

it('ends a batch of a change after its reads, and continues where it has stopped', async () => {
  const cluster = createCluster();
  // Each request counts as a hundred reads.
  cluster.readsMax = 2;
  const text = 'DELETE FROM k WHERE n < 0';
  const { cursor, changes } = await cluster.page(text, { atomic: false });
  expect([changes?.changed, cursor === undefined, cluster.reads < ROWS]).toEqual([0, false, true]);
  expect((await cluster.page(text, { cursor })).cursor).toBeUndefined();
  expect(cluster.reads).toBeLessThan(1.01 * ROWS);
});

describe('a sorted result of several pages', () => {
  it.each([
    [SORT, 1, 0, ROWS],
    [`${SORT} LIMIT 1500`, 1, 0, 1500],
    [`${SORT} LIMIT 2900 OFFSET 5`, 2, 5, 2905],
    ['SELECT n, text FROM k GROUP BY n, text ORDER BY n', 2, 0, ROWS],
  ])('%s reads its input %i times', async (text, passes, first, end) => {
    const cluster = createCluster();
    expect(toNumbers(await cluster.all(text))).toEqual(IN_ORDER.slice(first, end));
    expect(cluster.reads).toBe(passes * ROWS);
  });

  it('costs another gateway one pass', async () => {
    const { cursor, rows: first } = await createCluster().page(SORT);
    expect(first).toHaveLength(695);
    const other = createCluster();
    expect(toNumbers(await other.all(SORT, { cursor }))).toEqual(IN_ORDER.slice(first.length));
    expect(other.reads).toBe(ROWS);
  });

  it('returns a page from one pass when there is no time for a run', async () => {
    const cluster = createCluster();
    cluster.readsMax = 300;
    cluster.pageMs = 60;
    const text = 'SELECT n FROM k ORDER BY n';
    const { cursor, rows: first } = await cluster.page(text);
    expect(first).toEqual(IN_ORDER.slice(0, 1000).map((n) => `{"n":${n}}`));
    expect(cluster.reads).toBe(ROWS);
    expect(toNumbers(await cluster.all(text, { cursor }))).toEqual(IN_ORDER.slice(1000));
    expect(cluster.reads).toBeGreaterThan(ROWS);
  });

  it('is not read ahead by an index that has its order', async () => {
    const cluster = new MemoryCluster();
    cluster.keyspaces.set('k', { rows, indexes: [[{ path: ['n'], descending: false }]] });
    await cluster.page('SELECT n FROM k ORDER BY n');
    expect(cluster.reads).toBe(1000);
  });
});
