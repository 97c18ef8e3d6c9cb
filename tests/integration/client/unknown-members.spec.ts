/** An old version of an application reads and writes the rows of a new one. */
import { inspect } from 'node:util';
import { type Client, model } from '@holdfast/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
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
  await orders().set('moved', { ...read, lines: [b], byName: {} });
  expect(await readStored('moved')).toEqual({ ...STORED, lines: [{ sku: 'b' }], byName: {} });
});

it.for<[string, (read: Order) => Order]>([
  ['/cents', (read) => structuredClone(read)],
  ['/cents', (read) => Order.parse(read)],
  ['/address/floor', (read) => ({ ...read, address: { city: 'Basel' } })],
  ['/lines/*/tax', (read) => ({ ...read, lines: read.lines.map(({ sku }) => ({ sku })) })],
])('refuses a rebuilt value that would erase %s', async ([pointer, rebuild]) => {
  const value = rebuild(await storeAndRead('rebuilt'));
  await expect(orders().set('rebuilt', value)).rejects.toThrow(`would erase ${pointer},`);
  await expect(orders().update('rebuilt', { address: { city: 'Basel' } })).rejects.toThrow('/address/floor');
  expect(await readStored('rebuilt')).toEqual(STORED);
  await orders().delete('rebuilt');
  await orders().set('rebuilt', structuredClone(value));
  expect(await readStored('rebuilt')).not.toHaveProperty('cents');
});

it('shows them neither in JSON, nor in a log, nor in another keyspace', async () => {
  const read = await storeAndRead('hidden');
  await db.keyspaces.create('published');
  await db.keyspace('published', model(Order)).set('hidden', read);
  const copy = await db.keyspace('published').get('hidden');
  expect(JSON.stringify(read) + inspect([read, copy?.value], { depth: 9 })).not.toMatch(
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
