import { beforeEach, expect, it } from 'vitest';
import { ExportPace } from './export-pace.ts';

const PAGE_MS = 10;
let nowMs: number;
let entriesPerMs: number;
let pace: ExportPace;

beforeEach(() => {
  nowMs = 1000;
  entriesPerMs = 0;
  let entries = 0;
  let countedMs = nowMs;
  const clock = {
    monotonicMs: () => nowMs,
    schedule(delayMs: number, task: () => void) {
      nowMs += delayMs;
      task();
      return () => undefined;
    },
  };
  pace = new ExportPace(clock, () => {
    entries += (nowMs - countedMs) * entriesPerMs;
    countedMs = nowMs;
    return entries;
  });
});

/** Milliseconds for so many pages. */
async function durationOf(pages: number, pageMs = PAGE_MS): Promise<number> {
  const sinceMs = nowMs;
  for (let i = 0; i < pages; i++) {
    await pace.run(() => {
      nowMs += pageMs;
      return Promise.resolve();
    });
  }
  return nowMs - sinceMs;
}

it('takes all the time of a node that has nothing else to do, and a fifth of that of a busy one', async () => {
  expect(await durationOf(10)).toBe(10 * PAGE_MS);
  entriesPerMs = 1;
  await durationOf(1);
  expect(await durationOf(10)).toBe(10 * 5 * PAGE_MS);
  entriesPerMs = 0;
  await durationOf(1);
  expect(await durationOf(10)).toBe(10 * PAGE_MS);
});

it('goes on however long a page takes', async () => {
  entriesPerMs = 1;
  await durationOf(2, 2000);
  expect(await durationOf(10, 2000)).toBe(10 * 2200);
});
