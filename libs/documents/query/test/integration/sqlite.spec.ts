import { DatabaseSync } from 'node:sqlite';
import { Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { parsePath } from '@holdfast/index';
import { scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { MemoryCluster } from '../../testing/memory-cluster.ts';
import { makeRow } from '../../testing/run-query.ts';

/**
 * Compares results with SQLite's JSON functions, for data and queries that both engines define in the same way: each
 * field has values of one type, is null, or is missing. The guide has a table of the differences.
 */
const FIELDS = {
  n: [0, 1, 2, 3, 10, 99],
  m: [0, 1, 2],
  s: ['', 'a', 'ab', 'b', 'c'],
  t: ['x', 'y'],
} as const;
type Field = keyof typeof FIELDS;

interface Document {
  [field: string]: number | string | null;
}

/** @param nulls write null for missing fields: they are adjacent in the order of Holdfast, and equal in SQLite's */
function randomDocument(random: Prng, nulls: boolean): Document {
  const document: Document = {};
  for (const [field, values] of Object.entries(FIELDS)) {
    if (randomChance(random, 0.75)) document[field] = randomPick<number | string>(random, [...values]);
    else if (nulls) document[field] = null;
  }
  return document;
}

const quoted = (value: number | string): string => (typeof value === 'string' ? `'${value}'` : String(value));
const randomField = (random: Prng): Field => randomPick(random, Object.keys(FIELDS) as Field[]);

/** A condition for both dialects: `@n` is replaced by field n. */
function randomCondition(random: Prng, depth = 0): string {
  if (depth < 3 && randomChance(random, 0.5)) {
    const sides = [randomCondition(random, depth + 1), randomCondition(random, depth + 1)];
    return `(${sides.join(randomPick(random, [' AND ', ' OR ']))})`;
  }
  if (depth < 3 && randomChance(random, 0.15)) return `NOT ${randomCondition(random, depth + 1)}`;
  const field = randomField(random);
  const value = (): string => quoted(randomPick<number | string>(random, [...FIELDS[field]]));
  switch (randomInteger(random, 0, 9)) {
    case 0:
      return `@${field} IS ${randomPick(random, ['', 'NOT '])}NULL`;
    case 1:
      return `@${field} ${randomPick(random, ['IN', 'NOT IN'])} (${value()}, ${value()})`;
    case 2:
      return `@${field} ${randomPick(random, ['', 'NOT '])}BETWEEN ${value()} AND ${value()}`;
    case 3:
      return `@s ${randomPick(random, ['', 'NOT '])}LIKE '${randomPick(random, ['a%', '%b', '_', '%'])}'`;
    case 4:
      return `@n ${randomPick(random, ['+', '-', '*'])} @m ${randomPick(random, ['<', '=', '>'])} ${randomInteger(random, 0, 12)}`;
    case 5:
      return `(@m, @${field}) ${randomPick(random, ['=', '<>', '<', '<=', '>', '>='])} (1, ${value()})`;
    case 6:
      return `CASE @${field} WHEN ${value()} THEN +@n WHEN ${value()} THEN NULLIF(@m, 1) ELSE 2 END > 1`;
    case 7:
      return `CAST(CAST(@n AS TEXT) || '.5' AS INTEGER) = ${randomInteger(random, 0, 3)}`;
    default:
      return `@${field} ${randomPick(random, ['=', '<>', '<', '<=', '>', '>='])} ${value()}`;
  }
}

function randomStatement(random: Prng): string {
  const key = (): string => `'k${randomInteger(random, 8, 62)}'`;
  const named = randomPick(random, [
    '',
    '',
    `_key = ${key()} AND `,
    `_key IN (${key()}, ${key()}, ${key()}) AND `,
  ]);
  const where = ` FROM k WHERE ${named}${randomCondition(random)}`;
  if (randomChance(random, 0.2)) {
    const filter = `FILTER (WHERE ${randomCondition(random)})`;
    return `SELECT DISTINCT @t t, COUNT(*) ${filter} many, SUM(@m) ${filter} total${where} GROUP BY 1, @s ORDER BY 2 DESC, 1, 3`;
  }
  if (randomChance(random, 0.4)) {
    const field = randomField(random);
    const having = randomChance(random, 0.3) ? ' HAVING COUNT(*) > 2' : '';
    const aggregates = 'COUNT(*) AS rows, COUNT(@n) AS some, SUM(@n) AS sum, MIN(@s) AS low, MAX(@m) AS high';
    return `SELECT @${field} AS field, ${aggregates}${where} GROUP BY @${field}${having} ORDER BY rows DESC, field`;
  }
  const order = ` ORDER BY @${randomField(random)}${randomPick(random, ['', ' DESC'])}, _key`;
  const limit = randomChance(random, 0.5)
    ? ` LIMIT ${randomInteger(random, 1, 9)} OFFSET ${randomInteger(random, 0, 3)}`
    : '';
  return `SELECT _key, @n AS n, @s AS s${where}${order}${limit}`;
}

it('answers as SQLite does', async () => {
  for (let seed = 0; seed < scaled(30); seed++) {
    const random = new Prng(seed);
    const documents = Array.from(
      { length: 50 },
      (_, i) => [`k${10 + i}`, randomDocument(random, seed % 2 === 0)] as const,
    );
    const sqlite = new DatabaseSync(':memory:');
    sqlite.exec('CREATE TABLE k (_key TEXT PRIMARY KEY, document TEXT); PRAGMA case_sensitive_like = true');
    const insert = sqlite.prepare('INSERT INTO k VALUES (?, ?)');
    for (const [key, document] of documents) insert.run(key, JSON.stringify(document));
    const indexes = (['n', 's'] as const).map((field) => [{ path: parsePath(field), descending: false }]);
    const cluster = new MemoryCluster();
    cluster.readsMax = 20;
    cluster.keyspaces.set('k', { rows: documents.map(([key, document]) => makeRow(key, document)), indexes });
    for (let i = 0; i < 25; i++) {
      const statement = randomStatement(random);
      const theirs = sqlite.prepare(statement.replaceAll(/@(\w)/g, "(document ->> '$.$1')")).all();
      const parameters: string[] = [];
      // A number in GROUP BY or ORDER BY names a column, and a parameter does not.
      const text = statement.replaceAll(
        /'([^']*)'|(?<=[=<>] )\d+/g,
        (number, string?: string) =>
          `$${parameters.push(string === undefined ? number : JSON.stringify(string))}`,
      );
      const ours = await cluster.all(text.replaceAll('@', ''), { parameters });
      // A missing field is omitted by Holdfast, and null in SQLite.
      const expected = theirs.map((row) => withoutNulls(row));
      expect(
        ours.map((row) => withoutNulls(row)),
        `seed ${seed}: ${statement}`,
      ).toEqual(expected);
    }
    sqlite.close();
  }
});

function withoutNulls(row: object): object {
  return Object.fromEntries(Object.entries(row).filter(([, value]) => value !== null));
}
