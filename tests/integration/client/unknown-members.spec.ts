/** An old version of an application reads and writes the rows of a new one. */
import { inspect, isDeepStrictEqual } from 'node:util';
import { type Client, model, text, VALUE_BYTES_MAX } from '@holdfast/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { WAYS } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

const Order = z.object({
  stock: z.int(),
  note: z.string().optional(),
  address: z.object({ city: z.string() }).readonly(),
  lines: z.array(z.object({ sku: z.string() })),
  pay: z.discriminatedUnion('kind', [
    z.object({ kind: z.literal('card') }),
    z.object({ kind: z.literal('bank') }),
  ]),
  byName: z.record(z.string(), z.object({ at: z.coerce.date() })),
});
type Order = z.output<typeof Order>;
const STORED = {
  stock: 2,
  cents: 4500,
  address: { city: 'Bern', floor: 3 },
  lines: [{ sku: 'a', tax: 1 }, { sku: 'b' }, { sku: 'c', tax: { rate: null } }],
  pay: { kind: 'card', last4: '4242' },
  byName: { ada: { at: '2026-01-01T00:00:00.000Z', by: 'x' } },
};
const sell = (order: Order): Order => ({ ...order, stock: order.stock - 1 });

let cluster: InProcessCluster;
let db: Client;
beforeAll(async () => {
  cluster = await InProcessCluster.start();
  db = await cluster.connect(WAYS[0]);
});
afterAll(async () => {
  await db.close();
  await cluster[Symbol.asyncDispose]();
});

const orders = () => db.keyspace('default', model(Order));
const readStored = async (key: string): Promise<unknown> => (await db.keyspace('default').get(key))?.value;
async function storeAndRead(key: string): Promise<Order> {
  await db.keyspace('default').set(key, STORED);
  return (await orders().get(key))!.value;
}

it.for<[string, (key: string, read: Order) => Promise<unknown>]>([
  ['set', (key, read) => orders().set(key, sell(read))],
  ['a change in place', (key, read) => orders().set(key, Object.assign(read, { stock: 1 }))],
  ['a handle without the model', (key, read) => db.keyspace('default').set(key, sell(read))],
  ['setMany', (key, read) => orders().setMany([[key, sell(read)]])],
  [
    'update',
    (key, read) => orders().update(key, { stock: 1, address: { ...read.address }, lines: read.lines }),
  ],
  [
    'a transaction',
    (key) =>
      db.transaction(async (tx) => tx.in(orders()).set(key, sell((await tx.in(orders()).get(key))!.value))),
  ],
  [
    'a scan',
    async (prefix) => {
      for await (const { value, revision } of orders().scan({ prefix }))
        await orders().compareAndSet(prefix, sell(value), { ifRevision: revision });
    },
  ],
  [
    'a watch',
    async (key) => {
      const { revision } = await db.keyspace('default').set(key, STORED);
      for await (const event of orders().watch({ key, from: revision - 1 }))
        if (event.type === 'put') return orders().set(key, sell(event.value));
      return undefined;
    },
  ],
])('keeps the members that the model does not know: %s', async ([key, write]) => {
  await write(key, await storeAndRead(key));
  expect(await readStored(key)).toEqual({ ...STORED, stock: 1 });
});

it('moves them with the elements of an array, and removes them with their object', async () => {
  const read = await storeAndRead('moved');
  const [a, b, c] = read.lines;
  await orders().set('moved', { ...read, lines: [{ ...c, sku: 'd' }, { sku: 'e' }, a] });
  expect(await readStored('moved')).toMatchObject({
    lines: [{ sku: 'd', tax: { rate: null } }, { sku: 'e' }, { sku: 'a', tax: 1 }],
  });
  await db.keyspace('default').set('moved', STORED);
  await orders().set('moved', { ...read, lines: [b], byName: {} });
  expect(await readStored('moved')).toEqual({ ...STORED, lines: [{ sku: 'b' }], byName: {} });
});

