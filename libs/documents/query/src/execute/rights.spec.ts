import { parsePath } from '@holdfast/index';
import {
  compareBytes,
  type KeyInterval,
  Prng,
  randomChance,
  randomInteger,
  randomPick,
  utf8,
} from '@holdfast/io';
import { FULL_SCALE_ONLY, IS_FULL_SCALE, scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { randomCondition, randomDocument, randomOrder } from '../../testing/random-query.ts';
import { bindQuery, makeRow } from '../../testing/run-query.ts';
import { explainPlan } from '../plan/explain.ts';
import { planSelect } from '../plan/select-plan.ts';
import { SelectRunner } from './page.ts';
import type { RowCursor, Source } from './source.ts';

const INDEXES = [['+a'], ['-a'], ['+a', '-b'], ['+tags'], ['+b', '-tags']].map((fields) =>
  fields.map((field) => ({ path: parsePath(field.slice(1)), descending: field.startsWith('-') })),
);

function randomStatement(random: Prng): string {
  const where = ` FROM u WHERE ${randomCondition(random)}`;
  if (randomChance(random, 0.2)) return `SELECT a, COUNT(*) AS n${where} GROUP BY a`;
  const columns = randomPick(random, ['_key', '_key, a', 'a', '*']);
  const order = randomChance(random, 0.5) ? randomOrder(random) : '';
  return `SELECT ${columns}${where}${order}${randomChance(random, 0.5) ? ' LIMIT 4' : ''}`;
}

function randomGrants(random: Prng): readonly KeyInterval[] {
  return Array.from({ length: randomInteger(random, 1, 2) }, () => {
    const first = randomInteger(random, 10, 45);
    return { start: utf8(`k${first}`), end: utf8(`k${first + randomInteger(random, 1, 15)}`) };
  });
}

/** Everything that a range returns to a caller with these keys: rows, ends of pages, costs, the plan. */
async function seen(text: string, source: MemorySource, keys: readonly KeyInterval[]): Promise<string> {
  const { statement } = bindQuery(text);
  if (statement.kind !== 'select') throw new Error('a SELECT');
  const plan = planSelect(text, statement);
  const runner = new SelectRunner(plan, keys);
  const pages: unknown[] = [explainPlan(plan, runner.access(source.environment), false)];
  let resume: Awaited<ReturnType<SelectRunner['run']>>['resume'];
  do {
    const request = { after: undefined, resume, rowsMax: 10, readsMax: 5, readBytesMax: 1_000_000 };
    const { work, ...page } = await runner.run(source, source.environment, request);
    pages.push(page, work.entries, work.rows, work.bytes);
    ({ resume } = page);
  } while (resume !== undefined);
  return JSON.stringify(pages);
}

it('a caller with some of the keys notices nothing of other rows', async () => {
  const steps = new Set<string>();
  for (let seed = 0; seed < scaled(300); seed++) {
    const random = new Prng(seed);
    const keys = randomGrants(random);
    const rows = Array.from({ length: 50 }, (_, i) => makeRow(`k${10 + i}`, randomDocument(random)));
    const own = rows.filter(({ key }) =>
      keys.some(({ start, end }) => compareBytes(key, start) >= 0 && compareBytes(key, end) < 0),
    );
    const text = randomStatement(random);
    const alone = await seen(text, new MemorySource(own, INDEXES), keys);
    expect(await seen(text, new MemorySource(rows, INDEXES), keys), `seed ${seed}: ${text}`).toBe(alone);
    for (const [, step] of alone.matchAll(/"step":"([a-z ]+)"/g)) steps.add(step);
  }
  // Indexes are still used.
  if (IS_FULL_SCALE)
    expect([...steps]).toEqual(
      expect.arrayContaining(['index', 'covering index', 'key range', 'intersection']),
    );
});

it.each([
  { own: 2000, others: 2000, readsMax: 200 },
  { own: 10, others: 20_000, readsMax: 400 },
])(
  'a caller with $own keys beside $others others reads little for an interval of values',
  FULL_SCALE_ONLY,
  async ({ own, others, readsMax }) => {
    const rows = [
      ...Array.from({ length: own }, (_, i) => makeRow(`a/${10_000 + i}`, { a: i })),
      // If there are many, all of them match.
      ...Array.from({ length: others }, (_, i) =>
        makeRow(`b/${10_000 + i}`, { a: others > own ? 4 + (i % 3) : i }),
      ),
    ];
    const keys = [{ start: utf8('a/'), end: utf8('a0') }];
    for (const order of ['', ' ORDER BY a', ' ORDER BY a DESC']) {
      const text = `SELECT _key, a FROM u WHERE a BETWEEN 3 AND 23${order}`;
      const source = new MemorySource(rows, INDEXES);
      const counted = countReads(source);
      const alone = await seen(text, new MemorySource(rows.slice(0, own), INDEXES), keys);
      expect(await seen(text, source, keys)).toBe(alone);
      expect(alone).toContain('covering index');
      expect(counted.reads).toBeLessThan(readsMax);
    }
  },
);

/** Counts the rows and entries that the cursors of a source return. */
function countReads(source: Source): { readonly reads: number } {
  const counted = { reads: 0 };
  const count = <C extends Pick<RowCursor, 'next'>>(cursor: C): C => {
    const next = cursor.next.bind(cursor);
    cursor.next = () => next() && ++counted.reads > 0;
    return cursor;
  };
  const [rows, entries] = [source.rows.bind(source), source.entries.bind(source)];
  source.rows = (...interval) => count(rows(...interval));
  source.entries = (...interval) => count(entries(...interval));
  return counted;
}

it('a forged cursor leads to no other rows', async () => {
  const rows = Array.from({ length: 9 }, (_, i) => makeRow(`k${i}`, { a: i }));
  const plan = planSelect('', bindQuery('SELECT a FROM u').statement as never);
  const runner = new SelectRunner(plan, [{ start: utf8('k5'), end: utf8('k6') }]);
  const source = new MemorySource(rows);
  const resume = { access: 'keys', position: { branch: 0, key: utf8('k1') } };
  const request = { after: undefined, resume, rowsMax: 10, readsMax: 100, readBytesMax: 1_000_000 };
  const page = await runner.run(source, source.environment, request);
  expect(page.rows.map(({ text }) => text)).toEqual(['{"a":5}']);
  expect(page.work.rows).toBe(1);
});
