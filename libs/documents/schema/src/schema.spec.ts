import { utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { describe, expect, it } from 'vitest';
import { createDefinition, SCHEMA_BYTES_MAX } from './definition.ts';
import { JsonType } from './schema-node.ts';
import { Schema } from './schema.ts';

const compile = (schema: object | string): Schema =>
  Schema.compile(createDefinition(typeof schema === 'string' ? schema : JSON.stringify(schema)));

/** `<pointer> <rule>`, or `valid`. */
function judge(schema: object | string, json: string): string {
  const { violation } = compile(schema).validate(utf8(json));
  return violation === undefined ? 'valid' : `${violation.pointer} ${violation.rule}`;
}

const tagged = (tag: string, type: string): object => ({ properties: { n: { type }, tag: { const: tag } } });
const times = <T>(length: number, create: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => create(i));

it.each<[object | string, string, string]>([
  ['{"maximum":9007199254740992}', '9007199254740993', ' maximum'],
  ['{"exclusiveMinimum":0.1}', '0.10000000000000000001', 'valid'],
  ['{"exclusiveMinimum":0}', '1e-999', 'valid'],
  ['{"minimum":-1e400}', '-5', 'valid'],
  ['{"minimum":1e20}', '5', ' minimum'],
  ['{"multipleOf":0.01}', '19.99', 'valid'],
  ['{"multipleOf":0.01}', '19.991', ' multipleOf'],
  ['{"multipleOf":1024}', '1e99999999', 'valid'],
  ['{"multipleOf":3}', '1e99999999', ' multipleOf'],
  [{ type: 'integer' }, '1.0', 'valid'],
  [{ type: 'integer' }, '1.00000000000000000001', ' type'],
  ['{"const":{"a":[1e2],"b":"é"}}', '{"b":"\\u00e9", "a":[100.0]}', 'valid'],
  [{ uniqueItems: true }, '[9007199254740992,9007199254740993]', 'valid'],
  [{ uniqueItems: true }, '[1,"1",{"a":1},10e-1]', '/3 uniqueItems'],
  [{ maxLength: 1 }, '"\\ud83d\\ude00"', 'valid'],
  [{ minLength: 2 }, '"😀"', ' minLength'],
  [{ maxProperties: 1 }, '{"a":1}', 'valid'],
  [{ additionalProperties: { items: { type: 'null' } } }, '{"x,[":[],"a/~":[null, [1]]}', '/a~1~0/1 type'],
  [{ properties: { a: { required: ['b'] } } }, '{"\\u0061":{}}', '/a/b required'],
  [{ required: ['__proto__'] }, '{}', '/__proto__ required'],
  [{ propertyNames: { maxLength: 1 } }, '{"a":1,"bc":2}', '/bc propertyNames'],
  [{ dependentRequired: { a: ['b'] } }, '{"a":1}', '/b dependentRequired'],
  [
    { allOf: [{ properties: { a: true } }], unevaluatedProperties: false },
    '{"a":1,"b":2}',
    '/b unevaluatedProperties',
  ],
  [{ anyOf: [{ type: 'string', maxLength: 1 }, { type: 'null' }] }, '"ab"', ' maxLength'],
  [{ anyOf: [{ type: 'string' }, { type: 'null' }] }, '1', ' anyOf'],
  [{ oneOf: [tagged('a', 'string'), tagged('b', 'null')] }, '{"n":1,"tag":"b"}', '/n type'],
  [{ oneOf: [{ minimum: 1 }, { maximum: 3 }] }, '2', ' oneOf'],
  [{ format: 'date-time' }, '"2026-02-29T00:00:00Z"', ' format'],
  [{ format: 'date-time' }, '"2028-02-29T00:00:00"', 'valid'],
  [{ format: 'email' }, '"no address"', 'valid'],
  [{ properties: { a: { type: 'string' } } }, '{"a":"x","\\u0061":"y"}', '/a json'],
  [{}, '{"a":', ' json'],
  [{ items: { $ref: '#' } }, ' [\n[] ] ', 'valid'],
])('judges %j on %s as "%s"', (schema, json, verdict) => {
  expect(judge(schema, json)).toBe(verdict);
});

it.each<[object | string, string]>([
  [
    { properties: { a: { nullable: true } } },
    'at "/properties/a/nullable" in the schema: this keyword cannot be enforced',
  ],
  [{ $defs: { unused: { $dynamicRef: '#a' } } }, 'cannot be enforced'],
  [{ $ref: 'https://example.com/a.json' }, 'never fetched'],
  [{ $ref: '#/enum/0', enum: [{}] }, 'does not refer to a schema'],
  [{ $schema: 'http://json-schema.org/draft-03/schema#' }, 'generate the schema for'],
  [{ anyOf: [{ $ref: '#' }] }, 'refers to itself'],
  [{ items: [{}], prefixItems: [{}] }, 'an object or a boolean'],
  [{ type: 'constructor' }, 'the types are'],
  [{ minLength: 1.5 }, 'an integer'],
  [{ exclusiveMinimum: true }, 'a number'],
  [{ multipleOf: 0 }, 'positive'],
  ['{"type":"string","type":"null"}', 'repeated'],
  ['{"type": tr ue}', 'not JSON'],
  [{ pattern: '(((){999}){999}){999}' }, 'more than 100000 parts'],
  [{ pattern: '\\p{Unknown}' }, 'not a Unicode property'],
  [{ title: 'x'.repeat(SCHEMA_BYTES_MAX) }, 'the limit is 131072'],
  [{ $id: 'x'.repeat(1025) }, 'more than 1024 characters'],
  ['{"not":'.repeat(65) + '{}' + '}'.repeat(65), 'deeper than 64'],
])('refuses schema %#', (schema, message) => {
  expect(() => compile(schema)).toThrow(message);
});

describe('the work for a document', () => {
  it('is limited when references multiply it', FULL_SCALE_ONLY, () => {
    const twice = (i: number): object => ({ allOf: times(2, () => ({ $ref: `#/$defs/${i + 1}` })) });
    const $defs = { ...Object.fromEntries(times(30, (i) => [i, twice(i)])), 30: {} };
    expect(judge({ $ref: '#/$defs/0', $defs }, '1')).toBe(' limit');
  });

  it('is limited in depth before the stack is', () => {
    const schema = { items: { allOf: [{ anyOf: [{ oneOf: [{ $ref: '#' }] }] }] } };
    expect([100, 250].map((depth) => judge(schema, '['.repeat(depth) + ']'.repeat(depth)))).toEqual([
      'valid',
      ' limit',
    ]);
  });

  it('suffices for a megabyte with a pattern', () => {
    expect(
      judge({ items: { pattern: '^[a-z]+$' } }, JSON.stringify(times(10_000, () => 'x'.repeat(100)))),
    ).toBe('valid');
  });

  // Replicas of different releases must count alike. If this changes, keep the old count for older versions of the commands.
  it('is the same in every release', () => {
    const schema = compile({
      properties: {
        id: { format: 'uuid', pattern: '^(?!f)' },
        price: { anyOf: [{ type: 'null' }, { multipleOf: 0.5, minimum: 1e-20 }] },
        tags: { items: { enum: ['a', 1] }, uniqueItems: true, contains: { const: 1 } },
      },
      dependentRequired: { id: ['tags'] },
      unevaluatedProperties: { maxLength: 3 },
    });
    const json = utf8(
      '{"id":"123e4567-e89b-12d3-a456-426614174000","price":1.5,"tags":["a",1],"\\u00e9":"x"}',
    );
    expect([schema.validate(json), schema.validate(json)]).toEqual(times(2, () => ({ steps: 1326 })));
  });
});

it('uses the Unicode tables of its definition, and not those of the runtime', () => {
  const definition = createDefinition('{"pattern":"^\\\\p{Nd}$"}');
  const verdicts = [definition, { ...definition, unicode: { Nd: '1c a' } }].map(
    (one) => Schema.compile(one).validate(utf8('"٣"')).violation?.rule,
  );
  expect(verdicts).toEqual([undefined, 'pattern']);
});

it('knows which types a path can have', () => {
  const closed = (properties: object): object => ({
    type: 'object',
    properties,
    additionalProperties: false,
  });
  const schema = compile({
    ...closed({
      pet: { oneOf: [{ $ref: '#/$defs/cat' }, closed({ barks: { type: 'boolean' } }), { type: 'null' }] },
      tags: { type: 'array', items: { enum: ['a', 1] } },
      free: { type: 'object' },
    }),
    patternProperties: { '^x_': { type: 'number' } },
    $defs: { cat: closed({ lives: { type: 'integer' } }) },
  });
  const paths = [
    ['pet', 'lives'],
    ['pet', 'barks'],
    ['tags', 0],
    ['x_1'],
    ['pet', 'flies'],
    ['tags', 'a'],
    ['other'],
  ];
  expect(paths.map((path) => schema.findTypes(path))).toEqual([
    JsonType.integer,
    JsonType.boolean,
    JsonType.string | JsonType.integer,
    JsonType.number,
    0,
    0,
    0,
  ]);
  expect(schema.findTypes(['free', 'a', true])).not.toBe(0);
});

it.each([
  ['{"id":"a","profile":{"$packed":"AAAA"}}', 'packed'],
  [String.raw`{"id":"a","list":[{"\u0024map":{"role":"admin"}}]}`, 'packed'],
  ['{"id":"a","note":"$packed","tags":{"$set":["$map"]}}', undefined],
])('a table with a schema refuses values that are wrapped: %s', (json, rule) => {
  const key = [{ name: 'id', type: 'S' }] as const;
  const [own, none] = [createDefinition('{"required":["id"]}'), createDefinition('{"$comment":""}')].map(
    (definition) =>
      Schema.compile({ ...definition, key }).validate(utf8(json), false, utf8('a')).violation?.rule,
  );
  expect([own, none]).toEqual([rule, undefined]);
});
