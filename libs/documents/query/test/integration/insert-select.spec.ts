import type { DirectClient } from '@holdfast/client/direct';
import { utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';

const WAIT_MS_MAX = 600_000;

function withUsers(count: number, test: (client: DirectClient) => Promise<void>): Promise<void> {
  const world = new SimulatedCluster({ nodes: 1 }).startAll();
  const client = world.connect(0);
  const run = async (): Promise<void> => {
    await client.ready(WAIT_MS_MAX);
    for (const name of ['users', 'copy']) await client.keyspaces.create(name);
    const user = (i: number): object => ({ mail: `u${i}@d${i % 2}.org`, ...(i > 0 && { n: i }) });
    await client.keyspace('users').setMany(Array.from({ length: count }, (_, i) => [`u${i}`, user(i)]));
    await client.cluster.split('users', 'u2');
    await test(client);
  };
  return world.settle(run(), WAIT_MS_MAX);
}

it('inserts the rows of a query, with their exact text and without missing fields', () =>
  withUsers(3, async (client) => {
    await client.query("UPDATE users SET price = 1.10 WHERE _key = 'u1'");
    const text =
      "INSERT INTO copy (_key, a.n, price) SELECT SPLIT_PART(mail, '@', 1), n, price FROM users WHERE _key < $1 RETURNING _key, _value";
    const { rows } = await client.statements.page({ text, parameters: ['"u2"'] });
    expect(rows).toEqual(['{"_key":"u0","_value":{}}', '{"_key":"u1","_value":{"a":{"n":1},"price":1.10}}']);
    expect(await client.query('INSERT INTO copy SELECT * FROM users').changes()).toMatchObject({
      changed: 0,
      failed: 2,
    });
    expect(
      await client.query('INSERT INTO copy SELECT * FROM users ON CONFLICT DO NOTHING').changes(),
    ).toMatchObject({ changed: 1 });
    expect(await client.query('INSERT INTO copy SELECT * FROM users WHERE FALSE').changes()).toMatchObject({
      changed: 0,
      failed: 0,
    });
    expect(
      JSON.stringify(await client.query('EXPLAIN INSERT INTO copy SELECT * FROM users').plan()),
    ).toContain('full scan');
  }));

it('inserts NULL for a NULL operand, and nothing if a calculation fails for another one', () =>
  withUsers(4, async (client) => {
    await client.keyspace('users').set('u3', { mail: 'x', n: 'three', list: [1, 'two'] });
    for (const query of [
      '_key, n + 1 FROM users',
      '_key, {a: [CAST(n AS INTEGER)]} FROM users ORDER BY n',
      '_key, 1 / (n - 1) FROM users',
      "_key, (SELECT n + 1 FROM users WHERE _key = 'u3') FROM users",
      '_key, (SELECT MAX(n + 1) AS most FROM users HAVING most > 0) FROM users',
      "_key, (SELECT (SELECT b.n + 1 FROM users a JOIN users b ON b._key = a._key WHERE a._key = 'u3')) FROM users",
      "DISTINCT 'a' || _key, UPPER(n) FROM users",
      '_key, n * 2 FROM users GROUP BY 1, 2',
      '_key, MAX(n + 1) FROM users GROUP BY 1',
      '_key, MAX(n) + 1 FROM users GROUP BY 1',
      '_key || x, -x FROM users, UNNEST(list) x',
      'a._key, b.n + 1 FROM users a JOIN users b ON b._key = a._key',
    ]) {
      await expect(client.query(`INSERT INTO copy (_key, m) SELECT ${query}`), query).rejects.toMatchObject({
        code: 'HF_QUERY_INVALID',
        outcome: 'not_applied',
        message: expect.stringContaining('has no result for'),
      });
    }
    await expect(client.query('INSERT INTO copy (_key, m) SELECT _key, n + 1 FROM users')).rejects.toThrow(
      'in the row "u3"',
    );
    await client.query(
      'INSERT INTO copy (_key, m) SELECT _key, n + 1 FROM users WHERE n IS NULL OR n + 1 > 2 ORDER BY UPPER(n)',
    );
    await client.query(
      "INSERT INTO copy (_key, m) SELECT x, UPPER(x) FROM users, UNNEST(list) x WHERE x LIKE 't%'",
    );
    expect(await client.query('SELECT _key, m FROM copy ORDER BY _key')).toEqual([
      { _key: 'two', m: 'TWO' },
      { _key: 'u0', m: null },
      { _key: 'u2', m: 3 },
    ]);
  }));

it('takes groups, joins and subqueries, and updates the rows that exist', () =>
  withUsers(5, async (client) => {
    const totals = `INSERT INTO copy (_key, total) SELECT SPLIT_PART(mail, '@', 2), SUM(n) FROM users GROUP BY 1
      ON CONFLICT (_key) DO UPDATE SET total = total + excluded.total`;
    await Promise.all([client.query(totals), client.query(totals), client.query(totals)]);
    const joined = `INSERT INTO users (_key, total) SELECT 'x' || u._key, c.total FROM users u
      JOIN copy c ON c._key = SPLIT_PART(u.mail, '@', 2) WHERE u.n = (SELECT MAX(n) FROM users) RETURNING _key, total`;
    expect(await client.query(joined)).toEqual([{ _key: 'xu4', total: 18 }]);
  }));

it('changes nothing if the query is invalid or has unusable rows', () =>
  withUsers(501, async (client) => {
    for (const [rest, code, detail] of [
      [
        `(_key) SELECT _key || x FROM users, UNNEST([${Array.from('abcdefghijklmnopqrst', (x) => `'${x}'`).join()}]) x`,
        'HF_QUERY_TOO_LARGE',
        'more than 10000 rows: run it as a job',
      ],
      [
        '(_key) SELECT CAST(COALESCE(n, 0) % 500 AS TEXT) FROM users ORDER BY n',
        'HF_QUERY_INVALID',
        'the key "0" twice',
      ],
      ["(_key) SELECT 'same' FROM users LIMIT 2", 'HF_QUERY_INVALID', 'the key "same" twice'],
      ['(_key) SELECT n FROM users LIMIT 2', 'HF_QUERY_INVALID', 'a key is a string'],
      ['(_key, a) SELECT _key FROM users', 'HF_QUERY_INVALID', '1 values for 2 columns'],
      ['(_key) SELECT _key FORM users', 'HF_QUERY_INVALID', 'column 37'],
      ['SELECT _key, absent FROM users LIMIT 1', 'HF_QUERY_INVALID', '_value cannot be set'],
    ])
      await expect(client.query(`INSERT INTO copy ${rest}`).all(), rest).rejects.toMatchObject({
        code,
        outcome: 'not_applied',
        detail: expect.stringContaining(detail) as string,
      });
    expect(await client.keyspace('copy').count()).toBe(0);
  }));

it('a retry has the first result, although the query now has too many rows', () =>
  withUsers(300, async (client) => {
    const copy = () =>
      client
        .query("INSERT INTO users SELECT 'v' || _key, _value FROM users", [], { idempotencyKey: 'once' })
        .changes();
    const first = await copy();
    expect(first.changed).toBe(300);
    expect(await copy()).toEqual(first);
    expect(await client.keyspace('users').count()).toBe(600);
  }));

it('sees the writes of its transaction, and runs again if its source changes', () =>
  withUsers(2, async (client) => {
    const users = client.keyspace('users');
    let attempts = 0;
    await client.transaction(async (tx) => {
      tx.in(users).set('own', {});
      await tx.query('INSERT INTO copy SELECT * FROM users');
      if (attempts++ === 0) await users.set('late', {});
    });
    expect((await client.query('SELECT _key FROM copy')).map(({ _key }) => _key)).toEqual([
      'late',
      'own',
      'u0',
      'u1',
    ]);
  }));

it('reads only what the caller may read, and writes only what it may write', () =>
  withUsers(3, async (client) => {
    const only = (key: string) => [{ start: utf8(key), end: utf8(`${key}~`) }];
    const insert = (source: string | undefined, writable: string) =>
      client.statements.page({
        text: 'INSERT INTO copy SELECT * FROM users',
        parameters: [],
        permit: (keyspace) => {
          if (keyspace === 'copy') return { keyspace, keys: undefined, writable: only(writable) };
          if (source === undefined) throw new HoldfastError('HF_FORBIDDEN');
          return { keyspace, keys: only(source) };
        },
      });
    await expect(insert(undefined, 'u')).rejects.toMatchObject({ code: 'HF_FORBIDDEN' });
    expect((await insert('u1', 'u2')).changes).toMatchObject({
      changed: 0,
      failures: [{ code: 'HF_FORBIDDEN' }],
    });
    expect((await insert('u1', 'u')).changes).toMatchObject({ changed: 1 });
  }));

it('obeys the schemas of its source and of its target', () =>
  withUsers(2, async (client) => {
    await client.schemas.set('users', { properties: { mail: {}, n: {} }, additionalProperties: false });
    await client.schemas.set('copy', { required: ['n'] });
    await expect(client.query('INSERT INTO copy (_key, n) SELECT _key, m FROM users').all()).rejects.toThrow(
      'has no field m',
    );
    await expect(client.query('INSERT INTO copy SELECT * FROM users').all()).rejects.toMatchObject({
      code: 'HF_SCHEMA_VIOLATION',
    });
    expect(await client.keyspace('copy').count()).toBe(0);
  }));

it('copies a row that expires only if the statement says what becomes of its expiry', () =>
  withUsers(3, async (client) => {
    await client.keyspaces.update('copy', { defaultTtlMs: 5000 });
    const users = client.keyspace('users');
    await users.set('u1', { n: 1, tags: ['a'] }, { ttlMs: 60_000 });
    for (const rest of [
      'SELECT * FROM users',
      '(_key, n) SELECT _key, n FROM users ORDER BY n DESC LIMIT 2',
      '(_key, n) SELECT a._key, b.n FROM users a JOIN users b ON b._key = a._key',
      '(a, b, _key) SELECT * FROM users, UNNEST(tags) AS tag',
      '(_key) SELECT tag FROM users, UNNEST(tags) AS tag',
      '(_key) SELECT DISTINCT ON (n) _key FROM users ORDER BY n',
      '(_key, n) SELECT DISTINCT _key, n FROM users',
      "(_key, n) SELECT DISTINCT 'd' || _key, n FROM users",
      "(_key, _value) SELECT a._key, b._value FROM users a JOIN users b ON b._key = COALESCE(a.x, 'u1') WHERE a._key = 'u0'",
    ]) {
      const insert = `INSERT INTO copy ${rest}`;
      await expect(client.query(insert).changes(), insert).rejects.toThrow('add the column _expires_at');
      await expect(client.transact([insert]), insert).rejects.toThrow('add the column _expires_at');
    }
    await expect(
      client.query('INSERT INTO copy (_key, _expires_at) SELECT _key, n FROM users').changes(),
    ).rejects.toThrow('must be a time');
    await expect(
      client.query("INSERT INTO copy (_key, _expires_at) VALUES ('a', NULL)").changes(),
    ).rejects.toThrow('only INSERT … SELECT');
    expect(await client.keyspace('copy').count({ prefix: '' })).toBe(0);

    await client.query(
      "INSERT INTO copy (_key, _value, _expires_at) SELECT _key, _value, _expires_at FROM users WHERE _key < 'u2'",
    );
    await client.transact([
      "INSERT INTO copy (_key, _expires_at) SELECT 'never', NULL FROM users WHERE _key = 'u1'",
    ]);
    await client.query("INSERT INTO copy SELECT * FROM users WHERE _key = 'u2'");
    await client.query("INSERT INTO copy (_key, n) SELECT 'count', COUNT(*) FROM users");
    const { expiresAtMs } = await users.get('u1');
    const copies = await client.keyspace('copy').getMany(['u0', 'never', 'u1', 'u2', 'count']);
    const laterSeconds = copies.map((row) => Math.round((row.expiresAtMs - expiresAtMs) / 1000) + 0);
    expect(laterSeconds).toEqual([Number.NaN, Number.NaN, 0, -55, -55]);
  }));
