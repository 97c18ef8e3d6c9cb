import { bytes, type QueryOptions } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { type Clock, decodeUtf8, Prng, utf8 } from '@holdfast/io';
import { QueryCoordinator, type StatementPage, type StatementRequest } from '@holdfast/query';
import { ChangeRunner } from '@holdfast/transactions';
import { SimulatedCluster } from '@holdfast/sim';
import type { Operation, OpSink, Transport } from '@holdfast/transport';
import { HoldfastError, isTransaction } from '@holdfast/wire';
import { beforeAll, describe, expect, it } from 'vitest';

const cluster = new SimulatedCluster({ skewMsMax: 50 });
let client: DirectClient;
let clock: Clock;

beforeAll(() => {
  client = cluster.startAll().connect(0);
  ({ clock } = cluster.addClientMachine(0));
});

const within = <T>(work: Promise<T>): Promise<T> => cluster.settle(work);
const failure = (work: Promise<unknown>): Promise<unknown> => within(work.catch((error: unknown) => error));
const all = (text: string, parameters: readonly unknown[] = [], options: QueryOptions = {}) =>
  within(client.query(text, parameters, options).all());
const change = (text: string, parameters: readonly unknown[] = [], options: QueryOptions = {}) =>
  within(client.query(text, parameters, options).changes());

/** Creates a keyspace with two ranges, which meet at the key `m`. */
async function create(name: string, rows: Readonly<Record<string, unknown>> = {}): Promise<void> {
  await within(client.keyspaces.create(name));
  await within(client.cluster.split(name, 'm'));
  await within(client.keyspace(name).setMany(Object.entries(rows)));
}

async function contents(name: string): Promise<Record<string, unknown>> {
  return Object.fromEntries((await all(`SELECT * FROM ${name}`)).map(({ _key, _value }) => [_key, _value]));
}

const numbered = (count: number, value: (i: number) => unknown): Record<string, unknown> =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`${'az'[i % 2]}${1000 + i}`, value(i)]));

