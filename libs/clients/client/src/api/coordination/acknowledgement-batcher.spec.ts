import type { OpResult, Transport } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../testing/virtual-clock.ts';
import { AcknowledgementBatcher } from './acknowledgement-batcher.ts';

it.each([
  [undefined, 'applied', [2, 2, 2]],
  ['HF_RECEIPT_STALE', 'not_applied', [2, 2, 2]],
  ['HF_QUOTA_EXCEEDED', 'not_applied', [2, 2]],
] as const)('with the error %s, batches are %s, and have the sizes %j', async (code, outcome, expected) => {
  const clock = new VirtualClock();
  const sizes: unknown[] = [];
  const transport: Partial<Transport> = {
    clock,
    submit({ transaction }, sink): undefined {
      sizes.push(transaction?.acknowledge?.length);
      if (code === undefined) sink.done({ outcome } as OpResult, 0);
      else sink.failed(new HoldfastError(code), 0);
    },
  };
  const batcher = new AcknowledgementBatcher(transport as Transport);
  // The second batch would fall into a pause, and the third one after it.
  for (let batch = 0; batch < 3; batch++) {
    const outcomes = ['a', 'b'].map((receipt) => batcher.add({ keyspace: 'default', name: 'jobs', receipt }));
    await clock.run(6000);
    expect(await Promise.all(outcomes)).toEqual([outcome, outcome]);
  }
  expect(sizes).toEqual(expected);
});
