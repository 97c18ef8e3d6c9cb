import { scrape } from '@holdfast/telemetry';
import { beforeEach, expect, it } from 'vitest';
import { SyntheticCluster } from '../../testing/synthetic-cluster.ts';
import { Collector, type PollResult } from './collector.ts';

const START = 1_000_000_000;
let nowMs: number;
let cluster: SyntheticCluster;
let collector: Collector;

beforeEach(() => {
  nowMs = START;
  cluster = new SyntheticCluster(3, 6);
  collector = new Collector(cluster, () => nowMs);
});

async function poll(times = 1): Promise<void> {
  for (let i = 0; i < times; i++) {
    await collector.poll();
    nowMs += 1000;
  }
}

it('reads less often while no page is open, and leaves no gap in the history', async () => {
  const readAt = new Set<number | undefined>();
  for (let second = 0; second < 14; second++, nowMs += 1000) {
    if (second === 12) collector.listen(() => undefined);
    await collector.tick();
    readAt.add(collector.latest?.state.atMs);
  }
  expect([...readAt]).toEqual([0, 5, 10, 12, 13].map((second) => START + second * 1000));
  expect(collector.history.read(START + 1000, nowMs, 1000).series['reads']).not.toContain(null);
});

it('measures the queues only while a page is open or the metrics are scraped', async () => {
  const steps: number[] = [];
  const queues = {
    step: async ({ intervalMs }) => void steps.push(intervalMs),
    survey: { queues: [], isComplete: true },
  };
  collector = new Collector(cluster, () => nowMs, { queues, warningMs: 1000 });
  await collector.tick();
  scrape([collector], true);
  await collector.tick();
  collector.listen(() => undefined);
  await collector.tick();
  expect(steps).toEqual([60_000, 5000]);
});

it('ends a check that waits for a reading when it is closed', async () => {
  const check = collector.check();
  await new Promise(setImmediate);
  collector.close();
  await expect(check).rejects.toMatchObject({ code: 'HF_UNAVAILABLE' });
});

it('makes rates of counts, and keeps them', async () => {
  await poll(4);
  const { state, ranges } = collector.latest!;
  expect(state.verdict.health).toBe('healthy');
  expect(state.nodes[0]).toMatchObject({ id: 1, state: 'serving', leads: 2, replicas: 6, entriesBehind: 0 });
  expect(state.nodes[0]?.activity).toMatchObject({ readsPerSecond: 103, cpuCores: expect.closeTo(0.21) });
  expect(state.latest).toMatchObject({ reads: 309, requests: 1000, flushed: 3e6, watches: 9 });
  expect(ranges[2]).toEqual([3, 1, 3, 3, 4, 3e7, 0, 0, '', [1, 2, 3], []]);
  const { series } = collector.history.read(START, nowMs, 1000);
  // The first reading has no predecessor for the rates.
  expect(series['reads']).toEqual([null, 309, 309, 309]);
  expect(series['node/2/operations']?.at(-1)).toBe(208);
});

it('sends the loss and the return of a node to subscribers', async () => {
  const polls: PollResult[] = [];
  const stop = collector.listen((one) => polls.push(one));
  await poll(2);
  cluster.away.add(2);
  await poll();
  expect(polls.at(-1)?.state.verdict.health).toBe('degraded');
  expect(polls.at(-1)?.events.map(({ text }) => text)).toEqual([
    'node 2 does not respond',
    'node 3 leads 2 ranges, before node 2',
  ]);
  expect(collector.history.read(START, nowMs, 1000).series['node/2/cpu']?.at(-1)).toBeNull();
  cluster.away.clear();
  await poll();
  expect(collector.events.at(-1)?.text).toBe('node 2 leads 2 ranges, before node 3');
  stop();
  await poll();
  expect(polls).toHaveLength(4);
});

it('learns where ranges begin, and which keys are busy', async () => {
  await poll(6);
  expect(collector.heat.columns.length).toBeGreaterThan(0);
  const [first] = collector.latest!.ranges;
  expect(first?.slice(7, 9)).toEqual([1, '']);
});
