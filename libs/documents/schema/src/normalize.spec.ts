import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { createDefinition } from './definition.ts';
import { Schema } from './schema.ts';

const DRAFT_7 = '"$schema":"http://json-schema.org/draft-07/schema#"';
const TREE = '{"$id":"T0","type":"array","items":{"$ref":"T0"}}';

// The cases with a version are excerpts of the default output of that generator. Each has a valid document, and then invalid ones.
it.each([
  [
    'zod-to-json-schema 3.25.2',
    `{"properties":{"t":{"items":[{"type":"string"}],"additionalItems":{"type":"boolean"}},"u":{"$ref":"#/properties/t/items/0"},"v":{"$ref":"#/properties/t/additionalItems"}},${DRAFT_7}}`,
    '{"t":["a",true],"u":"b","v":true} {"t":["a","b"]} {"u":1} {"v":1}',
  ],
  ['valibot 1.6.0', `{"type":"array","items":[],"additionalItems":false,${DRAFT_7}}`, '[] [1]'],
  [
    'effect 3.22.6',
    `{${DRAFT_7},"$defs":{"Int":{"type":"integer"}},"properties":{"a":{"$id":"/schemas/unknown"},"b":{"$id":"/schemas/unknown","title":"b"},"i":{"$ref":"#/$defs/Int","exclusiveMinimum":0}}}`,
    '{"i":1} {"i":0} {"i":1.5}',
  ],
  ['genson 1.4.0', '{"$schema":"http://json-schema.org/schema#","required":["a"]}', '{"a":1} {}'],
  ['TypeBox 0.34.52', `{"items":[${TREE},${TREE}],"additionalItems":false}`, '[[],[[]]] [[],[1]] [[],[],[]]'],
  [
    'pydantic 2.14.4',
    '{"ge":3,"minimum":1,"lt":9007199254740994,"multiple_of":2}',
    '9007199254740992 9007199254740994 2 5',
  ],
  ['OpenAPI 3.0', '{"type":"number","nullable":true,"minimum":0,"exclusiveMinimum":true}', 'null 0 "a"'],
  [
    'draft-07',
    '{"dependencies":{"a":["b"],"c":{"$ref":"#d"}},"definitions":{"x":{"$id":"#d","required":["d"]}}}',
    '{"a":1,"b":1,"c":1,"d":1} {"a":1} {"c":1}',
  ],
])('enforces a schema of %s', (_, source, documents) => {
  const definition = createDefinition(source);
  const [valid, ...invalid] = documents
    .split(' ')
    .map((json) => Schema.compile(definition).validate(utf8(json)).violation);
  expect(valid).toBeUndefined();
  expect(invalid).not.toContain(undefined);
  expect(createDefinition(definition.text)).toEqual(definition);
});

it('does not rewrite names of members, values or numbers', () => {
  const text =
    '{"properties":{"ge":{"const":{"ge":1.0,"items":[]}},"additionalItems":{},"1":{"$ref":"#/properties/additionalItems"}}}';
  expect(createDefinition(text)).toEqual({ text });
});

it.each([
  ['{"type":"string","enum":["a"],"nullable":true}', '"anyOf"'],
  ['{"format":"date","gt":"2020-01-01"}', '"pattern" for a string'],
  ['{"prefixItems":[{}],"additionalItems":false}', 'rename it to "items"'],
  ['{"type":"Date"}', 'a string for a date'],
  ['{"$ref":"A","$defs":{"a":{"$id":"A"},"b":{"$id":"A","type":"null"}}}', 'rename one'],
])('refuses %s, and names the change', (source, advice) => {
  expect(() => createDefinition(source)).toThrow(advice);
});
