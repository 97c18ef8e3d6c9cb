import { type IndexFields, OrderedReader, parsePath, VALUE_SPACE } from '@holdfast/index';
import { keyText, Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { expect, it } from 'vitest';
import { SelectRunner } from '../../src/execute/page.ts';
import type { AccessPath, PlanningContext } from '../../src/plan/path-types.ts';
import type { KeyStatistics } from '../../src/plan/statistics.ts';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, planText, runQuery, toIndexCondition } from '../../testing/run-query.ts';

const ROWS = 3000;
const SEEDS = Number(process.env['HOLDFAST_TEST_PLAN_SEEDS'] ?? 6);
const QUERIES = 40;
/** The chosen plan reads at most this multiple of the best one, plus what the bars of a histogram cannot tell apart. */
const FACTOR_MAX = 10;
const SLACK_READS = 200;
/** As in the statistics of a data node. */
const SAMPLE_KEYS = 128;

const FIELDS = ['a', 'b', 'c', 'd'] as const;
type Document = Record<(typeof FIELDS)[number], number> & { readonly tags: readonly number[] };

/** The values of a field by the number of the row: even or skewed, and scattered or growing with the keys. */
function randomDistribution(random: Prng): (row: number) => number {
  const values = randomPick(random, [1, 2, 5, 30, 300, ROWS]);
  const skew = randomPick(random, [1, 1, 4]);
  const trend = randomPick(random, ['none', 'none', 'up', 'down']);
  return (row) => {
    const place =
      trend === 'none' ? randomInteger(random, 0, ROWS - 1) : trend === 'up' ? row : ROWS - 1 - row;
    return Math.floor(values * (place / ROWS) ** skew);
  };
}

function randomDocuments(random: Prng): readonly Document[] {
  const [a, b, c, d, first, second] = Array.from({ length: 6 }, () => randomDistribution(random));
  return Array.from({ length: ROWS }, (_, i) => ({
    a: a(i),
    b: b(i),
    c: c(i),
    d: d(i),
    // An index has no entries for the elements of the long arrays.
    tags: i % 1000 === 500 ? Array.from({ length: 300 }, (_tag, k) => k) : [first(i), second(i)],
  }));
}

function randomIndex(random: Prng): IndexFields {
  const names = [...FIELDS, 'tags'];
  return Array.from({ length: randomInteger(random, 1, 3) }, () => ({
    path: parsePath(names.splice(randomInteger(random, 0, names.length - 1), 1)[0]),
    descending: randomChance(random, 0.3),
  }));
}

const toKey = (row: number): string => `r${String(row).padStart(4, '0')}`;

function randomSearch(random: Prng, documents: readonly Document[], field: string): string {
  const value = (): number => randomPick(random, documents)[field as 'a'];
  if (field === 'tags') return `${randomPick(random, randomPick(random, documents).tags)} IN tags`;
  return randomChance(random, 0.7)
    ? `${field} = ${value()}`
    : `${field} IN (${value()}, ${value()}, ${value()})`;
}

function randomQuery(random: Prng, documents: readonly Document[]): string {
  const field = (): 'a' => randomPick(random, FIELDS) as 'a';
  const condition = (): string => {
    const [name, row] = [field(), randomInteger(random, 0, ROWS - 1)];
    const operator = randomPick(random, ['<', '<=', '>', '>=']);
    return randomPick(random, [
      () => randomSearch(random, documents, name),
      () => randomSearch(random, documents, name),
      () => randomSearch(random, documents, 'tags'),
      () => `${name} ${operator} ${documents[row][name]}`,
      () => `(${name}, _key) ${operator} (${documents[row][name]}, '${toKey(row)}')`,
      () => `(${randomSearch(random, documents, name)} OR ${randomSearch(random, documents, field())})`,
    ])();
  };
  const where = Array.from({ length: randomInteger(random, 1, 3) }, condition).join(' AND ');
  const item = (): string => `${randomPick(random, [...FIELDS, '_key'])}${randomPick(random, ['', ' DESC'])}`;
  const order = randomPick(random, [
    '',
    `ORDER BY ${item()}`,
    `ORDER BY ${item()}`,
    `ORDER BY ${item()}, ${item()}`,
  ]);
  return `SELECT * FROM t WHERE ${where} ${order} ${randomPick(random, ['', 'LIMIT 1', 'LIMIT 10', 'LIMIT 50'])}`;
}

