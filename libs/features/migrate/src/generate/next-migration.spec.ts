import { describe, expect, it } from 'vitest';
import { EMPTY_KEYSPACE, type KeyspaceState } from './keyspace-state.ts';
import { generateMigration, type GenerateOptions } from './next-migration.ts';
import { formatIndex, type IndexDeclaration } from './sql-text.ts';

const [TEXT, INTEGER] = [{ type: 'string' }, { type: 'integer' }];
const ON_REQUEST = '-- holdfast:on-request';
const GAP = expect.stringMatching(/^-- holdfast:todo /) as string;

const object = (properties: object, required = Object.keys(properties)): object => ({
  type: 'object',
  properties,
  required,
});
const list = (items: object): object => ({ type: 'array', items });
const withSchema = (schema: object): KeyspaceState => ({ ...EMPTY_KEYSPACE, schema: JSON.stringify(schema) });
const withIndexes = (...indexes: IndexDeclaration[]): KeyspaceState => ({
  ...EMPTY_KEYSPACE,
  indexes: new Map(indexes.map((index) => [index.name, formatIndex('users', index)])),
});
const users = (state?: KeyspaceState): Map<string, KeyspaceState> => new Map(state && [['users', state]]);
const setSchema = (number: number, suffix = ''): string =>
  `ALTER KEYSPACE users SET SCHEMA FROM '000${number}_users${suffix}.json';`;

function change(before?: KeyspaceState, after?: KeyspaceState, options: GenerateOptions = {}) {
  const sides = { declared: users(after), written: users(before), cluster: users(before) };
  return generateMigration(sides, { lastFile: '0001_users.sql', ...options });
}

/** The lines of each migration, without the comments that only explain. */
function listLines({ files }: { readonly files: Readonly<Record<string, string>> }): string[][] {
  return Object.entries(files)
    .filter(([name]) => name.endsWith('.sql'))
    .map(([, text]) => text.split('\n').filter((line) => /^(?:\w|-- holdfast)/.test(line)));
}

const evolve = (old: object, next: object, options?: GenerateOptions): string[][] =>
  listLines(change(withSchema(old), withSchema(next), options));

it('records the names of an enum without a gap, and has one if a number gets another name', () => {
  const states = (names?: string): object =>
    object({ state: { enum: [1, 2], ...(names && { $comment: `holdfast:reads members ${names}` }) } });
  expect(evolve(states(), states('a=1 b=2'))).toEqual([[setSchema(2)]]);
  expect(evolve(states('a=1 b=2'), states('b=2 a=1'))).toEqual([]);
  expect(evolve(states('a=1 b=2'), states('b=1 a=2'))[0]).toContainEqual(GAP);
});

describe('keyspaces', () => {
  const state = {
    ...withIndexes({
      name: 'by-mail',
      fields: ['LOWER(order.e-mail)', { path: 'users[*].n', order: 'desc' }],
      unique: true,
    }),
    settings: { default_ttl_ms: 5, leader_zone: '' },
    schema: '{"maximum":9007199254740993}',
  };

  it('creates one in a single migration, and keeps the digits of its schema', () => {
    expect(change(undefined, state, { lastFile: undefined }).files).toEqual({
      '0001_create_users.sql': `-- based-on: users none
CREATE KEYSPACE users WITH (default_ttl_ms = 5);
${setSchema(1)}
CREATE UNIQUE INDEX "by-mail" ON users (LOWER("order"."e-mail"), _value.users[*].n DESC);
`,
      '0001_users.json': '{\n  "maximum": 9007199254740993\n}\n',
    });
  });

  it('writes nothing when nothing differs', () => {
    expect(change(state, state)).toMatchObject({ obstacles: [], differences: [], files: {} });
  });

  it('adopts one that was created by hand', () => {
    const generated = generateMigration({ declared: users(state), written: users(), cluster: users(state) });
    expect(listLines(generated)).toEqual([
      [
        'CREATE KEYSPACE IF NOT EXISTS users WITH (default_ttl_ms = 5);',
        setSchema(1),
        expect.stringContaining('INDEX'),
      ],
    ]);
  });

  it('refuses a cluster that was changed by hand, except for settings that no file names', () => {
    const compare = (cluster?: KeyspaceState) =>
      generateMigration({ declared: users(state), written: users(state), cluster: users(cluster) });
    expect(compare({ ...state, settings: { default_ttl_ms: 5, quota_bytes: 9 } })).toMatchObject({
      obstacles: [],
      files: {},
    });
    expect(compare(EMPTY_KEYSPACE).obstacles).toHaveLength(3);
    expect(compare().obstacles).toEqual([expect.stringContaining('the keyspace users')]);
  });

  it('compares the replication even if nothing names it', () => {
    const leaderless = { ...EMPTY_KEYSPACE, settings: { replication: 'leaderless' } };
    const compare = (written?: KeyspaceState) =>
      generateMigration({
        declared: users(EMPTY_KEYSPACE),
        written: users(written),
        cluster: users(leaderless),
      });
    expect(compare(EMPTY_KEYSPACE).obstacles).toEqual([expect.stringContaining('the setting replication')]);
    expect(listLines(compare())).toEqual([
      ["CREATE KEYSPACE IF NOT EXISTS users WITH (replication = 'leaderless');", GAP],
    ]);
  });

  it('lowers a limit only on request, and resets a setting that is no longer declared', () => {
    const [before, after] = [{ default_ttl_ms: 5 }, { value_bytes_max: 9 }].map((settings) => ({
      ...EMPTY_KEYSPACE,
      settings,
    }));
    expect(listLines(change(before, after))).toEqual([
      ['ALTER KEYSPACE users SET (default_ttl_ms = 0);'],
      [ON_REQUEST, 'ALTER KEYSPACE users SET (value_bytes_max = 9);'],
    ]);
  });

  it('continues the numbers, and avoids the name of a down migration', () => {
    const sides = { declared: new Map([['undo', EMPTY_KEYSPACE]]), written: users(), cluster: users() };
    const { files } = generateMigration(sides, { lastFile: '20261218093000-a.sql' });
    expect(Object.keys(files)).toEqual(['20261218093001_create_undo_migration.sql']);
  });
});

