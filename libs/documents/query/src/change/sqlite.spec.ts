import { DatabaseSync } from 'node:sqlite';
import { Prng, randomChance, randomInteger, randomPick } from '@holdfast/io';
import { parsePath } from '@holdfast/index';
import { scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, runChange, runQuery } from '../../testing/run-query.ts';

// Compares sequences of UPDATE and DELETE with SQLite, on documents whose fields have any type. SQLite converts types and
// Holdfast does not, so each expression for SQLite states the types for which it is defined, and is NULL for the others.

const LONG = 'x'.repeat(700);
const deep = (leaf: number): string => `${'[{"d":'.repeat(60)}${leaf}${'}]'.repeat(60)}`;
/** Fractions are sums of few powers of two, so that decimal and binary arithmetic agree. Integers fit into 64 bits. */
const NUMBERS = [
  '0',
  '1',
  '-7',
  '2.5',
  '-0.125',
  '9007199254740993',
  '9007199254740992',
  '-4000000000000000001',
  '1e300',
  '-1e300',
];
const STRINGS = ['', '5', ' a ', 'é', LONG, `${LONG}a`, `${LONG}b`];
const COMPOUNDS = ['[]', '[1,"5"]', '{"x":1}', deep(1), deep(2)];
const VALUES = [
  ...NUMBERS,
  ...STRINGS.map((text) => JSON.stringify(text)),
  ...COMPOUNDS,
  'true',
  'false',
  'null',
];
const FIELDS = ['a', 'b', 'c'];

/** An expression in both dialects. */
type Pair = readonly [ours: string, theirs: string];

const typed = (field: string, types: string): string =>
  `(CASE WHEN json_type(d, '$.${field}') IN (${types}) THEN d ->> '$.${field}' END)`;
const numberIn = (field: string): string => typed(field, "'integer', 'real'");
const stringIn = (field: string): string => typed(field, "'text'");
const jsonIn = (field: string): string => `NULLIF(d -> '$.${field}', 'null')`;

function randomCondition(random: Prng, depth = 0): Pair {
  if (depth < 2 && randomChance(random, 0.4)) {
    const [left, right] = [randomCondition(random, depth + 1), randomCondition(random, depth + 1)];
    const join = randomPick(random, ['AND', 'OR', 'AND NOT']);
    return [`(${left[0]} ${join} ${right[0]})`, `(${left[1]} ${join} ${right[1]})`];
  }
  const field = randomPick(random, FIELDS);
  const operator = randomPick(random, ['<', '<=', '>', '>=']);
  const [number, string] = [randomPick(random, NUMBERS), `'${randomPick(random, STRINGS)}'`];
  const pairs: readonly Pair[] = [
    [`${field} ${operator} ${number}`, `${numberIn(field)} ${operator} ${number}`],
    [`${field} ${operator} ${string}`, `${stringIn(field)} ${operator} ${string}`],
    [`${field} = $1`, `${jsonIn(field)} = '${deep(1)}'`],
    [`${field} NOT IN $2`, `${jsonIn(field)} NOT IN ('"5"', '${deep(2)}', '"${LONG}a"')`],
    [`${field} IS NULL`, `${jsonIn(field)} IS NULL`],
    [
      `'5' NOT IN ${field}`,
      `(CASE json_type(d, '$.${field}') WHEN 'array' THEN NOT EXISTS (SELECT 1 FROM json_each(d, '$.${field}') WHERE type = 'text' AND atom = '5') END)`,
    ],
  ];
  return randomPick(random, pairs);
}
const PARAMETERS = [JSON.parse(deep(1)) as unknown, ['5', JSON.parse(deep(2)) as unknown, `${LONG}a`]];

/** For SQLite, the value is JSON text, and NULL where the row must fail. */
function randomValue(random: Prng): Pair {
  const field = randomPick(random, FIELDS);
  const json = (value: string): string => `NULLIF(json_quote(${value}), 'null')`;
  const pairs: readonly Pair[] = [
    [`${field} + 1`, json(`${numberIn(field)} + 1`)],
    [`-${field}`, json(`-${numberIn(field)}`)],
    [`ABS(${field}) - 2`, json(`ABS(${numberIn(field)}) - 2`)],
    [`${field} || 'b'`, json(`${stringIn(field)} || 'b'`)],
    [`TRIM(${field})`, json(`TRIM(${stringIn(field)})`)],
    [`SUBSTRING(${field}, 2)`, json(`SUBSTRING(${stringIn(field)}, 2)`)],
    [`COALESCE(${field}, 0)`, `COALESCE(${jsonIn(field)}, '0')`],
    [field, `d -> '$.${field}'`],
    ['NULL', "'null'"],
  ];
  return randomPick(random, pairs);
}

