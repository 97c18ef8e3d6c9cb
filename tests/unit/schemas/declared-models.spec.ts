import { model } from '@holdfast/client';
import { createDefinition, Schema } from '@holdfast/schema';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { toJsonSchema } from '@holdfast/migrate/node';

const Order = z.object({
  placed: z.coerce.date(),
  total: z.coerce.bigint(),
  status: z.enum(['open', 'paid']).default('open'),
  note: z.string().optional(),
});
const ORDER = { placed: new Date(0), total: 2n ** 64n, status: 'open' };

it.each([
  [ORDER, true],
  [{ ...ORDER, note: 'a' }, true],
  [{ ...ORDER, status: undefined }, false],
  [{ ...ORDER, other: 1 }, false],
  [{ ...ORDER, placed: 0 }, false],
  [{ ...ORDER, total: '1' }, false],
])('allows what the codec writes, and refuses what it refuses (%#)', async (value, isAllowed) => {
  const schema = Schema.compile(createDefinition(JSON.stringify(await toJsonSchema(Order))));
  const bytes = model(z.any(), { bigint: true }).encode(JSON.parse(JSON.stringify(value, toJson)));
  expect(schema.validate(bytes).violation === undefined).toBe(isAllowed);
  const write = () => model<unknown>(Order, { bigint: true }).encode(value);
  if (isAllowed) expect(schema.validate(write()).violation).toBeUndefined();
  else expect(write).toThrow(/read .* back as another value/);
});

it('keeps constant defaults, and omits generated ones', async () => {
  const { properties } = (await toJsonSchema(
    z.object({
      constant: z.array(z.int()).default([1]),
      id: z.string().default(() => crypto.randomUUID()),
      at: z.coerce.date().default(() => new Date()),
      ms: z.number().default(() => Date.now()),
    }),
  )) as { readonly properties: Readonly<Record<string, object>> };
  expect(Object.keys(properties).filter((name) => 'default' in properties[name])).toEqual(['constant']);
});

it.each<[string, z.ZodType, unknown]>([
  ['a pattern with a flag', z.string().regex(/^[a-z]+$/i), 'ABC'],
  ['a multiple of a fraction', z.number().multipleOf(0.1), 0.1 + 0.2],
  [
    'a transformed optional field',
    z
      .string()
      .optional()
      .transform((text) => text?.trim()),
    undefined,
  ],
])('allows what the codec writes for %s', async (_, field, value) => {
  const own = z.object({ field });
  const schema = Schema.compile(createDefinition(JSON.stringify(await toJsonSchema(own))));
  expect(schema.validate(model<unknown>(own).encode({ field: value })).violation).toBeUndefined();
});

// Zod 4.6.7 puts the default of a nullable field into one alternative, and takes `optional` to mean that its output can lack the field.
it.each<[string, z.ZodType]>([
  ['nullish', z.int().default(1).nullish()],
  ['nullable', z.int().default(1).nullable()],
  ['optional', z.int().default(1).optional()],
  ['prefault', z.int().prefault(1)],
  ['union', z.union([z.string(), z.int().default(1)])],
  ['preprocess', z.preprocess((value) => value ?? 1, z.int())],
  ['bigint', z.coerce.bigint().default(1n)],
])('takes the default from what the model reads for a missing field: %s', async (_, a) => {
  expect(await toJsonSchema(z.object({ a }))).toMatchObject({
    properties: { a: { default: 1 } },
    required: ['a'],
  });
});

it('requires a field that accepts undefined, if its object still needs the key', async () => {
  const own = z.object({ a: z.unknown(), b: z.any(), c: z.any().optional(), d: z.int().optional() });
  const refined = own.refine(({ d }) => d !== undefined, { path: ['d'] });
  for (const one of [own, refined]) expect(await toJsonSchema(one)).toMatchObject({ required: ['a', 'b'] });
});

it('describes the input of a transformation, without its generated defaults', async () => {
  const describe = async (input: z.ZodType) =>
    JSON.stringify(await toJsonSchema(z.object({ a: input.transform((own) => own).optional() })));
  const create = () => z.object({ id: z.string().default(() => crypto.randomUUID()) });
  expect(await describe(z.email())).not.toBe(await describe(z.string()));
  expect(await describe(create())).toBe(await describe(create().describe('The same.')));
});

