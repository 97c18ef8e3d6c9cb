import { type Expression, valueOfJson } from '@holdfast/expression';
import { describe, expect, it } from 'vitest';
import { bindQuery } from '../../testing/run-query.ts';
import { formatExpression } from '../bind/format-expression.ts';
import { planSelect } from '../plan/select-plan.ts';
import type { SelectStatement } from './ast.ts';

const GIVENS = { parameters: [valueOfJson('"Bern"'), valueOfJson('null'), valueOfJson('3')], nowMs: 0 };

function whereOf(condition: string): string {
  const { statement } = bindQuery(`SELECT * FROM k WHERE ${condition}`, GIVENS.parameters, GIVENS.nowMs);
  return formatExpression((statement as SelectStatement).where as Expression);
}

it.each([
  ['a = 1 AND b = 2 OR NOT c = 3', '((a = 1) AND (b = 2)) OR (NOT (c = 3))'],
  ['a + b * 2 - -c > d % 4', '((a + (b * 2)) - (-c)) > (d % 4)'],
  ["address.city = $1 and name like 'A%'", "(address.city = 'Bern') AND (name LIKE 'A%')"],
  ['a NOT BETWEEN 1 AND $3', 'NOT ((a >= 1) AND (a <= 3))'],
  ["a IS NOT NULL OR 'x' IN tags", "(NOT (a IS NULL)) OR ('x' IN tags)"],
  ['items[0].price != 1e3 -- a comment', 'items[0].price <> 1000'],
  ['_value._key = _key AND "odd name" = "a""b".c', '(_value._key = _key) AND ("odd name" = "a""b".c)'],
  ["_expires_at < '2027-01-01T01:00+01:00'", "_expires_at < '2027-01-01T01:00+01:00'::timestamptz"],
  ["'2027-01-01' = _expires_at", "'2027-01-01'::timestamptz = _expires_at"],
  ["a IN (1, 'it''s')", "a IN (1, 'it''s')"],
  ['a > 2 * 3 - 1 AND b < LENGTH($1)', '(a > 5) AND (b < 4)'],
  [
    'at > TIME(NOW_MS() + 86400000) OR at <= CURRENT_TIMESTAMP',
    "(at > '1970-01-02T00:00:00.000Z'::timestamptz) OR (at <= '1970-01-01T00:00:00.000Z'::timestamptz)",
  ],
  ['($2 IS NULL OR a = $2 OR _key LIKE $2 OR a IN $2) AND ($3 IS NULL OR k.b = $3)', 'b = 3'],
  ['CASE WHEN $2 IS NULL THEN TRUE ELSE a = $2 END', 'CASE WHEN TRUE THEN TRUE END'],
  ['(any) IN (1) AND end = filter', '(any IN (1)) AND (end = filter)'],
  ['a = _value."first name"', 'a = "first name"'],
])('reads %s', (condition, expected) => {
  expect(whereOf(condition)).toBe(expected);
});

it('names columns, and finds them again in ORDER BY', () => {
  const text =
    'select _key, address.city, COUNT(*), count(*) as n, 1 + 1 from "my-app.users" group by _key, address.city order by n desc limit 5;';
  const { statement } = bindQuery(text, GIVENS.parameters, GIVENS.nowMs);
  if (statement.kind !== 'select') throw new Error('a SELECT');
  expect(statement.keyspace).toBe('my-app.users');
  expect(statement.items?.map(({ name }) => name)).toEqual(['_key', 'city', 'count', 'n', 'column']);
  expect(statement.orderBy[0]).toMatchObject({
    expression: { kind: 'aggregate' },
    descending: true,
    nullsFirst: false,
  });
});

