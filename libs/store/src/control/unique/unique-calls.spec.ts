import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { EMPTY_TRANSACTION_MESSAGE, type ErrorCode, TransactionMessageKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { CommandBuilder } from '../../log/commands/command-builder.ts';
import { type MutationVerdict, refused } from '../../range/state/writes/outcome.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Replica } from '../../range/replica.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { encodeOwnedClaims } from './claim-messages.ts';
import { UniqueCalls } from './unique-calls.ts';

/** The response to a request to delete a claim, by the verdict of its log entry. */
function answerTo(verdict: Exclude<MutationVerdict, 'applied'>): ErrorCode | 'done' | undefined {
  const waiters: WriteWaiter[] = [];
  const mutation = (waiter: WriteWaiter): CommandBuilder => {
    waiters.push(waiter);
    return new CommandBuilder();
  };
  const replica = { isLeader: true, mutation } as unknown as Replica;
  const [context, ranges, locator] = [
    { hybridClock: { observe: () => undefined } },
    { wake: () => undefined },
    { locate: () => ({ replica }) },
  ] as unknown as ConstructorParameters<typeof UniqueCalls>;
  const key = dataKey(8, utf8('claim'));
  const content = encodeOwnedClaims([{ key, owner: dataKey(7, EMPTY_BYTES), revision: 3 }]);
  let answer: ErrorCode | 'done' | undefined;
  new UniqueCalls(context, ranges, locator).release(
    { ...EMPTY_TRANSACTION_MESSAGE, kind: TransactionMessageKind.release, key, content },
    ({ refusal }) => (answer = refusal ?? 'done'),
  );
  for (const waiter of waiters) waiter.settled(0, refused(verdict, 0));
  return answer;
}

it('does not report a claim as removed while a transaction has it, or another range', () => {
  expect(answerTo('condition-failed')).toBe('done');
  expect([answerTo('locked'), answerTo('moved')]).toEqual(['HF_CONFLICT', 'HF_CONFLICT']);
});