describe('drops', () => {
  const index = withIndexes({ name: 'i', fields: ['a'] });

  it.each([
    ['users', EMPTY_KEYSPACE, undefined],
    ['schema:users', withSchema({}), EMPTY_KEYSPACE],
    ['index:users.i', index, EMPTY_KEYSPACE],
    ['index:users.i', index, withIndexes({ name: 'i', fields: ['b'] })],
    ['users.a.b', withSchema(object({ a: object({ b: TEXT }, []) })), withSchema(object({ a: object({}) }))],
  ])('asks about %s', (subject, before, after) => {
    expect(change(before, after)).toMatchObject({ questions: [{ subject, candidates: [] }], files: {} });
    expect(listLines(change(before, after, { drop: [subject] })).join()).toMatch(/DROP|REMOVE/);
  });

  it('asks about the parts of the keyspace default, which itself cannot be dropped', () => {
    const compare = (state: KeyspaceState) => {
      const written = new Map([['default', state]]);
      return generateMigration({ declared: users(), written, cluster: written });
    };
    const { questions } = compare({ ...index, schema: '{}' });
    expect(questions.map(({ subject }) => subject)).toEqual(['schema:default', 'index:default.i']);
    expect(compare(EMPTY_KEYSPACE).differences).toEqual([]);
  });

  it.each<GenerateOptions>([
    { drop: ['users.a', 'users.b', 'users.typo'] },
    { rename: { 'users.a': 'b' } },
    { rename: { 'users.a': 'c', 'users.b': 'c' } },
    { drop: ['users.a'], rename: { 'users.a': 'c' } },
  ])('refuses the decisions %j', (options) => {
    expect(() => evolve(object({ a: TEXT, b: TEXT }), object({ c: TEXT }), options)).toThrow(/cannot be/);
  });
});

describe('renames', () => {
  const rename = { 'users.a': 'b' };
  const MOVE = 'UPDATE users SET b = a REMOVE a WHERE a IS NOT MISSING;';

  it('moves a field on request, ahead of an ordinary migration that makes other runs fail', () => {
    const [old, next] = [object({ a: TEXT }), object({ b: { ...TEXT, default: 'x' } })];
    expect(change(withSchema(old), withSchema(next)).questions).toEqual([
      { subject: 'users.a', candidates: ['b'] },
    ]);
    expect(evolve(old, next, { rename })).toEqual([[ON_REQUEST, setSchema(2), MOVE], [setSchema(3)]]);
  });

  it('has each conversion and backfill once', () => {
    expect(evolve(object({ a: TEXT }), object({ b: INTEGER, c: { default: 1 } }), { rename })).toEqual([
      [ON_REQUEST, setSchema(2), MOVE, GAP, 'UPDATE users SET c = 1 WHERE c IS MISSING;'],
      [setSchema(3)],
    ]);
  });

  it.each<[string, (field: string) => object]>([
    ['users.x[*].a', (field) => object({ x: list(object({ [field]: TEXT })) })],
    [
      'users.x[*].a',
      (field) => object({ x: { type: 'object', additionalProperties: object({ [field]: TEXT }) } }),
    ],
    ['users.a', (field) => ({ oneOf: [object({ [field]: TEXT }), object({ x: TEXT })] })],
    ['users.a', (field) => object({ [field]: list({ $ref: '#' }) })],
    ['users.x.a', (field) => object({ x: object({ [field]: TEXT }), y: list({ $ref: '#' }) })],
    [
      'users.x.a',
      (field) => ({
        ...object({ x: { anyOf: [{ $ref: '#/$defs/x' }, { type: 'null' }] } }),
        $defs: { x: object({ [field]: TEXT, y: list({ $ref: '#/$defs/x' }) }) },
      }),
    ],
  ])('asks about %s, which no statement could move, and refuses its rename (%#)', (subject, create) => {
    const [old, next] = ['a', 'b'].map(create);
    expect(change(withSchema(old), withSchema(next)).questions).toEqual([{ subject, candidates: [] }]);
    expect(() => evolve(old, next, { rename: { [subject]: 'b' } })).toThrow('cannot be renamed');
  });

  it('adds a field of the elements of an array at once, and leaves a gap for its drop', () => {
    const [narrow, wide] = [{}, { b: TEXT }].map((fields) => object({ a: list(object(fields, [])) }));
    expect(evolve(narrow, wide)).toEqual([[setSchema(2)]]);
    expect(evolve(wide, narrow, { drop: ['users.a[*].b'] })).toEqual([
      [setSchema(2), GAP],
      [ON_REQUEST, GAP, setSchema(3)],
    ]);
  });

  it('moves all fields before a gap can read them', () => {
    const [old, next] = [object({ x: object({ a: TEXT }) }), object({ y: TEXT, x: object({ b: TEXT }) })];
    expect(evolve(old, next, { rename: { 'users.x.a': 'b' } })[0].slice(2)).toEqual([
      'UPDATE users SET x.b = x.a REMOVE x.a WHERE x.a IS NOT MISSING;',
      GAP,
    ]);
  });

  it('moves a field beside a recursive one', () => {
    const [old, next] = ['a', 'b'].map((field) => ({
      ...object({ [field]: TEXT, x: { $ref: '#/$defs/x' } }),
      $defs: { x: list({ $ref: '#/$defs/x' }) },
    }));
    expect(evolve(old, next, { rename })[0]).toContain(MOVE);
  });

  it.each<Omit<IndexDeclaration, 'name'>>([
    { fields: ['LOWER(a)'] },
    { fields: ['x', '_value.a.y[*]'] },
    { fields: ['x'], where: 'a IS NOT NULL' },
  ])('refuses the index %j, which still has the old name', (index) => {
    const declare = (field: string, own = index): KeyspaceState => ({
      ...withIndexes({ name: 'i', ...own }),
      schema: JSON.stringify(object({ [field]: {}, x: {} })),
    });
    expect(() => change(declare('a'), declare('b'), { rename })).toThrow('the index i uses users.a,');
    expect(() => change(declare('a'), declare('b', { fields: ['x.a'] }), { rename })).not.toThrow();
  });

  it('refuses an index on the old name of a field within a renamed object', () => {
    const declare = (outer: string, inner: string): KeyspaceState => ({
      ...withIndexes({ name: 'i', fields: [`${outer}.x`] }),
      schema: JSON.stringify(object({ [outer]: object({ [inner]: TEXT }) })),
    });
    expect(() => change(declare('a', 'x'), declare('b', 'y'), { rename })).toThrow(
      'the index i uses users.b.x,',
    );
  });

  it('moves an object before its fields, and asks about them by its new name', () => {
    const [old, next] = [object({ a: object({ x: TEXT }) }), object({ b: object({ y: TEXT }) })];
    expect(change(withSchema(old), withSchema(next), { rename }).questions).toEqual([
      { subject: 'users.b.x', candidates: ['y'] },
    ]);
    expect(evolve(old, next, { rename: { ...rename, 'users.b.x': 'y' } })[0].slice(2)).toEqual([
      MOVE,
      'UPDATE users SET b.y = b.x REMOVE b.x WHERE b.x IS NOT MISSING;',
    ]);
  });
});

