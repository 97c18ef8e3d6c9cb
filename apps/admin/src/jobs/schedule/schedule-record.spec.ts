import { describe, expect, it } from 'vitest';
import { nextRunMs } from './next-run.ts';
import { afterRun, newSchedule, newScheduleSchema } from './schedule-record.ts';

const iso = (ms: number): string => new Date(ms).toISOString();

describe('the next run', () => {
  const nightly = { cron: '30 2 * * *', timeZone: 'Europe/Zurich' };

  it.each([
    ['in the night that lacks the hour', '2026-03-28T12:00:00Z', '2026-03-29T01:00:00.000Z'],
    ['in the night that has it twice, once', '2026-10-24T12:00:00Z', '2026-10-25T00:30:00.000Z'],
    ['and the day after', '2026-10-25T00:30:00Z', '2026-10-26T01:30:00.000Z'],
  ])('of a daily job %s', (_, after, next) => {
    expect(iso(nextRunMs(nightly, Date.parse(after)))).toBe(next);
  });
});

describe('a schedule', () => {
  const asked = { kind: 'test', parameters: {}, every_seconds: 60 };

  it('keeps its beat, and makes nothing up for the time in which no process ran', () => {
    const schedule = newSchedule('s', newScheduleSchema.parse(asked), 'root', 0);
    expect(schedule.nextAtMs).toBe(60_000);
    const onTime = afterRun(schedule, 'job-1', 60_900);
    expect(onTime).toMatchObject({ nextAtMs: 120_000, lastJob: 'job-1', lastAtMs: 60_900 });
    expect(afterRun(onTime, undefined, 1_000_000)).toMatchObject({ nextAtMs: 1_060_000, lastJob: 'job-1' });
  });

  it.each([
    ['nothing', {}],
    ['both', { cron: '0 3 * * *', every_seconds: 60 }],
    ['seconds', { cron: '0 0 3 * * *' }],
    ['no cron', { cron: '0 25 * * *' }],
    ['a zone that does not exist', { cron: '0 3 * * *', time_zone: 'Europe/Atlantis' }],
  ])('refuses %s', (_, timing) => {
    expect(newScheduleSchema.safeParse({ kind: 'test', ...timing }).success).toBe(false);
  });
});
