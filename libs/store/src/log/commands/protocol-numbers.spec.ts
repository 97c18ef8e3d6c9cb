import { Condition, OpKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { ConditionKind, MutationKind } from './command.ts';
import { conditionInLog, toOpKind } from './protocol-numbers.ts';

it('each condition of the protocol has the number of the same condition in the log', () => {
  const inLog = Object.entries(Condition).map(([name, condition]) => [name, conditionInLog(condition)]);
  expect(Object.fromEntries(inLog)).toEqual(ConditionKind);
});

it.each(['put', 'delete', 'increment', 'transaction', 'deleteRange', 'dropKeyspace'] as const)(
  'a %s in the log answers the operation of that name',
  (name) => {
    expect(toOpKind(MutationKind[name])).toBe(OpKind[name]);
  },
);

it('what the node itself proposes answers no request', () => {
  expect(() => toOpKind(MutationKind.expire)).toThrow(/no request/);
});