describe('conversions', () => {
  const [mail, sms] = ['mail', 'sms'].map((kind) => object({ to: TEXT, kind: { const: kind } }));
  const tuple = (names: string): object => ({
    type: 'array',
    prefixItems: [TEXT, TEXT],
    $comment: `holdfast:reads ${names}`,
  });
  const [short, long] = [object({ a: TEXT }), object({ a: TEXT, b: TEXT })];

  it.each<[string, object, object]>([
    ['a new alternative that accepts old objects', long, { anyOf: [short, long] }],
    ['overlapping alternatives in another order', { anyOf: [long, short] }, { anyOf: [short, long] }],
    ['a new alternative whose model could supply a field', short, { anyOf: [long, short] }],
    ['a model beside any value', {}, { anyOf: [short, {}] }],
    ['an alternative that could coerce', TEXT, { anyOf: [INTEGER, TEXT] }],
    ['a transformation', TEXT, { $comment: 'holdfast:reads {}' }],
    [
      'keys of a pattern that become fields',
      { type: 'object', patternProperties: { a: TEXT } },
      object({ a: TEXT }, []),
    ],
    ['another kind of array', list(long), { anyOf: [list(short), list(long)] }],
    ['other names in a tuple', tuple('lat, lon'), tuple('lon, lat')],
    [
      'a record that becomes an object',
      { type: 'object', additionalProperties: TEXT },
      object({ a: TEXT }, []),
    ],
    ['an object that no longer keeps unknown fields', { ...short, additionalProperties: true }, short],
  ])('leaves a gap for %s, which allows all values but reads them differently', (_, old, next) => {
    expect(evolve(object({ x: old }), object({ x: next }))[0]).toEqual([setSchema(2), GAP]);
  });

  it('allows any value between two intersections, because a row can have fields of both', () => {
    const [old, next] = [TEXT, INTEGER].map((b) => object({ x: { allOf: [short, object({ b })] } }));
    const { files } = change(withSchema(old), withSchema(next));
    expect(JSON.parse(files['0002_users.json'])).toEqual(object({ x: {} }));
  });

  it('lets a row change one field at a time, also if all values of an enum are replaced', () => {
    const [old, next] = [object({ kind: { enum: ['a'] } }), object({ kind: { enum: ['A'] }, n: INTEGER })];
    const { files } = change(withSchema(old), withSchema(next));
    expect(JSON.parse(files['0002_users.json'])).toEqual(
      object({ kind: { anyOf: [{ enum: ['a'] }, { enum: ['A'] }] }, n: INTEGER }, ['kind']),
    );
  });

  it('removes no field from an object that must pass further rules when it is read', () => {
    const [old, next] = [long, short].map((one) =>
      object({ x: { ...one, $comment: 'holdfast:reads a, b' } }),
    );
    expect(evolve(old, next, { drop: ['users.x.b'] }).flat()).not.toContainEqual(
      expect.stringMatching(/^UPDATE/),
    );
    expect(evolve(old, next, { drop: ['users.x.b'] })[0]).toEqual([setSchema(2), GAP]);
  });

  it.each<[string, object, object]>([
    ['another tag', mail, { anyOf: [sms, mail] }],
    ['null', { anyOf: [long, short] }, { anyOf: [long, short, { type: 'null' }] }],
    ['another constant', { const: 1 }, { anyOf: [{ const: 2 }, { const: 1 }] }],
  ])('leaves none for a new alternative with %s', (_, old, next) => {
    expect(evolve(object({ x: old }), object({ x: next }))).toEqual([[setSchema(2)]]);
  });

  it('writes no statement for the fields of a model beside any value', () => {
    const [old, next] = [long, object({ a: TEXT, c: { default: 1 } })].map((one) =>
      object({ x: { anyOf: [one, {}] } }),
    );
    expect(evolve(old, next, { drop: ['users.x.b'] })).toEqual([
      [setSchema(2), GAP],
      [ON_REQUEST, GAP, setSchema(3)],
    ]);
  });

  it('converts values, stores defaults, and then asks for new values, whatever the order of the fields', () => {
    const next = object({ b: TEXT, c: { default: 1 }, a: INTEGER });
    expect(evolve(object({ a: TEXT }), next)[0].slice(1)).toEqual([
      expect.stringContaining('Convert the values of users.a'),
      'UPDATE users SET c = 1 WHERE c IS MISSING;',
      expect.stringContaining('Give users.b'),
    ]);
  });

  it('lowers a limit after the rows have shrunk', () => {
    const after = { ...withSchema(object({})), settings: { value_bytes_max: 9 } };
    expect(listLines(change(withSchema(object({ a: TEXT })), after, { drop: ['users.a'] }))[1]).toEqual([
      ON_REQUEST,
      'UPDATE users REMOVE a WHERE a IS NOT MISSING;',
      setSchema(3),
      'ALTER KEYSPACE users SET (value_bytes_max = 9);',
    ]);
  });

  it('removes a field only after the unique indexes are replaced', () => {
    const declare = (name: string, ...fields: string[]): KeyspaceState => ({
      ...withIndexes({ name, fields, unique: true }),
      schema: JSON.stringify(object(Object.fromEntries(fields.map((field) => [field, TEXT])))),
    });
    const generated = change(declare('i', 'a', 'b'), declare('j', 'a'), {
      drop: ['users.b', 'index:users.i'],
    });
    expect(listLines(generated)[1]).toEqual([
      ON_REQUEST,
      'CREATE UNIQUE INDEX j ON users (a);',
      'DROP INDEX IF EXISTS i ON users;',
      'UPDATE users REMOVE b WHERE b IS NOT MISSING;',
      setSchema(3),
    ]);
  });

  it('removes a field only after the rows are checked', () => {
    const generated = change(withSchema(object({ price: TEXT })), withSchema(object({ cents: INTEGER })), {
      drop: ['users.price'],
    });
    expect(listLines(generated)[1]).toEqual([
      ON_REQUEST,
      GAP,
      setSchema(3, '.complete'),
      'UPDATE users REMOVE price WHERE price IS NOT MISSING;',
      setSchema(3),
    ]);
    expect(JSON.parse(generated.files['0003_users.complete.json'])).toEqual(
      object({ cents: INTEGER, price: TEXT }, ['cents']),
    );
  });
});

