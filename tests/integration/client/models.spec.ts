import { type Client, HoldfastError, model } from '@holdfast/client';
import { scaled } from '@holdfast/io/test-scale';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { WAYS } from '../../framework/gateway-cluster.ts';
import { InProcessCluster } from '../../framework/in-process-cluster.ts';

type Members = Record<string, unknown>;

/** A schema with values of its type. No write of an `isStorable` one may be refused. */
interface Kind {
  readonly schema: z.ZodType;
  readonly values: fc.Arbitrary<unknown>;
  readonly isStorable: boolean;
}

const scalar = (schema: z.ZodType, isStorable: boolean, ...values: readonly unknown[]): Kind => ({
  schema,
  values: fc.constantFrom(...values),
  isStorable,
});
const STORABLE = [
  scalar(z.number(), true, 0, 0.1, -1e300),
  scalar(z.string(), true, '', 'a/~é'),
  scalar(z.boolean(), true, true, false),
  scalar(z.coerce.date(), true, new Date(0), new Date(1e12)),
  scalar(z.int().nullable().default(10), true, 1, null),
  scalar(z.unknown(), true, null, { a: null }, { b: [1] }),
];
const LOSSY = [
  scalar(z.date(), false, new Date(0)),
  scalar(z.unknown(), false, new Date(0), new Set([1]), 'a'),
  scalar(z.string().trim(), false, ' a', 'a'),
  scalar(z.union([z.string(), z.coerce.date()]), false, 'a', new Date(0)),
  scalar(
    z.number().transform((n) => 2 * n),
    false,
    0,
    2,
  ),
];

const { object } = fc.letrec<{ field: Kind; object: Kind }>((tie) => ({
  field: fc.oneof(
    { maxDepth: 3 },
    { arbitrary: fc.constantFrom(...STORABLE), weight: 8 },
    fc.constantFrom(...LOSSY),
    tie('object'),
    fc.tuple(tie('field'), tie('field'), fc.boolean()).map(([a, b, isDiscriminated]) => {
      const variants = [
        z.object({ tag: z.literal('a'), a: a.schema }),
        z.object({ tag: z.literal('b'), b: b.schema }),
      ] as const;
      return {
        schema: isDiscriminated ? z.discriminatedUnion('tag', variants) : z.union(variants),
        values: fc.oneof(
          a.values.map((value) => ({ tag: 'a', a: value })),
          b.values.map((value) => ({ tag: 'b', b: value })),
        ),
        isStorable: a.isStorable && b.isStorable,
      };
    }),
    tie('field').map((kind) => ({ ...kind, schema: kind.schema.nullable(), values: fc.option(kind.values) })),
    tie('field').map((kind) => ({
      ...kind,
      schema: z.array(kind.schema),
      values: fc.array(kind.values, { maxLength: 2 }),
    })),
    tie('field').map((kind) => ({
      ...kind,
      schema: z.record(z.string(), kind.schema),
      values: fc.dictionary(fc.constantFrom('a', 'b'), kind.values, { noNullPrototype: true }),
    })),
  ),
  object: fc
    .tuple(
      fc.array(tie('field'), { minLength: 1, maxLength: 4 }),
      fc.constantFrom<(shape: z.ZodRawShape) => z.ZodType>(z.object, z.strictObject, z.looseObject),
    )
    .map(([fields, form]) => {
      const byName = <T>(part: (field: Kind) => T): Record<string, T> =>
        Object.fromEntries(fields.map((field, i) => [`f/${i}`, part(field)]));
      return {
        schema: form(byName(({ schema }) => schema)),
        values: fc.record(
          byName(({ values }) => values),
          { noNullPrototype: true },
        ),
        isStorable: fields.every(({ isStorable }) => isStorable),
      };
    }),
}));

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

it('reads a write through a generated model back as it was written, or refuses it', async () => {
  const cases = object.chain((kind) =>
    fc.tuple(fc.constant(kind), kind.values, kind.values, fc.subarray(['f/0', 'f/1', 'f/2', 'f/3'])),
  );
  let count = 0;
  const property = fc.property(cases, async ([{ schema, isStorable }, first, second, names]) => {
    const [rows, key] = [db.keyspace('default', model<unknown>(schema)), `generated/${count++}`];
    const isApplied = (write: Promise<unknown>): Promise<boolean> =>
      write.then(
        () => true,
        (error: unknown) => {
          if (isStorable || !(error instanceof HoldfastError) || error.code !== 'HF_BAD_REQUEST') throw error;
          return false;
        },
      );
    const stored = (await isApplied(rows.set(key, first))) ? (first as Members) : undefined;
    expect((await rows.get(key))?.value).toStrictEqual(stored);
    if (stored === undefined) return;
    const changes = Object.fromEntries(
      Object.entries(second as Members).filter(([name]) => names.includes(name)),
    );
    const updated = (await isApplied(rows.update(key, changes))) ? { ...stored, ...changes } : stored;
    expect((await rows.get(key))?.value).toStrictEqual(updated);
  });
  await fc.assert(property, { numRuns: scaled(400) });
});