describe('an error has a position and the expected tokens', () => {
  it.each([
    ['SELEC * FROM k', 'line 1, column 1: expected SELECT, INSERT, UPDATE, DELETE or EXPLAIN, found "SELEC"'],
    ['SELECT a\nFROM k\nWHERE a = = 1', 'line 3, column 11: equality is written with one ='],
    [
      'SELECT * FROM k WHERE a = NULL',
      'line 1, column 27: nothing compares with NULL: use IS NULL or IS NOT NULL',
    ],
    ['DELETE FROM k WHERE _KEY IS NULL', 'names are case-sensitive: write _key, or _value._KEY'],
    ['DELETE FROM k WHERE _Value.a IS NULL', 'names are case-sensitive: write _value'],

    ["DELETE FROM k WHERE COALESCE(_expires_at, 'z') < 'tomorrow'", 'this is no time'],
    ["DELETE FROM k WHERE _expires_at < 'tomorrow'", 'this is no time'],
    ["DELETE FROM k WHERE _expires_at BETWEEN '2027-01-01' AND '2027-02-30'", 'this is no time'],
    ['SELECT * FROM k WHERE a NOT IN (1, $2)', 'nothing compares with NULL'],
    ["SELECT * FROM k WHERE a BETWEEN 0 AND 'z'", 'BETWEEN has bounds of two types, number and string'],
    ['SELECT * FROM k WHERE a = $4', 'there is no parameter $4: parameters given: 3'],
    ["SELECT * FROM k WHERE a = 'x", 'line 1, column 27: a string has no closing quote'],
    ['SELECT * FROM k OFFSET 5', 'OFFSET needs ORDER BY'],
    ['SELECT * FROM k ORDER BY a OFFSET 9007199254740991', 'the limit is 1099511627776'],
    ['SELECT SQRT(a) FROM k', 'there is no function SQRT; there are ABS, ARRAY_APPEND'],
    ['DELETE FROM k', 'expected WHERE (DELETE of all rows: WHERE TRUE), found the end'],
    [`SELECT * FROM k WHERE ${'('.repeat(70)}1`, 'nested deeper than 64 levels'],
    [`UPDATE k SET d${'.d'.repeat(64)} = 1 WHERE TRUE`, 'a path has at most 64 steps'],
    [`SELECT d${'[0]'.repeat(64)} FROM k`, 'a path has at most 64 steps'],
    ['SELECT * FROM k; DROP', 'the end of the statement, found "DROP"'],
    ['SELECT name FORM k', 'line 1, column 13: expected a comma, AS or FROM, found "FORM"'],
    ['SELECT * FROM k ODER BY a', 'expected WHERE, GROUP BY, HAVING, ORDER BY, LIMIT, OFFSET or the end'],
    ['SELECT * FROM k LIMIT 5 ORDER BY a', 'expected OFFSET or the end of the statement, found "ORDER"'],
    [
      'SELECT * FROM my-app.users',
      'the name of a keyspace stands in double quotes, unless it is one word: "my-…"',
    ],
    [
      'SELECT k.name FROM k AS u',
      'a field of the keyspace is written as u.name; for a member named k: _value.k',
    ],
    ['DELETE FROM users u WHERE U.a IS NULL', 'a field of the keyspace is written as u.name'],
    ['SELECT u FROM k u', 'a field of the keyspace is written as u.name'],
    ['SELECT a FROM k AS _key', '_key has a meaning already'],
    ['SELECT * FROM k WHERE $3 IS NULL OR a = $2', 'nothing compares with NULL'],
    ['SELECT (a, b) FROM k', 'can only be compared with another row'],
    ['SELECT * FROM k WHERE (a, b) < (1, 2, 3)', 'a row of 2 values is compared with a row of 3'],
    ['SELECT a FROM k ORDER BY 2', 'the result has the columns 1 to 1'],
    ["SELECT DATE(a, 'Mars/Olympus') FROM k", 'a time zone is a name of the IANA database'],
    ["SELECT DATE(a, 'AST') FROM k", 'a time zone is a name of the IANA database'],
    ["SELECT DATE_TRUNC('day', a, 'BST') FROM k", 'a time zone is a name of the IANA database'],
    ['SELECT DATE(a, zone) FROM k', 'DATE takes a literal or a parameter here'],
    ["SELECT DATE_TRUNC('days', a) FROM k", "the unit is one of 'second'"],
    ['SELECT ANY x IN [1] SATISFIES SUM(x) > 1 END FROM k', 'cannot use the element x'],
    ['UPDATE k SET a[-1] = 1 WHERE TRUE', 'SET takes positions from 0'],
    ['UPDATE k SET a.b = 1 REMOVE a WHERE TRUE', 'has both a.b and a'],
    ['UPDATE k REMOVE a[0] WHERE TRUE', 'REMOVE takes members of objects'],
    ['SELECT a::timestamp FROM k', 'the type of a time is TIMESTAMPTZ'],
    [
      'SELECT * FROM k WHERE a = "Bern"',
      `a string has single quotes: 'Bern'; for the field of that name: _value."Bern"`,
    ],
    ['SELECT * FROM k WHERE a IN (1, "b")', "a string has single quotes: 'b'"],
    ["SELECT * FROM k WHERE a = 'O\\'Hara'", 'a quote inside of one is written twice'],
    ['SELECT * FROM k WHERE a = ‘Bern’', 'strings have straight single quotes'],
    ['SELECT * FROM k WHERE a = ?', 'parameters are $1, $2 and so on'],
    ['SELECT * FROM k WHERE a = 007', 'a number is written as in JSON'],
    ['SELECT * FROM k WHERE a = 1 && b = 2', 'conditions are joined by AND, OR and NOT'],
    ['SELECT * FROM k /* all', 'line 1, column 17: a comment has no end'],
    ['SELECT * FROM k WHERE 1', 'a condition is a boolean, and 1 is a number'],
    ["DELETE FROM k WHERE a = 1 OR 'b'", 'line 1, column 30: a condition is a boolean'],
    ["SELECT * FROM k WHERE 'a' IN (tags)", 'an array is searched without parentheses: x IN tags, x IN $1'],
    ['SELECT * FROM k WHERE a LIKE 5', 'LIKE takes text'],
    ['SELECT * FROM k WHERE at > NOW() + 1', 'a time takes + or - with an interval'],
    ['SELECT * FROM k WHERE _key = 42', '_key is text, and 42 is a number: give text instead'],
    ["SELECT * FROM k WHERE '5' < _revision", "_revision is a number, and '5' is text"],
    ['SELECT * FROM k ORDER BY $1', 'a constant is the same for every row: name a field or a column'],
    [
      "UPDATE k SET _key = 'x' WHERE TRUE",
      '_key is no part of the document; a member of that name is _value._key',
    ],
    ['DELETE FROM k WHERE a NOT IN $1', 'IN takes a list in parentheses or an array, and $1 is text'],
    ['DELETE FROM k WHERE a NOT IN $2', 'or an array, and this is NULL'],
    ['UPDATE k SET a.y = 2, a = 3 WHERE TRUE', 'SET has both a.y and a, and one contains the other'],
    ['UPDATE k SET a = 3, _value.a[0] = 2 WHERE TRUE', 'SET has both a and a[0]'],
    ['UPDATE k SET a = 3, _value.a = 2 WHERE TRUE', 'SET has a twice'],
    ['DELETE FROM k WHERE day < CURRENT_DATE', 'today is DATE(NOW())'],
    ['SELECT a, all FROM k', 'needs double quotes'],
    ['INSERT INTO k VALUES (1)', 'expected the columns, such as (_key, _value)'],
    // Syntax of other dialects.
    ['SELECT * FROM k FULL JOIN l ON k.a = l.a', 'there are no other joins'],
    ['SELECT * FROM k JOIN l WHERE k.a = l.a', 'expected ON, found "WHERE"'],
    ['SELECT * FROM k WHERE a = SELECT a FROM l', 'a subquery needs parentheses'],
    ['SELECT 1, *', 'expected FROM'],
    ['SELECT * FROM k ORDER BY a LIMIT 10, 20', 'LIMIT 10, 20 is LIMIT 20 OFFSET 10'],
    ['SELECT * FROM k WHERE a == 1', 'equality is written with one ='],
    ['SELECT * FROM k WHERE at > NOW() - 86400000', "NOW() - INTERVAL '1 day'"],
    ['SELECT YEAR(at) FROM k', 'there is no function YEAR: a part of a time is EXTRACT'],
    ["SELECT * FROM k WHERE begins_with(a, 'x')", "when name LIKE 'Ada%'"],
    // Statements beyond the limits.
    [`SELECT a${' + a'.repeat(501)} FROM k`, 'calculates with at most 500 operators'],
    [`SELECT a FROM k WHERE a LIKE '${'%a'.repeat(2049)}'`, 'a pattern of LIKE has at most 4096 characters'],
    [`SELECT ${' '.repeat(17_000)}`, 'the limit is 16384'],
  ])('%s', (text, message) => {
    expect(() => bindQuery(text, GIVENS.parameters, GIVENS.nowMs)).toThrow(message);
  });

  it.each([
    ['SELECT a, COUNT(*) FROM k', 'a differs inside of a group: put it into GROUP BY or into an aggregate'],
    ['SELECT a FROM k WHERE COUNT(*) > 1', 'an aggregate cannot stand in WHERE: use HAVING'],
    ['SELECT SUM(MAX(a)) FROM k', 'an aggregate cannot stand inside another one'],
    ['SELECT * FROM k GROUP BY a', 'SELECT * has the key, which is different in every row'],
    ['SELECT DISTINCT a FROM k ORDER BY b', 'ORDER BY takes columns of the result after DISTINCT: b is none'],
    ['SELECT COUNT(*) FROM k GROUP BY 1', 'rows cannot be grouped by what is computed of their group'],
    [
      'SELECT DISTINCT a FROM k GROUP BY a, b ORDER BY b',
      'ORDER BY takes columns of the result after DISTINCT',
    ],
    ['SELECT t, COUNT(*) FROM k, UNNEST(tags) t', 't differs inside of a group'],
    ['SELECT a FROM k GROUP BY a, SUM(b)', 'rows cannot be grouped by what is computed of their group'],
  ])('%s', (text, message) => {
    const { statement } = bindQuery(text, GIVENS.parameters, GIVENS.nowMs);
    expect(() => statement.kind === 'select' && planSelect(text, statement)).toThrow(message);
  });
});

