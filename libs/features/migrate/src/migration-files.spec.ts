import { describe, expect, it } from 'vitest';
import { checkChange } from '@holdfast/transactions';
import { type MigrationRecord, toStatementRecord } from './history.ts';
import { readMigrations } from './migration-files.ts';
import { planRun } from './plan.ts';
import type { History } from './records.ts';

const parse = (files: Readonly<Record<string, string>>) =>
  readMigrations(Object.entries(files).map(([name, text]) => ({ name, text })));
const listTexts = (text: string) =>
  parse({ '1.sql': text })[0].steps.map((step) => `${step.line}: ${step.text}`);

it.each([
  [{ 'create.sql': 'CREATE KEYSPACE a' }, 'create.sql: the name of a migration'],
  [{ '1_a.sql': 'CREATE KEYSPACE a', '01_b.sql': 'CREATE KEYSPACE b' }, 'have the same number'],
  [{ '1.sql': '-- nothing' }, 'has no statement'],
  [{ '1.sql': 'CREATE KEYSPACE a;\n\nUPDATE a\n  SET n = 1' }, '1.sql:4:12: expected WHERE'],
  [
    { '1.sql': "CREATE KEYSPACE a;\nDELETE FROM a WHERE n = 'x" },
    '1.sql:2:25: a string has no closing quote',
  ],
  [{ '1.sql': 'SELECT * FROM a' }, 'expected INSERT, UPDATE or DELETE'],
  [{ '1.sql': 'CREATE KEYSPACE a; UPDATE a SET n = = 1' }, '1.sql:1:37: expected a value'],
  [{ '1.sql': 'INSERT INTO a (_key, n) SELECT _key FROM b' }, '1 values for 2 columns'],
  [{ '1.sql': 'CREATE KEYSPACE a WITH (ttl = 1)' }, 'the settings are default_ttl_ms'],
  [{ '1.sql': "ALTER KEYSPACE a SET SCHEMA FROM 's.json'", 's.json': '{' }, 'not valid JSON'],
  [{ '1.sql': 'DROP KEYSPACE a;'.repeat(1001) }, 'at most 1000 statements'],
  [
    { '1.sql': `\nDELETE FROM a WHERE n IN (${'1,'.repeat(9000)}1)` },
    '1.sql:2: a statement has at most 16384',
  ],
  [{ '1.sql': 'DROP KEYSPACE a; /* DROP KEYSPACE b;' }, 'a comment has no end'],
  [{ '1.sql': "ALTER KEYSPACE a SET SCHEMA FROM '../s.json'" }, '../s.json is missing'],
  [
    { '1.sql': "ALTER KEYSPACE a SET SCHEMA FROM 's.json';".repeat(9), 's.json': `{}${' '.repeat(1e6)}` },
    'more than 8388608 characters',
  ],
  [
    Object.fromEntries(Array.from({ length: 21 }, (_, i) => [`${i}.sql`, 'DROP KEYSPACE a;'.repeat(1000)])),
    'more than 20000 statements',
  ],
  [{ '1_a.py': '' }, '1_a.py: the name of a migration'],
  [{ 'V1__a.sql': 'DROP KEYSPACE a' }, 'V1__a.sql: the name of a migration'],
  [{ '20260101_init': '' }, '20260101_init: the name of a migration'],
  [{ '1.sql': '-- holdfast:on_request\nDROP KEYSPACE a' }, '1.sql:1: "holdfast:on_request" is unknown'],
  [{ '1.sql': 'DROP KEYSPACE a;\n-- migrate:up\nDROP KEYSPACE b' }, '1.sql:2: statements come before'],
])('refuses invalid files, case %#', (files, message) => expect(() => parse(files)).toThrow(message));

it('reads files that begin with a byte order mark', () => {
  const text = "ALTER KEYSPACE a SET SCHEMA FROM 's.json'";
  expect(parse({ '1.sql': `\uFEFF${text}`, 's.json': '\uFEFF{}' })).toEqual(
    parse({ '1.sql': text, 's.json': '{}' }),
  );
});

