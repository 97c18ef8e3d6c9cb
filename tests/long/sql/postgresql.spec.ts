/** A differential test: with declared types, a statement has the same result as in PostgreSQL, except as the reference says. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { HoldfastError } from '@holdfast/client';
import { Prng } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { startTestCluster } from '@holdfast/testing';
import pg from 'pg';
import { afterAll, beforeAll, expect, it, type TestContext } from 'vitest';
import { type QueueServer, startPostgres } from '../../framework/queue-servers.ts';
import { EnginePair } from './engine-pair.ts';
import { COLUMNS, type Statement, StatementGenerator } from './statement-generator.ts';
import { drawUpsert, UPSERT_COLUMNS, UPSERT_INDEXES } from './upsert-generator.ts';
import { drawStatement, TYPED_COLUMNS, TYPED_ROWS } from './wrong-statements.ts';

const PAGE = join(import.meta.dirname, '../../../docs/reference/sql.md');
const SEED = Number(process.env['HOLDFAST_TEST_PROPERTY_SEED'] ?? 1);
const STATEMENTS = scaled(1200);
const INDEXES = {
  by_key: '(key)',
  by_created: '(created)',
  by_expiry: '(expires_at DESC, key)',
  by_due: '(due, created)',
  by_stamp_text: '(stamp)',
  by_stamp_time: '(stamp::timestamptz)',
  partial_declared: "(value) WHERE expires_at >= '2000-02-29T02:00:00+02:00'",
  partial_cast: "(value) WHERE stamp::timestamptz < '2000-03-02'",
};

let server: QueueServer;
beforeAll(async () => {
  server = await startPostgres();
});
afterAll(() => ('stop' in server ? server.stop() : undefined));

async function openEngines({ skip, onTestFinished }: TestContext): Promise<EnginePair> {
  if ('missing' in server) return skip(server.missing);
  const cluster = await startTestCluster({ nodes: 1 });
  onTestFinished(() => cluster.close());
  const client = cluster.connect();
  await client.ready();
  return EnginePair.open(client, server.url);
}

it.for([
  { layout: 'without indexes', indexes: [] },
  { layout: 'with indexes', indexes: Object.entries(INDEXES) },
])('generated statements have the results of PostgreSQL, $layout', async ({ indexes }, context) => {
  await using engines = await openEngines(context);
  const { holdfast } = engines;
  const generator = new StatementGenerator(new Prng(SEED + indexes.length), indexes.length > 0);
  const fill = (table: string, keys: readonly string[]): Promise<void> =>
    engines.put(
      table,
      keys.map((key) => [key, generator.document()]),
    );
  for (const [table, length] of Object.entries({ files: 160, notes: 8 })) {
    await engines.createTable(table);
    await fill(
      table,
      Array.from({ length }, (_, i) => `k${100 + i}`),
    );
  }
  // Rows and groups of two ranges are merged. The first one is large enough for the planner to prefer indexes.
  await holdfast.cluster.split('files', 'k240');
  for (const [name, definition] of indexes)
    await holdfast.query(`CREATE INDEX ${name} ON files ${definition}`);
  await expect
    .poll(async () => (await holdfast.indexes.list('files')).every(({ state }) => state === 'ready'))
    .toBe(true);

  const compare = async (statement: Statement, cause = statement): Promise<readonly string[]> => {
    const { expected, actual } = await engines.run(statement);
    expect(actual, JSON.stringify(cause)).toEqual(expected);
    return expected;
  };
  let unusedIndexes = indexes.map(([name]) => name);
  let withRows = 0;
  for (let i = 0; i < STATEMENTS; i++) {
    const isChange = i % 5 === 4;
    const statement = isChange ? generator.change() : generator.select();
    const rows = await compare(statement);
    if (rows.length === 0) continue;
    withRows++;
    if (isChange) {
      await compare({ text: `SELECT _key, ${Object.keys(COLUMNS).join()} FROM files` }, statement);
      await fill('files', rows);
    } else if (unusedIndexes.length > 0 && !statement.text.includes('JOIN')) {
      const plan = JSON.stringify(
        await holdfast.query(`EXPLAIN ${statement.text}`, statement.parameters).plan(),
      );
      unusedIndexes = unusedIndexes.filter((name) => !plan.includes(name));
    }
  }
  expect(withRows).toBeGreaterThan(STATEMENTS / 2);
  if (STATEMENTS >= 1000) expect(unusedIndexes).toEqual([]);
});

it('refuses what PostgreSQL refuses, and gives no other answer', async (context) => {
  await using engines = await openEngines(context);
  await engines.createTable('typed', TYPED_COLUMNS);
  const rows = Object.entries(TYPED_ROWS);
  for (const [key, json] of rows)
    await engines.postgres.query('INSERT INTO typed SELECT * FROM json_populate_record(NULL::typed, $1)', [
      `{"_key":"${key}",${json.slice(1)}`,
    ]);
  const fill = () =>
    engines.holdfast.statements.page({
      text: `INSERT INTO typed (_key, _value) VALUES ${rows.map(([key], i) => `('${key}', $${i + 1})`).join()} ON CONFLICT DO UPDATE SET _value = excluded._value`,
      parameters: rows.map(([, json]) => json),
    });
  await fill();
  const random = new Prng(SEED);
  const counts = { wrong: 0, answered: 0, refusedAlone: 0 };
  for (let i = 0; i < 2 * STATEMENTS; i++) {
    const text = drawStatement(random);
    const { expected, actual } = await engines.attempt(text);
    counts[expected === 'refused' ? 'wrong' : actual === 'refused' ? 'refusedAlone' : 'answered']++;
    if (actual === 'refused') continue;
    // By the table of differences, a time keeps its spelling as text.
    const isSpelled = /\|\||SET name/.test(text) && /created|took|TIMESTAMPTZ/.test(text);
    if (!isSpelled || expected === 'refused') expect.soft(actual, text).toEqual(expected);
    if (!text.startsWith('SELECT')) await fill();
  }
  expect(Math.min(counts.wrong, counts.answered)).toBeGreaterThan(STATEMENTS / 2);
  expect(counts.refusedAlone).toBeLessThan(counts.answered / 3);
});

it('upserts have the results and the errors of PostgreSQL, alone and in lists', async (context) => {
  await using engines = await openEngines(context);
  const { holdfast, postgres } = engines;
  await engines.createTable('members', UPSERT_COLUMNS);
  await postgres.query('ALTER TABLE members ADD PRIMARY KEY (_key)');
  for (const bound of ['h', 'p']) await holdfast.cluster.split('members', bound);
  for (const [i, index] of UPSERT_INDEXES.entries()) {
    const text = `CREATE UNIQUE INDEX u${i} ON members ${index}`;
    await Promise.all([postgres.query(text), holdfast.query(text)]);
  }
  const format = (rows: readonly object[]): string =>
    JSON.stringify(
      rows.map((row) => ['_key', 'n', 'via'].map((name) => String(Reflect.get(row, name) ?? null))),
    );
  const random = new Prng(SEED);
  const columns = Object.keys(UPSERT_COLUMNS).join().replace('active', 'active::text AS active');
  const endings = new Set<string>();
  for (let i = 0; i < STATEMENTS; i++) {
    const text = i % 12 === 11 ? 'DELETE FROM members WHERE n <> 2' : drawUpsert(random);
    const expected = await postgres.query<object>(text).then(
      ({ rows }) => format(rows),
      (error: unknown) => String((error as pg.DatabaseError).code),
    );
    const own =
      i % 2 === 0
        ? holdfast.query<object>(text).all()
        : holdfast.transact([text]).then(({ results }) => results[0].rows);
    const actual = await own.then(format, (error: unknown) => {
      if (!(error instanceof HoldfastError)) throw error;
      return error.code;
    });
    // A statement can have several faults, of which each engine reports one.
    if (expected.startsWith('[')) expect(actual, text).toBe(expected);
    else expect(['HF_NOT_UNIQUE', 'HF_PRECONDITION_FAILED', 'HF_QUERY_INVALID'], text).toContain(actual);
    endings.add(expected.startsWith('[') ? 'rows' : expected);
    const tables = await engines.run({ text: `SELECT _key, ${columns} FROM members` });
    expect(tables.actual, text).toEqual(tables.expected);
  }
  // A duplicate, a row that is affected twice, and a target without an index.
  if (STATEMENTS >= 1000) expect(endings).toEqual(new Set(['rows', '23505', '21000', '42P10']));
});

/** The statement that shows the result of an example in the table of differences. */
function toStatement(code: string): string {
  if (code.startsWith('SELECT')) return code;
  if (code.startsWith('ORDER BY')) return `SELECT _key FROM t ${code}`;
  if (code.startsWith('SET')) return `UPDATE t ${code} WHERE _key = 'a' RETURNING created`;
  return `SELECT ${code} AS x FROM t WHERE _key = 'a'`;
}

