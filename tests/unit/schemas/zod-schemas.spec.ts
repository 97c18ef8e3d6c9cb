import { createDefinition, Schema } from '@holdfast/schema';
import { expect, it } from 'vitest';
import { z } from 'zod';

const tree = z.object({
  name: z
    .string()
    .meta({ id: 'Name', title: 'Name', description: 'Its name.', examples: ['a'], deprecated: true }),
  get children() {
    return z.array(tree).optional();
  },
});
const pet = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('cat') }),
  z.object({ kind: z.literal('dog'), barks: z.boolean() }),
]);
const UUID = '123e4567-e89b-42d3-a456-426614174000';

/** Each model with a value that it accepts, and one that it rejects. */
const MODELS: Readonly<Record<string, readonly [z.ZodType, unknown, unknown]>> = {
  email: [z.email(), "o'neil.a@example.com", 'a..b@example.com'],
  'email with lookaheads': [
    z.string().regex(/^(?!\.)(?!.*\.\.)[\w.]+@[a-z]+\.[a-z]{2,}$/),
    'a.b@example.com',
    'a..b@example.com',
  ],
  'unicode email': [z.email({ pattern: z.regexes.unicodeEmail }), 'é@example.com', 'a b@example.com'],
  uuid: [z.uuid(), UUID, UUID.replace('-4', '-9')],
  guid: [z.guid(), UUID.replace('-4', '-9'), 'x'],
  datetime: [z.iso.datetime(), '2028-02-29T03:04:05.678Z', '2026-02-29T03:04:05Z'],
  'datetime with an offset': [z.iso.datetime({ offset: true }), '2026-01-02T03:04:05-05:00', '2026-01-02'],
  'local datetime': [z.iso.datetime({ local: true }), '2026-01-02T03:04', '2026-01-02T24:00'],
  'datetime in minutes': [z.iso.datetime({ precision: -1 }), '2026-01-02T03:04Z', '2026-01-02T03:04:05Z'],
  date: [z.iso.date(), '2026-12-31', '2026-11-31'],
  time: [z.iso.time(), '03:04', '3:04'],
  duration: [z.iso.duration(), 'P1DT2.5S', 'P1W2D'],
  hostname: [z.hostname(), 'a-b.example.com', `${'a.'.repeat(127)}a`],
  emoji: [z.emoji(), '👍🏽', '1'],
  ipv4: [z.ipv4(), '10.0.0.1', '10.0.0.256'],
  ipv6: [z.ipv6(), '2001:db8::1', '2001:::1'],
  cidr: [z.cidrv6(), '2001:db8::/32', '2001:db8::/129'],
  base64: [z.base64(), 'YQ==', 'YQ='],
  ulid: [z.ulid(), '01ARZ3NDEKTSV4RRFFQ69G5FAV', 'x'],
  e164: [z.e164(), '+4930123456', '030123456'],
  affixes: [z.string().startsWith('a-(').endsWith('].').includes('$'), 'a-($].', 'a-(].'],
  template: [z.templateLiteral(['id-', z.int()]), 'id-12', 'id-x'],
  numbers: [z.number().positive().lt(1).multipleOf(0.1), 0.3, 0.35],
  integer: [z.int(), 2 ** 53 - 1, 2 ** 53],
  tuple: [z.tuple([z.string()], z.int()), ['a', 1], ['a', 'b']],
  record: [z.record(z.enum(['a', 'b']), z.int()), { a: 1, b: 2 }, { a: 1 }],
  intersection: [
    z.intersection(z.looseObject({ a: z.int() }), z.looseObject({ b: z.int() })),
    { a: 1, b: 2 },
    { a: 1 },
  ],
  'tagged union': [pet, { kind: 'dog', barks: true }, { kind: 'dog' }],
  recursion: [tree, { name: 'a', children: [{ name: 'b' }] }, { name: 'a', children: [{}] }],
  'defaults and null': [
    z.object({ a: z.int().default(1).readonly(), b: z.string().nullish() }),
    { a: 1, b: null },
    { a: null },
  ],
  json: [z.object({ a: z.json() }), { a: [{ b: null }] }, 1],
};

it.each(Object.entries(MODELS))('agrees with zod about %s', (_, [model, ...values]) => {
  expect(values.map((value) => model.safeParse(value).success)).toEqual([true, false]);
  for (const io of ['input', 'output'] as const) {
    const schema = Schema.compile(createDefinition(JSON.stringify(z.toJSONSchema(model, { io }))));
    const violations = values.map((value) => schema.validate(Buffer.from(JSON.stringify(value))).violation);
    expect(violations).toEqual([undefined, expect.anything()]);
  }
});
