import type { DirectClient } from '@holdfast/client/direct';
import { utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { SimulatedCluster } from '@holdfast/sim';
import { describe, expect, it } from 'vitest';
import type { StatementRequest } from '../../src/index.ts';

const WAIT_MS_MAX = 600_000;
const COUNT_UP = 'ON CONFLICT (email) DO UPDATE SET n = n + excluded.n';

type Rows = readonly Record<string, unknown>[];

/** @param indexes the fields and conditions of the unique indexes of `users`, which has four ranges */
function withUsers(
  indexes: readonly string[],
  test: (client: DirectClient, other: DirectClient) => Promise<void>,
): Promise<void> {
  const world = new SimulatedCluster({ nodes: 1 }).startAll();
  const [client, other] = [world.connect(0), world.connect(1)];
  const run = async (): Promise<void> => {
    await Promise.all([client.ready(WAIT_MS_MAX), other.ready(WAIT_MS_MAX)]);
    await client.keyspaces.create('users');
    for (const bound of ['c', 'k5', 'p']) await client.cluster.split('users', bound);
    for (const [i, index] of indexes.entries())
      await client.query(`CREATE UNIQUE INDEX u${i} ON users ${index}`);
    await test(client, other);
  };
  return world.settle(run(), WAIT_MS_MAX);
}

const readAll = (client: DirectClient): Promise<Rows> =>
  client.query<Rows[number]>('SELECT _key, email, n FROM users ORDER BY _key').all();

const insert = (values: string, rest: string): string =>
  `INSERT INTO users (_key, email, n) VALUES ${values} ${rest}`;

let sent = 0;

describe.for<[string, (client: DirectClient, text: string, parameters?: unknown[]) => Promise<Rows>]>([
  ['alone', (client, text, parameters) => client.query<Rows[number]>(text, parameters).all()],
  [
    'with an idempotency key',
    (client, text, parameters) =>
      client.query<Rows[number]>(text, parameters, { idempotencyKey: `key-${++sent}` }).all(),
  ],
  [
    'in a transaction',
    (client, text, parameters) => client.transaction((tx) => tx.query<Rows[number]>(text, parameters).all()),
  ],
])('an upsert %s', ([, run]) => {
  it('updates the row that has the value, in whatever range', () =>
    withUsers(['(email)'], async (client) => {
      await run(client, insert("('a', 'x', 1), ('z', 'y', 5)", ''));
      const text = insert(
        "('q', 'x', 2), ('b', 'new', 3), ('d', 'y', 1), ('e', NULL, 0), ('f', NULL, 0)",
        `${COUNT_UP}, via = excluded._key WHERE n < 5 RETURNING _key, n, via`,
      );
      expect(await run(client, text)).toMatchObject([
        { _key: 'a', n: 3, via: 'q' },
        { _key: 'b', n: 3 },
        { _key: 'e' },
        { _key: 'f' },
      ]);
      expect((await readAll(client)).map(({ _key }) => _key)).toEqual(['a', 'b', 'e', 'f', 'z']);
    }));

  it('skips every conflict without a target, also with its own earlier rows', () =>
    withUsers(['(email)', '(n)'], async (client) => {
      await run(client, insert("('a', 'x', 1)", ''));
      const values = `('a', 'p', 2), ('b', 'x', 3), ('c', 'q', 1), ('d', 'p', 2), ('d', 'r', 4), ('e', 'p', 5), ('f', 'r', 4)`;
      expect(await run(client, insert(values, 'ON CONFLICT DO NOTHING RETURNING _key'))).toEqual([
        { _key: 'd' },
        { _key: 'f' },
      ]);
      expect(await run(client, insert("('g', 'x', 9)", 'ON CONFLICT DO NOTHING RETURNING _key'))).toEqual([]);
    }));

  it('skips a repeated key without any index', () =>
    withUsers([], async (client) => {
      await run(client, insert("('a', 'x', 1), ('a', 'y', 2)", 'ON CONFLICT (_key) DO NOTHING'));
      expect(await readAll(client)).toEqual([{ _key: 'a', email: 'x', n: 1 }]);
    }));

  it.for([
    ["('b', 'y', 1)", 'ON CONFLICT (email) DO NOTHING', 'HF_NOT_UNIQUE', 'index u1'],
    ["('b', 'x', 2)", 'ON CONFLICT (_key) DO NOTHING', 'HF_NOT_UNIQUE', 'index u0'],
    ["('a', 'y', 2)", 'ON CONFLICT (email) DO NOTHING', 'HF_PRECONDITION_FAILED', 'the key has a value'],
    ["('b', 'y', 2), ('b', 'z', 3)", COUNT_UP, 'HF_PRECONDITION_FAILED', 'the key has a value'],
    ["('b', 'x', 2), ('c', 'x', 3)", COUNT_UP, 'HF_QUERY_INVALID', 'the row "a" a second time'],
    ["('b', 'y', 2), ('c', 'y', 3)", COUNT_UP, 'HF_QUERY_INVALID', 'the row "b" a second time'],
    ["('b', 'y', 2), ('c', 'x', 3)", "ON CONFLICT (email) DO UPDATE SET email = 'y'", 'HF_NOT_UNIQUE', 'u0'],
    ["('b', 'x', 2)", "ON CONFLICT (email) DO UPDATE SET email = 'w'", 'HF_NOT_UNIQUE', 'index u0'],
    ["('b', ['x', 'w'], 2)", COUNT_UP, 'HF_NOT_UNIQUE', 'several rows'],
  ])('fails for %s %s', ([values, rest, code, detail]) =>
    withUsers(['(email)', '(n)'], async (client) => {
      await run(client, insert("('a', 'x', 1), ('w', 'w', 0)", ''));
      const before = await readAll(client);
      await expect(run(client, insert(values, rest))).rejects.toMatchObject({
        code,
        message: expect.stringContaining(detail) as string,
      });
      expect(await readAll(client)).toEqual(before);
    }),
  );

  it('gives a value that it has freed to a later row', () =>
    withUsers(['(email)'], async (client) => {
      await run(client, insert("('a', 'x', 1)", ''));
      await run(
        client,
        insert("('b', 'x', 2), ('z', 'x', 3)", "ON CONFLICT (email) DO UPDATE SET email = 'old'"),
      );
      expect(await readAll(client)).toEqual([
        { _key: 'a', email: 'old', n: 1 },
        { _key: 'z', email: 'x', n: 3 },
      ]);
    }));

  const long = 'x'.repeat(200_000);
  it.for<[index: string, target: string, stored: object, equal: object, different: object]>([
    ['(t, LOWER(e) DESC)', '(LOWER(e), t)', { t: 1, e: 'Ab' }, { t: 1, e: 'aB' }, { t: 2, e: 'ab' }],
    ['(e) WHERE gone IS NULL', '(e) WHERE gone IS NULL', { e: 1 }, { e: 1 }, { e: 1, gone: true }],
    [
      '(e) WHERE age >= 18',
      '(e) WHERE age > 20 AND t',
      { e: 1, age: 18 },
      { e: 1, age: 19 },
      { e: 1, age: 3 },
    ],
    ['(e)', '(e) WHERE age > 20', { e: 1 }, { e: 1 }, { e: '1' }],
    ['(e)', '(e)', { e: [1, 2] }, { e: 2 }, { e: [[1, 2]] }],
    ['(e)', '(e)', { e: true }, { e: [null, 3, true] }, { e: [] }],
    ['(e)', '(e)', { e: { a: 1, b: [2] } }, { e: { b: [2], a: 1 } }, { e: { a: 1 } }],
    ['(e)', '(e)', { e: [[1], { a: 1 }] }, { e: [[1]] }, { e: 1 }],
    ['(e)', '(e)', { e: `${long}a` }, { e: `${long}a` }, { e: `${long}b` }],
    ['(a, b)', '(a, b)', { a: [1, 2], b: [3, 4] }, { a: 2, b: 3 }, { a: 3, b: 3 }],
    ['(a, b)', '(a, b)', { a: 1, b: [3, 4] }, { a: [1], b: 4 }, { a: 1 }],
    ['(a.b[0])', '(users.a.b[0])', { a: { b: [1] } }, { a: { b: [1, 2] } }, { a: [{ b: 1 }] }],
    [
      '(items[*].sku)',
      '(items[*].sku)',
      { items: [{ sku: 1 }, { sku: 2 }] },
      { items: [{ sku: 2 }] },
      { items: [{}] },
    ],
    [
      '(e::timestamptz)',
      '(e::timestamptz)',
      { e: '2026-03-01' },
      { e: '2026-03-01T01:00:00+01:00' },
      { e: '2026-03-02' },
    ],
    [
      '(e::timestamptz)',
      '(e::timestamptz)',
      { e: ['2026-03-01'] },
      { e: '2026-03-01T00:00:00Z' },
      { e: 'soon' },
    ],
    ['(e::timestamptz)', '(e::timestamptz)', { e: 'soon' }, { e: 'soon' }, { e: 'later' }],
    [
      "(e) WHERE due::timestamptz < '2026-01-01'",
      "(e) WHERE due::timestamptz < '2026-01-01'",
      { e: 1, due: '2025-01-01' },
      { e: 1, due: '2025-06-01' },
      { e: 1, due: '2027-01-01' },
    ],
  ])('finds the equal values of the index %s with the target %s (%#)', ([index, target, ...documents]) =>
    withUsers([index], async (client) => {
      const keys: unknown[] = [];
      for (const [i, document] of documents.entries()) {
        const text = `INSERT INTO users (_key, _value) VALUES ($1, $2) ON CONFLICT ${target} DO UPDATE SET hit = TRUE RETURNING _key`;
        keys.push((await run(client, text, ['azk'[i], document]))[0]['_key']);
      }
      expect(keys).toEqual(['a', 'a', 'k']);
    }),
  );

  it('lets concurrent statements with the same values all succeed, with one row', () =>
    withUsers(['(name)', '(email)'], async (...clients) => {
      const text = `INSERT INTO users (_key, email, name, n) VALUES ($1, 'x', 'X', 1) ${COUNT_UP} RETURNING n`;
      const results = await Promise.all(Array.from('adkmqzbl', (key, i) => run(clients[i % 2], text, [key])));
      expect(results.map(([{ n }]) => Number(n)).sort((a, b) => a - b)).toEqual([1, 2, 3, 4, 5, 6, 7, 8]);
      expect(await readAll(clients[0])).toMatchObject([{ email: 'x', n: 8 }]);
      const skip = insert("($1, 'y', 1)", 'ON CONFLICT DO NOTHING RETURNING n');
      const inserted = await Promise.all(Array.from('efnrs', (key, i) => run(clients[i % 2], skip, [key])));
      expect(inserted.flat()).toHaveLength(1);
    }));
});

it('refuses a target without such an index, and names the repair', () =>
  withUsers(['(a, b)', '(e) WHERE age >= 18'], async (client) => {
    await client.query('CREATE INDEX plain ON users (email)');
    for (const [target, detail] of [
      ['(email)', 'run CREATE UNIQUE INDEX name ON "users" (email), or name (_key) or (a, b) or (e)'],
      ['(a)', 'exactly these fields'],
      ['(LOWER(e))', '"users" (LOWER(e))'],
      ['(e)', 'u1 is partial: write ON CONFLICT (e) WHERE age >= 18'],
      ['(e) WHERE age >= 17', 'u1 is partial'],
      ['(_key, a)', 'write ON CONFLICT (_key) alone'],
      ['(a + 1)', 'the fields of a unique index'],
      ['ON CONSTRAINT u0', 'name the fields'],
    ])
      for (const prefix of ['', 'EXPLAIN '])
        await expect(
          client.query(prefix + insert("('a', 'x', 1)", `ON CONFLICT ${target} DO NOTHING`)).all(),
        ).rejects.toMatchObject({
          code: 'HF_QUERY_INVALID',
          detail: expect.stringContaining(detail) as string,
        });
    await expect(
      client.query("INSERT INTO absent (_key) VALUES ('a') ON CONFLICT (a) DO NOTHING").all(),
    ).rejects.toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
  }));

it('follows the indexes that another client creates and drops', () =>
  withUsers([], async (client, other) => {
    const skip = (key: string): string => insert(`('${key}', 'x', 1)`, 'ON CONFLICT DO NOTHING RETURNING n');
    await client.transaction((tx) => tx.query(skip('a')).all());
    await other.query('CREATE UNIQUE INDEX u ON users (email)');
    expect(await client.query(skip('b'))).toEqual([]);
    expect(await client.transaction((tx) => tx.query(skip('b')).all())).toEqual([]);
    await other.query('DROP INDEX u ON users');
    expect(await client.transaction((tx) => tx.query(skip('b')).all())).toHaveLength(1);
    await expect(client.query(insert("('c', 'x', 1)", COUNT_UP)).all()).rejects.toThrow(
      'CREATE UNIQUE INDEX',
    );
  }));

it('stays on the key plan unless its target is a unique index', () =>
  withUsers(['(email)'], async (client) => {
    const plans: boolean[] = [];
    for (const target of ['', '(_key)', '(email)']) {
      const text = `EXPLAIN ${insert("('a', 'x', 1)", `ON CONFLICT ${target} DO NOTHING`)}`;
      plans.push(JSON.stringify(await client.query(text).plan()).includes('key write'));
    }
    expect(plans).toEqual([true, true, false]);
  }));

it('sees the pending writes of its transaction', () =>
  withUsers(['(email)'], async (client) => {
    await client.query(insert("('a', 'x', 1), ('b', 'y', 1)", ''));
    await client.transact([
      "DELETE FROM users WHERE _key = 'a'",
      "UPDATE users SET email = 'z' WHERE _key = 'b'",
      insert("('c', 'x', 10), ('d', 'y', 10), ('e', 'z', 10)", COUNT_UP),
      insert("('f', 'x', 100)", COUNT_UP),
      insert("('g', 'y', 100)", 'ON CONFLICT DO NOTHING'),
    ]);
    expect(await readAll(client)).toEqual([
      { _key: 'b', email: 'z', n: 11 },
      { _key: 'c', email: 'x', n: 110 },
      { _key: 'd', email: 'y', n: 10 },
    ]);
  }));

it('runs a transaction again if a value that it has seen as free is taken, even if it keeps no row', () =>
  withUsers(['(email)'], async (client, other) => {
    const seen: number[] = [];
    await client.transaction(async (tx) => {
      seen.push((await tx.query(insert("('a', 'x', 1)", 'ON CONFLICT DO NOTHING RETURNING n'))).length);
      await tx.query("DELETE FROM users WHERE _key = 'a'");
      if (seen.length === 1) await other.query(insert("('z', 'x', 1)", ''));
    });
    expect(seen).toEqual([1, 0]);
  }));

it('checks each combination of values that it has seen as free, and no others', () =>
  withUsers(['(email, n)'], async (client, other) => {
    const values = Array.from({ length: 20 }, (_, i) => `('a${i}', 'e${i}', ${i})`).join();
    const rivals = ["('y', 'e17', 3)", "('z', 'e17', 17)"];
    for (const [i, rival] of rivals.entries()) {
      const seen: number[] = [];
      await client.transaction(async (tx) => {
        seen.push((await tx.query(insert(values, 'ON CONFLICT (n, email) DO NOTHING RETURNING n'))).length);
        if (seen.length === 1) await other.query(insert(rival, ''));
      });
      expect(seen).toEqual([[20], [20, 19]][i]);
      await client.query("DELETE FROM users WHERE _key < 'b'");
    }
  }));

it.for([
  ['a', 'z'],
  ['z', 'a'],
])('updates the row %s for the key %s once, even after the index is gone', ([holder, proposed]) =>
  withUsers(['(email)'], async (client) => {
    await client.query(insert(`('${holder}', 'x', 1)`, ''));
    const text = insert(`('${proposed}', 'x', 1)`, `${COUNT_UP} RETURNING n`);
    const send = () => client.query(text, [], { idempotencyKey: 'once' }).all();
    expect([await send(), await send()]).toEqual([[{ n: 2 }], [{ n: 2 }]]);
    await client.query('DROP INDEX u0 ON users');
    expect(await send()).toEqual([{ n: 2 }]);
  }),
);

const span = (start: string, end: string) => ({ start: utf8(start), end: utf8(end) });

it('neither changes nor names a row that the caller may not read, and changes none that it may not write', () =>
  withUsers(['(email)'], async (client) => {
    await client.query(insert("('a', 'hidden', 1), ('k', 'readable', 1), ('q', 'own', 1)", ''));
    const permit: StatementRequest['permit'] = (keyspace) => ({
      keyspace,
      keys: [span('k', 'z')],
      writable: [span('p', 'z')],
    });
    const send = async (email: string, rest: string): Promise<unknown> =>
      (await client.statements.page({ text: insert(`('r', '${email}', 1)`, rest), parameters: [], permit }))
        .changes;
    const plain = await send('hidden', '');
    expect(plain).toMatchObject({ failures: [{ key: 'r', code: 'HF_NOT_UNIQUE' }] });
    expect(JSON.stringify(plain)).not.toContain('"a"');
    for (const rest of [COUNT_UP, `${COUNT_UP} WHERE n > 1`, 'ON CONFLICT DO NOTHING'])
      expect(await send('hidden', rest)).toEqual(plain);
    expect(await send('readable', COUNT_UP)).toMatchObject({ failures: [{ code: 'HF_FORBIDDEN' }] });
    expect(await send('readable', 'ON CONFLICT DO NOTHING')).toMatchObject({ changed: 0, failed: 0 });
    expect(await send('own', COUNT_UP)).toMatchObject({ changed: 1 });
    expect((await readAll(client)).map(({ n }) => n)).toEqual([1, 1, 2]);
  }));

it.for([
  { fields: '(email)', keys: undefined },
  { fields: '(email, n)', keys: undefined },
  { fields: '(team, email)', keys: [span('k', 'l')] },
  { fields: '(LOWER(email)) WHERE n >= 0', keys: [span('k', 'l')] },
])('reads in proportion to its rows, for the index $fields', FULL_SCALE_ONLY, ({ fields, keys }) =>
  withUsers([fields], async (client) => {
    await client.keyspaces.create('source');
    await client
      .keyspace('source')
      .setMany(Array.from({ length: 7500 }, (_, n) => [`k${n}`, { email: `e${n}`, n, team: n % 7 }]));
    await client.query('CREATE INDEX n ON source (n)');
    await client.query('CREATE INDEX team ON users (team)');
    const upsert = async (suffix: string, from: number, length: number): Promise<number> => {
      const { changes, reads = 0 } = await client.statements.page({
        text: `INSERT INTO users SELECT _key || '${suffix}', _value FROM source WHERE n >= $1 AND n < $2
          ON CONFLICT ${fields} DO UPDATE SET via = excluded._key`,
        parameters: [String(from), String(from + length)],
        permit: (keyspace) => ({ keyspace, keys: keyspace === 'users' ? keys : undefined }),
        deadlineMs: 60_000,
      });
      expect(changes).toMatchObject({ changed: length, failed: 0 });
      return reads / length;
    };
    await upsert('a', 0, 500);
    const small = await upsert('b', 250, 500);
    await upsert('c', 750, 4250);
    expect(await upsert('d', 2500, 5000)).toBeLessThan(2 * small);
    expect(await client.query('SELECT COUNT(*) AS n, COUNT(via) AS updated FROM users')).toEqual([
      { n: 7500, updated: 2750 },
    ]);
    const again = `INSERT INTO users SELECT _key || 'e', _value FROM source WHERE n < 5000 ON CONFLICT ${fields} DO UPDATE SET via = 0`;
    await client.transact([{ statement: again, expect: 5000 }], { deadlineMs: 60_000 });
  }),
);