describe('INSERT', () => {
  it('writes documents and fields at one revision', async () => {
    await create('inserted');
    await change("INSERT INTO inserted (_key, _value) VALUES ('b', $1), ('c' || 'd', 5)", [{ n: [1] }]);
    const query = client.query(
      "INSERT INTO inserted (n, _key, address.city) VALUES (1 + 1, 'z', $1), (NULL, 'a', 'Chur') RETURNING _key, n, _revision",
      ['Bern'],
    );
    const { revision, ...changes } = await within(query.changes());
    expect(changes).toEqual({ changed: 2, failed: 0, failures: [], atomic: true });
    expect(await within(query.all())).toEqual([
      { _key: 'z', n: 2, _revision: revision },
      { _key: 'a', n: null, _revision: revision },
    ]);
    expect(await all('SELECT _key FROM inserted WHERE _revision = $1', [revision])).toHaveLength(2);
    expect(await contents('inserted')).toEqual({
      a: { n: null, address: { city: 'Chur' } },
      b: { n: [1] },
      cd: 5,
      z: { n: 2, address: { city: 'Bern' } },
    });
  });

  it('inserts nothing if a key has a value, unless ON CONFLICT skips it', async () => {
    await create('taken', { a: { n: 1 } });
    const text = "INSERT INTO taken (_key, n) VALUES ('z', 2), ('a', 2)";
    const failures = [{ key: 'a', code: 'HF_PRECONDITION_FAILED' }];
    expect(await change(text)).toMatchObject({ changed: 0, failed: 1, failures, atomic: true });
    expect(await all(`${text} ON CONFLICT DO NOTHING RETURNING _key`)).toEqual([{ _key: 'z' }]);
    expect(await contents('taken')).toEqual({ a: { n: 1 }, z: { n: 2 } });
  });

  it('updates existing rows with the proposed ones, if they meet the condition', async () => {
    await create('merged', { a: { n: 1, old: true }, b: { n: 50 } });
    const rows = await all(
      `INSERT INTO merged AS m (_key, n) VALUES ('a', 2), ('b', 3), ('z', 4) ON CONFLICT (_key)
       DO UPDATE SET n = m.n + excluded.n, id = excluded._key REMOVE old WHERE n < 10 * excluded._value.n RETURNING *`,
    );
    expect(rows).toEqual([
      { _key: 'a', _value: { n: 3, id: 'a' } },
      { _key: 'z', _value: { n: 4 } },
    ]);
    await change(
      "INSERT INTO merged (_key, x) VALUES ('a', 1) ON CONFLICT DO UPDATE SET _value = excluded._value",
    );
    expect(await contents('merged')).toEqual({ a: { x: 1 }, b: { n: 50 }, z: { n: 4 } });
  });

  it('replaces a value that is not JSON by a whole document, but sets no field in it', async () => {
    await create('typed');
    const rows = client.keyspace('typed');
    const upsert = (key: string, assignment: string): string =>
      `INSERT INTO typed (_key, n) VALUES ('${key}', 1) ON CONFLICT DO UPDATE SET ${assignment}`;
    const plain = { contentType: 'text/plain' };
    await within(rows.set('a', 'text', plain));
    await expect(all(upsert('a', 'n = 1'))).rejects.toThrow('the value is not JSON');
    await all(upsert('a', '_value = excluded._value'));
    await within(
      client.transaction(async (tx) => {
        tx.in(rows).set('b', 'text', plain);
        await tx.query(upsert('b', '_value = excluded._value'));
      }),
    );
    const replaced = { value: { n: 1 }, contentType: 'application/json' };
    expect(await within(rows.getMany(['a', 'b']))).toMatchObject([replaced, replaced]);
  });

  it('counts every one of many concurrent upserts', async () => {
    await create('counted');
    const text =
      "INSERT INTO counted (_key, n) VALUES ('a', 1), ('z', 1) ON CONFLICT DO UPDATE SET n = n + 1";
    await within(Promise.all(Array.from({ length: 12 }, () => client.query(text).all())));
    expect(await contents('counted')).toEqual({ a: { n: 12 }, z: { n: 12 } });
  });

  it('gives new rows the default time to live, and keeps that of an updated one', async () => {
    await within(client.keyspaces.create('expiring', { defaultTtlMs: 600_000 }));
    const upsert = "INSERT INTO expiring (_key, n) VALUES ('a', 1) ON CONFLICT DO UPDATE SET n = n + 1";
    await change(upsert);
    const [{ _expires_at }] = await all('SELECT _expires_at FROM expiring');
    expect(_expires_at).toBeTypeOf('string');
    await cluster.pass(1_000);
    await change(upsert);
    expect(await all('SELECT n, _expires_at FROM expiring')).toEqual([{ n: 2, _expires_at }]);
  });

  it('answers the same for every key that the caller cannot write', async () => {
    await create('granted', { a: 1, b: 1 });
    const text =
      "INSERT INTO granted (_key, _value) VALUES ('a', 2), ('b', 2), ('c', 2), ('z', 2) ON CONFLICT DO NOTHING";
    const [keys, writable] = ['b', 'm'].map((start) => [{ start: utf8(start), end: utf8('zz') }]);
    for (const granted of [{ keys: writable }, { keys, writable }]) {
      const permit = () => ({ keyspace: 'granted', ...granted });
      expect((await within(client.statements.page({ text, parameters: [], permit }))).changes).toMatchObject({
        changed: 0,
        failures: ['a', 'b', 'c'].map((key) => ({ key, code: 'HF_FORBIDDEN' })),
      });
    }
    expect(await contents('granted')).toEqual({ a: 1, b: 1 });
  });
});