/** Engines spell doubles differently, and `JSON.parse` alone would round integers. */
function parsed(json: string): unknown {
  const exact = (_: string, value: unknown, context?: { readonly source?: string }): unknown =>
    typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(context?.source ?? '')
      ? BigInt(context?.source ?? '')
      : value === 0
        ? 0
        : value;
  return JSON.parse(json, exact);
}

function randomDocument(random: Prng): string {
  const fields = FIELDS.filter(() => randomChance(random, 0.85));
  return `{${fields.map((field) => `"${field}":${randomPick(random, VALUES)}`).join(',')}}`;
}

it('changes the same rows in the same way as SQLite, and leaves a row alone where its new value is undefined', async () => {
  const totals = { changed: 0, failed: 0 };
  for (let seed = 0; seed < scaled(12); seed++) {
    const random = new Prng(seed);
    const documents = new Map(Array.from({ length: 30 }, (_, i) => [`k${10 + i}`, randomDocument(random)]));
    using sqlite = new DatabaseSync(':memory:');
    sqlite.exec('CREATE TABLE t (_key TEXT PRIMARY KEY, d TEXT)');
    for (const row of documents) sqlite.prepare('INSERT INTO t VALUES (?, ?)').run(...row);
    const sources = (): readonly MemorySource[] => {
      const rows = Array.from(documents, ([key, document]) => makeRow(key, document));
      const indexes = [[{ path: parsePath('a'), descending: seed % 2 === 0 }]];
      return [rows.slice(0, 15), rows.slice(15)].map((part) => new MemorySource(part, indexes));
    };
    for (let i = 0; i < 12; i++) {
      const [where, value] = [randomCondition(random), randomValue(random)];
      const target = randomPick(random, FIELDS);
      const [ours, theirs] = randomChance(random, 0.15)
        ? [`DELETE FROM t WHERE ${where[0]}`, `DELETE FROM t WHERE ${where[1]}`]
        : [
            `UPDATE t SET ${target} = ${value[0]} WHERE ${where[0]}`,
            `UPDATE t SET d = json_set(d, '$.${target}', json(${value[1]})) WHERE ${where[1]} AND (${value[1]}) IS NOT NULL`,
          ];
      const context = `seed ${seed}: ${ours.replaceAll(LONG, '…')}`;
      const matching = sqlite.prepare(`SELECT _key FROM t WHERE ${where[1]} ORDER BY _key`).all();
      const changes = await runChange(ours, sources(), PARAMETERS);
      expect([...changes.keys()], context).toEqual(matching.map(({ _key }) => _key));
      const applied = [...changes].flatMap(([key, change]) =>
        typeof change === 'string' ? [[key, change]] : [],
      );
      for (const [key, change] of applied) {
        if (change === 'deleted') documents.delete(key);
        else documents.set(key, change);
      }
      const mismatched = [...changes].filter(([, change]) => String(change).includes('is not equal to'));
      if (!where[0].includes('NOT')) expect(mismatched, context).toEqual([]);
      const others = `_key NOT IN (${mismatched.map(([key]) => `'${key}'`).join()})`;
      expect(applied.length, context).toBe(sqlite.prepare(`${theirs} AND ${others}`).run().changes);
      totals.changed += applied.length;
      totals.failed += changes.size - applied.length;
      for (const { _key: key, d } of sqlite.prepare('SELECT _key, d FROM t').all()) {
        const document = documents.get(String(key)) ?? '';
        if (document !== d) expect(parsed(document), context).toEqual(parsed(String(d)));
      }
      const limit = `LIMIT ${randomInteger(random, 1, 6)}`;
      const first = sqlite.prepare(
        `SELECT _key FROM t WHERE ${stringIn('a')} >= '' ORDER BY ${stringIn('a')} DESC, _key DESC ${limit}`,
      );
      expect(
        await runQuery(`SELECT _key FROM t WHERE a >= '' ORDER BY a DESC ${limit}`, sources()),
        context,
      ).toEqual(first.all().map((row) => JSON.stringify(row)));
    }
  }
  expect(Math.min(totals.changed, totals.failed)).toBeGreaterThan(scaled(100));
});