describe('defaults', () => {
  const NULLABLE = { anyOf: [INTEGER, { type: 'null' }] };
  const optional = (a: object): object => object({ a }, []);
  const suggestOld = (value: string): string =>
    `-- holdfast:todo The default of users.a changes. To keep the old one in the rows without that field, if the new model accepts it: UPDATE users SET a = ${value} WHERE a IS MISSING;`;

  it('leaves a gap for an object whose default would hide the gap of its field', () => {
    const old = object({ city: TEXT, addr: object({ zip: TEXT }) }, ['city']);
    const next = object({ addr: { ...object({ zip: TEXT, city: TEXT }), default: { zip: '', city: '' } } });
    expect(evolve(old, next, { drop: ['users.city'] })[0].slice(1)).toEqual([
      expect.stringContaining('Give users.addr.city a value'),
      expect.stringContaining('Give users.addr a value'),
    ]);
  });

  it('only suggests to store the old one, which the new model has never read', () => {
    const [old, next] = [null, 10].map((value) => optional({ ...NULLABLE, default: value }));
    expect(evolve(old, next)).toEqual([
      [setSchema(2), suggestOld('NULL')],
      [ON_REQUEST, 'UPDATE users SET a = 10 WHERE a IS MISSING;', setSchema(3)],
    ]);
  });

  it('does not give a missing object the defaults of its new fields in place of its own', () => {
    const old = optional({ ...object({}), default: {} });
    const next = optional({ ...object({ n: { default: 100 } }, []), default: { n: 5 } });
    const fill = "UPDATE users SET a.n = 100 WHERE a.n IS MISSING AND TYPE(a) = 'object';";
    expect(evolve(old, next)).toEqual([
      [setSchema(2), suggestOld('{}'), fill],
      [ON_REQUEST, fill, "UPDATE users SET a = {'n': 5} WHERE a IS MISSING;", setSchema(3)],
    ]);
  });

  it('suggests the old one before a conversion, and before the moves within it', () => {
    expect(evolve(optional({ ...NULLABLE, default: 1 }), optional({ ...INTEGER, default: 3 }))[0]).toEqual([
      setSchema(2),
      suggestOld('1'),
      GAP,
    ]);
    const [old, next] = ['x', 'y'].map((name) =>
      optional({ ...object({ [name]: TEXT }), default: { [name]: '' } }),
    );
    expect(evolve(old, next, { rename: { 'users.a.x': 'y' } })[0].slice(2)).toEqual([
      suggestOld("{'x': ''}"),
      'UPDATE users SET a.y = a.x REMOVE a.x WHERE a.x IS NOT MISSING;',
      "UPDATE users SET a = {'y': ''} WHERE a IS MISSING;",
    ]);
  });

  it('does not suggest null for a field that no longer accepts it', () => {
    expect(evolve(optional({ ...NULLABLE, default: null }), optional({ ...INTEGER, default: 3 }))).toEqual([
      [setSchema(2), expect.stringMatching(/Convert the values of users.a .* such as null/)],
      [ON_REQUEST, GAP, 'UPDATE users SET a = 3 WHERE a IS MISSING;', setSchema(3)],
    ]);
  });

  it('suggests the old one of a field that becomes required', () => {
    const [old, next] = [optional({ default: 1 }), object({ a: { default: 2 } })];
    expect(evolve(old, next)[0][1]).toEqual(suggestOld('1'));
  });

  it('only suggests the backfills of a model whose code can derive values', () => {
    const next = {
      ...object({ a: { default: 5 }, b: { default: 1 }, c: { default: 'a\nb' } }, []),
      $comment: 'holdfast:derives-values',
    };
    expect(evolve(optional({ default: null }), next)[0].slice(1)).toEqual([
      expect.stringMatching(/^-- holdfast:todo .* derives users.a, .* SET a = NULL /),
      expect.stringMatching(/^-- holdfast:todo .* derives users.b, .* SET b = 1 /),
      expect.stringMatching(/^-- holdfast:todo .* SET c = … /),
    ]);
  });

  it('leaves gaps for a field that loses it', () => {
    expect(evolve(optional({ ...INTEGER, default: 1 }), object({ a: INTEGER }))).toEqual([
      [setSchema(2), suggestOld('1'), GAP],
      [ON_REQUEST, GAP, setSchema(3)],
    ]);
  });

  it.each([
    ['stays optional', optional({ ...INTEGER, default: 1 }), '1'],
    ['becomes required', object({ a: { ...NULLABLE, default: null } }), 'NULL'],
  ])('does not change what the old version reads in a field that %s', (_, next, value) => {
    expect(evolve(optional(INTEGER), next)).toEqual([
      [setSchema(2)],
      [ON_REQUEST, `UPDATE users SET a = ${value} WHERE a IS MISSING;`, setSchema(3)],
    ]);
  });

  it('backfills a new field at once, unless the rule for unknown fields could refuse it', () => {
    const next = object({ a: { ...TEXT, default: '' } });
    const backfills = (additionalProperties: unknown): boolean =>
      evolve({ ...object({}), additionalProperties }, next)[0].some((line) => line.startsWith('UPDATE'));
    expect([true, false, TEXT, INTEGER].map(backfills)).toEqual([true, true, true, false]);
  });

  it('warns that the old version reads the results of the gaps for values', () => {
    const warns = (next: object): boolean[] =>
      Object.entries(change(withSchema(optional(INTEGER)), withSchema(next)).files)
        .filter(([name]) => name.endsWith('.sql'))
        .map(([, text]) => text.includes('that it can read'));
    expect(warns(optional(TEXT))).toEqual([true, false]);
    expect(warns(object({ a: INTEGER }))).toEqual([true, false]);
    expect(warns(object({ a: { ...INTEGER, default: 1 } }))).toEqual([false, false]);
  });

  it('leaves a gap for a changed one within an array', () => {
    const [old, next] = [1, 2].map((n) => object({ x: { type: 'array', items: optional({ default: n }) } }));
    expect(evolve(old, next)[0]).toEqual([setSchema(2), GAP]);
  });
});

