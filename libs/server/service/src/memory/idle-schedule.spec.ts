import { expect, it } from 'vitest';
import { IDLE_TICK_MS, IdleSchedule, type Load, type Rotation } from './idle-schedule.ts';

type Work = Omit<Load, 'atMs'>;

const IDLE: Work = { requests: 2, loopMs: 20, processorMs: 20 };

/**
 * Runs a process for two minutes, and returns its releases.
 *
 * @param getWork the work in one second
 * @param startMs the time of the cluster at the start of the process
 */
function listReleases(getWork: (second: number) => Work, node?: Omit<Rotation, 'timeMs'>, startMs = 0) {
  const load = { atMs: startMs, requests: 0, loopMs: 0, processorMs: 0 };
  const schedule = new IdleSchedule(
    () => ({ ...load }),
    () => node && { ...node, timeMs: load.atMs },
  );
  const releases: { readonly atMs: number; readonly isAlone: boolean }[] = [];
  for (let second = 1; second <= 120; second++) {
    const { requests, loopMs, processorMs } = getWork(second);
    load.atMs += IDLE_TICK_MS;
    load.requests += requests;
    load.loopMs += loopMs;
    load.processorMs += processorMs;
    schedule.tick((isAlone) => releases.push({ atMs: load.atMs, isAlone }));
  }
  return releases;
}

it.each([
  ['a process without a data node', undefined],
  ['the only node of a cluster', { members: 1, position: 0 }],
])('%s releases memory after 40 and after 90 idle seconds', (_, node) => {
  expect(listReleases(() => IDLE, node)).toEqual([
    { atMs: 40_000, isAlone: true },
    { atMs: 90_000, isAlone: true },
  ]);
});

it.each([
  ['serves requests with little processor time', { ...IDLE, requests: 50 }],
  ['waits for a processor', { ...IDLE, loopMs: 800 }],
  ['works on other threads', { ...IDLE, processorMs: 800 }],
])('a process that %s does not pause', (_, work) => {
  expect(listReleases(() => work)).toEqual([]);
});

it('the nodes of a cluster pause seconds apart, whenever they have started', () => {
  for (let apartMs = 0; apartMs < 3000; apartMs += 130) {
    const releases = [0, 1, 2].map((position) =>
      listReleases(() => IDLE, { members: 3, position }, position * apartMs),
    );
    expect(releases.map((own) => own.map(({ isAlone }) => isAlone))).toEqual(Array(3).fill([false, false]));
    const times = releases.flatMap((own) => own.map(({ atMs }) => atMs)).toSorted((a, b) => a - b);
    expect(Math.min(...times.slice(1).map((atMs, i) => atMs - times[i]))).toBeGreaterThan(3000);
  }
});

it('a node does not pause if requests have arrived while it waited for its turn', () => {
  const node = { members: 3, position: 0 };
  expect(listReleases(() => IDLE, node)[0].atMs).toBe(45_000);
  expect(listReleases((second) => (second < 44 ? IDLE : { ...IDLE, requests: 500 }), node)).toEqual([]);
});
