import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { FULL_SCALE_ONLY } from '@holdfast/io/test-scale';
import { Tree, WriteBatch } from '@holdfast/lsm';
import { Pacer } from '@holdfast/expression';
import { SimDisk } from '@holdfast/sim';
import { EMPTY_TRANSACTION_MESSAGE, type ErrorCode, TransactionMessageKind } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { CommandBuilder } from '../../log/commands/command-builder.ts';
import { type MutationVerdict, refused } from '../../range/state/writes/outcome.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Replica } from '../../range/replica.ts';
import { dataKey } from '../../base/tree-keys.ts';
import { encodeStoredValue } from '../../base/stored-value.ts';
import { decodeFields } from '../../../testing/index-fields.ts';
import type { RangeIndex } from '../../range/state/indexes/range-index.ts';
import { UniqueRows } from '../../range/state/unique/unique-rows.ts';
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

it(
  'examines one large row per turn when many of its claims are asked about at once',
  FULL_SCALE_ONLY,
  async () => {
    const type = utf8('application/json');
    const row = dataKey(7, utf8('row'));
    const tree = await Tree.open({ disk: new SimDisk({ seed: 1 }), directory: '/tree' });
    const batch = new WriteBatch();
    batch.put(row, 1, encodeStoredValue(type, utf8(JSON.stringify({ tags: Array(20_000).fill(1) })), 0));
    tree.apply(batch);
    let turns = 0;
    const index = { keyspace: 7, name: 'x', fields: decodeFields(['+tags']), claims: 8, state: 'ready' };
    const replica = {
      isLeader: true,
      read: ({ readable }: { readable: () => void }) => readable(),
      locks: { held: { findWriter: () => undefined } },
      unique: UniqueRows.of([index as RangeIndex], new Pacer(async () => void turns++)),
      descriptor: { closed: new Set() },
      applied: { revision: 1 },
    };
    const calls = new UniqueCalls(
      ...([
        { tree },
        { wake: () => undefined },
        { locate: () => ({ replica }) },
      ] as unknown as ConstructorParameters<typeof UniqueCalls>),
    );
    const request = {
      ...EMPTY_TRANSACTION_MESSAGE,
      kind: TransactionMessageKind.holds,
      key: row,
      content: dataKey(8, utf8('claim')),
    };
    const ask = (): Promise<unknown> =>
      new Promise((resolve) => calls.holds(request, ({ refusal }) => resolve(refusal)));
    expect(await Promise.all(Array.from({ length: 10 }, ask))).toEqual(Array(10).fill(undefined));
    expect(turns).toBe(9);
  },
);
