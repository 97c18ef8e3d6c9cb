import type { Coordination, ReceivedMessage } from '@holdfast/coordination';
import { Prng } from '@holdfast/io';
import type { Transport } from '@holdfast/transport';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../testing/virtual-clock.ts';
import { json } from '../codec.ts';
import { Queue } from './queue.ts';
import { Session } from './session.ts';
import type { MessageHandler } from './worker.ts';

const VISIBILITY_MS = 1000;
const silence = (): Promise<never> => new Promise(() => undefined);

/** Runs a worker whose only message arrives `delayMs` after its delivery, and cannot be extended. Returns how it is settled. */
function processLate(
  clock: VirtualClock,
  delayMs: number,
  handler: MessageHandler<unknown>,
): Promise<string> {
  const message = { id: '1-0', body: '1', receipt: 'r', validForMs: VISIBILITY_MS } as ReceivedMessage;
  const polls = [new Promise((resolve) => clock.schedule(delayMs, () => resolve([message])))];
  const settled = new Promise<string>((resolve) => {
    const cluster = {
      receive: () => polls.pop() ?? silence(),
      extend: silence,
      acknowledge: () => resolve('acknowledged'),
      retry: () => resolve('retried'),
    };
    const session = new Session(cluster as unknown as Coordination, clock, new Prng(1));
    const queue = new Queue(
      session,
      { topology: {} } as Transport,
      { keyspace: 'default', name: 'jobs' },
      json(),
    );
    queue.work(handler, { visibilityMs: VISIBILITY_MS });
  });
  return clock.settle(settled, 10_000);
}

it.each([
  [0, 900],
  [600, 900],
  [1500, 1500],
])(
  'aborts the signal of a message that is %i ms late after %i ms, and retries it if the handler gives up',
  async (delayMs, expectedMs) => {
    const clock = new VirtualClock();
    const beganMs = clock.monotonicMs();
    let abortedAfterMs = 0;
    const outcome = await processLate(clock, delayMs, async (_, { signal }) => {
      if (!signal.aborted)
        await new Promise((resolve) => signal.addEventListener('abort', () => resolve(undefined)));
      abortedAfterMs = clock.monotonicMs() - beganMs;
    });
    expect([abortedAfterMs, outcome]).toEqual([expectedMs, 'retried']);
  },
);

it('acknowledges a late message whose handler has not looked at its signal', async () => {
  expect(await processLate(new VirtualClock(), 1500, () => undefined)).toBe('acknowledged');
});

it('retries a message whose handler is a generator, and so has not run', async () => {
  const outcome = await processLate(new VirtualClock(), 0, function* () {
    yield 1;
  });
  expect(outcome).toBe('retried');
});

/** A worker with two handlers, on a queue that always has messages. The first two are processed at once, and the others never. */
async function startBlockedWorker(prefetch: number | undefined) {
  const clock = new VirtualClock();
  const seen = { received: 0, started: 0, extended: new Set<string>(), returned: [] as unknown[] };
  const cluster: Partial<Coordination> = {
    receive: async ({ maxMessages: length = 1 }) =>
      Array.from(
        { length },
        () => ({ body: '1', receipt: `${seen.received++}`, validForMs: VISIBILITY_MS }) as ReceivedMessage,
      ),
    extend: async ({ receipt }) => void seen.extended.add(receipt),
    acknowledge: async () => undefined,
    retry: async (request) => (seen.returned.push(request), { isDead: false }),
  };
  const session = new Session(cluster as Coordination, clock, new Prng(1));
  const queue = new Queue(
    session,
    { topology: {} } as Transport,
    { keyspace: 'default', name: 'jobs' },
    json(),
  );
  const worker = queue.work(() => (++seen.started > 2 ? silence() : undefined), {
    concurrency: 2,
    prefetch,
    visibilityMs: VISIBILITY_MS,
  });
  await clock.run(500);
  return { clock, seen, worker };
}

it.each([
  [undefined, 1],
  [0, 0],
  [5, 5],
])('with prefetch: %s, receives %i messages ahead and extends them', async (prefetch, ahead) => {
  const { seen } = await startBlockedWorker(prefetch);
  expect([seen.started, seen.received, seen.extended.size]).toEqual([4, 4 + ahead, 2 + ahead]);
});

it.each(['stops', 'has slow handlers'])(
  'returns messages that were received ahead with their attempts when it %s',
  async (how) => {
    const { seen, clock, worker } = await startBlockedWorker(2);
    if (how === 'stops') void worker.close();
    await clock.run(how === 'stops' ? 0 : 5000);
    expect(seen).toMatchObject({
      started: 4,
      received: 6,
      returned: ['4', '5'].map((receipt) => ({ receipt, keepsAttempt: true, delayMs: 0 })),
    });
  },
);