describe('strict models', () => {
  const strict = (properties: object): object => ({
    ...object(properties, []),
    additionalProperties: false,
    $comment: 'holdfast:reads strictly',
  });
  const lenient = (properties: object): object => ({
    ...object(properties, []),
    additionalProperties: false,
  });
  const gapFor = (fields: string): unknown =>
    expect.stringContaining(`-- holdfast:todo A strict model cannot read rows with ${fields}, which`);

  it('leaves a gap before a backfill that would make every row unreadable for the old version', () => {
    expect(evolve(strict({}), strict({ a: { default: 1 } }))[0]).toEqual([
      gapFor('users.a'),
      setSchema(2),
      'UPDATE users SET a = 1 WHERE a IS MISSING;',
    ]);
  });

  it('leaves a gap for a dropped field only if the new model is strict', () => {
    const drop = ['users.a'];
    expect(evolve(strict({ a: TEXT }), strict({}), { drop })).toEqual([
      [gapFor('users.a'), setSchema(2)],
      [ON_REQUEST, 'UPDATE users REMOVE a WHERE a IS NOT MISSING;', setSchema(3)],
    ]);
    expect(evolve(strict({ a: TEXT }), lenient({}), { drop })[0]).toEqual([setSchema(2)]);
  });

  it('names only the fields of strict objects', () => {
    const old = lenient({ x: list(strict({})) });
    const next = lenient({ x: list(strict({ a: TEXT })), b: TEXT });
    expect(evolve(old, next)).toEqual([[gapFor('users.x[*].a'), setSchema(2)]]);
  });

  it('asks the alternative with the same tag whether it can read a field', () => {
    const tagged = (create: typeof strict, kind: string, fields: object): object => ({
      ...create({ kind: { const: kind }, ...fields }),
      required: ['kind'],
    });
    const addNote = (create: typeof strict): string[][] => {
      const [old, next] = [{}, { note: TEXT, memo: TEXT }].map((fields) => ({
        anyOf: [tagged(create, 'card', fields), tagged(strict, 'bank', { note: TEXT })],
      }));
      return evolve(old, next);
    };
    expect(addNote(strict)).toEqual([[gapFor('users.note, users.memo'), setSchema(2)]]);
    expect(addNote(lenient)).toEqual([[setSchema(2)]]);
  });

  it('leaves none for a rename, or for a model that is no longer strict', () => {
    expect(evolve(strict({ a: TEXT }), lenient({ a: TEXT }))).toEqual([[setSchema(2)]]);
    const lines = evolve(strict({ a: TEXT }), strict({ b: TEXT }), { rename: { 'users.a': 'b' } });
    expect(lines.flat()).not.toContainEqual(GAP);
  });
});

