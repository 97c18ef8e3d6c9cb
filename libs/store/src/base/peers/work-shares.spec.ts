import { beforeEach, describe, expect, it } from 'vitest';
import { SHARE_BYTES_MIN, type Share, type Work, WORK_BYTES_MAX, WorkShares } from './work-shares.ts';

class Job implements Work {
  readonly name: string;
  readonly bytes: number;
  readonly operations = 1;
  answerBytes = 0;
  finished = false;
  share: Share | undefined;
  cost = 0;
  begun = false;

  constructor(name: string, bytes: number) {
    this.name = name;
    this.bytes = bytes;
  }
}

const LARGE = WORK_BYTES_MAX / 4;
let begun: Job[];
let nowMs: number;
let bytesPerMs: number;
let shares: WorkShares<Job>;
beforeEach(() => {
  begun = [];
  [nowMs, bytesPerMs] = [0, Infinity];
  shares = new WorkShares(
    { monotonicMs: () => nowMs },
    { begin: (job) => void begun.push(job), computePauseMs: ({ bytes }) => bytes / bytesPerMs },
  );
});

const add = (tenant: string, bytes: number, count = 1): void => {
  for (let i = 0; i < count; i++) shares.add(tenant, new Job(tenant, bytes));
};
/** Ends the oldest running job, so that waiting ones can start. */
const endOne = (): void => {
  const job = begun.shift();
  if (job === undefined) return;
  job.finished = true;
  shares.ended(job);
  shares.startWaiting();
};

describe('work that a node has no capacity for', () => {
  it('waits, and all of it is done in the end', () => {
    add('greedy', LARGE, 100);
    expect(begun.length).toBeLessThanOrEqual(5);
    let done = 0;
    for (; begun.length > 0; done++) endOne();
    expect(done).toBe(100);
    expect(shares.waiting).toBe(0);
  });

  it('begins beside one operation that exceeds the limit by itself', () => {
    add('own', 16 * WORK_BYTES_MAX);
    add('own', 100);
    expect(begun).toHaveLength(2);
  });

  it('begins in place of what waits for other nodes', () => {
    add('stuck', WORK_BYTES_MAX);
    add('stuck', 100);
    const [stuck] = begun;
    expect(begun).toHaveLength(1);
    shares.release(stuck);
    shares.startWaiting();
    expect([begun.length, shares.waiting]).toEqual([2, 0]);
    // The late end is not counted twice: the limit stays the same.
    shares.ended(stuck);
    add('stuck', WORK_BYTES_MAX);
    add('stuck', 100);
    expect([begun.length, shares.waiting]).toEqual([3, 1]);
  });

  it('does not hold up a tenant with little to do', () => {
    add('greedy', LARGE, 100);
    add('quiet', 100);
    expect(begun.at(-1)?.name).toBe('quiet');
  });

  it('is shared by bytes, not by requests', () => {
    add('small', LARGE / 8, 400);
    add('large', LARGE, 400);
    const bytes: Record<string, number> = { small: 0, large: 0 };
    for (let i = 0; i < 200; i++) {
      bytes[begun[0].name] += begun[0].bytes;
      endOne();
    }
    expect(bytes['small'] / bytes['large']).toBeGreaterThan(0.8);
    expect(bytes['small'] / bytes['large']).toBeLessThan(1.25);
  });

  it('includes the size of responses, because a small request can have a large one', () => {
    add('reader', 100);
    begun[0].answerBytes = 4 * LARGE;
    endOne();
    // The estimate for a tenant is dropped when it has no work, and kept otherwise.
    add('reader', 100, 2);
    begun[0].answerBytes = 16 * LARGE;
    endOne();
    add('reader', 100, 20);
    expect(begun.length).toBeLessThan(5);
  });

  it('is skipped when its caller no longer waits', () => {
    add('greedy', LARGE, 8);
    const late = new Job('late', LARGE);
    shares.add('greedy', late);
    late.finished = true;
    while (begun.length > 0) {
      expect(begun[0]).not.toBe(late);
      endOne();
    }
    expect(shares.waiting).toBe(0);
  });

  it('gives no credit for time without work', () => {
    add('old', LARGE, 40);
    for (let i = 0; i < 30; i++) endOne();
    add('new', LARGE, 40);
    const first: string[] = [];
    for (let i = 0; i < 16; i++) {
      first.push(begun[0].name);
      endOne();
    }
    expect(first.filter((name) => name === 'old').length).toBeGreaterThan(4);
  });
});

it('lets every tenant have a little under way', () => {
  add('greedy', LARGE, 100);
  const before = begun.length;
  for (let i = 0; i < 50; i++) add(`tenant ${i}`, SHARE_BYTES_MIN / 4);
  expect(begun.length).toBe(before + 50);
});

describe('throttled writes', () => {
  /** Lets time pass in ticks, in which all work that has begun ends. @returns the tenants of that work */
  const pass = (ms: number): string[] => {
    const names: string[] = [];
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 50) {
      shares.startWaiting();
      for (; begun.length > 0; endOne()) names.push(begun[0].name);
    }
    return names;
  };
  beforeEach(() => {
    bytesPerMs = 1000;
  });

  it('begin at the rate, however many tenants send them', () => {
    for (const tenant of ['a', 'b', 'c', 'd']) add(tenant, 100_000, 100);
    const names = pass(10_000);
    expect(names.length).toBeGreaterThanOrEqual(95);
    expect(names.length).toBeLessThanOrEqual(110);
  });

  it('do not delay the small write of another tenant', () => {
    add('loader', 4_000_000, 10);
    pass(100);
    add('small', 200);
    expect(begun.map(({ name }) => name)).toEqual(['small']);
  });

  it('pause a tenant that sends one request at a time', () => {
    add('loader', 1_000_000);
    expect(pass(50)).toHaveLength(1);
    add('loader', 1_000_000);
    expect(pass(850)).toHaveLength(0);
    expect(pass(100)).toHaveLength(1);
  });
});

it('forgets a tenant without work, also if its expected responses were fractions of bytes', () => {
  add('reader', 100, 3);
  const { share } = begun[0];
  for (let i = 0; i < 50; i++) {
    begun[0].answerBytes = 1001 + i;
    endOne();
    add('reader', 100);
  }
  while (begun.length > 0) endOne();
  add('reader', 100);
  expect(begun[0].share).not.toBe(share);
});
