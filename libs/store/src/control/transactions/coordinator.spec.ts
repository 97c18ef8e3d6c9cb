import { utf8 } from '@holdfast/io';
import { EMPTY_TRANSACTION_MESSAGE, type ErrorCode, TransactionMessageKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import type { RangeReadWaiter } from '../../range/reads.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { Coordinator } from './coordinator.ts';
import { encodeTransactionId } from '../../range/state/transactions/transaction-id.ts';

it('does not call a transaction undecided whose decision a split has moved during the request', () => {
  let waiter: RangeReadWaiter | undefined;
  const replica = {
    isLeader: true,
    transactions: { decided: new Map() },
    read: (one: RangeReadWaiter) => (waiter = one),
  };
  let located: object | undefined = replica;
  const parts = [
    {},
    { wake: () => undefined },
    { locate: () => ({ replica: located }) },
    () => undefined,
  ] as unknown as ConstructorParameters<typeof Coordinator>;
  const coordinator = new Coordinator(...parts);
  const answers: (ErrorCode | 'dropped')[] = [];
  const inquire = (): void =>
    coordinator.inquire(
      {
        ...EMPTY_TRANSACTION_MESSAGE,
        kind: TransactionMessageKind.inquire,
        key: dataKey(7, utf8('m')),
        transaction: encodeTransactionId(6 as never, 1, 1),
      },
      ({ refusal }) => answers.push(refusal ?? 'dropped'),
    );
  inquire();
  waiter?.readable();
  inquire();
  located = undefined;
  waiter?.readable();
  expect(answers).toEqual(['dropped', 'HF_WRONG_RANGE']);
});