it.each([
  ['INSERT INTO t (n) VALUES (1)', '_key exactly once'],
  ["INSERT INTO t VALUES ('a', 1)", 'expected the columns'],
  ["INSERT INTO t (_key, n) VALUES ('a')", '1 values for 2 columns'],
  ["INSERT INTO t (_key, _value, n) VALUES ('a', {}, 1)", 'both _value and n'],
  ['INSERT INTO t (_key, n) VALUES (1, 1)', 'a key is a string'],
  ["INSERT INTO t (_key, n) VALUES ('', 1)", 'a key has 1 to'],
  ["INSERT INTO t (_key, n) VALUES ('a', 1), ('a', 2)", 'this key twice'],
  ['INSERT INTO t (_key, n) VALUES (\'a\', "text")', 'VALUES cannot read fields'],
  ["INSERT INTO t (_key, n) VALUES ('a', COUNT(*))", 'no aggregates'],
  ["INSERT INTO t (_key, n) VALUES ('a', 1) ON CONFLICT (n + 1) DO NOTHING", 'of a unique index'],
  ["INSERT INTO t (_key) VALUES ('a') ON CONFLICT DO UPDATE SET n = excluded._revision", 'excluded has no'],
  ["INSERT INTO t (_key) VALUES ('a') ON CONFLICT DO UPDATE SET n = 1 RETURNING excluded.n", 'use excluded'],
  ["INSERT INTO t (_key) VALUES ('a') RETURNING _expires_at", 'cannot return _expires_at'],
  ['DELETE FROM t WHERE TRUE RETURNING COUNT(*)', 'no aggregates'],
  ['DELETE FROM t WHERE TRUE ORDER BY n', 'expected LIMIT'],
  ['DELETE FROM t WHERE TRUE LIMIT 10001', 'at most 10000 rows'],
])('rejects %s', async (text, reason) => {
  expect(await failure(client.query(text).all())).toMatchObject({
    code: 'HF_QUERY_INVALID',
    detail: expect.stringContaining(reason) as unknown,
  });
});