describe('times', () => {
  const TIME = { ...TEXT, format: 'date-time' };
  const toText = (field: string): unknown => expect.stringContaining(`compare ${field} as text from here on`);
  const toTime = (field: string): unknown => expect.stringContaining(`compare ${field} as text until here`);

  it.each<[string, (at: object) => object]>([
    ['users.x', (at) => at],
    ['users.x[*].at', (at) => ({ type: 'array', items: object({ at }) })],
    ['users.x[*]', (at) => ({ type: 'object', additionalProperties: at })],
    ['users.x[1]', (at) => ({ type: 'array', prefixItems: [TEXT, at] })],
    ['users.x.at', (at) => ({ oneOf: [object({ at: TIME, a: TEXT }), object({ at, b: TEXT })] })],
  ])('leaves a gap if %s changes between a time and text', (field, create) => {
    const [text, time] = [TEXT, TIME].map((at) => object({ x: create(at) }));
    expect(evolve(time, text)[0].slice(0, 2)).toEqual([toText(field), setSchema(2)]);
    expect(evolve(text, time)[1].slice(-2)).toEqual([toTime(field), setSchema(3)]);
  });

  it('leaves a gap for a first or dropped schema, and none for a new alternative without the field', () => {
    const [one, other] = [object({ kind: { const: 1 }, at: TIME }), object({ kind: { const: 2 } })];
    expect(evolve(one, { anyOf: [one, other] })).toEqual([[setSchema(2)]]);
    expect(listLines(change(withSchema(one), EMPTY_KEYSPACE, { drop: ['schema:users'] }))).toEqual([
      [toText('users.at'), 'ALTER KEYSPACE users DROP SCHEMA;'],
    ]);
    expect(listLines(change(EMPTY_KEYSPACE, withSchema(one)))).toEqual([
      [ON_REQUEST, GAP, toTime('users.at'), setSchema(2)],
    ]);
  });

  it('names a renamed field by its new name', () => {
    const [first] = evolve(object({ a: TIME }), object({ b: TEXT }), { rename: { 'users.a': 'b' } });
    expect(first[1]).toEqual(toText('users.b'));
  });

  it('names the inner levels of a recursive model, which have no types between the migrations', () => {
    const fields = { at: TIME, children: { type: 'array', items: { $ref: '#' } } };
    const [first, second] = evolve(object(fields), object({ ...fields, a: { default: 1 } }));
    expect(first).toContainEqual(toText('users.children[*].at'));
    expect(second).toContainEqual(toTime('users.children[*].at'));
  });

  it('leaves none for a time that is added, dropped, renamed or kept', () => {
    const [none, a, b] = [{}, { a: TIME }, { b: TIME }].map((fields) => object({ at: TIME, ...fields }, []));
    const lines = [
      evolve(none, a),
      evolve(a, none, { drop: ['users.a'] }),
      evolve(a, b, { rename: { 'users.a': 'b' } }),
    ];
    expect(lines.flat(2)).not.toContainEqual(GAP);
  });
});

describe('several keyspaces', () => {
  /** The kind of each line, if both keyspaces lose `old`, and get a field without a default and a unique index. */
  function listSteps(options: GenerateOptions, added = {}): string[][] {
    const declare = (fields: object, ...indexes: IndexDeclaration[]): Map<string, KeyspaceState> =>
      new Map(
        ['p', 'q'].map((name) => [
          name,
          {
            ...withSchema(object(fields)),
            indexes: new Map(indexes.map((one) => [one.name, formatIndex(name, one)])),
          },
        ]),
      );
    const written = declare({ old: TEXT });
    const declared = declare({ own: TEXT, ...added }, { name: 'i', fields: ['own'], unique: true });
    return listLines(generateMigration({ declared, written, cluster: written }, options)).map((lines) =>
      lines.flatMap((line) => /todo|SCHEMA|SET \w+ =|REMOVE|INDEX/.exec(line) ?? []),
    );
  }

  it('removes no field before the gaps, checks and indexes of all', () => {
    expect(listSteps({ drop: ['p.old', 'q.old'] })).toEqual([
      ['SCHEMA', 'SCHEMA', 'todo', 'todo'],
      ['todo', 'todo', 'SCHEMA', 'SCHEMA', 'INDEX', 'INDEX', 'REMOVE', 'SCHEMA', 'REMOVE', 'SCHEMA'],
    ]);
  });

  it('moves fields after the schemas, and before the gaps of all', () => {
    const [first] = listSteps({ rename: { 'p.old': 'b', 'q.old': 'b' } }, { b: TEXT });
    expect(first).toEqual(['SCHEMA', 'SCHEMA', 'SET b =', 'SET b =', 'todo', 'todo']);
  });
});

