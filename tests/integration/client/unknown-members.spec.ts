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
    await rows().set('paired', { ...SOLD, lines: [{ sku: 'c' }, { sku: 'e' }, { sku: 'a' }], byName: {} });
    const lines = [STORED.lines[2], { sku: 'e' }, STORED.lines[0]];
    expect(await readStored('paired')).toEqual({ ...STORED, stock: 1, lines, byName: {} });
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
    { b: 1 },
  ],
  ['the same alternative', Pay, HELD, { kind: 'card', n: 2 }, { ...HELD, n: 2 }],
  ['another alternative', Pay, HELD, { kind: 'bank' }, { kind: 'bank' }],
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

it('drops them from a copy that becomes another alternative', async () => {
  const read = await storeAndRead('switched');
  await orders().set('switched', { ...read, pay: { ...read.pay, kind: 'bank' } });
  expect(await readStored('switched')).toEqual({ ...STORED, pay: { kind: 'bank' } });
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
  ])('keeps the stored ones: %s', async ([key, write]) => {
    const read = await storeAndRead(key);
    await db.keyspace('default').set(key, NEWER);
    await write(key, read);
    expect(await readStored(key)).toEqual({ ...NEWER, stock: 1 });
  });

  it('refuses to change their element', async () => {
    const read = await storeAndRead('stale');
    await db.keyspace('default').set('stale', NEWER);
    const lines = read.lines.with(0, { ...read.lines[0], sku: 'z' });
    await expect(orders().set('stale', { ...read, lines })).rejects.toThrow('Read the value again');
  });

  it('keeps those that have changed places between elements', async () => {
    const rows = db.keyspace('default', model(z.array(z.object({ n: z.int() }))));
    const withMain = (main: number): unknown => [1, 2].map((n) => ({ n, isMain: n === main }));
    await db.keyspace('default').set('swapped', withMain(1));
    const read = (await rows.get('swapped'))!.value;
    await db.keyspace('default').set('swapped', withMain(2));
    await rows.set('swapped', read);
    expect(await readStored('swapped')).toEqual(withMain(2));
  });
});

it('keeps them with elements that take the known values of each other', async () => {
  const read = await storeAndRead('renumbered');
  const [a, , c] = read.lines;
  await orders().set('renumbered', {
    ...read,
    lines: [
      { ...c, sku: 'a' },
      { ...a, sku: 'c' },
    ],
  });
  const lines = [
    { sku: 'a', tax: { rate: null } },
    { sku: 'c', tax: 1 },
  ];
  expect(await readStored('renumbered')).toEqual({ ...STORED, lines });
});

it('moves them with an object that replaces another one', async () => {
  const rows = db.keyspace('default', model(z.record(z.string(), z.object({}))));
  await db.keyspace('default').set('exchanged', { a: { x: 1 }, b: { x: 2 } });
  const { a, b } = (await rows.get('exchanged'))!.value;
  await rows.set('exchanged', { a: b, b: a });
  expect(await readStored('exchanged')).toEqual({ a: { x: 2 }, b: { x: 1 } });
});

it('says how to replace an element that has them', async () => {
  const read = await storeAndRead('replaced');
  const lines = read.lines.slice(1);
  const replace = () => orders().set('replaced', { ...read, lines: [...lines, { sku: 'new' }] });
  await expect(replace()).rejects.toThrow('remove it in one write and add the new one in another');
  await orders().set('replaced', { ...read, lines });
  await replace();
});

it('carries them to another keyspace only through the same model', async () => {
  const read = await storeAndRead('copied');
  const { name } = await db.keyspaces.create('archive');
  await db.keyspace(name, model(Order)).set('same', read);
  await db.keyspace(name, model(Order.extend({}))).set('other', read);
  await db.keyspace(name).set('plain', read);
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
