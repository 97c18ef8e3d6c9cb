import { describe, expect, it } from 'vitest';
import { checkChange } from './batches.ts';
import { type MigrationRecord, toEffect } from './history.ts';
import { readMigrations } from './migration-files.ts';
import { planRun } from './plan.ts';
import type { History } from './records.ts';
import { assess } from './restore-impact.ts';

const parse = (files: Readonly<Record<string, string>>) =>
  readMigrations({ names: Object.keys(files), read: (path) => files[path] });

it.each([
  [{ 'create.sql': 'CREATE KEYSPACE a' }, 'create.sql: the name of a migration'],
  [{ '1_a.sql': 'CREATE KEYSPACE a', '01_b.sql': 'CREATE KEYSPACE b' }, 'have the same number'],
  [{ '1.sql': '-- nothing' }, 'has no statement'],
  [{ '1.sql': 'CREATE KEYSPACE a;\n\nUPDATE a\n  SET n = 1' }, '1.sql:4: expected WHERE'],
  [{ '1.sql': "CREATE KEYSPACE a;\nDELETE FROM a WHERE n = 'x" }, '1.sql:2: a string has no closing quote'],
  [{ '1.sql': 'SELECT * FROM a' }, 'expected INSERT, UPDATE or DELETE'],
  [{ '1.sql': 'DELETE FROM a WHERE n = $1' }, 'there is no parameter $1'],
  [{ '1.sql': 'INSERT INTO a (_key, n) SELECT _key FROM b' }, '1 values for 2 columns'],
  [{ '1.sql': 'CREATE KEYSPACE a WITH (ttl = 1)' }, 'the settings are default_ttl_ms'],
  [{ '1.sql': "ALTER KEYSPACE a SET SCHEMA FROM 's.json'", 's.json': '{' }, 'not valid JSON'],
  [{ '1.sql': 'DROP KEYSPACE a;'.repeat(1001) }, 'at most 1000 statements'],
])('refuses invalid files, case %#', (files, message) => expect(() => parse(files)).toThrow(message));

it.each([
  ['UPDATE a SET n = 1 WHERE TRUE', 'a'],
  ['DELETE FROM a WHERE TRUE LIMIT 5', undefined],
  ["INSERT INTO a (_key) VALUES ('k')", undefined],
  ['INSERT INTO a SELECT * FROM b', 'b'],
  ['INSERT INTO a (_key) SELECT t FROM b, UNNEST(tags) AS t ON CONFLICT DO NOTHING', 'b'],
  ['INSERT INTO a (_key) SELECT c._key FROM b JOIN c ON c._key = b.c', 'b'],
  ['INSERT INTO a (_key) SELECT c._key FROM b JOIN b c ON c._key = b.c', undefined],
  ['INSERT INTO a SELECT * FROM a', undefined],
  ['INSERT INTO a (_key, n) SELECT city, COUNT(*) FROM b GROUP BY city', undefined],
  ['INSERT INTO a (_key) SELECT DISTINCT city FROM b', undefined],
  ['INSERT INTO a (_key) SELECT DISTINCT ON (city) _key FROM b', undefined],
  ['INSERT INTO a SELECT * FROM b LIMIT 900', undefined],
  ['INSERT INTO a SELECT * FROM b WHERE n = (SELECT MAX(n) FROM b)', undefined],
])('%s is divided by the keys of %s', (text, keyspace) =>
  expect(checkChange(text, []).divisibleBy).toBe(keyspace),
);

describe('after two migrations', () => {
  const FILES = {
    '1.sql': 'CREATE KEYSPACE a',
    '3.sql': "ALTER KEYSPACE a SET SCHEMA FROM 's.json'",
    's.json': '{"const": "a b"}',
  };
  const records = parse(FILES).map(({ version, file, steps }): MigrationRecord => ({
    version,
    file,
    statements: steps.map((step) => ({ ...toEffect(step), digest: step.digest, state: 'applied' })),
    started_at: '',
    applied_at: '',
  }));
  const history: History = {
    assessments: assess(records, new Map([['a', []]]), new Map()),
    revisions: new Map(),
    revision: 1,
    keyspaces: [],
    restoredAt: 0,
    undecided: new Map(),
  };
  const pending = (files: Readonly<Record<string, string>>) =>
    planRun(parse(files), history, {}, '').runs.map(({ file }) => file);

  it('only later files are pending, whatever comments and layout the others have', () => {
    const changed = {
      '1.sql': '-- Users\r\nCREATE  KEYSPACE a;',
      's.json': '{\n"const":"a b"\n}',
      '4.sql': 'DROP KEYSPACE a',
    };
    expect(pending({ ...FILES, ...changed })).toEqual(['4.sql']);
  });

  it('an older release has nothing to apply', () => expect(pending({ '1.sql': FILES['1.sql'] })).toEqual([]));

  it.each([
    [{ ...FILES, '1.sql': 'CREATE KEYSPACE b' }, '1.sql has changed'],
    [{ ...FILES, '1.sql': 'CREATE KEYSPACE a; CREATE KEYSPACE b' }, '1.sql has changed'],
    [{ ...FILES, 's.json': '{"const": "ab"}' }, '3.sql has changed'],
    [{ ...FILES, '2.sql': 'CREATE KEYSPACE b' }, '2.sql comes before 3.sql'],
    [{ '3.sql': FILES['3.sql'], 's.json': FILES['s.json'] }, 'its file is missing'],
  ])('other files are refused, case %#', (files, message) => expect(() => pending(files)).toThrow(message));
});