const Plan = z.object({
  name: z.string(),
  limit: z.int().nullable().default(10),
  note: z.string().optional(),
  address: z.object({ city: z.string(), zip: z.string() }),
});
const PLAN = { name: 'a', limit: 5, note: 'n', address: { city: 'Bern', zip: '3000' } };

it('assigns the fields of an update', async () => {
  const plans = db.keyspace('default', model<unknown>(Plan));
  await plans.set('assigned', PLAN);
  await plans.update('assigned', { limit: null, note: null, address: { city: 'Bern', zip: '3001' } });
  const stored = { name: 'a', limit: null, address: { city: 'Bern', zip: '3001' } };
  expect((await db.keyspace('default').get('assigned'))?.value).toEqual(stored);
});

it('says why it refuses a write', async () => {
  const plans = db.keyspace('default', model(Plan));
  const loose = plans.with(model<unknown>(Plan));
  const spans = plans.with(
    model(z.object({ from: z.int(), to: z.int() }).refine(({ from, to }) => from <= to)),
  );
  await plans.set('kept', PLAN);
  await expect(loose.set('kept', { ...PLAN, secret: 1 })).rejects.toThrow('would read /secret back');
  await expect(loose.update('kept', { limt: 1 })).rejects.toThrow('has no field /limt');
  await expect(loose.update('kept', { name: null })).rejects.toThrow('/name does not fit');
  await expect(plans.update('new', { limit: 1 }, { create: true })).rejects.toThrow(
    'lacks name, note, address',
  );
  await expect(spans.update('kept', { to: 0 })).rejects.toThrow('pass all of them');
  expect((await plans.get('kept'))?.value.address).toEqual(PLAN.address);
});

it('removes an optional field of a refined model', async () => {
  const Span = z
    .object({ from: z.int(), to: z.int().optional() })
    .refine(({ from, to = from }) => from <= to);
  const spans = db.keyspace<Record<string, unknown>>('default', model(Span));
  await spans.set('span', { from: 1, to: 2 });
  await spans.update('span', { from: 3, to: null });
  expect((await spans.get('span'))?.value).toEqual({ from: 3 });
});

const Card = z.object({ kind: z.literal('card'), limit: z.int(), last4: z.string().optional() });
const Bank = z.object({ kind: z.literal('bank') });
const same = (card: unknown): unknown => card;

it.for<[string, z.ZodType, (card: unknown) => unknown]>([
  ['nullable', Card.nullable(), same],
  ['union', z.union([Bank, Card]), same],
  ['discriminated union', z.discriminatedUnion('kind', [Bank, Card]), same],
  ['intersection', z.intersection(z.object({ limit: z.int() }), Card), same],
  ['refinement', Card.optional().refine(() => true), same],
  ['transform', Card.transform(same), same],
  ['preprocess', z.preprocess(same, Card), same],
  ['lazy', z.lazy(() => Card), same],
  ['object', z.object({ card: Card }), (card) => ({ card })],
  ['record', z.record(z.string(), Card), (card) => ({ card })],
  ['array', z.array(Card), (card) => [card]],
  ['tuple', z.tuple([z.int(), Card]), (card) => [1, card]],
])('replaces a nested object as a whole: %s', async ([key, pay, wrap]) => {
  const users = db.keyspace('default', model<unknown>(z.object({ pay })));
  const card = { kind: 'card', limit: 5 };
  const user = { pay: wrap({ ...card, last4: '4242' }) };
  await users.set(key, user);
  await expect(users.update(key, { pay: wrap(card) })).rejects.toThrow('lacks last4: pass all its fields');
  expect((await users.get(key))?.value).toEqual(user);
  for (const stored of [user, { pay: null }, {}]) {
    await db.keyspace('default').set(key, stored);
    await users.update(key, { pay: wrap({ ...card, last4: undefined }) });
    expect((await users.get(key))?.value).toStrictEqual({ pay: wrap(card) });
  }
});

it('leaves no field to a default that each read would generate again', async () => {
  const id = z.string().default(() => crypto.randomUUID());
  const schema = z.object({ id, line: z.object({ id }), note: z.string().optional() });
  const rows = db.keyspace('default', model<unknown>(schema));
  const create = (changes: Members): Promise<unknown> => rows.update('order', changes, { create: true });
  const order = { id: 'a', line: { id: 'b' }, note: undefined };
  await expect(create({ line: order.line })).rejects.toThrow('lacks id, note');
  await expect(create({ ...order, id: undefined })).rejects.toThrow('lacks id');
  await expect(create({ ...order, line: {} })).rejects.toThrow('/line, but lacks id');
  await expect(create({ ...order, line: { id: undefined } })).rejects.toThrow('would read /line/id back');
  await create(order);
  await expect(rows.update('order', { id: null })).rejects.toThrow('/id does not fit');
  expect((await rows.get('order'))?.value).toEqual({ id: 'a', line: { id: 'b' } });
});