describe.each(WAYS)('a value that has not come from the model, over %s', (way) => {
  let other: Client;
  beforeAll(async () => void (other = await cluster.connect(way)));
  afterAll(() => other.close());
  const rows = () => other.keyspace('default', model(Order));
  /** As after a round trip through a browser. */
  const SOLD = sell(Order.parse(STORED));

  it.for<[string, (key: string, revision: number) => Promise<unknown>]>([
    ['set', (key) => rows().set(key, SOLD)],
    ['set with a condition', (key) => rows().set(key, SOLD, { where: 'stock = 2', keepTtl: true })],
    [
      'set with a lease',
      async (key) => rows().set(key, SOLD, { lease: await other.lease({ ttlMs: 86_400_000 }) }),
    ],
    ['setMany', (key) => rows().setMany([[key, SOLD]])],
    ['compareAndSet', (key, ifRevision) => rows().compareAndSet(key, SOLD, { ifRevision })],
    ['a batch', (key) => other.batch().set(rows(), key, SOLD).send()],
    ['atomic', (key) => rows().atomic().set(key, SOLD).commit()],
    ['update', (key) => rows().update(key, { ...SOLD, note: undefined })],
    ['a transaction', (key) => other.transaction((tx) => tx.in(rows()).set(key, SOLD))],
    [
      'a transaction with further changes',
      (key) =>
        other.transaction(async (tx) => {
          tx.in(rows()).set(key, { ...SOLD, stock: 7 });
          await tx.in(rows()).update(key, { stock: 4 }, { returning: 'new' });
          tx.in(rows()).set(key, { ...SOLD, stock: 3 });
          await tx.query('UPDATE default SET stock = stock - 2 WHERE _key = $1 AND cents = 4500', [key]);
        }),
    ],
  ])('keeps the stored members: %s', async ([key, write]) => {
    await write(key, (await db.keyspace('default').set(key, STORED)).revision);
    expect(await readStored(key)).toEqual({ ...STORED, stock: 1 });
  });

  it('removes what the model knows, and pairs the elements that are unchanged', async () => {
    await db.keyspace('default').set('paired', { ...STORED, note: 'known' });
    await rows().set('paired', { ...SOLD, lines: [{ sku: 'c' }, { sku: 'e' }, { sku: 'a' }] });
    const lines = [STORED.lines[2], { sku: 'e' }, STORED.lines[0]];
    expect(await readStored('paired')).toEqual({ ...STORED, stock: 1, lines });
  });

  it('is refused if it changes an element with such members', async () => {
    await db.keyspace('default').set('refused', STORED);
    const lines = [{ sku: 'other' }, ...SOLD.lines.slice(1)];
    const refusal = {
      code: 'HF_PATCH_FAILED',
      outcome: 'not_applied',
      message: expect.stringContaining('erase'),
    };
    await expect(rows().set('refused', { ...SOLD, lines })).rejects.toMatchObject(refusal);
    await expect(rows().update('refused', { lines })).rejects.toMatchObject(refusal);
    const inTransaction = other.transaction((tx) => tx.in(rows()).set('refused', { ...SOLD, lines }));
    await expect(inTransaction).rejects.toMatchObject(refusal);
    expect(await readStored('refused')).toEqual(STORED);
  });

  it('can have the greatest size of a value', async () => {
    const notes = other.keyspace('default', model(z.object({ note: z.string() })));
    const full = { note: 'x'.repeat(VALUE_BYTES_MAX - '{"note":""}'.length) };
    await notes.set('full', full);
    await notes.atomic().set('full', full).commit();
    await other.batch().set(notes, 'full', full).send();
    expect(await readStored('full')).toEqual(full);
    await expect(notes.set('full', { note: `${full.note}x` })).rejects.toMatchObject({
      code: 'HF_VALUE_TOO_LARGE',
    });
  });

  it('starts afresh after a deletion in its transaction', async () => {
    await db.keyspace('default').set('afresh', STORED);
    await other.transaction((tx) => {
      tx.in(rows()).delete('afresh');
      tx.in(rows()).set('afresh', SOLD);
    });
    expect(await readStored('afresh')).toEqual(JSON.parse(JSON.stringify(SOLD)));
  });

  it('has the content type and the expiry of a put, and replaces any value', async () => {
    const { name } = await other.keyspaces.create(`expiring-${way.slice(0, 4)}`, { defaultTtlMs: 1e9 });
    const expiring = other.keyspace(name, model(Order));
    await other.keyspace(name, text).set('k', 'no JSON', { ttlMs: 'never' });
    await expiring.set('k', SOLD, { keepTtl: true });
    expect(await expiring.get('k')).not.toHaveProperty('expiresAtMs');
    await expiring.set('k', SOLD, { contentType: 'application/order+json' });
    expect(await expiring.get('k')).toMatchObject({
      value: SOLD,
      contentType: 'application/order+json',
      expiresAtMs: expect.any(Number),
    });
  });

  it('is checked against a schema and a unique index together with them', async () => {
    const { name } = await other.keyspaces.create(`unique-${way.slice(0, 4)}`);
    await other.query(`CREATE UNIQUE INDEX by_price ON "${name}" (stock, cents)`);
    await other.schemas.set(name, { type: 'object', required: ['cents'] });
    await other.keyspace(name).setMany([
      ['a', STORED],
      ['b', { ...STORED, stock: 3 }],
    ]);
    const checked = other.keyspace(name, model(Order));
    await checked.set('a', SOLD);
    await expect(checked.set('b', SOLD)).rejects.toMatchObject({ code: 'HF_NOT_UNIQUE' });
    await expect(checked.set('c', SOLD)).rejects.toMatchObject({ code: 'HF_SCHEMA_VIOLATION' });
  });

  it('keeps them in a leaderless keyspace', async () => {
    const replication = { mode: 'leaderless', factor: 1 } as const;
    const { name } = await other.keyspaces.create(`loose-${way.slice(0, 4)}`, { replication });
    await other.keyspace(name, model(Order)).set('k', SOLD);
    await other.keyspace(name).set('k', STORED);
    await other.keyspace(name, model(Order)).set('k', SOLD);
    expect((await other.keyspace(name).get('k'))?.value).toEqual({ ...STORED, stock: 1 });
  });
});

