import { Prng, utf8 } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { isPlainJson } from './plain-json.ts';
import { findJsonProblem, JSON_DEPTH_MAX } from './scanner.ts';

describe('isPlainJson', () => {
  it.each([
    '{}',
    ' {"a": 1, "b": {"a": 1, "c": 2}, "c": [{"a": 1}, {"a": 1}]} ',
    '[1,"\\n"]',
    '"é"',
    '1e5',
    'null',
  ])('accepts %s', (text) => {
    expect(isPlainJson(utf8(text))).toBe(true);
  });

  it.each([
    ['a repeated member', '{"a":1,"b":2,"a":3}'],
    ['a member that is repeated in another spelling', '{"a":1,"\\u0061":3}'],
    ['a repeated member in an element', '[{"a":{"b":1},"a":3}]'],
    ['a line feed', '{"a":\n1}'],
    ['a carriage return', '1\r'],
    ['text that would end its row', '{"a":1}},{"key":"forged"'],
    ['a trailing comma', '{"a":1,}'],
    ['nothing', ''],
    ['too many levels', `{"a":${'['.repeat(JSON_DEPTH_MAX)}${']'.repeat(JSON_DEPTH_MAX)}}`],
  ])('rejects %s', (_, text) => {
    expect(isPlainJson(utf8(text))).toBe(false);
  });

  it('accepts no damaged document that the scanner rejects', () => {
    const random = new Prng(1);
    const verdicts = new Set<boolean>();
    for (let round = 0; round < 20_000; round++) {
      const bytes = utf8('{"id":12, "name":"é\\"x","tags":[true,{"a":null}],"n":-1.5e3}');
      bytes[random.nextU32() % bytes.length] = random.nextU32() % 256;
      const part = bytes.subarray(0, bytes.length - (round % 2) * (random.nextU32() % 8));
      verdicts.add(isPlainJson(part));
      if (isPlainJson(part)) expect(findJsonProblem(part)).toBeUndefined();
    }
    expect(verdicts.size).toBe(2);
  });
});