it('describes the input of a pipe, also at the root', async () => {
  const create = (input: z.ZodString) => input.transform((text) => text.trim()).pipe(z.email());
  const atRoot = (a: z.ZodString) => z.object({ a }).pipe(z.object({ a: z.string() }));
  const inMiddle = (own: z.ZodString) => z.string().pipe(own).transform(String);
  for (const wrap of [create, atRoot, inMiddle])
    expect(await toJsonSchema(wrap(z.string().max(9)))).not.toEqual(await toJsonSchema(wrap(z.string())));
});

// Zod 4.6.7 merges the sides of an intersection only if they are plain. Otherwise each forbids the fields of the other.
it('refuses an intersection whose schema would refuse its documents', async () => {
  const [a, b] = [z.object({ a: z.int() }), z.object({ b: z.int() })];
  for (const side of [
    a.describe('A'),
    a.meta({ id: 'A' }),
    a.describe('A').or(z.object({})),
    z.record(z.string(), z.int()),
  ])
    await expect(toJsonSchema(z.object({ x: z.array(side.and(b)) }))).rejects.toThrow('an intersection');
  await expect(toJsonSchema(z.object({ x: z.array(a) }).and(z.object({ x: z.array(b) })))).rejects.toThrow(
    'an intersection',
  );
  for (const own of [a.and(b), a.loose().describe('A').and(b.loose())]) {
    const schema = Schema.compile(createDefinition(JSON.stringify(await toJsonSchema(own))));
    expect(schema.validate(model<unknown>(own).encode({ a: 1, b: 2 })).violation).toBeUndefined();
  }
});

it('says so if code gets an object before its fields do', async () => {
  const Inner = z.object({
    status: z.string().default('open'),
    get next() {
      return Inner.optional();
    },
  });
  const derived = z.preprocess((value) => ({ status: 'closed', ...(value as object) }), Inner);
  for (const own of [derived, z.object({ list: z.array(derived) })])
    expect(await toJsonSchema(own)).toMatchObject({ $comment: 'holdfast:derives-values' });
  expect(await toJsonSchema(z.object({ a: z.preprocess(String, z.string()) }))).not.toHaveProperty(
    '$comment',
  );
});

it('marks the objects that refuse to read unknown fields', async () => {
  const Strict = z.strictObject({ a: z.int() });
  const { properties } = (await toJsonSchema(
    z.object({
      strict: Strict,
      extended: Strict.extend({ b: z.int() }).describe('B').optional(),
      never: z.object({}).catchall(z.never()),
      stripped: Strict.strip(),
      loose: Strict.loose(),
    }),
  )) as { readonly properties: Readonly<Record<string, { readonly $comment?: string }>> };
  const marked = Object.keys(properties).filter(
    (name) => properties[name].$comment === 'holdfast:reads strictly',
  );
  expect(marked).toEqual(['strict', 'extended', 'never']);
});

it('has no default for a field that only coerces, or is only annotated with one', async () => {
  const schema = await toJsonSchema(
    z.object({ a: z.coerce.string(), b: z.int().optional().meta({ default: 1 }) }),
  );
  expect(JSON.stringify(schema)).not.toContain('default');
});

it('omits the defaults that the model could not read back', async () => {
  const { properties } = (await toJsonSchema(
    z.object({
      coerced: z.coerce.date().default(new Date(0)),
      date: z.date().default(new Date(0)),
      flag: z.stringbool().default(true),
      name: z.string().min(1).default(''),
    }),
  )) as { readonly properties: Readonly<Record<string, object>> };
  expect(Object.keys(properties).filter((name) => 'default' in properties[name])).toEqual(['coerced']);
});

it('refuses what is no model', async () => {
  await expect(toJsonSchema({} as never)).rejects.toThrow(/a model is/);
});

function toJson(_name: string, value: unknown): unknown {
  return typeof value === 'bigint' ? 1 : value;
}