const Pay = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('card'), n: z.int() }),
  z.object({ kind: z.literal('bank'), holder: z.string().optional() }),
]);
const CARD = { kind: 'card', n: 1 };
const HELD = { ...CARD, holder: 'Ada' };
const OrRecord = z.union([z.object({ a: z.int() }), z.record(z.string(), z.int())]);
const Tree: z.ZodType = z.lazy(() => z.object({ note: z.string().optional(), left: Tree.optional() }));
it.for<[string, z.ZodType, stored: unknown, written: unknown, result: unknown]>([
  [
    'a recursive model',
    Tree,
    { left: { left: { note: 'a', x: 1 } } },
    { left: { left: {} } },
    { left: { left: { x: 1 } } },
  ],
  ['a loose object', z.looseObject({ a: z.object({}) }), { a: { x: 1 }, y: 1 }, { a: {} }, { a: { x: 1 } }],
  ['a field of any type', z.object({ a: z.unknown() }), { a: { x: 1 }, y: 1 }, { a: {} }, { a: {}, y: 1 }],
  ['a tuple', z.tuple([z.int(), z.object({})]), [1, { x: 1 }], [2, {}], [2, { x: 1 }]],
  [
    'a union',
    z.union([z.object({ a: z.int() }), z.object({ b: z.int() })]),
    { a: 1, x: 1 },
    { b: 1 },
    { a: 1, x: 1 },
  ],
  ['the same alternative', Pay, HELD, { kind: 'card', n: 2 }, { ...HELD, n: 2 }],
  ['another alternative', Pay, HELD, { kind: 'bank' }, HELD],
  ['another alternative that has their name', Pay, HELD, { kind: 'bank', holder: '' }, HELD],
  ['another alternative without them', Pay, CARD, { kind: 'bank' }, { kind: 'bank' }],
  [
    'an alternative of a newer version',
    Pay,
    { kind: 'cash', x: 1 },
    { kind: 'bank' },
    { kind: 'cash', x: 1 },
  ],
  ['alternatives in an array', z.array(Pay), [HELD], [{ kind: 'bank' }, CARD], [{ kind: 'bank' }, HELD]],
  ['a changed alternative in an array', z.array(Pay), [HELD], [{ kind: 'card', n: 2 }], [HELD]],
  ['an object or a record', OrRecord, { a: 1, x: 1 }, { a: 2 }, { a: 1, x: 1 }],
  [
    'an object or any value',
    z.union([z.object({ a: z.int() }), z.any()]),
    { a: 1, x: 1 },
    { a: 2 },
    { a: 1, x: 1 },
  ],
  ['the record of a union', OrRecord, { x: 1, y: 1 }, { y: 2 }, { y: 2 }],
  ['a strict object', z.strictObject({}), { x: 1 }, {}, { x: 1 }],
  [
    'code that could read them',
    z.preprocess((own) => own, z.object({ a: z.int() })),
    { a: 1, x: 1 },
    { a: 2 },
    { a: 1, x: 1 },
  ],
])('knows the members of %s', async ([key, schema, stored, written, result]) => {
  await db.keyspace('default').set(key, stored);
  const [outcome] = await Promise.allSettled([db.keyspace('default', model(schema)).set(key, written)]);
  expect(await readStored(key)).toEqual(result);
  expect(outcome.status).toBe(isDeepStrictEqual(stored, result) ? 'rejected' : 'fulfilled');
});

