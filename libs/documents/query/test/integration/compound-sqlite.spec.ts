import { DatabaseSync } from 'node:sqlite';
import { Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { MemoryCluster } from '../../testing/memory-cluster.ts';
import { makeRow } from '../../testing/run-query.ts';

const KEYSPACES = ['x', 'y', 'z'];

/** Fills both engines with the same rows: `n` and `m` are small numbers, and `ref` is often a key. */
function fill(random: Prng, cluster: MemoryCluster, sqlite: DatabaseSync): void {
  for (const name of KEYSPACES) {
    sqlite.exec(`CREATE TABLE ${name} (_key, n, m, ref)`);
    const orNull = <T>(value: T): T | null => (randomChance(random, 0.2) ? null : value);
    const rows = Array.from({ length: randomInteger(random, 0, 14) }, (_, i) => {
      const [n, m] = [orNull(randomInteger(random, 0, 5)), orNull(randomInteger(random, 0, 3))];
      const ref = orNull(`k${randomInteger(random, 0, 14)}`);
      sqlite.prepare(`INSERT INTO ${name} VALUES (?, ?, ?, ?)`).run(`k${i}`, n, m, ref);
      return makeRow(`k${i}`, { n, m, ref });
    });
    const indexes = ['n', 'ref'].map((field) => [{ path: [field], descending: false }]);
    cluster.keyspaces.set(name, { rows, indexes, splits: ['k2', 'k6'] });
  }
}

/** A statement with the columns `c1`, `c2` …, whose ORDER BY leaves no choice. */
function randomSelect(random: Prng): string {
  const pick = <T>(...choices: T[]): T => randomPick(random, choices);
  const names = ['a'];
  const number = (table = pick(...names)): string => `${table}.${pick('n', 'm')}`;
  const subquery = (column: string, depth: number): string => {
    const nested = depth < 2 ? [` WHERE m IN ${subquery('n', depth + 1)}`] : [];
    return `(SELECT ${column} FROM ${pick(...KEYSPACES)}${pick('', ' WHERE n > 2', ' WHERE n > 9', ...nested)})`;
  };
  const condition = (depth = 0): string =>
    pick(
      () => `${number()} ${pick('<', '=', '<>')} ${pick('2', number())}`,
      () => `${pick(number(), `${pick(...names)}._key`)} IS ${pick('', 'NOT ')}NULL`,
      () => `${number()} ${pick('IN', 'NOT IN')} ${subquery(pick('n', 'm'), 0)}`,
      () => `${pick(...names)}._key ${pick('IN', 'NOT IN')} ${subquery('ref', 0)}`,
      () => `${number()} >= ${subquery(pick('MIN(n)', 'COUNT(*)'), 0)}`,
      () => `${pick('', 'NOT ')}EXISTS ${subquery('*', 0)}`,
      () => (depth > 1 ? 'TRUE' : `(${condition(depth + 1)} ${pick('AND', 'OR')} ${condition(depth + 1)})`),
      () => (depth > 1 ? 'TRUE' : `NOT (${condition(depth + 1)})`),
    )();
  let from = `${pick(...KEYSPACES)} a`;
  const wheres: string[] = [];
  for (const name of ['b', 'c'].slice(0, randomInteger(random, 0, 2))) {
    const other = pick(...names);
    const equality = pick(
      `${name}._key = ${other}.ref`,
      `${other}._key = ${name}.ref`,
      `${name}.n = ${number(other)} + 1`,
      `${name}.m = ${other}.m AND ${other}.n = ${name}.n`,
    );
    names.push(name);
    const join = pick('JOIN', 'LEFT JOIN', 'LEFT JOIN', 'CROSS JOIN');
    from += ` ${join} ${pick(...KEYSPACES)} ${name}`;
    if (join === 'CROSS JOIN') wheres.push(equality);
    else from += ` ON ${equality}${pick('', ` AND ${condition()}`)}`;
  }
  if (randomChance(random, 0.6)) wheres.push(condition());
  const source = `FROM ${from}${wheres.length > 0 ? ` WHERE ${wheres.join(' AND ')}` : ''}`;
  const keys = names.map((name) => `${name}._key`);
  const columns = (...all: string[]): string => all.map((column, i) => `${column} AS c${i + 1}`).join(', ');
  const limit = pick('', ' LIMIT 4', ' LIMIT 5 OFFSET 2');
  // SQLite needs all items. Holdfast adds the keys by itself, and can then read the first keyspace in order.
  const order = `ORDER BY ${number('a')} /*, ${keys.join(', ')} */`;
  return pick(
    `SELECT ${columns(...keys, number())} ${source} /* ORDER BY ${keys.join(', ')} */`,
    `SELECT ${columns(...keys, subquery('MAX(n)', 0))} ${source} ${order}${limit}`,
    `SELECT ${columns(number(), ...keys)} ${source} ORDER BY c1 DESC, ${keys.join(', ')}${limit}`,
    `SELECT ${columns(number(), 'COUNT(*)', `SUM(${number()})`)} ${source} GROUP BY 1 HAVING c2 > 0 ORDER BY 1${limit}`,
    `SELECT ${columns(`COUNT(DISTINCT ${number()})`, `MAX(${number()})`)} ${source}`,
    `SELECT DISTINCT ${columns(number(), number())} ${source} ORDER BY 1, 2${limit}`,
  );
}

it('joins and subqueries have the results of SQLite, in pages of any size', async () => {
  // The first dozen seeds are needed to reach a left join whose condition rejects every match.
  const seeds = 12 + scaled(48);
  let rowsFound = 0;
  for (let seed = 0; seed < seeds; seed++) {
    const random = new Prng(seed);
    const cluster = new MemoryCluster();
    using sqlite = new DatabaseSync(':memory:');
    fill(random, cluster, sqlite);
    for (let i = 0; i < 10; i++) {
      const text = randomSelect(random);
      cluster.readsMax = randomPick(random, [3, 1000]);
      const rows = await cluster.all(text, { rowsMax: randomPick(random, [1, 3, 1000]) });
      const expected = sqlite.prepare(text.replaceAll(/\/\*|\*\//g, '')).all();
      const withoutNulls = (row: object): object =>
        Object.fromEntries(Object.entries(row).filter(([, value]) => value !== null));
      expect(rows.map(withoutNulls), `seed ${seed}: ${text}`).toEqual(expected.map(withoutNulls));
      rowsFound += rows.length;
    }
  }
  expect(rowsFound).toBeGreaterThan((1000 * seeds) / 60);
});
