import { expect, it } from 'vitest';
import { type AdmissionLimits, AdmissionQueue, type AdmissionRequest } from './admission-queue.ts';

/** A server whose turns take one millisecond each. */
class Server {
  nowMs = 0;
  readonly queue: AdmissionQueue;
  readonly #tasks = new Set<{ readonly atMs: number; readonly task: () => void }>();

  constructor(limits: AdmissionLimits) {
    this.queue = new AdmissionQueue(this, limits);
  }

  monotonicMs(): number {
    return this.nowMs;
  }

  schedule(delayMs: number, task: () => void): () => void {
    const entry = { atMs: this.nowMs + delayMs, task };
    this.#tasks.add(entry);
    return () => void this.#tasks.delete(entry);
  }

  defer(task: () => void): void {
    this.schedule(1, task);
  }

  pass(ms: number, inEachTurn?: () => void): void {
    for (let i = 0; i < ms; i++) {
      inEachTurn?.();
      this.nowMs++;
      for (const entry of this.#tasks)
        if (entry.atMs <= this.nowMs && this.#tasks.delete(entry)) entry.task();
    }
  }

  /** The result gets the time that the work has waited for its start or its refusal. */
  send(workMs: number, more: Partial<AdmissionRequest> = {}): { startMs?: number; shedMs?: number } {
    const [result, sinceMs]: [ReturnType<Server['send']>, number] = [{}, this.nowMs];
    const request: AdmissionRequest = {
      tenant: 'a',
      deadlineMs: 1000,
      start: (waitedMs) => {
        result.startMs = waitedMs;
        this.schedule(workMs, () => this.queue.release(request));
      },
      shed: () => void (result.shedMs = this.nowMs - sinceMs),
      ...more,
    };
    this.queue.admit(request);
    return result;
  }
}

const ONE_SLOT = { slots: 1, startsPerTurn: 8 };

it.each([false, true])(
  'completes its capacity in time under ten times as much (continuations: %s)',
  (isContinuation) => {
    const server = new Server(ONE_SLOT);
    const results: ReturnType<Server['send']>[] = [];
    server.pass(5000, () => results.push(server.send(10, { isContinuation })));
    server.pass(1000);
    const started = results.flatMap(({ startMs }) => startMs ?? []);
    expect(started.length).toBeGreaterThanOrEqual(500);
    expect(Math.max(...started)).toBeLessThan(990);
    expect(server.queue).toMatchObject({ waitingCount: 0, shedCount: 5000 - started.length });
    expect(server.send(10)).toEqual({ startMs: 0 });
  },
);

it('paces its refusals, but sends each before its deadline', () => {
  const server = new Server({ ...ONE_SLOT, refusalsPerSecond: 40 });
  server.send(5000);
  const results = Array.from({ length: 100 }, () => server.send(10));
  const countRefused = (): number => results.filter(({ shedMs }) => shedMs !== undefined).length;
  server.pass(750);
  expect(countRefused()).toBe(10);
  server.pass(150);
  expect(countRefused()).toBe(100);
});

it('holds back only the tenant with a backlog, and lets it start slowly afterwards', () => {
  let backlogMs = 500;
  const server = new Server({
    startsPerTurn: 100,
    readBacklogMs: (tenant) => (tenant === 'a' ? backlogMs : 0),
  });
  const results = Array.from({ length: 50 }, () => server.send(1));
  const countStarted = (): number => results.filter(({ startMs }) => startMs !== undefined).length;
  server.pass(100);
  expect(server.send(1, { tenant: 'b' })).toEqual({ startMs: 0 });
  expect(countStarted()).toBe(0);
  backlogMs = 0;
  server.pass(100);
  expect(countStarted()).toBe(4);
  server.pass(2000);
  expect(Array.from({ length: 50 }, () => server.send(1)).at(-1)).toEqual({ startMs: 0 });
});

it('absorbs a burst, and sheds earlier from a standing queue', () => {
  const server = new Server(ONE_SLOT);
  const burst = Array.from({ length: 50 }, () => server.send(10));
  server.pass(500);
  expect(burst.at(-1)).toEqual({ startMs: 490 });
  server.send(10_000);
  server.pass(1500, () => server.send(10));
  const late = server.send(10);
  server.pass(500);
  expect(late).toEqual({ shedMs: 275 });
});

it('lets tenants take turns, and the continuations of each go first', () => {
  const server = new Server(ONE_SLOT);
  for (let i = 0; i < 100; i++) server.send(10);
  const results = [server.send(10, { isContinuation: true }), server.send(10, { tenant: 'b' })];
  server.pass(50);
  expect(results).toEqual([{ startMs: 10 }, { startMs: 20 }]);
});

it('has fewer slots for slow work only while the thread is saturated', () => {
  let busyMs = 0;
  const server = new Server({ slots: 64, startsPerTurn: 8, readBusyMs: () => busyMs });
  const results = Array.from({ length: 4000 }, () => server.send(200, { deadlineMs: 60_000 }));
  const countStarted = (): number => results.filter(({ startMs }) => startMs !== undefined).length;
  const measureSlots = (busyFraction: number): number => {
    server.pass(2000, () => (busyMs += busyFraction));
    const before = countStarted();
    server.pass(200, () => (busyMs += busyFraction));
    return countStarted() - before;
  };
  expect([0.5, 1, 0.5].map(measureSlots)).toEqual([64, 8, 64]);
});

it('takes the slot from work that is stuck', () => {
  const server = new Server({ ...ONE_SLOT, slotMs: 100 });
  const results = [server.send(10_000), server.send(10)];
  server.pass(200);
  expect(results).toEqual([{ startMs: 0 }, { startMs: 100 }]);
});

it('limits the starts of a turn, and starts fewer but some while connections arrive', () => {
  const server = new Server({ startsPerTurn: 8 });
  for (let i = 0; i < 100; i++) server.send(1);
  server.pass(2);
  expect(server.queue.waitingCount).toBe(100 - 3 * 8);
  server.pass(10, () => {
    for (let socket = 0; socket < 8; socket++) server.queue.shortenTurn();
  });
  expect(server.queue.waitingCount).toBe(100 - 3 * 8 - 10);
});