it('keeps them in a value that it has read as one of several possible alternatives', async () => {
  const rows = db.keyspace('default', model(OrRecord));
  await db.keyspace('default').set('undecided', { a: 1, x: 1 });
  await rows.set('undecided', { ...(await rows.get('undecided'))!.value, a: 2 });
  expect(await readStored('undecided')).toEqual({ a: 2, x: 1 });
});

it('does not let them pass to another alternative', async () => {
  const read = await storeAndRead('switched');
  await expect(orders().set('switched', { ...read, pay: { ...read.pay, kind: 'bank' } })).rejects.toThrow(
    '/pay/last4',
  );
  await expect(orders().set('switched', { ...read, pay: { kind: 'bank' } })).rejects.toThrow('/pay/last4');
  await orders().patch('switched', [{ op: 'replace', path: '/pay/kind', value: 'bank' }]);
  expect(await readStored('switched')).toEqual({ ...STORED, pay: { kind: 'bank', last4: '4242' } });
});

describe('after a newer version has changed them', () => {
  const NEWER = {
    ...STORED,
    cents: 9900,
    address: { city: 'Bern' },
    lines: [{ sku: 'a', tax: 2 }, ...STORED.lines.slice(1)],
  };

  it.for<[string, (key: string, read: Order) => Promise<unknown>]>([
    ['set', (key, read) => orders().set(key, sell(read))],
    ['a handle without the model', (key, read) => db.keyspace('default').set(key, sell(read))],
    ['update', (key, { address, lines }) => orders().update(key, { stock: 1, address, lines })],
  ])('refuses the outdated value: %s', async ([key, write]) => {
    const read = await storeAndRead(key);
    await db.keyspace('default').set(key, NEWER);
    await expect(write(key, read)).rejects.toThrow('Read the value again');
    await write(key, (await orders().get(key))!.value);
    expect(await readStored(key)).toEqual({ ...NEWER, stock: 1 });
  });
});

it('says how to replace an element that has them', async () => {
  const read = await storeAndRead('replaced');
  const lines = read.lines.slice(1);
  const replace = () => orders().set('replaced', { ...read, lines: [...lines, { sku: 'new' }] });
  await expect(replace()).rejects.toThrow('in a write of its own');
  await orders().set('replaced', { ...read, lines });
  await replace();
});

it('removes an element and adds an object that has nothing in common with it', async () => {
  const read = await storeAndRead('unrelated');
  const byName = { ...read.byName, bob: { at: new Date(0) } };
  await orders().set('unrelated', { ...read, lines: read.lines.slice(1), address: { city: 'Chur' }, byName });
  expect(await readStored('unrelated')).toMatchObject({
    lines: STORED.lines.slice(1),
    address: { city: 'Chur', floor: 3 },
  });
});

it.for<[string, (key: string, read: Order) => Promise<unknown>]>([
  [
    'a patch',
    (key, { address }) => orders().patch(key, [{ op: 'replace', path: '/address', value: { ...address } }]),
  ],
  ['a merge patch', (key, { lines }) => db.keyspace('default').update(key, { lines })],
  [
    'a parameter',
    (key, { lines }) => db.query('UPDATE default SET lines = $1 WHERE _key = $2', [lines, key]),
  ],
  ['a part of a plain value', (key, read) => db.keyspace('default').set(key, { wrapped: read })],
])('refuses an object that would lose them as %s', async ([key, write]) => {
  const read = await storeAndRead(key);
  await expect(async () => write(key, read)).rejects.toThrow(/HF_BAD_REQUEST.*\/(floor|tax|cents)\b/);
  expect(await readStored(key)).toEqual(STORED);
  await write(key, structuredClone(read));
});

it('carries them to another keyspace only through the same model', async () => {
  const read = await storeAndRead('copied');
  const { name } = await db.keyspaces.create('archive');
  await db.keyspace(name, model(Order)).set('same', read);
  for (const [key, rows] of Object.entries({
    other: db.keyspace(name, model(Order.extend({}))),
    plain: db.keyspace(name),
  })) {
    await expect(rows.set(key, { ...read })).rejects.toThrow('/cents');
    await rows.set(key, structuredClone(read));
  }
  expect((await db.keyspace(name).get('same'))?.value).toEqual(STORED);
  const copies = [await db.keyspace(name).get('other'), await db.keyspace(name).get('plain')];
  await db.queue('copies', { codec: model(Order) }).enqueue(read);
  const [{ body }] = await db.queue('copies').receive();
  expect(JSON.stringify(read) + inspect([read, copies, body], { depth: 9 })).not.toMatch(
    /cents|floor|tax|last4/,
  );
});

