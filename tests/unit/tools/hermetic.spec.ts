import { randomBytes, randomUUID } from 'node:crypto';
import { uptime } from 'node:os';
import { hrtime } from 'node:process';
import { setImmediate as turn, setTimeout as sleep } from 'node:timers/promises';
import { SystemClock, systemRandomSeed } from '@holdfast/io-node';
import { expect, it, vi } from 'vitest';
import { START_MS, UPTIME_MS, useHermetic } from '../../framework/hermetic.ts';

/** The time since the start of the file, by every clock. */
function readClocks(): number[] {
  const wall = [Date.now(), new Date().getTime(), new SystemClock().wallMs()];
  const monotonic = [
    performance.now(),
    hrtime()[0] * 1000 + hrtime()[1] / 1e6,
    Number(hrtime.bigint()) / 1e6,
  ];
  const uptimes = [uptime(), process.uptime()].map((seconds) => Math.round(seconds * 1000));
  return [
    ...new Set([
      ...wall.map((ms) => ms - START_MS),
      ...[...monotonic, ...uptimes].map((ms) => ms - UPTIME_MS),
    ]),
  ];
}

it('gives a unit test clocks that only its timers move', async () => {
  expect(readClocks()).toEqual([0]);
  await turn();
  expect(readClocks()).toEqual([0]);
  await sleep(2);
  expect(readClocks()).toEqual([2]);
  await new Promise<void>((resolve) => new SystemClock().schedule(3, resolve));
  expect(readClocks()).toEqual([5]);
  expect(new Date().getTimezoneOffset()).toBe(150);
});

it('has the same clocks after the fake timers of Vitest', () => {
  const before = readClocks();
  vi.useFakeTimers();
  vi.advanceTimersByTime(1000);
  vi.useRealTimers();
  expect(readClocks()).toEqual(before);
});

it('draws the same random values from the same seed', () => {
  const draw = (seed: number): unknown[] => {
    useHermetic(seed);
    return [
      Math.random(),
      randomBytes(8),
      randomUUID(),
      systemRandomSeed(),
      crypto.getRandomValues(new Uint32Array(2)),
    ];
  };
  expect(draw(1)).toEqual(draw(1));
  for (const [i, value] of draw(1).entries()) expect(value).not.toEqual(draw(2)[i]);
});
