import { parsePath } from '@holdfast/index';
import { expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, planText } from '../../testing/run-query.ts';
import { type PageRequest, type Page, SelectRunner } from './page.ts';
import type { RowTally } from './source.ts';

const rows = Array.from({ length: 40 }, (_, i) => makeRow(`k${10 + i}`, { a: i % 20 }));
const scanned = new MemorySource(rows);
const indexed = (descending: boolean): MemorySource =>
  new MemorySource(rows, [[{ path: parsePath('a'), descending }]]);

async function pageOf(text: string, source: MemorySource, from: Partial<PageRequest>) {
  const { plan } = planText(text);
  const request = {
    after: undefined,
    resume: undefined,
    rowsMax: 2,
    readsMax: 100,
    readBytesMax: 1e6,
    ...from,
  };
  const page = await new SelectRunner(plan).run(source, source.environment, request);
  return { ...page, keys: page.rows.map((row) => (JSON.parse(row.text) as { _key: string })._key) };
}

it('returns rows without ORDER BY in key order, so that another path can continue a page', async () => {
  const text = 'SELECT _key FROM u WHERE a IN (3, 1)';
  const first = await pageOf(text, indexed(false), {});
  expect(first).toMatchObject({ keys: ['k11', 'k13'], work: { access: { kind: 'index' } } });
  for (const source of [scanned, indexed(false), indexed(true)])
    expect((await pageOf(text, source, { resume: first.resume })).keys).toEqual(['k31', 'k33']);
});

it.each([
  ['ASC', ['k39', 'k20']],
  ['DESC', ['k20', 'k39']],
])(
  'continues ORDER BY a %s in an index at the last row, without reading those before it',
  async (order, keys) => {
    const text = `SELECT _key FROM u ORDER BY a ${order}`;
    const after = (await pageOf(text, scanned, { rowsMax: 19 })).rows.at(-1)?.order;
    for (const descending of [false, true])
      expect(await pageOf(text, indexed(descending), { after })).toMatchObject({
        keys,
        work: { entries: 2 },
      });
  },
);

it('counts batches of rows within the limits of each page', async () => {
  const source = new MemorySource(Array.from({ length: 25 }, (_, i) => makeRow(`k${i}`, {})));
  const open = source.rows.bind(source);
  let tallied = 0;
  source.rows = (...span) => {
    const cursor = open(...span);
    return Object.assign(cursor, {
      nextAfterBatch(tally: RowTally): boolean {
        for (; cursor.next(); tallied++) if (!tally.tally(cursor.row.end - cursor.row.start)) return true;
        return false;
      },
    });
  };
  const runner = new SelectRunner(planText('SELECT COUNT(*) FROM k').plan);
  for (const limits of [
    { readsMax: 10, readBytesMax: 1e9 },
    { readsMax: 1e9, readBytesMax: 20 },
  ]) {
    let page: Page | undefined;
    for (const count of [10, 10, 5]) {
      page = await runner.run(source, source.environment, {
        after: undefined,
        resume: page?.resume,
        rowsMax: Infinity,
        ...limits,
      });
      expect(page).toMatchObject({ groups: [{ parts: [[count]] }], work: { rows: count } });
    }
    expect(page?.resume).toBeUndefined();
  }
  expect(tallied).toBeGreaterThan(0);
});
