import { describe, expect, it } from 'vitest';
import { ITEM_BYTES_MAX, ITEM_DEPTH_MAX } from '../limits.ts';
import { type Item, readItem, sizeOfItem } from '../values/attribute-value.ts';
import { Binder } from './binder.ts';
import { holds } from './condition.ts';
import { EvaluationBudget } from './expression.ts';
import { compileProjection } from './projection.ts';
import { applyUpdate } from './update.ts';

const N = (number: number | string): object => ({ N: String(number) });
const list = (...numbers: number[]): object => ({ L: numbers.map(N) });
const ITEM = readItem({
  n: N(5),
  s: { S: 'héllo' },
  l: list(0, 1, 2),
  m: { M: { a: N(1) } },
  tags: { SS: ['a', 'b'] },
  b: { B: '+w==' },
});
const VALUES = {
  ':one': N(1),
  ':five': N('5.0'),
  ':max': N('9'.repeat(38)),
  ':tiny': N('1e-37'),
  ':h': { S: 'hé' },
  ':a': { S: 'a' },
  ':set': { SS: ['b', 'a'] },
  ':list': list(7),
  ':byte': { B: 'AQ==' },
};
const bind = (): Binder => new Binder({ ExpressionAttributeValues: VALUES });
const test = (text: string, item = ITEM): boolean =>
  holds(bind().condition('ConditionExpression', text)!, item);
const update = (text: string): object => applyUpdate(bind().update(text)!, ITEM, new EvaluationBudget());

describe('conditions', () => {
  it.each([
    ['n = :five', true],
    ['absent <> :one', true],
    ['s <> :one', true],
    ['absent < :one OR absent >= :one OR s > :one', false],
    ['NOT absent = :one', true],
    ['n = :five OR n = :one AND n = :one', true],
    ['NOT n = :five AND n = :one', false],
    ['n between :one and :max', true],
    ['n BETWEEN :five AND :five AND n <= :five AND n >= :five', true],
    ['n BETWEEN :tiny AND :one OR n < :five OR n > :five OR n <> :five', false],
    ['n IN (:one, l[1], :five)', true],
    ['tags = :set', true],
    ['b > :byte', true],
    ['begins_with(s, :h) AND contains(tags, :a) AND contains(l, :one)', true],
    ['size(s) = n AND size(m) = m.a AND size(b) = :one', true],
    ['attribute_exists(l[3]) OR attribute_exists(m.a.b) OR attribute_exists(toString)', false],
  ])('%s is %s', (text, result) => {
    expect(test(text)).toBe(result);
  });

  it.each([
    ['n =', 'token: "<EOF>"'],
    ['((n = :one))', 'redundant parentheses'],
    ['size(n)', 'not allowed to be used this way'],
    ['if_not_exists(n, :one) = :one', 'not allowed to be used this way'],
    ['attribute_exists(:one)', 'requires a document path'],
    ['n BETWEEN :five AND :one', 'upper bound'],
    ['begins_with(s, :one)', 'operand type: N'],
    ['status = :one', 'reserved keyword'],
    [`${'('.repeat(200)}n = :one${')'.repeat(200)}`, 'too many nested'],
  ])('refuses %s', (text, message) => {
    expect(() => test(text)).toThrow(message);
  });

  it('ends at its budget', () => {
    const item = readItem({ l: list(...Array.from({ length: 30_000 }, () => 2)) });
    expect(() => test(Array.from({ length: 100 }, () => 'contains(l, :one)').join(' OR '), item)).toThrow(
      'too much data',
    );
  });
});

describe('updates', () => {
  it.each([
    ['SET n = m.a, m.a = n', { n: N(1), m: { M: { a: N(5) } } }],
    ['REMOVE l[0], l[2], l[9] SET l[1] = n', { l: list(5) }],
    ['SET l[9] = n, l[7] = :one', { l: list(0, 1, 2, 1, 5) }],
    ['SET l = list_append(:list, l), c = if_not_exists(c, :one) - n', { l: list(7, 0, 1, 2), c: N(-4) }],
    ['ADD n :tiny, c :one', { n: N(`5.${'0'.repeat(36)}1`), c: N(1) }],
    ['DELETE tags :set, absent :set', { tags: undefined }],
  ])('%s', (text, changes) => {
    expect(update(text)).toEqual({ ...ITEM, ...changes });
  });

  it.each([
    ['ADD n :max', 'more than 38 significant digits'],
    ['ADD s :one', 'incorrect data type'],
    ['SET absent.a = :one', 'invalid for update'],
    ['SET n = absent', 'does not exist'],
    ['SET m.a = :one REMOVE m', 'overlap'],
    ['SET l[0] = :one, l.a = :one', 'conflict'],
    ['SET n = :one SET s = :one', 'only be used once'],
  ])('refuses %s', (text, message) => {
    expect(() => update(text)).toThrow(message);
  });

  it('refuses to move a value below the deepest level', () => {
    const nest = (depth: number): object =>
      depth === 1
        ? N(1)
        : depth % 2 === 0
          ? { L: [nest(depth - 1), N(1)] }
          : { M: { a: nest(depth - 1), b: N(1) } };
    const move = (depth: number): Item =>
      applyUpdate(
        bind().update('SET m.a = a')!,
        readItem({ m: { M: {} }, a: nest(depth) }),
        new EvaluationBudget(),
      );
    expect(move(ITEM_DEPTH_MAX - 1)['m']).toEqual({ M: { a: nest(ITEM_DEPTH_MAX - 1) } });
    expect(() => move(ITEM_DEPTH_MAX)).toThrow('Nesting Levels');
  });
});

describe('the budget for maps', () => {
  const repeat = <T>(length: number, create: (i: number) => T): T[] =>
    Array.from({ length }, (_, i) => create(i));
  const map = (members: number): object => ({
    M: Object.fromEntries(repeat(members, (i) => [i.toString(36), { NULL: true }])),
  });
  const copy = (count: number): string => `SET ${repeat(count, (i) => `x${i} = a`).join()}`;

  it.each([
    ['one map', map(10_000)],
    ['a list of maps', { L: repeat(10_000, () => map(0)) }],
  ])('ends sooner for %s than for a list of as many numbers', (_, value) => {
    const uses = [
      (item: Item) => test(repeat(15, () => 'a = b').join(' AND '), item),
      (item: Item) => test(repeat(30, () => 'size(a) > :one').join(' AND '), item),
      (item: Item) => applyUpdate(bind().update(copy(30))!, item, new EvaluationBudget()),
    ];
    const numbers = list(...repeat(10_000, () => 2));
    for (const use of uses) {
      expect(use(readItem({ a: numbers, b: numbers }))).toBeTruthy();
      expect(() => use(readItem({ a: value, b: value }))).toThrow('too much data');
    }
  });

  it('suffices to compare and copy a map that fills an item', () => {
    const item = readItem({ a: map(77_000) });
    expect(sizeOfItem(item) / ITEM_BYTES_MAX).toBeCloseTo(1, 1);
    const binder = new Binder({ ExpressionAttributeValues: { ':old': item['a'] } });
    const budget = new EvaluationBudget();
    expect(holds(binder.condition('ConditionExpression', 'a = :old')!, item, budget)).toBe(true);
    expect(Object.keys(applyUpdate(binder.update('SET b = a REMOVE a')!, item, budget))).toEqual(['b']);
  });
});

it('projects the elements of a list in their order, and omits what is missing', () => {
  expect(compileProjection(bind().projection('l[2], l[0], l[5], m.b, n'))(ITEM)).toEqual({
    l: list(0, 2),
    n: N(5),
  });
});
