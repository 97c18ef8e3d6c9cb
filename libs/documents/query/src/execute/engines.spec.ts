import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, runQuery } from '../../testing/run-query.ts';

/** The guide compares engines in tables. This test runs the cells of Holdfast and SQLite. */
const PAGE = join(import.meta.dirname, '../../../../../docs/reference/sql.md');
const VALUES = ['1', '1.0', '"1"', 'true', 'null', '[1,2]', '{"b":1}', 'missing'];
const documents = VALUES.map((value) => (value === 'missing' ? '{}' : `{"a":${value}}`));

const source = new MemorySource(documents.map((document, i) => makeRow(String(i), document)));
const database = new DatabaseSync(':memory:');
database.exec('CREATE TABLE k (_key TEXT, d TEXT)');
for (const [i, document] of documents.entries()) {
  database.prepare('INSERT INTO k VALUES (?, ?)').run(String(i), document);
}
afterAll(() => database.close());

type Answer = (statement: string) => Promise<readonly string[]>;

/** The single column of each row as text, because JSON.parse would round numbers. */
const ofHoldfast: Answer = async (statement) =>
  (await runQuery(statement, [source])).map((row) => row.replace(/^\{"\w+":"?(.*?)"?\}$/, '$1'));
const ofSqlite: Answer = (statement) => {
  const text = statement.replaceAll(/'[^']*'|\ba\b/g, (part) => (part === 'a' ? "(d->>'$.a')" : part));
  const query = database.prepare(text);
  query.setReadBigInts(true);
  return Promise.resolve(query.all().map((row) => String(Object.values(row)[0])));
};

/** The content of a cell. It depends on the code: a condition, an order, groups, or a value. */
async function cellOf(code: string, answer: Answer): Promise<string> {
  const plain = code.replaceAll(/'[^']*'/g, '');
  try {
    if (/^(?:ORDER BY )?a\b/.test(plain)) {
      const rest = plain.startsWith('ORDER BY') ? `${code}, _key` : `WHERE ${code} ORDER BY _key`;
      const keys = await answer(`SELECT _key FROM k ${rest}`);
      return keys.length === 0 ? 'none' : keys.map((key) => `\`${VALUES[Number(key)]}\``).join(' ');
    }
    if (plain.startsWith('GROUP BY'))
      return `${(await answer(`SELECT COUNT(*) AS n FROM k ${code}`)).length} groups`;
    const [value] = await answer(`SELECT ${code} AS x FROM k LIMIT 1`);
    return value === 'null' ? 'NULL' : `\`${value}\``;
  } catch {
    return 'refused';
  }
}

const rows = readFileSync(PAGE, 'utf8')
  .replace(/^[\s\S]*^## Differences from SQLite and PostgreSQL$/m, '')
  .replace(/^#[\s\S]*/m, '')
  .split('\n')
  .filter((line) => line.startsWith('| `'))
  .map((line) => line.split(/(?<!\\)\|/).map((cell) => cell.trim().replaceAll('\\|', '|')))
  .map(([, code, holdfast, sqlite]) => ({ code: code.slice(1, -1), holdfast, sqlite }));

it('the page has tables', () => {
  expect(rows.length).toBeGreaterThan(15);
});

it.each(rows)('$code', async ({ code, holdfast, sqlite }) => {
  expect({ holdfast: await cellOf(code, ofHoldfast), sqlite: await cellOf(code, ofSqlite) }).toEqual({
    holdfast,
    sqlite,
  });
});

it('of a repeated member, the last counts; in SQLite the first', async () => {
  const twice = new MemorySource([makeRow('1', '{"a":1,"a":2}')]);
  expect(await runQuery('SELECT a FROM k', [twice])).toEqual(['{"a":2}']);
  expect(database.prepare(`SELECT '{"a":1,"a":2}'->>'$.a' AS a`).get()).toEqual({ a: 1 });
});
