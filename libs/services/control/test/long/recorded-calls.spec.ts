import { sleep, utf8 } from '@holdfast/io';
import { SimulatedCluster } from '@holdfast/sim';
import { HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';

const world = new SimulatedCluster().startAll();
const { recordedCalls } = world.connect(0);
const { clock } = world.addClientMachine(1);

/** Sends copies of a call, whose executions are numbered from 1. */
function prepare(name: string, execute: (count: number) => Promise<string>, isRepeatable = false) {
  let count = 0;
  const call = { idempotencyKey: utf8(name), request: { name }, isRepeatable, deadlineMs: 5000 };
  return () =>
    recordedCalls
      .run(call, () => execute(++count))
      .catch(({ code, outcome }: HoldfastError) => `${code} ${outcome}`);
}

const failFirst = (error: HoldfastError) => (count: number) =>
  count === 1 ? Promise.reject(error) : Promise.resolve(`execution ${count}`);

it('a copy never executes a call that is slower than its deadline', async () => {
  const send = prepare('slow', (count) => sleep(clock, 8000).then(() => `execution ${count}`));
  expect((await world.settle(Promise.all([send(), send()]))).toSorted()).toEqual([
    'HF_TIMEOUT unknown',
    'execution 1',
  ]);
  expect(await world.settle(send())).toBe('execution 1');
});

it.each([
  ['HF_TIMEOUT', 'unknown', false, 'HF_TIMEOUT unknown'],
  ['HF_TIMEOUT', 'unknown', true, 'execution 2'],
  ['HF_NO_QUORUM', 'not_applied', false, 'execution 2'],
  ['HF_INDEX_NOT_FOUND', 'not_applied', true, 'HF_INDEX_NOT_FOUND not_applied'],
] as const)(
  'after %s with the outcome %s, repeatable %s, a copy gets %s',
  async (code, outcome, isRepeatable, second) => {
    const send = prepare(
      `${code} ${isRepeatable}`,
      failFirst(new HoldfastError(code, { outcome })),
      isRepeatable,
    );
    expect([await world.settle(send()), await world.settle(send())]).toEqual([`${code} ${outcome}`, second]);
  },
);