describe('the conventions of other tools', () => {
  it.each([
    '1_a.down.sql',
    '1.undo.a.sql',
    '1_a-down.sql',
    '1_a_Rollback.sql',
    '1_scale_down.sql',
    '1_undo.sql',
  ])('refuses the name %s', (name) =>
    expect(() => parse({ [name]: 'DROP KEYSPACE a' })).toThrow('remove it; otherwise rename it'),
  );

  it.each(['1_a.up.sql', '1_markdown.sql', '1_undo_log.sql', '1_down_payments.sql'])(
    'accepts the name %s',
    (name) =>
      expect(parse({ [name]: 'DROP KEYSPACE a', '1_a.json': '', '1.sql~': '', README: '' })).toHaveLength(1),
  );

  it.each([
    '-- +goose Down',
    '-- +goose Up',
    '-- +migrate Down',
    '--- !Downs',
    '-- //@UNDO',
    '---- create above / drop below ----',
    '-- Down Migration',
    '-- ==== DOWN ====',
    '/* downgrade */',
    '/*\n * Undo the above.\n */',
    '--rollback DROP KEYSPACE a;',
    '-- Revert',
    '--liquibase formatted sql',
    '-- atlas:txmode file',
    '-- depends: 0001',
    '-- migrate: down',
    '-- migrate:down transaction:true',
    '/* migrate:down */',
  ])('refuses the comment %j, with the edit to make', (comment) =>
    expect(() => listTexts(`CREATE KEYSPACE a;\n${comment}\nDROP KEYSPACE a;`)).toThrow(
      /1.sql:2: this comment begins with .* "-- migrate:down"; otherwise remove or reword it/,
    ),
  );

  it('accepts any other comment, and such words in strings', () =>
    expect(
      listTexts(
        "-- Migrate the users. No rollback; it's down.\n-- Downloads\nDELETE FROM a WHERE n = ';\n-- down' -- why",
      ),
    ).toEqual(["3: DELETE FROM a WHERE n = ';\n-- down'"]));

  it('applies only the up sections of dbmate, whatever dialect the others have', () =>
    expect(
      listTexts(
        "-- migrate:up transaction:false\r\nCREATE KEYSPACE a\r\n-- migrate:down\r\nDROP `a's`; -- undo\r\n-- migrate:up\nCREATE KEYSPACE b;\n-- migrate:down\nDROP KEYSPACE b",
      ),
    ).toEqual(['2: CREATE KEYSPACE a', '6: CREATE KEYSPACE b']));
});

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
    statements: steps.map((step) => toStatementRecord(step, 'applied')),
    started_at: '',
    applied_at: '',
  }));
  const history = { keyspace: 'migrations', records, restored: new Set() } as unknown as History;
  const pending = (files: Readonly<Record<string, string>>, options = {}) =>
    planRun(parse(files), history, options).map(({ file }) => file);

  const EXPANDED = {
    ...FILES,
    '4.sql': 'CREATE KEYSPACE b',
    '5.sql': '-- holdfast:on-request\nDROP KEYSPACE a',
  };

  it('a file that is applied on request waits, and lets the earlier ones run', () => {
    expect(pending(EXPANDED)).toEqual(['4.sql']);
    expect(pending(EXPANDED, { to: 5 })).toEqual(['4.sql']);
    expect(pending(EXPANDED, { onRequest: true })).toEqual(['4.sql', '5.sql']);
  });

  it('a run fails rather than leave out an ordinary file behind such a one', () => {
    const files = { ...EXPANDED, '6.sql': 'CREATE KEYSPACE c' };
    expect(() => pending(files)).toThrow('6.sql waits behind 5.sql');
    const later = { ...EXPANDED, '6.sql': EXPANDED['5.sql'], '7.sql': 'CREATE KEYSPACE c' };
    expect(() => pending(later)).toThrow('7.sql waits behind 5.sql and 6.sql');
    expect(pending(files, { to: 4 })).toEqual(['4.sql']);
    expect(pending(files, { onRequest: true })).toEqual(['4.sql', '5.sql', '6.sql']);
  });

  it('a statement that breaks a rule is refused, unless an earlier release has applied it', () => {
    expect(() => pending({ ...FILES, '4.sql': 'DELETE FROM a WHERE n = $1' })).toThrow(
      '4.sql:1:25: there is no parameter $1',
    );
    const files = { '1.sql': "UPDATE a SET day = DATE(at, 'CET') WHERE TRUE", '2.sql': 'DROP KEYSPACE a' };
    // As 0.1.0 has written it.
    const statements = [{ kind: 'change', keyspace: 'a', digest: 'iC3RqxBiyFQiTJdj', state: 'applied' }];
    const old = { ...history, records: [{ ...records[0], statements }] } as History;
    expect(planRun(parse(files), old, {}).map(({ file }) => file)).toEqual(['2.sql']);
    expect(() => planRun(parse(files), { ...old, records: [] }, {})).toThrow(/1.sql:1:\d+: .*time zone/);
  });

  it('a gap is refused only by a run that would apply its file', () => {
    const files = {
      ...EXPANDED,
      '5.sql': '-- holdfast:on-request\n-- holdfast:todo choose n\nUPDATE a SET n = ?',
    };
    expect(pending(files)).toEqual(['4.sql']);
    expect(() => pending(files, { onRequest: true })).toThrow(/5.sql:2: .* holdfast:todo choose n/);
  });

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
    [{ '1_other.sql': 'CREATE KEYSPACE b' }, 'name a keyspace for yours in records-keyspace.txt'],
  ])('other files are refused, case %#', (files, message) => expect(() => pending(files)).toThrow(message));
});
