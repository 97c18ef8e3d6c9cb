import { MismatchError } from '@holdfast/expression';
import { parseIndexField } from '@holdfast/index';
import { Prng, randomInteger, randomPick } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { describe, expect, it } from 'vitest';
import { MemoryCluster } from '../../testing/memory-cluster.ts';
import { MemorySource } from '../../testing/memory-source.ts';
import { makeRow, NOW_MS, planText, toIndexCondition } from '../../testing/run-query.ts';
import { SelectRunner } from '../execute/page.ts';

// The keyspaces `typed` and `plain` have the same rows. Only the first declares `due`, `days[*]` and `items[*].at` as times.

const HOUR_MS = 3_600_000;

/** The time some hours after `NOW()`, as a clock that is `offset` hours ahead of UTC shows it. */
function write(hours: number, offset: number, separator = 'T'): string {
  const zone = `${offset < 0 ? '-' : '+'}${String(Math.abs(offset)).padStart(2, '0')}:00`;
  return (
    new Date(NOW_MS + (hours + offset) * HOUR_MS).toISOString().slice(0, 19).replace('T', separator) + zone
  );
}

const toRows = (values: readonly unknown[]) =>
  values.map((due, i) => makeRow(String(i), { due, days: [due], items: [{ at: due }] }));
const toIndex = (field: string) => [
  { ...parseIndexField(field.replace(/^-/, '')), descending: field.startsWith('-') },
];

const VALUES = [write(1, -5), write(-1, 2), write(0, 9, ' '), '2026-12-18', '2026-12-18-db.tar.gz', 5, null];
const cluster = new MemoryCluster();
for (const name of ['typed', 'plain'])
  cluster.keyspaces.set(name, {
    rows: toRows(VALUES),
    indexes: [toIndex('due::timestamptz')],
    splits: ['3'],
  });

async function select(text: string, ...parameters: unknown[]): Promise<string> {
  const rows = await cluster.all(text, {
    parameters: parameters.map((one) => JSON.stringify(one)),
    rowsMax: 2,
  });
  return rows.map((row) => Object.values(row).map(String).join()).join(' ');
}

it.each([
  ["WHERE due < '2026-12-18'", '1', '0'],
  ["WHERE due <= '2026-12-18'", '1 2 3', '0 3'],
  ["WHERE due <> '2026-12-18'", '0 1', '0 1 2 4 5'],
  ["WHERE due NOT IN ('2026-12-18', '2026-12-17T23:00Z')", '0', '0 1 2 4 5'],
  ["WHERE (due, _key) > ('2026-12-18', '2')", '0 3', '1 2 3 4'],
  ["WHERE COALESCE(other, due) = '2026-12-18' AND _key < '4'", '2 3', '3'],
  ["WHERE CASE WHEN TRUE THEN due END = '2026-12-18' AND _key < '4'", '2 3', '3'],
  ["WHERE '2026-12-18' IN days", '2 3', '3'],
  ["WHERE '2026-12-18' IN items[*].at", '2 3', '3'],
  ["WHERE '2026-12-18' > ALL(days)", '1', '0'],
  ["WHERE ANY i IN COALESCE(items, []) SATISFIES i.at < '2026-12-18' END", '1', '0'],
  [", UNNEST(items) i WHERE i.at < '2026-12-18'", '1', '0'],
  ["WHERE due IN (SELECT due FROM plain WHERE _key = '3')", '2 3', '3'],
  ['WHERE TRUE ORDER BY due NULLS LAST', '1 2 3 0 6', '5 0 3 2 4 1 6'],
])('%s finds "%s" among times, and "%s" among text', async (rest, times, texts) => {
  const guarded = rest.replace('WHERE', "WHERE _key NOT IN ('4', '5') AND");
  expect([
    await select(`SELECT _key FROM typed ${guarded}`),
    await select(`SELECT _key FROM plain ${rest}`),
  ]).toEqual([times, texts]);
});

