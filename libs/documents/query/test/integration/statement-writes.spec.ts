import { bytes, json, type Keyspace, OpKind, type RequestedStep, sql } from '@holdfast/client';
import type { DirectClient } from '@holdfast/client/direct';
import { utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { beforeAll, describe, expect, it } from 'vitest';

const cluster = new SimulatedCluster({ skewMsMax: 50 });
let client: DirectClient;

beforeAll(() => {
  client = cluster.startAll().connect(0);
});

const within = <T>(work: Promise<T>): Promise<T> => cluster.settle(work);
const failure = (work: Promise<unknown>): Promise<unknown> => within(work.catch((error: unknown) => error));
const change = (
  text: string,
  idempotencyKey?: string,
): ReturnType<ReturnType<DirectClient['query']>['changes']> =>
  client.query(text, [], { idempotencyKey }).changes();

async function createIndex(keyspace: string, name: string, field: string, unique: boolean): Promise<void> {
  await within(client.indexes.create(keyspace, name, [field], { unique }));
  while ((await within(client.indexes.describe(keyspace, name))).state !== 'ready') await cluster.pass(100);
}

it.each([false, true])('an UPDATE keeps every expiry exactly (unique index: %s)', async (unique) => {
  const name = `expiring_${unique}`;
  await within(client.keyspaces.create(name, { defaultTtlMs: 600_000 }));
  if (unique) await createIndex(name, 'by_n', 'n', true);
  const rows = client.keyspace(name, json<unknown>());
  await within(rows.set('default', { n: 1 }));
  await within(rows.set('own', { n: 2 }, { ttlMs: 900_000 }));
  await within(rows.set('never', { n: 3 }, { ttlMs: 'never' }));
  await within(rows.set('zero', { n: 4 }, { ttlMs: 0 }));
  await within(
    rows.atomic().set('step', { n: 5 }, { ttlMs: 'never' }).set('default step', { n: 6 }).commit(),
  );
  await within(rows.increment('counter', 1, { ttlMs: 'never' }));
  const keys = ['default', 'own', 'default step', 'never', 'zero', 'step', 'counter'];
  const expiries = (): Promise<readonly unknown[]> =>
    within(Promise.all(keys.map(async (key) => (await rows.get(key))?.expiresAtMs)));
  const before = await expiries();
  expect(before.map((ms) => ms !== undefined)).toEqual([true, true, true, false, false, false, false]);
  await cluster.pass(1_000);
  expect(await within(change(`UPDATE ${name} SET n = n + 10 WHERE n > 0`))).toMatchObject({
    changed: 6,
    atomic: true,
  });
  expect(await expiries()).toEqual(before);
});

it('an idempotency key belongs to one statement, whose outcome can be looked up', async () => {
  await within(client.keyspaces.create('once'));
  const rows = client.keyspace('once', json<unknown>());
  await within(
    rows.setMany([
      ['a', { n: 1 }],
      ['b', { n: 1 }],
    ]),
  );
  await within(client.cluster.split('once', 'b'));
  await within(rows.set('c', 0, { idempotencyKey: 'of a put' }));
  const text = 'UPDATE once SET n = n + 1 WHERE n > 0';
  const request = { text, parameters: [], idempotencyKey: utf8('raise'), rowsMax: 1, atomic: false };
  await within(client.statements.page(request));
  expect(await within(client.operation('raise'))).toMatchObject({ kind: OpKind.query, succeeded: false });
  const inBatches = () => client.query(text, [], { idempotencyKey: 'raise', atomic: false }).changes();
  for (let i = 0; i < 2; i++) expect(await within(inBatches())).toMatchObject({ changed: 2 });
  expect(await within(client.operation('raise'))).toMatchObject({ kind: OpKind.query, succeeded: true });
  const mismatch = { code: 'HF_IDEMPOTENCY_MISMATCH' };
  expect(await failure(change('UPDATE once SET n = 7 WHERE n > 0', 'raise'))).toMatchObject(mismatch);
  expect(await failure(change('DELETE FROM "default" WHERE TRUE', 'raise'))).toMatchObject(mismatch);
  const permit = () => ({ keyspace: 'once', keys: [{ start: utf8('b'), end: utf8('c') }] });
  expect(await failure(client.statements.page({ ...request, permit }))).toMatchObject(mismatch);
  expect(await failure(change(text, 'of a put'))).toMatchObject(mismatch);
  expect(await failure(rows.set('z', 0, { idempotencyKey: 'raise' }))).toMatchObject(mismatch);
  expect(await within(client.query('SELECT n FROM once WHERE n > 0').all())).toEqual([{ n: 2 }, { n: 2 }]);
});

it('batches that stop at a failed row continue under a new key, and each key changes a row once', async () => {
  await within(client.keyspaces.create('stopped'));
  const rows = client.keyspace('stopped', json<unknown>());
  await within(
    rows.setMany(['a', 'b', 'c'].map((key) => [key, { n: key === 'b' ? 0 : 1, runs: 0 }] as const)),
  );
  const text = 'UPDATE stopped SET runs = runs + 1, m = 1 / n WHERE TRUE';
  const run = async (key: string, from?: string) => {
    const request = { text, parameters: [], idempotencyKey: utf8(key), rowsMax: 1, atomic: false };
    let [page, cursor] = [undefined, from];
    do {
      page = await within(client.statements.page({ ...request, cursor }));
      if (page.changes.failed > 0) return cursor;
      ({ cursor } = page);
    } while (cursor !== undefined);
  };
  const stopped = await run('first');
  expect(await within(client.operation('first'))).toMatchObject({ succeeded: false });

  await within(rows.set('b', { n: 1, runs: 0 }));
  expect([await run('second', stopped), await run('second')]).toEqual([undefined, undefined]);
  expect(await within(client.operation('second'))).toMatchObject({ succeeded: true });
  expect(await within(client.query('SELECT DISTINCT runs FROM stopped').all())).toEqual([{ runs: 1 }]);
});

it('every write has the same depth limit, and the deepest documents are in queries and unique indexes', async () => {
  await within(client.keyspaces.create('deep'));
  await createIndex('deep', 'by_mail', '_value.mail', true);
  const rows = client.keyspace('deep', json<unknown>());
  const document = (levels: number): string =>
    `{"mail":"a","x":${'['.repeat(levels - 1)}${']'.repeat(levels - 1)}}`;
  const [deepest, tooDeep] = [256, 257].map((levels) => JSON.parse(document(levels)) as unknown);
  const refused = {
    code: 'HF_BAD_REQUEST',
    detail: expect.stringContaining('deeper than 256 levels') as unknown,
  };
  await within(rows.set('a', deepest));
  expect(await failure(rows.set('b', deepest))).toMatchObject({ code: 'HF_NOT_UNIQUE' });
  expect(await failure(rows.set('b', tooDeep))).toMatchObject(refused);
  expect(await failure(rows.atomic().set('b', tooDeep).commit())).toMatchObject(refused);
  const raw = client
    .keyspace('deep', bytes)
    .set('b', utf8(document(257)), { contentType: 'model/gltf+json' });
  expect(await failure(raw)).toMatchObject(refused);
  expect(await failure(client.query('SELECT _key FROM deep WHERE x = $1', [tooDeep]).all())).toMatchObject(
    refused,
  );
  expect(await within(change("UPDATE deep SET y = x WHERE mail = 'a'"))).toMatchObject({ changed: 1 });
  expect(
    await within(
      change('UPDATE deep SET z.z = x WHERE TRUE').catch((error: { changes?: unknown }) => error.changes),
    ),
  ).toMatchObject({ failures: [refused] });
});

it.each([
  'UPPER(email)',
  'LOWER(_key)',
  'LOWER(tags[*])',
  'LOWER(TRIM(LOWER(email)))',
  'a[*][*][*]',
  '$.email',
  'email,name',
  'tags.*',
  'items.0',
  '_value',
  '_key',
  '_KEY',
  '_Value.email',
  'default.email',
])('rejects an index on %s, which is not a field', async (field) => {
  const created = client.indexes.create('default', 'wrong', [field], { unique: true });
  expect(await failure(created)).toMatchObject({ code: 'HF_INDEX_INVALID' });
});

it.each([
  ['key', 'key'],
  ['value', 'value'],
  ['_value._key', '_key'],
])('a unique index on %s covers the field %s', async (path, field) => {
  const name = `named_${field}`;
  await within(client.keyspaces.create(name));
  await createIndex(name, 'by_field', path, true);
  const rows = client.keyspace(name, json<unknown>());
  await within(rows.set('a', { [field]: 'x' }));
  expect(await failure(rows.set('b', { [field]: 'x' }))).toMatchObject({ code: 'HF_NOT_UNIQUE' });
  const found = client.query(`SELECT _key FROM ${name} WHERE _value.${field} = 'x'`);
  expect(await within(found.all())).toEqual([{ _key: 'a' }]);
});

it('cursors continue between values that an index truncates', async () => {
  await within(client.keyspaces.create('long'));
  const texts = Array.from(
    { length: 60 },
    (_, i) => `${'amz'[i % 3]}${i % 3 === 1 ? 'x'.repeat(2000) : ''}${(i * 37) % 60}`,
  );
  await within(
    client.keyspace('long', json<unknown>()).setMany(texts.map((text, i) => [`k${i}`, { text }] as const)),
  );
  await createIndex('long', 'by_text', 'text', false);
  await within(client.cluster.split('long', 'k4'));
  for (const order of ['ASC', 'DESC']) {
    const statement = `SELECT text FROM long ORDER BY text ${order}`;
    expect(JSON.stringify(await within(client.query(`EXPLAIN ${statement}`).plan()))).toContain('by_text');
    const found = await within(client.query<{ readonly text: string }>(statement, [], { pageSize: 7 }).all());
    expect(found.map(({ text }) => text)).toEqual(
      order === 'ASC' ? texts.toSorted() : texts.toSorted().toReversed(),
    );
  }
});

it('the client reads every number that a statement computes', async () => {
  await within(client.keyspaces.create('numbers'));
  const rows = client.keyspace('numbers', json<unknown>());
  const doubles = [10, 0.1, 1 / 3, -2 / 7, 2 ** 85 / 3, 1e-320, 1e20, 1e300, 123_456.789_012_345_67];
  await within(rows.setMany(doubles.map((n, i) => [`k${i}`, { n }] as const)));
  for (const value of ['n + 1', 'n / 3 + 100', 'n * 1.1', 'ROUND(n / 7, 18)', '-n % 0.7 - n']) {
    expect(await within(change(`UPDATE numbers SET n = ${value} WHERE TRUE`))).toMatchObject({
      changed: doubles.length,
    });
    expect(await within(client.query('SELECT * FROM numbers').all())).toHaveLength(doubles.length);
    expect(await within(client.query('SELECT SUM(n), AVG(n), MAX(n) FROM numbers').all())).toHaveLength(1);
  }
});

it('names the unique index that two rows of a transaction violate, whichever range decides it', async () => {
  for (const name of ['members', 'later']) await within(client.keyspaces.create(name));
  await createIndex('members', 'by_mail', 'mail', true);
  for (const key of ['a', 'b']) await within(client.cluster.split('later', key));
  await cluster.pass(3_000);
  const put = (keyspace: string, key: string): RequestedStep => ({
    kind: OpKind.put,
    keyspace,
    key: utf8(key),
    value: utf8('{"mail":"m"}'),
    contentType: utf8('application/json'),
  });
  const transaction = {
    checks: [],
    success: [put('members', 'a'), put('members', 'b'), put('later', 'c')],
    failure: [],
  };
  const written = client.execute({
    kind: OpKind.transaction,
    keyspace: 'members',
    key: utf8('a'),
    transaction,
  });
  expect(await failure(written)).toMatchObject({ code: 'HF_NOT_UNIQUE', conflict: { index: 'by_mail' } });
});

it.each([
  ['repeated_delete', 'DELETE FROM repeated_delete WHERE z = 8'],
  ['repeated_update', 'UPDATE repeated_update SET z = 9 WHERE z = 8'],
])('repeating a completed statement changes nothing and returns its first counts: %s', async (name, text) => {
  await within(client.keyspaces.create(name));
  const rows = client.keyspace(name, json<unknown>());
  const write = (...keys: string[]): Promise<unknown> =>
    within(rows.setMany(keys.map((key) => [key, { z: 8 }] as const)));
  const run = (): Promise<unknown> =>
    within(client.query(text, [], { idempotencyKey: name, pageSize: 1 }).changes());
  // The cursor after the long key does not fit into one key of the record.
  await write('a'.repeat(1000), 'c');
  const first = await run();
  expect(first).toMatchObject({ changed: 2 });
  await write('a', 'b', 'c', 'd');
  expect(await run()).toEqual(first);
  expect(await within(client.query(`SELECT _key FROM ${name} WHERE z = 8`).all())).toHaveLength(4);
  expect(await within(client.operation(name))).toMatchObject({
    succeeded: true,
    keys: [{ key: new Uint8Array(0) }],
    payload: new Uint8Array(0),
  });
});

it('a writing statement runs once per query object, on the latest state only, and does not underflow', async () => {
  await within(client.keyspaces.create('single'));
  const rows = client.keyspace('single', json<unknown>());
  const { revision } = await within(rows.set('a', { n: 0, tiny: 1e-300 }));
  const text = 'UPDATE single SET n = n + 1 WHERE TRUE';
  const query = client.query(text);
  await within(Promise.all([query, query.all(), query.first()]));
  expect(await within(query.changes())).toMatchObject({ changed: 1 });
  for (const options of [{ consistency: 'eventual' }, { revision }] as const)
    expect(await failure(client.query(text, [], options).all())).toMatchObject({ code: 'HF_BAD_REQUEST' });
  expect(await within(change('UPDATE single SET tiny = tiny * tiny WHERE TRUE'))).toMatchObject({
    failed: 1,
  });
  expect((await within(rows.get('a')))?.value).toEqual({ n: 1, tiny: 1e-300 });
});

it('a buffer can be reused as soon as a method returns', async () => {
  await within(client.keyspaces.create('reused'));
  const rows = client.keyspace('reused', bytes);
  const writes: readonly ((buffer: Uint8Array) => Promise<unknown>)[] = [
    (buffer) => rows.set(buffer, buffer),
    (buffer) => rows.atomic().set(buffer, buffer).commit(),
    (buffer) => client.batch().set(rows, buffer, buffer).send(),
    (buffer) => client.execute({ kind: OpKind.put, keyspace: 'reused', key: buffer, value: buffer }),
  ];
  for (const [i, write] of writes.entries()) {
    const buffer = Uint8Array.of(i + 1);
    const written = write(buffer);
    buffer.fill(99);
    await within(written);
    expect((await within(rows.get(Uint8Array.of(i + 1))))?.value).toEqual(Uint8Array.of(i + 1));
  }
});

it('rejects an undefined condition, an awaited builder and a content type with surrounding space', async () => {
  const rows = client.keyspace('default', json<unknown>());
  const missing = { ifRevision: undefined } as never;
  for (const call of [
    () => rows.delete('a', missing),
    () => rows.set('a', 1, missing),
    () => client.batch().delete(rows, 'a', missing).send(),
    () => rows.atomic().set('a', 1),
    () => client.batch().set(rows, 'a', 1),
    () => rows.set('a', 1, { contentType: ' text/plain' }),
  ]) {
    expect(await failure(Promise.resolve().then<unknown>(call))).toMatchObject({ code: 'HF_BAD_REQUEST' });
  }
});

it('the retry of a page under a key that belongs to one call returns the first counts', async () => {
  await within(client.keyspaces.create('retried'));
  await within(client.keyspace('retried', json<unknown>()).set('a', { n: 0 }));
  const request = {
    text: 'UPDATE retried SET n = 1 WHERE n = 0',
    parameters: [],
    idempotencyKey: utf8('generated'),
    idempotencyScope: 'long-call',
  } as const;
  await within(client.statements.page(request));
  expect((await within(client.statements.page(request))).changes).toMatchObject({ changed: 1 });
});

describe('a change that is not what it seems', () => {
  const rows = async (name: string): Promise<Keyspace<unknown>> => {
    await within(client.keyspaces.create(name));
    const keyspace = client.keyspace(name, json<unknown>());
    await within(keyspace.setMany(['a', 'b'].map((key) => [key, { n: 1, name: key }])));
    return keyspace;
  };

  it('is rejected for an unused parameter', async () => {
    const keyspace = await rows('unused');
    const unused = client.query("DELETE FROM unused WHERE name <> '$1'", ['a']);
    expect(await failure(unused.all())).toMatchObject({ code: 'HF_QUERY_INVALID' });
    expect(await within(keyspace.count())).toBe(2);
  });

  it('includes inserted statements with their parameters, and the line after a comment', async () => {
    const keyspace = await rows('nested');
    const filter = sql`-- only b\rAND name = ${'b'}`;
    await within(client.query(sql`UPDATE nested SET n = ${sql`n + ${2}`} WHERE n = ${1} ${filter}`).all());
    expect((await within(keyspace.getMany(['a', 'b']))).map((item) => item?.value)).toMatchObject([
      { n: 1 },
      { n: 3 },
    ]);
  });

  it('fails the rows that the caller can read but not write', async () => {
    await rows('granted');
    const permit = () => ({
      keyspace: 'granted',
      keys: undefined,
      writable: [{ start: utf8('b'), end: utf8('') }],
    });
    const page = await within(
      client.statements.page({ text: 'DELETE FROM granted WHERE TRUE', parameters: [], permit }),
    );
    expect(page.changes).toMatchObject({
      changed: 0,
      failed: 1,
      failures: [{ key: 'a', code: 'HF_FORBIDDEN' }],
    });
  });
});

it('rejects inherited options, and an exponent that could not be compared', async () => {
  const raw = client.keyspace('default', bytes);
  const inherited = Object.create({ ifRevision: 1 }) as object;
  expect(await failure(raw.delete('kept', inherited))).toMatchObject({ code: 'HF_BAD_REQUEST' });
  const set = (digits: number) =>
    raw.set('huge', utf8(`1e${'9'.repeat(digits)}`), { contentType: 'application/json' });
  await within(set(14));
  expect(await failure(set(15))).toMatchObject({ outcome: 'not_applied' });
});

it('rejects a keyspace of another client, and an option that is not enumerable', async () => {
  const foreign = cluster.connect(1).keyspace('default');
  expect(() => client.batch().delete(foreign, 'a')).toThrow('another client');
  expect(() => client.keyspace('default').atomic().in(foreign)).toThrow('another client');
  const invalid = { code: 'HF_BAD_REQUEST' };
  expect(await failure(client.transaction((tx) => tx.in(foreign).delete('a')))).toMatchObject(invalid);
  const hidden = Object.defineProperty({}, 'ifRevision', { value: 1 });
  expect(await failure(client.keyspace('default').delete('a', hidden))).toMatchObject(invalid);
});

it('a transaction reads a strong keyspace that has replaced a leaderless one', async () => {
  const other = cluster.connect(1);
  await within(other.keyspaces.create('kinds', { replication: { mode: 'leaderless' } }));
  const keyspace = client.keyspace('kinds');
  const read = () => client.transaction(async (tx) => (await tx.in(keyspace).get('a'))?.value);
  expect(await failure(read())).toMatchObject({ code: 'HF_UNSUPPORTED' });
  await within(other.keyspaces.delete('kinds'));
  await within(other.keyspaces.create('kinds'));
  await within(other.keyspace('kinds').set('a', 1));
  expect(await within(read())).toBe(1);
});