it('ORDER BY of a change cannot use a column of RETURNING', () => {
  const parse = (clauses: string): unknown => bindQuery(`DELETE FROM k WHERE TRUE ${clauses}`);
  expect(() => parse('ORDER BY total LIMIT 1 RETURNING a * b AS total')).toThrow('column total of RETURNING');
  expect(() => parse('RETURNING b AS a ORDER BY -a LIMIT 1')).toThrow('column a of RETURNING');
  expect(() => parse('ORDER BY a, b.c, _key LIMIT 1 RETURNING _key, a, b, b.c, a + 1 AS d')).not.toThrow();
});

it.each([
  ['SELECT _key FROM k WHERE ANY e IN it SATISFIES e.v = 1 END', 'k.it k.it.*.v'],
  [
    'SELECT _key FROM k WHERE EVERY e IN it SATISFIES ANY e IN e.t SATISFIES e.v END END',
    'k.it k.it.*.t k.it.*.t.*.v',
  ],
  ['SELECT _key FROM k WHERE ANY e IN it[*].t[*] SATISFIES e.v END', 'k.it k.it.*.t.* k.it.*.t.*.v'],
  ['SELECT _key FROM k WHERE ANY e IN it[*].t SATISFIES e[0] END', 'k.it k.it.*.t k.it.*.t.0'],
  ['SELECT _key FROM k WHERE ANY e IN _value SATISFIES e.v END', ''],
  ['SELECT _key FROM k WHERE ANY e IN COALESCE(a, b) SATISFIES e.v END', 'k.a k.b k.a.*.v'],
  ['SELECT _key FROM k WHERE ANY e IN a SATISFIES e END AND ANY e IN [b] SATISFIES e.v END', 'k.a k.b'],
  ['SELECT i.v FROM k, UNNEST(it) AS i', 'k.it k.it.*.v'],
  ['SELECT i.v FROM k JOIN j ON j._key = k._key, UNNEST(j.it) AS i', 'j.it j.it.*.v'],
  [
    "INSERT INTO k (_key, a) VALUES ('a', 1) ON CONFLICT (_key) DO UPDATE SET a = [EXCLUDED.b, excluded._value.c, excluded._key, excluded._value]",
    'k.a k.a k.b',
  ],
])('lists the fields that a schema must allow: %s', (text, expected) => {
  const { fields } = bindQuery(text);
  const names = fields.map(({ keyspace, steps }) =>
    [keyspace, ...steps.map((step) => step ?? '*')].join('.'),
  );
  expect(names.join(' ')).toBe(expected);
});