describe.each(['typed', 'plain'])('in the keyspace %s', (keyspace) => {
  it.each([
    ['due < NOW()', '1'],
    ['NOT due < CURRENT_TIMESTAMP', '0 2 3'],
    ["due = TIMESTAMPTZ '2026-12-18 01:00+01'", '2 3'],
    ["due BETWEEN '2026-12-18' AND NOW()", '2 3'],
    ["due IN [NOW(), '2026-12-17T23:00Z']", '1 2 3'],
    ["due > ANY([NOW(), '2026-12-19'])", '0'],
    ["due > NOW() - INTERVAL '1 hour'", '0 2 3'],
    ["due = (SELECT due FROM typed WHERE _key = '3')", '2 3'],
  ])('%s finds "%s", and fails for another value', async (where, keys) => {
    const text = `SELECT _key FROM ${keyspace} WHERE ${where}`;
    await expect(select(text)).rejects.toThrow('is compared with a time');
    expect(await select(`${text} AND due::timestamptz IS NOT NULL`)).toBe(keys);
  });

  it.each(["due + INTERVAL '60' MINUTE = NOW()", "NOW() - due >= '1 hour'"])(
    '%s fails for another value, unless the field is cast',
    async (where) => {
      const text = `SELECT _key FROM ${keyspace} WHERE ${where}`;
      await expect(select(text)).rejects.toThrow('is used as a time');
      expect(await select(text.replace('due', 'due::timestamptz'))).toBe('1');
    },
  );

  it.each([
    ["due::timestamptz = '2026-12-18'", '2 3'],
    ["due::date = '2026-12-17'", '1'],
    ['due IS NULL', '6'],
    ['due::timestamptz IS NULL', '4 5 6'],
    ["due::text = '2026-12-18'", '3'],
    ["due::text LIKE '2026-12-17%'", '0'],
    ["days = [DATE '2026-12-18']", '2 3'],
  ])('%s finds "%s"', async (where, keys) => {
    expect(await select(`SELECT _key FROM ${keyspace} WHERE ${where}`)).toBe(keys);
  });
});

it.each([
  ['SELECT MIN(due) FROM typed WHERE due::timestamptz IS NOT NULL', VALUES[1]],
  ['SELECT MAX(due::timestamptz) FROM plain', '2026-12-18T01:00:00.000Z'],
  ['SELECT COUNT(DISTINCT due) FROM typed', '5'],
  [
    "SELECT DATE '9999-12-31' + INTERVAL '1 day' > NOW(), DATE '0000-01-01' - INTERVAL '1 day' < NOW(), DATE('9999-12-31T23:00-05')",
    'true,true,+010000-01-01',
  ],
  [
    "SELECT ((TIMESTAMPTZ '2026-06-01T00:00:00.123456789Z' - DATE '2025-01-01') / INTERVAL '1 ms')::text",
    '44582400123.45679',
  ],
  [
    "SELECT DATE '9999-12-31', DATE_TRUNC('year', '9999-12-31'), DATE('0001-01-01T00:00+01')",
    '9999-12-31,9999-01-01T00:00:00.000Z,0000-12-31',
  ],
  ['SELECT due::text, COUNT(*) FROM plain GROUP BY due HAVING due > 1', '5,1'],
  [
    "SELECT _key, MAX(due) AS last FROM typed WHERE _key < '4' GROUP BY _key HAVING last > '2026-12-18'",
    `0,${VALUES[0]}`,
  ],
  ['SELECT COUNT(*) AS due FROM typed HAVING due > 1', '7'],
  [
    "SELECT a._key, b._key FROM typed a JOIN plain b ON b.due::timestamptz = a.due WHERE a._key IN ('3', '6')",
    '3,2 3,3',
  ],
  [
    "SELECT TIMESTAMPTZ '2026-01-02T03:04:05.000001+01' - INTERVAL '1 day 2 us'",
    '2026-01-01T02:04:04.999999Z',
  ],
  [
    "SELECT INTERVAL '1 day -02:30:00.5', INTERVAL 'P1WT1M', 2 * INTERVAL '1.5h'",
    '77399500,604860000,10800000',
  ],
])('%s is %s', async (text, result) => {
  expect(await select(text)).toBe(result);
});

it.each([
  'SELECT * FROM typed WHERE due < $1',
  'SELECT * FROM typed WHERE (due, _key) > ($1, $1)',
  'SELECT * FROM typed WHERE due NOT IN [$1]',
  'SELECT * FROM typed WHERE due > ALL([$1])',
  'SELECT * FROM typed WHERE $1 NOT IN days',
  'SELECT COALESCE(due, $1) FROM typed',
  'SELECT MAX(due) AS last FROM typed HAVING last > $1',
  'SELECT * FROM plain WHERE due BETWEEN $1 AND NOW()',
  'SELECT * FROM plain WHERE DATE(due) < $1',
  'SELECT $1::date',
  "INSERT INTO typed (_key) VALUES ('a') ON CONFLICT DO UPDATE SET n = 1 WHERE excluded.due > $1",
])('%s refuses a parameter that is no time', async (text) => {
  await expect(select(text, '2026-3-1')).rejects.toThrow('this is no time');
});

it.each([
  ['-P1DT1H', -25],
  ['PT-1H-30M', -1.5],
  ['P0Y0M1DT0H0M0S', 24],
  ['0 years 0 mons 1 days 2 hours 0 mins 0.0 secs', 26],
  ['-1 day, 23:00:00', -1],
  ['1 02:00:00', 26],
  ['0', 0],
])('the interval "%s" has %d hours', async (text, hours) => {
  expect(await select('SELECT $1::interval', text)).toBe(String(hours * HOUR_MS));
});