describe('UPDATE and DELETE', () => {
  it('change no row if one fails', async () => {
    const rows = { a: { n: 1 }, b: { n: 'two' }, z: { n: 3 } };
    await create('failing', rows);
    const text = 'UPDATE failing SET n = n + 1 WHERE TRUE';
    expect(await change(text)).toMatchObject({ changed: 0, failed: 1, atomic: true });
    await within(client.indexes.create('failing', 'by_u', ['u'], { unique: true }));
    while ((await within(client.indexes.describe('failing', 'by_u'))).state !== 'ready')
      await cluster.pass(100);
    const { failures, ...counts } = await change('UPDATE failing SET u = 1 WHERE TRUE');
    expect([counts, failures[0]]).toMatchObject([{ changed: 0, atomic: true }, { code: 'HF_NOT_UNIQUE' }]);
    expect(await contents('failing')).toEqual(rows);
  });

  it('stop at the batch of a row that fails, and say how far they have come', async () => {
    await create('stopped', { a: { n: 1 }, b: { n: 1 }, c: { n: 1 }, d: { n: 'two' }, z: { n: 1 } });
    const query = client.query('UPDATE stopped SET n = n + 1 WHERE TRUE', [], { pageSize: 2, atomic: false });
    const error = await failure(query.all());
    expect(error).toMatchObject({
      outcome: 'unknown',
      detail: expect.stringContaining('2 rows were changed up to the key "b"') as unknown,
      changes: { changed: 2, failed: 1, failures: [{ key: 'd' }], atomic: false, through: 'b' },
    });
    expect((await all('SELECT n FROM stopped')).map(({ n }) => n)).toEqual([2, 2, 1, 'two', 1]);
    await change("UPDATE stopped SET n = 1 WHERE _key = 'd'");
    await change('UPDATE stopped SET n = n + 1 WHERE TRUE', [], { atomic: false, cursor: error.cursor });
    expect(await all('SELECT DISTINCT n FROM stopped')).toEqual([{ n: 2 }]);
  });

  it.each([false, true])('change a row once that moves ahead in their index (global: %s)', async (global) => {
    const name = `moving_${global}`;
    await create(
      name,
      numbered(200, (n) => ({ n: n % 20 === 0 ? 200 - n : -1 })),
    );
    await within(client.indexes.create(name, 'by_n', ['n'], { global }));
    while ((await within(client.indexes.describe(name, 'by_n'))).state !== 'ready') await cluster.pass(100);
    const text = `UPDATE ${name} SET n = n + 1000 WHERE n BETWEEN 0 AND 9000`;
    expect(JSON.stringify(await within(client.query(`EXPLAIN ${text}`).plan()))).toContain('by_n');
    expect(await change(text, [], { pageSize: 3, atomic: false })).toMatchObject({
      changed: 10,
      atomic: false,
    });
    expect(await all(`SELECT _key FROM ${name} WHERE n BETWEEN 1000 AND 1200`)).toHaveLength(10);
  });

  it.each([
    ['new documents', 12, 'k', 'x'.repeat(800_000)],
    ['keys', 300, 'k'.repeat(4000), ''],
  ])(
    'divide rows whose %s are too large for one transaction, but only on request',
    async (_, count, prefix, pad) => {
      const name = `wide_${count}`;
      await create(
        name,
        Object.fromEntries(Array.from({ length: count }, (_row, i) => [prefix + i, { n: 0 }])),
      );
      const text = `UPDATE ${name} SET n = n + 1, pad = $1 WHERE TRUE`;
      await expect(change(text, [pad])).rejects.toThrow('set atomic to false');
      const changes = await change(text, [pad], { atomic: false });
      expect(changes).toMatchObject({ changed: count, atomic: false });
      expect(await all(`SELECT DISTINCT n FROM ${name}`)).toEqual([{ n: 1 }]);
    },
  );

  it('are atomic up to 10,000 rows of 4 MiB with a unique index, and are refused beyond that', async () => {
    await create(
      'many',
      numbered(10_001, (n) => ({ n, pad: 'x'.repeat(420) })),
    );
    await all('CREATE UNIQUE INDEX by_u ON many (u)');
    while ((await within(client.indexes.describe('many', 'by_u'))).state !== 'ready') await cluster.pass(100);
    for (const [text, advice] of [
      ['DELETE FROM many WHERE TRUE', 'set atomic to false'],
      ['DELETE FROM many WHERE TRUE RETURNING _key', 'rows: change fewer rows at once with LIMIT'],
    ])
      expect(await failure(client.query(text, [], { idempotencyKey: text }).all())).toMatchObject({
        code: 'HF_QUERY_TOO_LARGE',
        outcome: 'not_applied',
        detail: expect.stringContaining(advice),
      });
    const update = () => all('UPDATE many SET u = n WHERE n > 0 RETURNING u', [], { idempotencyKey: 'u' });
    const rows = await update();
    expect(rows).toHaveLength(10_000);
    expect(await update()).toEqual(rows);
    expect(await all('SELECT DISTINCT _revision FROM many WHERE n > 0')).toHaveLength(1);
    await create('many_more');
    expect(await change('INSERT INTO many_more SELECT * FROM many WHERE n > 0')).toMatchObject({
      changed: 10_000,
    });
    const list = client.transact([
      'DELETE FROM many WHERE n > 0',
      'DELETE FROM many WHERE n = 0',
      'SELECT 1',
    ]);
    await expect(within(list)).rejects.toThrow(
      'statements.1: with this statement, the transaction changes 10001 rows',
    );
    expect(await change('DELETE FROM many WHERE TRUE', [], { atomic: false })).toMatchObject({
      changed: 10_001,
    });
  });

  it('take the first rows of an order, and return the new or the deleted ones', async () => {
    await create(
      'ordered',
      numbered(6, (n) => ({ n })),
    );
    const raised = await all(
      'UPDATE ordered SET n = n * 10 WHERE n < 5 ORDER BY n DESC LIMIT $1 RETURNING n',
      [2],
    );
    expect(raised).toEqual([{ n: 40 }, { n: 30 }]);
    expect(await change('DELETE FROM ordered WHERE TRUE LIMIT 0')).toMatchObject({ changed: 0 });
    const deleted = await all('DELETE FROM ordered WHERE TRUE RETURNING n ORDER BY n LIMIT 3', [], {
      pageSize: 1,
    });
    expect(deleted).toEqual([{ n: 0 }, { n: 1 }, { n: 2 }]);
    expect(await all('SELECT n FROM ordered ORDER BY n')).toEqual([{ n: 5 }, { n: 30 }, { n: 40 }]);
  });

  it('give each of many concurrent claimers another row, as long as one is free', async () => {
    await create(
      'jobs',
      numbered(20, (n) => ({ n })),
    );
    const text = 'UPDATE jobs SET owner = $1 WHERE owner IS NULL ORDER BY n LIMIT 1 RETURNING _key, owner';
    const claimers = Array.from({ length: 24 }, (_, i) =>
      client.query(text, [i], { idempotencyKey: i % 2 === 0 ? `claim ${i}` : undefined }).all(),
    );
    const claimed = (await within(Promise.all(claimers))).flat();
    expect(claimed).toHaveLength(20);
    expect(await all('SELECT _key, owner FROM jobs')).toEqual(expect.arrayContaining(claimed));
  });

  it('keep the digits, strings and white space that they do not change', async () => {
    await create('exact');
    const raw = client.keyspace('exact', bytes);
    const members = String.raw`"p": 1.10, "t":"ok \ud83d","n":999999999999999999999`;
    await within(raw.set('a', utf8(`{${members}}`), { contentType: 'application/json' }));
    const text =
      'UPDATE exact SET p = p, u = t, t = TRIM(t), m = n + 1, a = $1, b = $2, c = -2.50, d = -$1 WHERE TRUE';
    await within(client.statements.page({ text, parameters: ['1.10', '-0'] }));
    expect(decodeUtf8((await within(raw.get('a')))?.value ?? utf8(''))).toBe(
      String.raw`{${members},"u":"ok \ud83d","m":1000000000000000000000,"a":1.10,"b":-0,"c":-2.50,"d":-1.10}`,
    );
  });
});