/** Reduces the statistics of a source to what a data node knows. */
function coarsen({ rows, indexes }: PlanningContext): PlanningContext {
  const thin = ({ count, sample }: KeyStatistics): Omit<KeyStatistics, 'perValue'> => ({
    count,
    sample: Array.from(
      { length: SAMPLE_KEYS },
      (_, i) => sample[Math.floor(((i + 1) * sample.length) / (SAMPLE_KEYS + 1))],
    ),
  });
  return {
    rows: { ...thin(rows), perValue: [] },
    indexes: indexes.map((index) => {
      const whole = index.statistics.sample.filter((entry) => entry[0] === VALUE_SPACE);
      const perValue = index.fields.map((_, last) => {
        const prefixes = whole.map((entry) => {
          const reader = new OrderedReader();
          reader.begin(entry, 1);
          for (const { descending } of index.fields.slice(0, last + 1)) reader.skip(descending);
          return keyText(entry.subarray(0, reader.position));
        });
        return ROWS / new Set(prefixes).size;
      });
      return { ...index, statistics: { ...thin(index.statistics), perValue } };
    }),
  };
}

function openTable(random: Prng, indexes: readonly IndexFields[]) {
  const documents = randomDocuments(random);
  const source = new MemorySource(
    documents.map((document, i) => makeRow(toKey(i), document)),
    indexes,
  );
  return { documents, source, environment: coarsen(source.environment) };
}

function compile(text: string, source: MemorySource) {
  const { plan } = planText(text);
  const runner = new SelectRunner(plan);
  const rowsMax = plan.limit ?? Infinity;
  /** All rows of the statement, and the entries and rows that are read for them. */
  const measure = async (path: AccessPath): Promise<{ rows: readonly string[]; reads: number }> => {
    const request = {
      after: undefined,
      resume: undefined,
      rowsMax,
      readsMax: Infinity,
      readBytesMax: Infinity,
    };
    let page = await runner.runBy(path, source, request);
    const pages = [page];
    while (page.resume !== undefined && plan.limit === undefined)
      pages.push((page = await runner.runBy(path, source, { ...request, resume: page.resume })));
    return {
      rows: pages.flatMap(({ rows }) => rows.map((row) => row.text)),
      reads: pages.reduce((sum, { work }) => sum + work.entries + work.rows, 0),
    };
  };
  return { runner, measure };
}

const seeds = Array.from({ length: SEEDS }, (_, seed) => seed);

it.each(seeds)('the chosen plan reads a small multiple of the best one, seed %i', async (seed) => {
  const random = new Prng(seed);
  const indexes = Array.from({ length: randomInteger(random, 2, 5) }, () => randomIndex(random));
  const { documents, source, environment } = openTable(random, indexes);
  for (let i = 0; i < QUERIES; i++) {
    const text = randomQuery(random, documents);
    const { runner, measure } = compile(text, source);
    const chosen = await measure(runner.access(environment));
    let best = Infinity;
    for (const path of runner.listAccessPaths(environment)) {
      const { rows, reads } = await measure(path);
      expect(rows.join(), text).toBe(chosen.rows.join());
      best = Math.min(best, reads);
    }
    expect
      .soft(chosen.reads, `${text}; the best plan reads ${best}`)
      .toBeLessThanOrEqual(FACTOR_MAX * best + SLACK_READS);
  }
});

