import { expect, it } from 'vitest';
import { addHeartbeat, type Uptime, uptimeSince } from './uptime.ts';

const record = (seconds: readonly number[]): Uptime =>
  seconds.reduce<Uptime>((uptime, second) => addHeartbeat(uptime, 1000 * second), []);

it.each([
  ['nothing before the first heartbeat', [], 0, 100, 0],
  ['the time since the last heartbeat', [0, 5, 10], 2, 13, 11],
  ['no stop that has not been recorded yet', [0, 5, 10], 2, 900, 8],
  ['the periods before and after a stop', [0, 5, 900, 905], 2, 906, 9],
  ['from the end of a stop in which the moment lies', [0, 5, 900, 905], 500, 905, 5],
  ['no less after a heartbeat of a leader with a slower clock', [0, 10, 9], 0, 9, 10],
])('counts %s', (_, heartbeats, since, now, seconds) => {
  expect(uptimeSince(record(heartbeats), 1000 * since, 1000 * now)).toBe(1000 * seconds);
});

it('keeps the latest 100 periods', () => {
  const uptime = record(Array.from({ length: 150 }, (_, i) => 60 * i));
  expect([uptime.length, uptime[0][0]]).toEqual([100, 50 * 60_000]);
});