describe('indexes', () => {
  const unique = (name: string, field: string): IndexDeclaration => ({ name, fields: [field], unique: true });
  const replace = (...indexes: IndexDeclaration[]): string[][] =>
    listLines(change(withIndexes(unique('a', 'a')), withIndexes(...indexes), { drop: ['index:users.a'] }));

  it('removes a unique one at once, unless another may take its place', () => {
    expect(replace({ name: 'c', fields: ['c'] })).toEqual([
      ['DROP INDEX IF EXISTS a ON users;', 'CREATE INDEX c ON users (c);'],
    ]);
    expect(replace(unique('b', 'a'))).toEqual([
      [ON_REQUEST, 'CREATE UNIQUE INDEX b ON users (a);', 'DROP INDEX IF EXISTS a ON users;'],
    ]);
  });

  it('changes a unique one without a moment in which there is none', () => {
    expect(replace(unique('a', 'b'))).toEqual([
      [
        ON_REQUEST,
        'CREATE UNIQUE INDEX a_next ON users (b);',
        'DROP INDEX IF EXISTS a ON users;',
        'CREATE UNIQUE INDEX a ON users (b);',
        'DROP INDEX IF EXISTS a_next ON users;',
      ],
    ]);
  });

  it('gives temporary ones valid and distinct names, however long theirs are', () => {
    const names = ['1', '2'].map((end) => end.padStart(64, 'u'));
    const [before, after] = ['a', 'b'].map((field) =>
      withIndexes(...names.map((name) => unique(name, field))),
    );
    const [lines] = listLines(change(before, after, { drop: names.map((name) => `index:users.${name}`) }));
    const created = lines.flatMap((line) => /^CREATE UNIQUE INDEX (\w{1,64}) /.exec(line)?.[1] ?? []);
    expect(new Set(created).size).toBe(4);
  });

  it('builds one on a field that becomes a time after the schema, and leaves a gap for one that exists', () => {
    const [text, time] = [TEXT, { ...TEXT, format: 'date-time' }].map((at) => withSchema(object({ at })));
    const { indexes } = withIndexes({ name: 'i', fields: ['at'] });
    expect(listLines(change(text, { ...time, indexes }))).toEqual([
      [setSchema(2), GAP],
      [ON_REQUEST, GAP, GAP, setSchema(3), 'CREATE INDEX i ON users (at);'],
    ]);
    expect(listLines(change({ ...time, indexes }, { ...text, indexes }))).toEqual([
      [GAP, 'DROP INDEX IF EXISTS i ON users;', GAP, setSchema(2)],
      [ON_REQUEST, 'CREATE INDEX i ON users (at);'],
    ]);
    expect(listLines(change({ ...time, indexes }, text, { drop: ['index:users.i'] }))).toEqual([
      ['DROP INDEX IF EXISTS i ON users;', GAP, setSchema(2)],
    ]);
  });

  it('builds all new unique ones before it drops one', () => {
    expect(replace({ name: 'a', fields: ['a'] }, unique('b', 'LOWER(a)'))[0].slice(1)).toEqual([
      'CREATE UNIQUE INDEX b ON users (LOWER(a));',
      'DROP INDEX IF EXISTS a ON users;',
      'CREATE INDEX a ON users (a);',
    ]);
    const after = { ...withIndexes(unique('b', 'a')), schema: JSON.stringify(object({ a: TEXT })) };
    expect(listLines(change(withIndexes(unique('a', 'a')), after, { drop: ['index:users.a'] }))).toEqual([
      [
        ON_REQUEST,
        GAP,
        setSchema(2),
        'CREATE UNIQUE INDEX b ON users (a);',
        'DROP INDEX IF EXISTS a ON users;',
      ],
    ]);
  });

  it('rebuilds one on a time if the keyspace gets its first schema, or loses it', () => {
    const plain = withIndexes({ name: 'i', fields: ['x[*].at'] });
    const schema = object({ x: { type: 'array', items: object({ at: { ...TEXT, format: 'date' } }) } });
    const typed = { ...plain, schema: JSON.stringify(schema) };
    const [drop, build] = ['DROP INDEX IF EXISTS i ON users;', 'CREATE INDEX i ON users (x[*].at);'];
    expect(listLines(change(plain, typed))).toEqual([
      [GAP, drop],
      [ON_REQUEST, GAP, GAP, setSchema(3), build],
    ]);
    expect(listLines(change(typed, plain, { drop: ['schema:users'] }))).toEqual([
      [GAP, drop, GAP, 'ALTER KEYSPACE users DROP SCHEMA;'],
      [ON_REQUEST, build],
    ]);
  });

  const TIME = { ...TEXT, format: 'date-time' };
  it.each<[Omit<IndexDeclaration, 'name'>, boolean, (at: object) => object]>([
    [{ fields: ['x.at'] }, true, (at) => ({ type: 'object', additionalProperties: at })],
    [{ fields: ['x.at'] }, true, (at) => ({ oneOf: [object({ at, a: TEXT }), object({ at, b: TEXT })] })],
    [{ fields: ['x'] }, true, (at) => ({ type: 'array', items: at })],
    [{ fields: ['a'], where: "x > '2026-01-01'" }, true, (at) => at],
    [{ fields: ['a'], where: 'x IS NULL' }, false, (at) => at],
    [{ fields: ['TIME_MS(x)', 'x::timestamptz'] }, false, (at) => at],
  ])('knows whether %j depends on the type of a time: %s', (index, isRebuilt, create) => {
    const [text, time] = [TEXT, TIME].map((at) => ({
      ...withIndexes({ name: 'i', ...index }),
      schema: JSON.stringify(object({ x: create(at) })),
    }));
    for (const generated of [change(text, time), change(time, text)])
      expect(listLines(generated)[0].includes('DROP INDEX IF EXISTS i ON users;')).toBe(isRebuilt);
  });

  it('builds one on a new time at once, unless only the second schema makes it a time', () => {
    const after = {
      ...withIndexes({ name: 'i', fields: ['x.at'] }),
      schema: JSON.stringify(object({ x: object({ at: TIME }) })),
    };
    const findBuild = (x: object): number =>
      listLines(change(withSchema(object({ x })), after)).findIndex((lines) =>
        lines.includes('CREATE INDEX i ON users (x.at);'),
      );
    expect([object({}), { type: 'object', additionalProperties: true }].map(findBuild)).toEqual([0, 1]);
  });

  it('ignores the layout of a condition', () => {
    const [a, b] = ["a.b IN('x''',- 1) -- why", "a . b  IN ('x''', -1)"].map((where) =>
      withIndexes({ name: 'i', fields: ['a'], where }),
    );
    expect(change(a, b).differences).toEqual([]);
  });

  it('refuses a condition with a second statement', () => {
    expect(() => withIndexes({ name: 'i', fields: ['a'], where: 'a; DROP KEYSPACE users' })).toThrow(
      /expected/,
    );
  });
});