it.each(['1-2', '1.5 months', 'P0.5Y', '1', '', '1 day ago', '10:61', '1 day,'])(
  '"%s" is no interval',
  async (text) => {
    await expect(select('SELECT NOW() - $1::interval', text)).rejects.toThrow('this is no interval');
  },
);

it.each([
  ["TIMESTAMPTZ '2024-01-31 09:30' + INTERVAL '1 month'", '2024-02-29T09:30:00.000Z'],
  ["DATE '2024-02-29' - 2 * INTERVAL 'P1Y2M1D'", '2021-10-27T00:00:00.000Z'],
  ["EXTRACT(HOUR FROM '2026-07-01T22:30Z' AT TIME ZONE 'Europe/Zurich')", '0'],
  ["DATE_TRUNC('day', '2026-07-01T22:30Z' AT TIME ZONE 'Europe/Zurich')", '2026-07-02T00:00:00.000'],
  [
    "('2026-03-01T08:00Z' AT TIME ZONE 'Europe/Zurich' + INTERVAL '1' MONTH) AT TIME ZONE 'Europe/Zurich'",
    '2026-04-01T07:00:00.000Z',
  ],
  ["EXTRACT(EPOCH FROM INTERVAL '90.5 s')", '90.5'],
])('%s is %s', async (expression, expected) => {
  expect(await select(`SELECT ${expression}`)).toBe(expected);
});

it.each([
  ["INTERVAL '1 month'", 'can only be added to a time'],
  ["NOW() - due > INTERVAL '1 year'", 'can only be added to a time'],
  ["due + 1.5 * INTERVAL '1 month'", 'only by a whole number'],
  ["due + (INTERVAL '1 month' + INTERVAL '1 day')", 'add months to the time itself'],
  ["due AT TIME ZONE '+02:00'", 'a name of the IANA database'],
  ['due AT TIME ZONE place', '"time AT TIME ZONE zone" takes a literal or a parameter'],
  ["due AT TIME ZONE 'CET'", 'a name of the IANA database'],
  ["DATE(due AT TIME ZONE 'Asia/Tokyo', 'Asia/Tokyo')", 'local already'],
  ["DATE_TRUNC('day', due AT TIME ZONE 'Asia/Tokyo', 'Asia/Tokyo')", 'local already'],
  ["due + INTERVAL '1-2'", 'this is no interval'],
  ['EXTRACT(HOUR FROM NOW() - due)', 'only the field EPOCH'],
  ['EXTRACT(CENTURY FROM due)', 'the field is one of'],
  ['due > %s', 'parameters are $1, $2'],
  ['due > %(due)s', 'parameters are $1, $2'],
])('%s is refused', async (expression, reason) => {
  await expect(select(`SELECT ${expression} FROM typed`)).rejects.toThrow(reason);
});

it.each([
  ['local::date', '2027-01-01', '2026-12-31T23:00:00.000Z'],
  ['DATE(local)', '2027-01-01', '2026-12-31T23:00:00.000Z'],
  ['DATE($1, $2)', '2027-01-01', '2026-12-31T23:00:00.000Z'],
  ['COALESCE(local::date, NULL)', '2027-01-01', '2026-12-31T23:00:00.000Z'],
  ['MAX(local::date)', '2027-01-01', '2026-12-31T23:00:00.000Z'],
  ['(SELECT local::date FROM typed LIMIT 1)', '2027-01-01', '2026-12-31T23:00:00.000Z'],
  ["local::date + INTERVAL '9 hours'", '2027-01-01T09:00:00.000', '2027-01-01T08:00:00.000Z'],
  ["local::date + INTERVAL '6 months'", '2027-07-01T00:00:00.000', '2027-06-30T22:00:00.000Z'],
  ["DATE_TRUNC('week', local::date)", '2026-12-28T00:00:00.000', '2026-12-27T23:00:00.000Z'],
  ['local::text', '2027-01-01T00:30:00.000', '2026-12-31T23:30:00.000Z'],
  // As in PostgreSQL, this cast reads the local time as one in UTC.
  ['local::timestamptz', '2027-01-01T00:30:00.000Z', '2027-01-01T01:30:00.000'],
])('%s is %s, and %s after a second AT TIME ZONE', async (written, first, second) => {
  const expression = written.replace('local', '($1 AT TIME ZONE $2)');
  const text = `SELECT ${expression} AS a, (${expression}) AT TIME ZONE $2 AS b FROM typed WHERE _key = '0'`;
  expect(await select(text, '2026-12-31T23:30Z', 'Europe/Zurich')).toBe(`${first},${second}`);
});

