import { Condition } from '@holdfast/wire';
import { describe, expect, it } from 'vitest';
import { entityTag, matchesEntityTag, writeCondition } from './entity-tag.ts';

describe('writeCondition', () => {
  it('understands revisions, * and absence', () => {
    expect(writeCondition(undefined, undefined).condition).toBe(Condition.none);
    expect(writeCondition('*', undefined).condition).toBe(Condition.exists);
    expect(writeCondition(undefined, '*').condition).toBe(Condition.absent);
    expect(writeCondition(entityTag(42), undefined)).toEqual({
      condition: Condition.revisionEquals,
      revision: 42,
    });
  });

  it('takes revision 0, which responses report for an absent key', () => {
    expect(writeCondition(entityTag(0), undefined)).toEqual({
      condition: Condition.revisionEquals,
      revision: 0,
    });
  });

  it.each(['W/"42"', '"42-gzip"', '"42--gzip"', '"42-br"', '"42-zstd"', 'W/"42-gzip"'])(
    'takes %s, which a compressing proxy makes of "42"',
    (tag) => {
      expect(writeCondition(tag, undefined).revision).toBe(42);
      expect(matchesEntityTag(tag, 42)).toBe(true);
    },
  );

  it.each([
    ['"1"', '*'],
    ['1', undefined],
    ['"1", "2"', undefined],
    ['W/1', undefined],
    ['"01"', undefined],
    ['"1-"', undefined],
    ['"1-2"', undefined],
    ['"9007199254740993"', undefined],
    ['', undefined],
    [undefined, '"1"'],
  ])('refuses If-Match %j with If-None-Match %j', (ifMatch, ifNoneMatch) => {
    expect(() => writeCondition(ifMatch, ifNoneMatch)).toThrow('HF_BAD_REQUEST');
  });
});

it('compares the tags of a read', () => {
  expect(matchesEntityTag('"7"', 7)).toBe(true);
  expect(matchesEntityTag('"5", W/"7"', 7)).toBe(true);
  expect(matchesEntityTag('*', 7)).toBe(true);
  expect(matchesEntityTag('"8"', 7)).toBe(false);
});