it('does not carry them in a message', async () => {
  await db.queue('orders').enqueue(STORED);
  const [message] = await db.queue('orders', { codec: model(Order) }).receive();
  expect(message.body).toEqual(Order.parse(STORED));
});

it('drops a member that the code of the model converts', async () => {
  const convert = ({ title, ...rest }: Record<string, unknown>): unknown => ({
    ...rest,
    name: title ?? rest['name'],
  });
  const rows = db.keyspace('default', model(z.preprocess(convert, z.object({ name: z.string() }))));
  await db.keyspace('default').set('converted', { title: 'old', cents: 1 });
  await rows.set('converted', { ...(await rows.get('converted'))!.value, name: 'new' });
  expect(await readStored('converted')).toEqual({ name: 'new', cents: 1 });
});

const Item = z.object({ n: z.int() });
const Board = z.object({
  total: z.int().optional(),
  first: Item.optional(),
  second: Item.optional(),
  todo: z.array(Item).optional(),
  done: z.array(Item).optional(),
  byName: z.record(z.string(), Item).optional(),
  any: z.unknown().optional(),
});
type Board = Required<z.output<typeof Board>>;
/** Like a schema of another library, it does not tell its members. */
const OpaqueBoard = { '~standard': Board['~standard'] };
const [X1, X2] = [1, 2].map((x) => ({ n: 0, x }));
const [A, B] = [1, 2].map((n) => ({ n, x: n }));
const REFUSAL = { code: 'HF_PATCH_FAILED', outcome: 'not_applied', message: expect.stringMatching(/\/x\b/) };

describe.each([
  ['zod', Board],
  ['another library', OpaqueBoard],
])('with a schema of %s', (_, schema) => {
  const boards = () => db.keyspace('default', model(schema));
  async function readBoard(key: string, stored: unknown): Promise<Board> {
    await db.keyspace('default').set(key, stored);
    return (await boards().get(key))!.value as Board;
  }

  describe.each<[string, stored: unknown, (read: Board) => Partial<Board>, result: unknown]>([
    ['removes one of two equal elements', { todo: [X1, X2] }, (b) => ({ todo: [b.todo[1]] }), { todo: [X2] }],
    [
      'reorders equal elements',
      { todo: [X1, X2] },
      (b) => ({ todo: b.todo.toReversed() }),
      { todo: [X2, X1] },
    ],
    ['moves an object', { first: A }, (b) => ({ first: undefined, second: b.first }), { second: A }],
    ['renames an entry', { byName: { a: A } }, (b) => ({ byName: { b: b.byName.a } }), { byName: { b: A } }],
    [
      'moves and changes an element',
      { todo: [A], done: [] },
      (b) => ({ todo: [], done: [{ ...b.todo[0], n: 7 }] }),
      { todo: [], done: [{ ...A, n: 7 }] },
    ],
    ['swaps two objects', { first: A, second: B }, (b) => ({ first: b.second, second: b.first }), undefined],
    [
      'moves an object and fills its place',
      { first: A },
      (b) => ({ first: { n: 7 }, second: b.first }),
      undefined,
    ],
  ])('a write that %s', (key, stored, change, result) => {
    if (result)
      it('keeps the members of the objects that were read', async () => {
        const read = await readBoard(key, stored);
        await boards().set(key, { ...read, ...change(read) });
        expect(await readStored(key)).toEqual(result);
      });

    it('is refused if their place is uncertain', async () => {
      const read = await readBoard(key, stored);
      for (const copy of [structuredClone(read), ...(result ? [] : [read])])
        await expect(boards().set(key, { ...copy, ...change(copy) })).rejects.toMatchObject({
          ...REFUSAL,
          ...(schema === OpaqueBoard && { message: expect.stringContaining('erase') }),
        });
      expect(await readStored(key)).toEqual(stored);
    });
  });

  it('swaps two rows only after their deletion', async () => {
    const [a, b] = [await readBoard('a', { total: 1, x: 1 }), await readBoard('b', { total: 2, x: 2 })];
    await expect(boards().set('a', { ...b })).rejects.toMatchObject(REFUSAL);
    await db.transaction((tx) => {
      for (const [key, value] of Object.entries({ a: b, b: a })) {
        tx.in(boards()).delete(key);
        tx.in(boards()).set(key, { ...value });
      }
    });
    expect([await readStored('a'), await readStored('b')]).toEqual([
      { total: 2, x: 2 },
      { total: 1, x: 1 },
    ]);
  });

  it.for([
    { todo: [{ ...A, x: 7 }, B] },
    { todo: [{ n: 1 }, B] },
    {
      todo: [
        { ...A, x: 2 },
        { ...B, x: 1 },
      ],
    },
  ])('does not write outdated members over %j', async (newer) => {
    const read = await readBoard('outdated', { todo: [A, B] });
    await db.keyspace('default').set('outdated', newer);
    const edited = read.todo.map((item) => ({ ...item, n: item.n + 10 }));
    for (const todo of [read.todo, read.todo.with(0, edited[0]), edited])
      await expect(boards().set('outdated', { ...read, todo })).rejects.toMatchObject(REFUSAL);
    expect(await readStored('outdated')).toEqual(newer);
  });

  it('removes known members, and unknown ones together with their objects', async () => {
    const { first: _first, ...read } = await readBoard('removed', { total: 2, first: A, todo: [A, B] });
    await boards().set('removed', { ...read, total: 1, todo: read.todo.slice(1) });
    expect(await readStored('removed')).toEqual({ total: 1, todo: [B] });
    const { total: _total, ...rest } = await readBoard('removed', { total: 1 });
    await boards().set('removed', rest);
    expect(await readStored('removed')).toEqual({});
  });
});