it('a cast parameter that is null switches its condition off', async () => {
  expect(
    await select('SELECT COUNT(*) FROM typed WHERE $1::timestamptz IS NULL OR due > $1::timestamptz', null),
  ).toBe('7');
});

const usesPartial = (path): boolean =>
  path.index?.where !== undefined ||
  (path.parts ?? path.branches?.map((branch) => branch.path) ?? []).some(usesPartial);

it('every access path finds the rows of a scan or fails like it, whatever the types of the indexes are', async () => {
  const random = new Prng(1);
  const drawTime = (): string =>
    write(randomInteger(random, -4, 4), randomInteger(random, -23, 23), randomPick(random, ['T', ' ']));
  const others = [
    undefined,
    null,
    5,
    '',
    '2026-12-18-db',
    '2026-02-30T00:00:00.000Z',
    '2026-12-18',
    '2026-12-18T00:00:00.000Z',
    ['2026-12-18'],
    'x'.repeat(2000),
  ];
  const fields = [
    'due',
    '-due::timestamptz',
    'due::timestamptz',
    'TIME_MS(due)',
    'days',
    'days::timestamptz',
    'items[*].at::timestamptz',
  ];
  const partial = [
    'due IS NOT NULL',
    "due IS NULL OR due >= '2026-12-18'",
    "due <> '2026-12-18'",
    'due::timestamptz IS NULL',
  ].flatMap((where) =>
    ['typed', 'plain'].map((keyspace) => ({
      fields: toIndex('other'),
      where: toIndexCondition(where, keyspace),
    })),
  );
  const source = new MemorySource(toRows([...others, ...Array.from({ length: 20 }, drawTime)]), [
    ...fields.map(toIndex),
    ...partial,
  ]);
  const pick = (...texts: string[]): string => randomPick(random, texts);
  const field = (): string => pick('due', 'due::timestamptz');
  const bound = (): string => pick('NOW()', "'2026-12-18'", `'${drawTime()}'`);
  const operator = (): string => pick('=', '<>', '<', '>=');
  const test = (): string =>
    pick('', '', 'NOT ') +
    pick(
      `${field()} ${operator()} ${bound()}`,
      `${field()} IN (${bound()}, ${bound()})`,
      `${field()} IS ${pick('NULL', 'MISSING')}`,
      `${field()}::text LIKE '2026-12-18%'`,
      `(${field()}, _key) > (${bound()}, '2')`,
      `${bound()} IN days`,
      `ANY i IN items SATISFIES i.at ${pick(`${operator()} ${bound()}`, 'IS NULL', 'IS NOT NULL')} END`,
    );
  const request = {
    after: undefined,
    resume: undefined,
    rowsMax: 100,
    readsMax: Infinity,
    readBytesMax: Infinity,
  };
  for (let i = 0; i < scaled(1000); i++) {
    const from = `FROM ${pick('typed', 'plain')} WHERE ${test()} ${pick('', `AND ${test()}`, `OR ${test()}`)}`;
    const text = pick(
      `SELECT _key, due ${from} ORDER BY ${field()} ${pick('', 'DESC', 'NULLS LAST')}`,
      `SELECT ${pick('MIN', 'MAX')}(due::timestamptz) ${from}`,
    );
    const runner = new SelectRunner(planText(text).plan);
    const results = new Set<string>();
    const ofPartial = new Set<string>();
    // Unlike the scan of the planner, this one derives nothing from the condition.
    const scanner = new SelectRunner(
      planText(text.replace(/WHERE (.*?)(ORDER|$)/, 'WHERE CASE WHEN $1 THEN TRUE END $2')).plan,
    );
    const runs = runner.listAccessPaths(source.environment).map((path) => [runner, path] as const);
    for (const [one, path] of [...runs, [scanner, scanner.listAccessPaths(source.environment)[0]] as const]) {
      try {
        const { rows, groups } = await one.runBy(path, source, request);
        (usesPartial(path) ? ofPartial : results).add(
          rows.map((row) => row.text).join() + (/\d{4}-[^"]*/.exec(JSON.stringify(groups))?.[0] ?? ''),
        );
      } catch (error) {
        if (!(error instanceof MismatchError)) throw error;
        results.add('fails');
      }
    }
    // An index finds the least or the greatest value without reading the other rows.
    if (results.size > 1 && !text.includes('ORDER')) results.delete('fails');
    expect(results.size, text).toBe(1);
    // A partial index on a time has no rows with other values.
    expect((results.has('fails') ? ofPartial : results.union(ofPartial)).size, text).toBeLessThanOrEqual(1);
  }
});
