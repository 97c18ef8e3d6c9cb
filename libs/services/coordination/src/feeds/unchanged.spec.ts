import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { changesValue } from './unchanged.ts';

const toVersion = (text: string, type = 'application/json') => ({
  revision: 1,
  contentType: utf8(type),
  value: utf8(text),
});

it.each([
  ['{"a":1,"b":[2]}', '{ "b": [2.0], "a": 1 }', false],
  ['9007199254740993', '9007199254740993', false],
  ['9007199254740993', '9007199254740992', true],
  ['[1,2]', '[2,1]', true],
  ['[]', '{}', true],
  ['{}', '{"a":null}', true],
  ['{"__proto__":{}}', '{"a":{}}', true],
  ['{', '{ ', true],
])('from %s to %s is a change: %s', (old, current, expected) =>
  expect(changesValue({ old: toVersion(old), new: toVersion(current) })).toBe(expected),
);

it('compares content types, and the bytes of text', () => {
  const old = toVersion('1', 'text/plain');
  expect(
    [old, toVersion('1'), toVersion('1 ', 'text/plain'), undefined].map((current) =>
      changesValue({ old, new: current }),
    ),
  ).toEqual([false, true, true, true]);
});
