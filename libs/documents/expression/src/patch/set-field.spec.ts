import { decodeUtf8, utf8 } from '@holdfast/io';
import { parsePath } from '@holdfast/index';
import { expect, it } from 'vitest';
import { EMPTY_OBJECT } from './json-text.ts';
import { removeField, setField, setMembers } from './set-field.ts';
import { FieldError } from '../value/field-error.ts';

const set = (json: string, path: string, value: string): string =>
  setField(utf8(json), parsePath(path), value);

it('changes one field and no other byte', () => {
  expect(set('{ "a": 1.0, "b": {"c": 2} }', 'b.c', '3')).toBe('{ "a": 1.0, "b": {"c": 3} }');
  expect(set('{"a":[1,2,3]}', 'a[1]', '"x"')).toBe('{"a":[1,"x",3]}');
});

it('makes what is missing', () => {
  expect(set('{}', 'a', '1')).toBe('{"a":1}');
  expect(set('{"a":1 }', 'b.c', '2')).toBe('{"a":1 ,"b":{"c":2}}');
  expect(set('{"b":{ }}', 'b."c d"', 'null')).toBe('{"b":{ "c d":null}}');
});

it('names what is in the way', () => {
  expect(() => set('{"a":5}', 'a.b', '1')).toThrow(new FieldError('a is not an object'));
  expect(() => set('{"a":[1]}', 'a[3]', '1')).toThrow(new FieldError('a has no element 3'));
  expect(() => set('5', 'a', '1')).toThrow(new FieldError('the document is not an object'));
  expect(() => set('x', 'a', '1')).toThrow(new FieldError('the value is not JSON'));
});

it('removes every occurrence of a member, and leaves the others as they are written', () => {
  const members = ['"a": 1.0', String.raw`"\u0061":[1]`, '"b" :1e0', '"ab":{"a":2}'];
  const remove = (json: string, path: string): unknown =>
    decodeUtf8(removeField(utf8(json), parsePath(path)));
  // All lists of up to four of these members.
  for (let number = 0; number < 5 ** 4; number++) {
    const chosen = Array.from(number.toString(5)).flatMap((digit) => members[Number(digit) - 1] ?? []);
    const kept = chosen.filter((member) => members.indexOf(member) >= 2).join(' , ');
    expect(remove(`{"o":{${chosen.join(' , ')}},"a":0}`, 'o.a')).toBe(`{"o":{${kept}},"a":0}`);
  }
  expect(() => remove('{"a":[{"b":1}]}', 'a.b')).toThrow('a is an array');
  expect(remove('{"a":[{"b":1}]}', 'a[0].b')).toBe('{"a":[{}]}');
  expect(() => remove('x', 'a')).toThrow(FieldError);
});

it('sets several members as if one after the other', () => {
  const attempt = (compute: () => Uint8Array): unknown => {
    try {
      return decodeUtf8(compute());
    } catch (error) {
      return error;
    }
  };
  const texts = [
    '{}',
    ' { } ',
    '{ "b": 1.0, "é":{"a":2} } ',
    String.raw`{"a":1,"b":2,"\u0061":3}`,
    '[]',
    '5',
    'x',
    '',
  ];
  const lists = [['a'], ['a', 'b'], ['b', 'a'], ['c', 'é', 'a"', 'b']];
  for (const json of [EMPTY_OBJECT, ...texts.map((text) => utf8(text))])
    for (const names of lists) {
      const values = names.map((name) => JSON.stringify([name]));
      const inTurn = (): Uint8Array =>
        names.reduce((before, name, i) => utf8(setField(before, [name], values[i])), json);
      expect(attempt(() => setMembers(json, names, values))).toEqual(attempt(inTurn));
    }
});