describe('schemas', () => {
  it('allows, backfills and requires a field with a default', () => {
    const [old, next] = [
      object({ a: object({}) }),
      object({ a: object({ b: { default: { "it's": [1.5, null, true] } } }) }),
    ];
    const fill = `UPDATE users SET a.b = {'it''s': [1.5, NULL, TRUE]} WHERE a.b IS MISSING AND TYPE(a) = 'object';`;
    const generated = change(withSchema(old), withSchema(next));
    expect(listLines(generated)).toEqual([
      [setSchema(2), fill],
      [ON_REQUEST, fill, setSchema(3)],
    ]);
    expect(JSON.parse(generated.files['0002_users.json'])).toMatchObject({
      properties: { a: { required: [] } },
      required: ['a'],
    });
    expect(JSON.parse(generated.files['0003_users.json'])).toEqual(next);
  });

  it('ignores annotations, the order of members, and the use of references', () => {
    const next = {
      ...object({ b: { $ref: '#/$defs/b', title: 'B' }, a: { ...TEXT, default: 'x' } }),
      $defs: { b: INTEGER },
    };
    expect(evolve(object({ a: TEXT, b: INTEGER }), next)).toEqual([]);
  });

  it('compares bounds by their exact values', () => {
    const differs = (a: string, b: string): boolean => {
      const [old, next] = [a, b].map((bound) => ({ ...EMPTY_KEYSPACE, schema: `{"maximum":${bound}}` }));
      return change(old, next).differences.length > 0;
    };
    expect([differs('10', '9.99999999999999999999'), differs('10', '1.00e1')]).toEqual([true, false]);
  });

  const WIDER: readonly (readonly [object, object])[] = [
    [INTEGER, { type: 'number' }],
    [TEXT, { anyOf: [TEXT, { type: 'null' }] }],
    [TEXT, { type: ['string', 'null'] }],
    [{ const: 'a' }, { enum: ['b', 'a'] }],
    [
      { ...TEXT, maxLength: 1 },
      { ...TEXT, maxLength: 2 },
    ],
    [{ exclusiveMinimum: 1 }, { exclusiveMinimum: 0 }],
    [{ ...TEXT, pattern: 'a' }, TEXT],
    [{ ...TEXT, format: 'uuid' }, TEXT],
    [
      { type: 'array', items: object({ b: TEXT }) },
      { type: 'array', items: object({ b: TEXT }, []) },
    ],
    [{ type: 'object', additionalProperties: INTEGER }, { type: 'object' }],
    [
      { oneOf: [object({ k: { const: 1 } })] },
      { oneOf: [object({ k: { const: 1 } }), object({ k: { const: 2 } })] },
    ],
  ];

  it.each(WIDER)('changes %j to %j at once, and leaves a gap for the way back', (narrow, wide) => {
    expect(evolve(object({ a: narrow }), object({ a: wide }))).toEqual([[setSchema(2)]]);
    expect(evolve(object({ a: wide }), object({ a: narrow }))).toEqual([
      [setSchema(2), GAP],
      [ON_REQUEST, GAP, setSchema(3)],
    ]);
  });

  it.each([
    { format: 'email' },
    { contentEncoding: 'base64' },
    { contentMediaType: 'application/json' },
    { $comment: 'holdfast:reads 2 digits' },
  ])('leaves a gap for a field that gets or loses %j, which only a model interprets', (annotation) => {
    const [plain, marked] = [TEXT, { ...TEXT, ...annotation }].map((a) => object({ a }));
    const expected = [
      [setSchema(2), GAP],
      [ON_REQUEST, GAP, setSchema(3)],
    ];
    expect([evolve(plain, marked), evolve(marked, plain)]).toEqual([expected, expected]);
  });

  it('ignores the keywords beside a reference that repeat its target', () => {
    const next = { ...object({ a: { ...TEXT, $ref: '#/$defs/a' } }), $defs: { a: TEXT } };
    expect(evolve(object({ a: TEXT }), next)).toEqual([]);
  });

  it('leaves a gap for a required field without a default, and for the first schema of a keyspace', () => {
    expect(evolve(object({}), object({ 'a\nb': TEXT }))).toEqual([
      [setSchema(2), GAP],
      [ON_REQUEST, GAP, setSchema(3)],
    ]);
    expect(listLines(change(EMPTY_KEYSPACE, withSchema(TEXT)))).toEqual([[ON_REQUEST, GAP, setSchema(2)]]);
  });

  it('leaves a gap for the inner levels of a recursive model, unless it only becomes wider', () => {
    const children = { type: 'array', items: { $ref: '#' } };
    expect(evolve(object({ children }), object({ children, a: TEXT }, []))).toEqual([[setSchema(2)]]);
    expect(evolve(object({ children }), object({ children, a: { default: 1 } }))[0]).toEqual([
      setSchema(2),
      GAP,
      'UPDATE users SET a = 1 WHERE a IS MISSING;',
    ]);
  });

  it('refuses references that multiply', () => {
    const level = (i: number): object =>
      object({ a: { $ref: `#/$defs/${i + 1}` }, b: { $ref: `#/$defs/${i + 1}` } });
    const $defs = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [i, level(i)]));
    expect(() => evolve(TEXT, { ...level(0), $defs })).toThrow(/too large/);
  });
});