it('each row of the table in the reference is a difference, with the results that it shows', async (context) => {
  await using engines = await openEngines(context);
  await engines.createTable('t');
  await engines.put('t', [
    ['a', { created: '2026-03-01T23:30:00-02:00', due: '2026-03-01', key: 'soon' }],
    ['b', { key: null }],
    ['c', {}],
  ]);
  const toCell = async (rows: PromiseLike<readonly object[]>): Promise<string> => {
    try {
      return (await rows)
        .flatMap(Object.values)
        .map((value) => (value === null ? 'NULL' : `\`${value}\``))
        .join(' ');
    } catch (error) {
      if (error instanceof HoldfastError || error instanceof pg.DatabaseError) return 'refused';
      throw error;
    }
  };
  const [, section] = readFileSync(PAGE, 'utf8').split('### Typed columns of PostgreSQL');
  const table = [...section.matchAll(/^\| `(.+?)` \| (.+?) \| (.+?) \|/gm)];
  expect(table).not.toEqual([]);
  for (const [, code, ...documented] of table) {
    const text = toStatement(code);
    const cells = [
      await toCell(engines.holdfast.query<object>(text)),
      await toCell(engines.postgres.query<object>(text).then(({ rows }) => rows)),
    ];
    expect.soft(cells, code).toEqual(documented);
    expect.soft(cells[0], code).not.toBe(cells[1]);
  }
});

