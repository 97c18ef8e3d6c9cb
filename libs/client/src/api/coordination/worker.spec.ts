import type { Coordination, ReceivedMessage } from '@holdfast/coordination';
import { Prng } from '@holdfast/io';
import type { Transport } from '@holdfast/transport';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../testing/virtual-clock.ts';
import { json } from '../codec.ts';
import { Queue } from './queue.ts';
import { Session } from './session.ts';

it.each([
  [0, 900],
  [600, 900],
  [1500, 1500],
])(
  'aborts the signal in time when a message arrives %i ms late and cannot be extended',
  async (delayMs, abortedAtMs) => {
    const clock = new VirtualClock();
    const after = <T>(ms: number, value: T): Promise<T> =>
      new Promise((resolve) => clock.schedule(ms, () => resolve(value)));
    const message = { id: '1-0', body: '1', receipt: 'r', validForMs: 1000 } as ReceivedMessage;
    const polls = [after(delayMs, [message])];
    const silence = (): Promise<never> => new Promise(() => undefined);
    const cluster = { receive: () => polls.pop() ?? silence(), extend: silence, acknowledge: silence };
    const session = new Session(cluster as unknown as Coordination, clock, new Prng(1));
    const queue = new Queue(session, {} as Transport, { keyspace: 'default', name: 'jobs' }, json);
    const beganMs = clock.monotonicMs();
    const aborted = new Promise<number>((resolve) => {
      const note = (): void => resolve(clock.monotonicMs() - beganMs);
      queue.work((_, { signal }) => (signal.aborted ? note() : signal.addEventListener('abort', note)), {
        visibilityMs: 1000,
      });
    });
    expect(await clock.settle(aborted, 10_000)).toBe(abortedAtMs);
  },
);
