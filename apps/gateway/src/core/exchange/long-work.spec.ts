import { expect, it, onTestFinished, vi } from 'vitest';
import { LongWork } from './long-work.ts';

function* steps(name: string, count: number, log: string[]): Generator<undefined, string, undefined> {
  for (let i = 0; i < count; i++) {
    log.push(name);
    yield;
  }
  return name;
}

it('goes on between other things, one job after the other', async () => {
  const work = new LongWork(0);
  const log: string[] = [];
  const others = setInterval(() => log.push('other'), 0);
  expect(await Promise.all([work.run(steps('a', 50, log)), work.run(steps('b', 50, log))])).toEqual([
    'a',
    'b',
  ]);
  clearInterval(others);
  expect(log.filter((name) => name !== 'other').slice(0, 6)).toEqual(['a', 'b', 'a', 'b', 'a', 'b']);
});

it('ends a job that throws, and no other', async () => {
  const work = new LongWork(0);
  const failing = (function* (): Generator<undefined, never, undefined> {
    yield;
    throw new Error('planted');
  })();
  const [failed, done] = await Promise.allSettled([work.run(failing), work.run(steps('a', 3, []))]);
  expect([failed.status, done.status]).toEqual(['rejected', 'fulfilled']);
});

it('does short work at once, and long work later', async () => {
  const work = new LongWork(1000);
  const log: string[] = [];
  const short = work.begin(steps('short', 3, log));
  const long = work.run(steps('long', 3, log));
  expect(log).toEqual(['short', 'short', 'short']);
  expect(await Promise.all([short, long])).toEqual(['short', 'long']);
});

it('pauses for as long as it has worked, while several tenants are there', async () => {
  vi.useFakeTimers({ toFake: ['performance', 'setTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const work = new LongWork(0);
  /** Counts the turns of the event loop between the steps of a job, each of which takes 40 ms. A turn takes 1 ms. */
  const turns = async (): Promise<number> => {
    let count = 0;
    let isOver = false;
    const turn = (): void => {
      count++;
      if (!isOver) vi.advanceTimersByTime(1);
      if (!isOver) setImmediate(turn);
    };
    turn();
    await work.run(
      (function* (): Generator<undefined, void, undefined> {
        for (let i = 0; i < 5; i++) {
          vi.advanceTimersByTime(40);
          yield;
        }
      })(),
    );
    isOver = true;
    return count;
  };
  work.arrived(1);
  work.arrived(1);
  expect([work.isShared, await turns()]).toEqual([false, expect.toSatisfy((count: number) => count < 20)]);
  work.arrived(2);
  expect([work.isShared, await turns()]).toEqual([true, expect.toSatisfy((count: number) => count > 100)]);
});
