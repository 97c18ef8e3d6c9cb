import { expect, it } from 'vitest';
import { Slots } from './slots.ts';

it('lets a bounded number run, the others in turn, also behind those that fail', async () => {
  const slots = new Slots(3);
  const begun: number[] = [];
  const ends: ((failure?: Error) => void)[] = [];
  const all = Array.from({ length: 9 }, (_, i) =>
    slots.run(async () => {
      begun.push(i);
      await new Promise<void>((resolve, reject) => {
        ends.push((failure) => (failure === undefined ? resolve() : reject(failure)));
      });
      return i;
    }),
  );
  const settled = Promise.allSettled(all);
  expect(begun).toEqual([0, 1, 2]);
  for (let i = 0; i < all.length; i++) {
    ends[i](i % 3 === 0 ? new Error('unreadable') : undefined);
    await Promise.allSettled([all[i]]);
  }
  expect(begun).toEqual(all.map((_, i) => i));
  expect((await settled).map(({ status }) => status === 'rejected')).toEqual(all.map((_, i) => i % 3 === 0));
});