/** The first property compares the planner's paths with each other, so it cannot see that a path is missing. */
it.each(seeds)('a page in the order of an index reads little more than its rows, seed %i', async (seed) => {
  const random = new Prng(1000 + seed);
  const indexes = Array.from({ length: 4 }, () => randomIndex(random));
  const { documents, source, environment } = openTable(random, indexes);
  const plain = new MemorySource(documents.map((document, i) => makeRow(toKey(i), document)));
  for (let i = 0; i < QUERIES; i++) {
    const fields = randomPick(random, indexes);
    const names = fields.map(({ path }) => path[0] as 'a' | 'tags');
    const searched = randomInteger(random, names.indexOf('tags') + 1, names.length);
    const conditions = names.slice(0, searched).map((name) => randomSearch(random, documents, name));
    const isBackwards = randomChance(random, 0.5);
    const directions = [...fields.slice(searched), ...fields.slice(-1)].map(
      ({ descending }) => descending !== isBackwards,
    );
    const sorted = [...names.slice(searched), '_key'];
    const row = randomInteger(random, 0, ROWS - 1);
    const position = sorted.map((name) =>
      name === '_key' ? `'${toKey(row)}'` : documents[row][name as 'a'],
    );
    const beyond = (k: number): string => `${sorted[k]} ${directions[k] ? '<' : '>'} ${position[k]}`;
    const after = (k: number): string =>
      k === sorted.length - 1
        ? beyond(k)
        : `(${beyond(k)} OR (${sorted[k]} = ${position[k]} AND ${after(k + 1)}))`;
    const isOneWay = new Set(directions).size === 1 && randomChance(random, 0.7);
    const start = isOneWay
      ? `(${sorted.join()}) ${directions[0] ? '<' : '>'} (${position.join()})`
      : after(0);
    const order = sorted.map((name, k) => `${name}${directions[k] ? ' DESC' : ''}`).join();
    const text = `SELECT * FROM t WHERE ${[...conditions, start].join(' AND ')} ORDER BY ${order} LIMIT 10`;
    const { runner, measure } = compile(text, source);
    const expected = await runQuery(text, [plain], [], Infinity);
    // Pages of three reads continue in the middle of the merged stretches.
    expect(await runQuery(text, [source], [], 3), text).toEqual(expected);
    const own = { ...environment, indexes: environment.indexes.filter((index) => index.fields === fields) };
    let best = Infinity;
    for (const path of runner.listAccessPaths(own))
      if (path.kind === 'index') best = Math.min(best, (await measure(path)).reads);
    // An entry and a row for each of the ten results, and of the three rows with long arrays.
    expect.soft(best, text).toBeLessThanOrEqual(26);
    expect
      .soft((await measure(runner.access(environment))).reads, text)
      .toBeLessThanOrEqual(FACTOR_MAX * 26 + SLACK_READS);
  }
});

it.each(seeds)('an empty or drained partial index saves the scan, seed %i', async (seed) => {
  const random = new Prng(2000 + seed);
  const documents = randomDocuments(random);
  const partial = { fields: randomIndex(random), where: toIndexCondition("state = 'open'") };
  const open = (isOpen: (row: number) => boolean): MemorySource =>
    new MemorySource(
      documents.map((one, i) => makeRow(toKey(i), { ...one, state: isOpen(i) ? 'open' : 'done' })),
      [partial],
    );
  const source = open(() => false);
  // The statistics of a drained index are from when it had entries.
  const drained = open((row) => row % 100 === 0).environment;
  for (let i = 0; i < QUERIES; i++) {
    const text = randomQuery(random, documents).replace('WHERE', "WHERE state = 'open' AND");
    const { runner, measure } = compile(text, source);
    expect((await measure(runner.access(source.environment))).reads, text).toBe(0);
    expect((await measure(runner.access(drained))).reads, text).toBeLessThanOrEqual(SLACK_READS);
  }
});
