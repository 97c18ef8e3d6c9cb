import { expect, it } from 'vitest';
import { IdleReclaimer } from './idle-reclaimer.ts';

const MIB = 2 ** 20;
const POLL_TICKS = 100;

it('flushes the memtable of a node with few writes, and stops when there are more', () => {
  let flushes = 0;
  const tree = {
    unflushedBytes: 0,
    releaseMemory: async () => {
      flushes++;
      tree.unflushedBytes = 0;
    },
  };
  const reclaimer = new IdleReclaimer({ tree } as unknown as ConstructorParameters<typeof IdleReclaimer>[0]);
  const poll = (polls: number, writtenBytes: number): void => {
    for (let i = 0; i < polls; i++) {
      tree.unflushedBytes += writtenBytes;
      for (let tick = 0; tick < POLL_TICKS; tick++) reclaimer.tick();
    }
  };
  poll(10, MIB);
  expect([reclaimer.isIdle, flushes]).toEqual([false, 0]);
  poll(5, 1000);
  expect([reclaimer.isIdle, flushes]).toEqual([false, 0]);
  poll(1, 1000);
  expect([reclaimer.isIdle, flushes]).toEqual([true, 1]);
  // Little data does not become a table of its own every few seconds.
  poll(100, 1000);
  expect([reclaimer.isIdle, flushes]).toEqual([true, 1]);
  poll(1, MIB);
  expect(reclaimer.isIdle).toBe(false);
});
