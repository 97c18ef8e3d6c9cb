import {
  type Atomic,
  bytes,
  type Client,
  type HoldfastError,
  type Keyspace,
  sql,
  text,
  type TransactionKeys,
} from '@holdfast/client';
import { utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WAYS } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';
import { connect } from '../../framework/patient-client.ts';

interface Item {
  readonly stock: number;
  readonly name?: string;
  readonly tags?: readonly string[];
}

let cluster: InProcessCluster;
beforeAll(async () => {
  cluster = await InProcessCluster.start();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const DECREMENT = [{ op: 'increment', path: '/stock', value: -1 }] as const;
const refused = (code: string): object => ({ code, outcome: 'not_applied' });

describe.each(WAYS)('patches through %s', (way) => {
  const name = `patches-${way.replace('://', '')}`;
  let db: Client;
  let items: Keyspace<Item>;
  beforeAll(async () => {
    db = await cluster.connect(way);
    await db.keyspaces.create(name);
    items = db.keyspace<Item>(name);
  });
  afterAll(() => db.close());

  type Steps = Atomic<unknown> | TransactionKeys<unknown>;
  const STEPS: Readonly<Record<string, (steps: Steps, key: string) => unknown>> = {
    update: (steps, key) => steps.update(key, { name: 'pen' }),
    'update that creates': (steps, key) => steps.update(key, { name: 'pen' }, { create: true }),
    'update of the expiry': (steps, key) => steps.update(key, {}, { ttlMs: 'never' }),
    patch: (steps, key) => steps.patch(key, DECREMENT),
    'failing test': (steps, key) => steps.patch(key, [{ op: 'test', path: '/stock', value: 0 }]),
    increment: (steps, key) => steps.increment(key, 2, { ttlMs: 600_000 }),
  };

  it.each(Object.entries(STEPS))(
    'have the same effect in both forms of a transaction: %s',
    async (title, step) => {
      const keys = db.keyspace(name);
      const starts = [
        [undefined, {}],
        [{ stock: 3 }, { ttlMs: 600_000 }],
        [5, {}],
        [{}, { contentType: 'text/plain' }],
      ] as const;
      const compare = async ([value, options]: (typeof starts)[number], i: number): Promise<void> => {
        const observe = async (key: string, run: (key: string) => Promise<unknown>): Promise<unknown> => {
          if (value !== undefined) await keys.set(key, value, options);
          const code = await run(key).then(
            () => undefined,
            (error: unknown) => (error as HoldfastError).code,
          );
          const item = await keys.get(key);
          return [code, item?.value, item?.contentType, item?.expiresAtMs !== undefined];
        };
        expect(
          await observe(`${title}/${i}/a`, (key) => db.transaction((tx) => step(tx.in(keys), key))),
        ).toEqual(
          await observe(`${title}/${i}/b`, (key) => (step(keys.atomic(), key) as Atomic<unknown>).commit()),
        );
      };
      await Promise.all(starts.map(compare));
    },
  );

  it('build on the earlier writes of an interactive transaction, in the order of their calls', async () => {
    await db.transaction(async (tx) => {
      const own = tx.in(items);
      own.set('own', { stock: 3 }, { ttlMs: 600_000 });
      const both = [
        own.patch('own', DECREMENT, { returning: 'old' }),
        own.patch('own', DECREMENT, { returning: 'new' }),
      ];
      expect(await Promise.all(both)).toMatchObject([{ value: { stock: 3 } }, { value: { stock: 1 } }]);
    });
    const item = await items.get('own');
    expect(item?.value).toEqual({ stock: 1 });
    expect(item?.expiresAtMs).toBeGreaterThan(0);
  });

  it('lose no update in concurrent transactions, and fail one that does not await their result', async () => {
    await items.set('raced', { stock: 3 });
    await Promise.all([1, 2, 3].map(() => db.transaction((tx) => tx.in(items).patch('raced', DECREMENT))));
    const hasty = db.transaction((tx) => void tx.in(items).patch('raced', DECREMENT, { returning: 'new' }));
    await expect(hasty).rejects.toMatchObject(refused('HF_BAD_REQUEST'));
    expect((await items.get('raced'))?.value).toEqual({ stock: 0 });
  });

  it.each([
    ['HF_KEY_NOT_FOUND', {}],
    ['HF_BAD_REQUEST', { ttlMs: Number.NaN }],
  ])('fail their transaction with %s even if nobody looks at their error', async (code, options) => {
    const careless = db.transaction(async (tx) => {
      const own = tx.in(items);
      void own.patch('absent', DECREMENT, options);
      own.set('beside', { stock: 2 });
      await own.patch('beside', DECREMENT);
    });
    await expect(careless).rejects.toMatchObject({ code });
    expect(await items.get('beside')).toBeUndefined();
  });

  it('let the queries that wait behind them end without an error of their own', async () => {
    let queries: Promise<unknown>[] = [];
    const failing = db.transaction(async (tx) => {
      const patched = tx.in(items).patch('absent', DECREMENT, { returning: 'new' });
      queries = [1, 2].map((n) => tx.query(`SELECT ${n} AS n`).first());
      await patched;
    });
    await expect(failing).rejects.toMatchObject({ code: 'HF_KEY_NOT_FOUND' });
    expect(await Promise.all(queries)).toEqual([{ n: 1 }, { n: 2 }]);
  });

  it('sell each item once, however many buyers there are', async () => {
    await items.set('sold', { stock: 7 });
    const buy = (): Promise<unknown> => items.patch('sold', DECREMENT, { where: sql`stock >= ${1}` });
    const results = await Promise.allSettled(Array.from({ length: 20 }, buy));
    const { value, revision } = (await items.get('sold'))!;
    expect(value).toEqual({ stock: 0 });
    const errors = results.flatMap((result) =>
      result.status === 'rejected' ? [result.reason as unknown] : [],
    );
    expect(errors).toMatchObject(
      Array.from({ length: 13 }, () => ({ ...refused('HF_PRECONDITION_FAILED'), revision })),
    );
  });

  it('create a document only on request, and return the one that was asked for', async () => {
    await expect(items.update('new', { stock: 1 })).rejects.toMatchObject(refused('HF_KEY_NOT_FOUND'));
    const created = await items.update('new', { stock: 1, name: 'x' }, { create: true, returning: 'old' });
    expect(created).toMatchObject({ existed: false, value: undefined });
    expect(await items.update('new', { name: null }, { returning: 'new' })).toMatchObject({
      existed: true,
      value: { stock: 1 },
    });
    await expect(items.patch('new', DECREMENT, { ifRevision: created.revision })).rejects.toMatchObject(
      refused('HF_PRECONDITION_FAILED'),
    );
    expect((await items.patch('new', DECREMENT, { returning: 'old' })).value).toEqual({ stock: 1 });
    expect(await items.get('new')).toMatchObject({ value: { stock: 0 }, contentType: 'application/json' });
  });

  it('keep the expiry unless they name one, and so does a set with keepTtl', async () => {
    const expiry = async (): Promise<number | undefined> => (await items.get('expiring'))?.expiresAtMs;
    await items.set('expiring', { stock: 1 }, { ttlMs: 600_000 });
    const first = await expiry();
    await items.patch('expiring', DECREMENT);
    await items.set('expiring', { stock: 5 }, { keepTtl: true });
    await items.atomic().set('expiring', { stock: 6 }, { keepTtl: true }).commit();
    await db.transaction((tx) => tx.in(items).set('expiring', { stock: 7 }, { keepTtl: true }));
    expect(await items.get('expiring')).toMatchObject({ value: { stock: 7 }, expiresAtMs: first });
    await items.update('expiring', {}, { ttlMs: 'never' });
    expect(await expiry()).toBeUndefined();
  });

  it('are applied once under an idempotency key, and a refusal is remembered too', async () => {
    await items.set('once', { stock: 3 });
    const options = { idempotencyKey: `${name}-1`, returning: 'new' } as const;
    const first = await items.patch('once', DECREMENT, options);
    expect(await items.patch('once', DECREMENT, options)).toEqual({ ...first, replayed: true });
    await expect(items.update('once', { stock: 0 }, options)).rejects.toMatchObject({
      code: 'HF_IDEMPOTENCY_MISMATCH',
    });
    const test = (): Promise<unknown> =>
      items.patch('once', [{ op: 'test', path: '/stock', value: 1 }], { idempotencyKey: `${name}-2` });
    const failure = {
      ...refused('HF_PATCH_TEST_FAILED'),
      detail: 'operation 0 (test): the path has another value',
    };
    await expect(test()).rejects.toMatchObject(failure);
    await items.patch('once', DECREMENT);
    await expect(test()).rejects.toMatchObject(failure);
    expect(await db.operation(`${name}-2`)).toMatchObject({ refusal: 'HF_PATCH_TEST_FAILED' });
  });

  it('take a condition that is too long for a URL', async () => {
    await items.set('listed', { stock: 1 });
    const where = sql`stock IN ${Array.from({ length: 5000 }, (_, i) => i + 1)}`;
    expect(await items.patch('listed', DECREMENT, { where, returning: 'new' })).toMatchObject({
      existed: true,
      value: { stock: 0 },
    });
    await expect(items.delete('listed', { where })).rejects.toMatchObject(refused('HF_PRECONDITION_FAILED'));
  });

  it('are reported as applied when their document cannot be read', async () => {
    // No JavaScript number has the digits of this price.
    const document = utf8('{"stock":100,"price":100.30000000000000004}');
    await items.with(bytes).set('third', document, { contentType: 'application/json' });
    const patched = await items.patch('third', DECREMENT, { returning: 'new' });
    expect(() => patched.value).toThrow(expect.objectContaining({ outcome: 'applied' }));
    const { results } = await items.atomic().get('third').delete('third').commit();
    expect(() => (results[0] as { value: unknown }).value).toThrow(
      expect.objectContaining({ outcome: 'applied' }),
    );
  });

  it('and conditions work in batches', async () => {
    const results = await db
      .batch()
      .update(items, 'batched', { stock: 2 }, { create: true })
      .patch(items, 'batched', DECREMENT, { where: sql`stock = ${2}` })
      .patch(items, 'batched', DECREMENT, { returning: 'new' })
      .delete(items, 'batched', { where: 'stock = 0' })
      .send();
    expect(results).toMatchObject([
      { existed: false },
      { existed: true },
      { value: { stock: 0 } },
      { existed: true },
    ]);
    await expect(items.set('batched', { stock: 1 }, { where: 'stock IS NULL' })).rejects.toMatchObject({
      ...refused('HF_PRECONDITION_FAILED'),
      revision: 0,
    });
  });

  it('fail a whole transaction, whichever range has their key', async () => {
    await items.setMany([
      ['a', { stock: 1 }],
      ['z', { stock: 1 }],
    ]);
    await using nodes = await cluster.connect();
    await nodes.cluster.split(name, 'm');
    for (const [first, second] of ['az', 'za']) {
      const failing = items
        .atomic()
        .patch(first, DECREMENT)
        .patch(second, [{ op: 'remove', path: '/name' }]);
      const detail = 'step 1: operation 0 (remove): token 1 of path names a member that does not exist';
      await expect(failing.commit()).rejects.toMatchObject({ ...refused('HF_PATCH_FAILED'), detail });
    }
    // The flags of this patch have the number of a condition on an interval.
    await items.atomic().patch('b', DECREMENT, { create: true, ttlMs: 600_000 }).delete('y').commit();
    const move = () =>
      items
        .atomic()
        .check('a', { where: 'stock >= 1' })
        .patch('a', DECREMENT, { returning: 'new' })
        .update('z', { name: 'z' }, { returning: 'old' })
        .commit();
    expect(await move()).toMatchObject({
      committed: true,
      results: [{ value: { stock: 0 } }, { value: { stock: 1 } }],
    });
    expect(await move()).toMatchObject({ committed: false, failedCheck: 0 });
    const read = items.atomic().check('a', { where: 'stock = 0' }).check('z', { where: 'name IS NULL' });
    expect(await read.commit()).toMatchObject({ committed: false, failedCheck: 1 });
  });

  it('reject other values than JSON, and invalid conditions', async () => {
    await items.with(text).set('text', '{}');
    await expect(items.update('text', { stock: 1 })).rejects.toMatchObject(refused('HF_PATCH_FAILED'));
    for (const where of [
      'stock >',
      'COUNT(*) > 0',
      'stock = $1',
      "DATE(t, 'Europe/Zurich') = 'x'",
      'a = 1 b',
    ])
      await expect(items.delete('text', { where })).rejects.toMatchObject(refused('HF_QUERY_INVALID'));
    await expect(items.delete('text', { where: undefined as never })).rejects.toMatchObject(
      refused('HF_BAD_REQUEST'),
    );
    expect((await items.with(bytes).get('text'))?.value).toEqual(utf8('{}'));
  });

  it('respect unique indexes and the limit of the keyspace', async () => {
    const small = `${name}-small`;
    await db.keyspaces.create(small, { valueBytesMax: 30 });
    await db.indexes.create(small, 'by-name', ['name'], { unique: true });
    const rows = db.keyspace<Item>(small);
    await rows.setMany([
      ['1', { stock: 1, name: 'a' }],
      ['2', { stock: 1, name: 'b' }],
    ]);
    await expect(rows.update('2', { name: 'a' })).rejects.toMatchObject(refused('HF_NOT_UNIQUE'));
    await rows.update('1', { name: 'c' });
    // The patch is longer than the limit, but its result is not.
    await rows.patch('2', [{ op: 'replace', path: '/name', value: 'a' }]);
    await expect(rows.update('2', { tags: ['x'] })).rejects.toMatchObject(refused('HF_VALUE_TOO_LARGE'));
  });

  it('that are not objects do not replace the document', async () => {
    await items.set('whole', { stock: 1 });
    for (const changes of [null, 1, 'text', DECREMENT])
      await expect(items.update('whole', changes as never)).rejects.toMatchObject(refused('HF_BAD_REQUEST'));
    expect((await items.get('whole'))?.value).toEqual({ stock: 1 });
  });

  it('of a statement leave the expiry visible to the next one in the transaction', async () => {
    await items.set('expiring', { stock: 1 }, { ttlMs: 3_600_000 });
    const purge = `DELETE FROM "${name}" WHERE _key = 'expiring' AND _expires_at IS NULL`;
    await db.transaction(async (tx) => {
      await tx.query(`UPDATE "${name}" SET stock = 2 WHERE _key = 'expiring'`);
      await tx.query(purge);
    });
    expect((await items.get('expiring'))?.value).toEqual({ stock: 2 });
    const undecided = db.transaction(async (tx) => {
      tx.in(items).set('expiring', { stock: 3 }, { ttlMs: 3_600_000 });
      await tx.query(purge);
    });
    await expect(undecided).rejects.toMatchObject({ code: 'HF_BAD_REQUEST' });
  });

  it(
    'of large documents are all applied, although one command takes only a few',
    FULL_SCALE_ONLY,
    async () => {
      await items.set('large', { stock: 0, name: 'x'.repeat(500_000) });
      await Promise.all(Array.from({ length: 16 }, () => items.patch('large', DECREMENT)));
      expect((await items.get('large'))?.value.stock).toBe(-16);
    },
  );
});

it('a transaction that has begun scans a keyspace that its client does not know yet', async () => {
  await using early = await cluster.connect();
  await using other = await cluster.connect();
  await other.keyspaces.create('patches-late');
  await other.keyspace('patches-late').set('a', { n: 1 });
  const select = (keyspace: string): Promise<unknown> =>
    early.transaction(async (tx) => {
      await tx.in(early.keyspace('default')).get('any');
      const rows = await tx.query(`SELECT n FROM "${keyspace}"`);
      await tx.query(`INSERT INTO "${keyspace}" (_key, n) VALUES ('b', ${rows.length + 1})`);
    });
  await select('patches-late');
  expect((await other.keyspace('patches-late').get('b'))?.value).toEqual({ n: 2 });
  await expect(select('patches-none')).rejects.toMatchObject({ code: 'HF_KEYSPACE_NOT_FOUND' });
});

it('PATCH takes both media types, and keeps the text of the document', async () => {
  const { http } = cluster;
  const send = async (type: string, body: string, query = '') => {
    const path = `/v1/keyspaces/default/keys/patched${query}`;
    const answer = await http.request('PATCH', path, { body, headers: { 'content-type': type } });
    return { ...answer, text: answer.body.toString() };
  };
  await http.put('patched', '{"n":9007199254740993,"p":1.10}', { 'content-type': 'application/json' });
  expect((await send('application/merge-patch+json', '{"q":-0}', '?return=new')).text).toMatch(
    /^\{"revision":\d+,"content_type":"application\/json","value":\{"n":9007199254740993,"p":1.10,"q":-0\}\}$/,
  );
  const increment = '[{"op":"increment","path":"/n","value":1}]';
  const query = `?where=${encodeURIComponent('n = $1')}&parameters=[9007199254740993]`;
  expect((await send('application/json-patch+json', increment, query)).status).toBe(200);
  expect((await send('application/json-patch+json', increment, query)).status).toBe(412);
  expect((await send('application/json-patch+json', '{}')).status).toBe(400);
  expect(await send('application/json', '{}')).toMatchObject({
    status: 415,
    headers: { 'accept-patch': 'application/merge-patch+json, application/json-patch+json' },
  });
  expect((await http.get('patched')).body.toString()).toBe('{"n":9007199254740994,"p":1.10,"q":-0}');
});

it('a transaction that reads a key without a grant fails with the reason', async () => {
  await using root = await cluster.connect('http://');
  const grants = [{ role: 'write', keyspace: 'default', prefix: 'mine/' }] as const;
  const { key: token } = await root.access.createKey({ tenant: 'shop', grants });
  await using db = await connect(cluster.gatewayUrl, { token });
  const read = (keys: readonly string[]): Promise<unknown> =>
    db.transaction((tx) => tx.query('SELECT * FROM default WHERE _key IN $1', [keys]).all());
  // As outside of a transaction, a statement omits such a row.
  expect(await read(['mine/a', 'other'])).toEqual([]);
  const get = (keys: readonly string[]): Promise<unknown> =>
    db.transaction((tx) => Promise.all(keys.map((key) => tx.in(db.keyspace('default')).get(key))));
  await expect(get(['mine/a', 'other'])).rejects.toThrow(/HF_KEY_NOT_FOUND: .*may not read/);
  await expect(get(['other'])).rejects.toMatchObject(refused('HF_FORBIDDEN'));
});