it('has the calendar of PostgreSQL across changes of the clocks and ends of months', async (context) => {
  await using engines = await openEngines(context);
  await engines.createTable('times');
  const days = ['2024-01-31', '2024-02-29', '2020-12-31', '2027-01-02', '1969-12-31', '2011-12-30'];
  const changes = ['03-08', '03-29', '04-04', '10-03', '10-25', '11-01'].map((day) => `2026-${day}`);
  const times = [...days, ...changes].flatMap((day) =>
    ['00:30:00', '01:00:00', '02:30:07.25', '05:30:00', '06:30:00', '15:15:00', '23:59:59.999'].map(
      (clock) => `${day}T${clock}Z`,
    ),
  );
  await engines.put(
    'times',
    times.map((created, i) => [`k${100 + i}`, { created, value: (i % 27) - 13 }]),
  );
  const parts = 'EPOCH SECOND MINUTE HOUR DAY DOW ISODOW DOY WEEK MONTH QUARTER YEAR ISOYEAR'.split(' ');
  const listColumns = (time: string): readonly string[] => [
    ...parts.map((part) => `EXTRACT(${part} FROM ${time})`),
    `${time} + INTERVAL '1 month'`,
    `${time} - INTERVAL '1 year 1 mon -2 days 3 hours'`,
    `value * INTERVAL '1' MONTH + (${time})`,
    `DATE_TRUNC('month', ${time})`,
    `(${time})::date`,
  ];
  const zones = ['Europe/Zurich', 'America/New_York', 'Australia/Lord_Howe', 'Pacific/Apia', 'UTC'];
  for (const zone of zones) {
    const [local, back] = [`created AT TIME ZONE '${zone}'`, `AT TIME ZONE '${zone}'`];
    const columns = [
      ...listColumns(zone === 'UTC' ? 'created' : local),
      local,
      `${local} ${back}`,
      `created AT TIME ZONE 'UTC' ${back}`,
      `(${local} + INTERVAL '1 day') ${back}`,
      `(DATE_TRUNC('day', ${local}) + value * INTERVAL '1 month') ${back}`,
    ];
    const text = `SELECT _key, ${columns.map((column, i) => `${column} AS c${i}`).join(', ')} FROM times ORDER BY _key`;
    const { expected, actual } = await engines.run({ text });
    expect(actual, zone).toEqual(expected);
  }
});
