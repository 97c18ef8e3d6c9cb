import { expect, it } from 'vitest';
import { locatePointer, setMember, splitMembers } from '../parts/json-text.ts';
import { addSampledFields, listDeclaredFields, splitPointer } from './fields.ts';
import {
  describeCost,
  listOperators,
  parseFilters,
  type Selection,
  toOperand,
  toStatement,
} from './selection.ts';

const ALL: Selection = { keyspace: 'shop', prefix: '', filters: [], sort: '_key', isDescending: false };

it('finds the fields of a schema behind references and alternatives, also with a cycle', () => {
  const schema = JSON.stringify({
    $ref: '#/$defs/Node',
    $defs: {
      State: { enum: ['open', 'closed'] },
      Node: {
        required: ['id'],
        anyOf: [{ required: ['next'] }, { $ref: '#/$defs/Node' }],
        properties: {
          id: { type: 'integer' },
          state: { $ref: '#/$defs/State' },
          note: { anyOf: [{ type: 'string' }, { type: 'null' }] },
          next: { type: ['string', 'object'] },
        },
      },
    },
  });
  const fields = listDeclaredFields(schema);
  expect(fields.map(({ name, type, isRequired }) => [name, type, isRequired])).toEqual([
    ['id', 'number', true],
    ['state', 'string', false],
    ['note', 'string', false],
    ['next', undefined, false],
  ]);
  expect(fields[1].choices).toEqual(['"open"', '"closed"']);
  expect(listDeclaredFields('true')).toEqual([]);
});

it('adds the fields of documents after the known ones', () => {
  const documents = ['{"b":1,"a":null,"c":1}', '{"a":"x","c":true}'].map(
    (text) => splitMembers(text) ?? new Map(),
  );
  expect(addSampledFields([{ name: 'a', type: undefined }], documents)).toEqual([
    { name: 'a', type: 'string' },
    { name: 'b', type: 'number' },
    { name: 'c', type: undefined },
  ]);
});

it.each([
  ['{"é":1.10, "b":2}', 'b', '9007199254740993', '{"é":1.10, "b":9007199254740993}'],
  ['{\n  "a": 1\n}', 'b', '"x"', '{\n  "a": 1,\n  "b": "x"\n}'],
  ['{}', 'a"', '1', String.raw`{"a\"":1}`],
  ['{"a":1, "b":2, "a":3}', 'a', undefined, '{"b":2}'],
  ['{"a":1}', 'a', undefined, '{}'],
])('changes one member of %j, and no other character', (json, name, value, changed) => {
  expect(setMember(json, name, value)).toBe(changed);
});

it('follows a JSON pointer as far as the document has it', () => {
  const json = '{"é":0,"a/b":[1,{"c":7}]}';
  expect(json.slice(locatePointer(json, '/a~1b/1/c'))).toBe('7}]}');
  expect(json.slice(locatePointer(json, '/a~1b/1/absent'))).toBe('{"c":7}]}');
  expect([splitPointer('/a~1b/1'), splitPointer('')]).toEqual([{ name: 'a/b', rest: '/1' }, undefined]);
});

it('writes filters as SQL, with quoted names, escaped patterns and all digits', () => {
  const filters = parseFilters(
    JSON.stringify([
      ['.id', '=', toOperand('9007199254740993', '=', 'number')],
      ['.zip', '<>', toOperand('8001', '<>', 'string')],
      ['.first name', 'contains', toOperand("o'_", 'contains', undefined)],
      ['._key', 'is null', '""'],
      ['.shop', 'has element', toOperand('"7"', 'has element', 'json')],
      ['.a', '=', '1 OR TRUE'],
      ['.a', 'OR', '1'],
    ]),
  );
  expect(toStatement({ ...ALL, prefix: '5%', filters, sort: '.order', isDescending: true })).toBe(
    String.raw`SELECT * FROM shop WHERE shop._key LIKE '5\%%' AND id = 9007199254740993 AND zip <> '8001' AND "first name" ILIKE '%o''\_%' AND _value._key IS NULL AND '7' IN _value.shop ORDER BY "order" DESC`,
  );
  expect(parseFilters('{')).toEqual([]);
});

it.each([
  ['True', 'boolean'],
  ['1', 'boolean'],
  ['.5', 'number'],
  ['2,000', 'number'],
  ['true', 'number'],
] as const)('refuses %s as a filter of a column of the type %s', (text, type) => {
  expect(toOperand(text, '<>', type)).toBeUndefined();
});

it('offers only the operators that can match the type of a column', () => {
  expect(listOperators('json')).toEqual(['has element', 'is null', 'is not null']);
  expect(listOperators('number')).not.toContain('contains');
});

it('says what a plan without an index reads', () => {
  const filtered: Selection = { ...ALL, filters: [['.a', '=', '1']] };
  const cost = (...steps: readonly string[]) =>
    describeCost(
      { step: 'merge', from: steps.map((step) => ({ step, detail: 'by-a (a)' })) },
      filtered,
      '9 rows',
    )?.text;
  expect(cost('sort', 'full scan')).toBe('No index is used, so sorting reads the whole keyspace (9 rows).');
  expect(cost('key range')).toBe(
    'No index is used, so filling a page can read all rows in the range of keys.',
  );
  expect(cost('index')).toBe('Uses the index by-a.');
  expect(cost('index', 'sort')).toContain('all of them are read');
});