describe('a repetition with the same idempotency key', () => {
  const CLAIM = (name: string, limit: number): string =>
    `UPDATE ${name} SET at = NOW_MS() WHERE at IS NULL ORDER BY n LIMIT ${limit} RETURNING _key, at, _revision, pad`;
  const request = (text: string) => ({ text, parameters: [], idempotencyKey: utf8(text) });
  const visible = ({ rows, changes, revision }: StatementPage) => ({ rows, changes, revision });

  /** Runs a statement in a process that ends after it has sent some writes. */
  async function interrupt(text: string, writes: number, options: Partial<StatementRequest> = {}) {
    let sent = 0;
    const submit = (operation: Operation, sink: OpSink, tag: number): undefined => {
      if (sent >= writes) queueMicrotask(() => sink.failed(new HoldfastError('HF_CANCELLED'), tag));
      else client.submit(operation, sink, tag);
      if (operation.idempotencyKey !== undefined) sent++;
    };
    const transport = { clock, submit, deadlineMs: 5_000, parts: () => undefined } as unknown as Transport;
    await failure(
      new QueryCoordinator(transport, clock, { committer: new ChangeRunner(transport, new Prng(1)) }).page({
        ...request(text),
        ...options,
      }),
    );
  }

  /** Runs a statement until it sends its first write of a row. @returns a function that lets it continue */
  async function holdWrite(given: StatementRequest): Promise<() => Promise<StatementPage>> {
    const [held, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const submit = (operation: Operation, sink: OpSink, tag: number): undefined => {
      if (isTransaction(operation.kind)) {
        held.resolve();
        void released.promise.then(() => client.submit(operation, sink, tag));
      } else client.submit(operation, sink, tag);
    };
    const transport = { clock, submit, deadlineMs: 5_000, parts: () => undefined } as unknown as Transport;
    const page = new QueryCoordinator(transport, clock, {
      committer: new ChangeRunner(transport, new Prng(1)),
    }).page(given);
    await within(held.promise);
    return () => {
      released.resolve();
      return within(page);
    };
  }

  it.each([0, 1].flatMap((writes) => [1, 2].map((limit) => [writes, limit])))(
    'claims no further rows after an interruption at write %i, with LIMIT %i',
    async (writes, limit) => {
      const name = `interrupted_${writes}_${limit}`;
      await create(
        name,
        numbered(6, (n) => ({ n })),
      );
      await interrupt(CLAIM(name, limit), writes);
      await cluster.pass(100);
      const page = await within(client.statements.page(request(CLAIM(name, limit))));
      const claimed = await all(`SELECT _key, at, _revision FROM ${name} WHERE at IS NOT NULL ORDER BY n`);
      expect(claimed).toHaveLength(limit);
      expect(page.rows.map((row) => JSON.parse(row) as unknown)).toEqual(claimed);
    },
  );

  it.each([1, 2])(
    'goes on when others have taken the rows of an interrupted attempt: LIMIT %i',
    async (limit) => {
      const name = `overtaken_${limit}`;
      await create(
        name,
        numbered(6, (n) => ({ n })),
      );
      await interrupt(CLAIM(name, limit), 0);
      await change(`UPDATE ${name} SET at = 0 WHERE n = 0`);
      await interrupt(CLAIM(name, limit), 1);
      const page = await within(client.statements.page(request(CLAIM(name, limit))));
      const claimed = await all(`SELECT _key, at, _revision FROM ${name} WHERE at > 0 ORDER BY n`);
      expect(claimed).toHaveLength(limit);
      expect(page.rows.map((row) => JSON.parse(row) as unknown)).toEqual(claimed);
    },
  );

  it.each([
    { writes: 0, size: 6, options: { atomic: false } },
    { writes: 1, size: 6, options: { atomic: false } },
    { writes: 1, size: 10, options: { rowsMax: 4, atomic: false } },
    { writes: 1, size: 600, options: {} },
  ] as const)(
    'counts rows that no longer match: $writes writes, $size rows',
    async ({ writes, size, options }) => {
      const name = `recounted_${writes}_${size}`;
      await create(
        name,
        numbered(size, () => ({ n: 0 })),
      );
      const text = `UPDATE ${name} SET n = n + 1 WHERE n = 0`;
      await interrupt(text, writes, options);
      const pageSize = 'rowsMax' in options ? options.rowsMax : undefined;
      const atomic = 'atomic' in options ? options.atomic : undefined;
      const changes = await change(text, [], { idempotencyKey: text, pageSize, atomic });
      expect(changes).toMatchObject({ changed: size, failed: 0 });
      expect(await all(`SELECT _key FROM ${name} WHERE n = 1`)).toHaveLength(size);
    },
  );

  it('counts a row that an interrupted request has changed after a conflict', async () => {
    await create('contended', { a: { n: 0 } });
    const text = 'UPDATE contended SET done = TRUE WHERE done IS NULL';
    await interrupt(text, 0, { atomic: false });
    await change('UPDATE contended SET n = 1 WHERE TRUE');
    await interrupt(text, 1, { atomic: false });
    expect(await contents('contended')).toEqual({ a: { n: 1, done: true } });
    expect(await change(text, [], { idempotencyKey: text, atomic: false })).toMatchObject({ changed: 1 });
  });

  it('counts exactly after the revision of an interrupted batch has gone', async () => {
    await within(client.keyspaces.create('forgotten', { retentionMs: 1_000 }));
    const rows = client.keyspace('forgotten');
    // The first batch is interrupted before or after its commit.
    const texts = [0, 1].flatMap((writes) =>
      ['n = 0', 'n >= 0'].map((where, i) => ({
        writes,
        part: 2 * writes + i + 1,
        text: `UPDATE forgotten SET n = n + 1 WHERE part = ${2 * writes + i + 1} AND ${where}`,
      })),
    );
    for (const { writes, part, text } of texts) {
      await within(
        rows.setMany(Array.from({ length: 6 }, (_, i) => [`${part}/${i}`, { part, n: 0 }] as const)),
      );
      await interrupt(text, writes, { rowsMax: 4, atomic: false });
    }
    for (let i = 0; i < 12; i++) {
      await cluster.pass(60_000);
      await within(rows.set('other', {}));
    }
    for (const { text } of texts)
      expect(
        await change(text, [], { idempotencyKey: text, pageSize: 3, atomic: false }),
        text,
      ).toMatchObject({
        changed: 6,
      });
    expect(await all('SELECT DISTINCT n FROM forgotten WHERE part > 0')).toEqual([{ n: 1 }]);
  });

  it('gives all copies of a batch one cursor, whatever their limits are and although its range is split', async () => {
    await create(
      'copied',
      numbered(12, () => ({ n: 0 })),
    );
    const given = { ...request('UPDATE copied SET n = n + 1 WHERE n >= 0'), atomic: false };
    const resume = await holdWrite({ ...given, rowsMax: 4 });
    await within(client.keyspace('copied').set('a1001', { n: 0 }));
    await within(client.cluster.split('copied', 'a1003'));
    const copy = await within(client.statements.page({ ...given, rowsMax: 9 }));
    expect(copy.changes).toMatchObject({ changed: 9, through: 'z1003' });
    expect(await resume()).toMatchObject({ cursor: copy.cursor, changes: copy.changes });
    await change(given.text, [], { idempotencyKey: given.text, pageSize: 2, atomic: false });
    expect(await all('SELECT DISTINCT n FROM copied')).toEqual([{ n: 1 }]);
  });

  it('counts a row that a repetition has changed while the first request was waiting', async () => {
    await create('overlapped', { a: { n: 0 } });
    const given = {
      ...request('UPDATE overlapped SET done = TRUE WHERE done IS NULL'),
      atomic: false,
    } as const;
    const resume = await holdWrite(given);
    await change('UPDATE overlapped SET n = 1 WHERE TRUE');
    expect((await within(client.statements.page(given))).changes).toMatchObject({ changed: 1 });
    expect((await resume()).changes).toMatchObject({ changed: 1 });
  });

  it.each([['a'], ['a', 'z']].flatMap((keys) => [{ keys }, { keys, atomic: false as const }]))(
    'a delayed attempt whose revision has gone is not applied beside its successor: %j',
    async ({ keys, ...options }) => {
      const name = `overtaken${keys.length}${'atomic' in options ? '_in_batches' : ''}`;
      await create(name, Object.fromEntries(keys.map((key) => [key, { n: 0 }])));
      await within(client.keyspaces.update(name, { retentionMs: 1_000 }));
      const given = { ...request(`UPDATE ${name} SET n = n + 1 WHERE n >= 0`), ...options };
      const resumeFirst = await holdWrite(given);
      for (let i = 0; i < 12; i++) {
        await cluster.pass(60_000);
        await within(client.keyspace(name).set('other', {}));
      }
      const resumeSecond = await holdWrite(given);
      await resumeFirst();
      expect((await resumeSecond()).changes).toMatchObject({ changed: keys.length });
      expect(await contents(name)).toMatchObject(Object.fromEntries(keys.map((key) => [key, { n: 1 }])));
    },
  );

  it('is applied once by concurrent requests after the revision of the first attempt has gone', async () => {
    await within(client.keyspaces.create('late', { retentionMs: 1_000 }));
    const rows = client.keyspace('late');
    await within(rows.set('a', { n: 0 }));
    const text = 'UPDATE late SET n = n + 1 WHERE n >= 0 LIMIT 1';
    await interrupt(text, 0);
    for (let i = 0; i < 12; i++) {
      await cluster.pass(60_000);
      await within(rows.set('other', {}));
    }
    const resume = await holdWrite(request(text));
    expect((await within(client.statements.page(request(text)))).changes).toMatchObject({ changed: 1 });
    expect((await resume()).changes).toMatchObject({ changed: 1 });
    expect(await contents('late')).toEqual({ a: { n: 1 }, other: {} });
  });

  it('returns one result to concurrent requests', async () => {
    await create(
      'twice',
      numbered(8, (n) => ({ n, pad: 'x'.repeat(20_000) })),
    );
    const send = async (delayMs: number): Promise<StatementPage> => {
      await new Promise<void>((resolve) => clock.schedule(delayMs, resolve));
      return client.statements.page(request(CLAIM('twice', 1)));
    };
    const pages = await within(Promise.all([0, 1, 3, 6, 10, 20, 40, 1_000].map(send)));
    expect(pages[0].rows).toHaveLength(1);
    for (const page of pages) expect(visible(page)).toEqual(visible(pages[0]));
    expect(await all('SELECT _key FROM twice WHERE at IS NOT NULL')).toHaveLength(1);
  });

  it('returns small and large rows after their revision has gone', async () => {
    await within(client.keyspaces.create('brief', { retentionMs: 1_000 }));
    const rows = client.keyspace('brief');
    await within(
      rows.setMany([
        ['a', { n: 1, pad: 'x'.repeat(900_000) }],
        ['b', { n: 2 }],
        ['c', { n: 3 }],
        ['d', { n: 4 }],
      ]),
    );
    const [large, small] = [1, 2].map((limit) => request(CLAIM('brief', limit)));
    const whole = await within(client.statements.page(large));
    const first = await within(client.statements.page(small));
    for (let i = 0; i < 12; i++) {
      await cluster.pass(60_000);
      await within(rows.set('d', { n: 4 }));
    }
    expect(visible(await within(client.statements.page(small)))).toEqual(visible(first));
    expect(visible(await within(client.statements.page(large)))).toEqual(visible(whole));
    expect(await all('SELECT _key FROM brief WHERE at IS NULL')).toEqual([{ _key: 'd' }]);
  });
});