it('refuses to move an object into a field that would show or refuse its members', async () => {
  const boards = db.keyspace('default', model(Board));
  await db.keyspace('default').set('shown', { first: A });
  const read = (await boards.get('shown'))!.value;
  for (const { first } of [read, structuredClone(read)])
    await expect(boards.set('shown', { any: first })).rejects.toThrow(/erase.*\/x/);
});

it('refuses an update that moves a copy to another field', async () => {
  const boards = db.keyspace('default', model(Board));
  await db.keyspace('default').set('updated', { first: A, todo: [B], total: 1 });
  for (const changes of [
    { first: null, second: { n: 1 } },
    { todo: [], done: [{ n: 2 }] },
  ])
    await expect(boards.update('updated', changes)).rejects.toMatchObject(REFUSAL);
  await boards.update('updated', { first: null });
  expect(await readStored('updated')).toEqual({ todo: [B], total: 1 });
  await boards.update('updated', { byName: {} });
  await boards.update('updated', { byName: null });
  await db.keyspace('default').set('updated', [1]);
  await expect(boards.update('updated', { todo: [] })).rejects.toMatchObject({ code: 'HF_PATCH_FAILED' });
});

it('refuses to write back an array of which the model has omitted elements', async () => {
  const known = z.array(z.int()).transform((all) => all.filter((n) => n < 5));
  const rows = db.keyspace('default', model(z.object({ known })));
  await db.keyspace('default').set('omitted', { known: [1, 7] });
  await expect(rows.set('omitted', { ...(await rows.get('omitted'))!.value })).rejects.toThrow('/known');
});

it('moves the objects of a recursive model freely if it knows all their members', async () => {
  const rows = db.keyspace('default', model(z.array(Tree)));
  await rows.set('tree', [{ left: { left: { left: { note: 'a' } } } }]);
  await rows.set('tree', [{ note: 'b' }]);
  await db.keyspace('default').set('tree', [{ left: { left: { left: { x: 1 } } } }]);
  await expect(rows.set('tree', [{ note: 'b' }])).rejects.toThrow('/0/left/left/left/x');
});

it.for([{}, { x: 1 }])('changes one of many elements that have the members %j', async (hidden) => {
  const boards = db.keyspace('default', model(Board));
  const todo = Array.from({ length: 5000 }, (_, n) => ({ n, ...hidden }));
  await db.keyspace('default').set('many', { todo, y: 1 });
  const read = (await boards.get('many'))!.value;
  await boards.set('many', { ...read, todo: read.todo!.with(0, { ...read.todo![0], n: -1 }) });
  expect(await readStored('many')).toEqual({ todo: todo.with(0, { n: -1, ...hidden }), y: 1 });
});
