import { describe, expect, it } from 'vitest';
import { Cron } from './cron.ts';

function list(text: string, timeZone: string, after: string, count: number): string[] {
  const cron = new Cron(text, timeZone);
  let atMs = Date.parse(`${after}Z`);
  return Array.from({ length: count }, () => new Date((atMs = cron.next(atMs))).toISOString().slice(5, 16));
}

describe('the occurrences of a cron expression', () => {
  // The times are UTC. The comments say what cron-parser 5.10.7 returns if it is given the time zone.
  it.each([
    ['0 3 * * *', 'Europe/Berlin', '2027-03-26T12:00', ['03-27T02:00', '03-28T01:00', '03-29T01:00']],
    ['30 2 * * *', 'Europe/Berlin', '2027-03-27T12:00', ['03-28T01:00', '03-29T00:30']],
    ['0,30 2,3 * * *', 'Europe/Berlin', '2027-03-27T12:00', ['03-28T01:00', '03-28T01:30', '03-29T00:00']],
    ['30 2 * * *', 'Europe/Berlin', '2027-10-30T12:00', ['10-31T00:30', '11-01T01:30']],
    // A second 02:30 on that day.
    ['30 2 * * *', 'Europe/Berlin', '2027-10-31T01:10', ['11-01T01:30']],
    ['30 * * * *', 'Europe/Berlin', '2027-10-31T00:00', ['10-31T00:30', '10-31T01:30', '10-31T02:30']],
    ['30 * * * *', 'Europe/Berlin', '2027-03-28T00:00', ['03-28T00:30', '03-28T01:30']],
    ['30 2 28 3 *', 'Europe/Berlin', '2026-12-01T00:00', ['03-28T01:00', '03-28T00:30']],
    ['30 2 31 10 *', 'Europe/Berlin', '2026-12-01T00:00', ['10-31T00:30', '10-31T01:30']],
    ['0 0 * * SUN', 'America/Santiago', '2027-09-03T12:00', ['09-05T04:00', '09-12T03:00']],
    // Nothing on the day of the change, which is half an hour.
    ['15 2 * * *', 'Australia/Lord_Howe', '2027-10-01T22:00', ['10-02T15:30', '10-03T15:15']],
    // Both times twice, because the change is two hours.
    ['30 1,2 * * *', 'Antarctica/Troll', '2027-10-30T12:00', ['10-30T23:30', '10-31T00:30', '11-01T01:30']],
    ['@monthly', 'Asia/Kathmandu', '2027-01-15T00:00', ['01-31T18:15', '02-28T18:15']],
    ['0 0 L * *', 'UTC', '2028-01-31T00:00', ['02-29T00:00', '03-31T00:00']],
    ['0 0 * * SAT-SUN', 'UTC', '2027-01-01T00:00', ['01-02T00:00', '01-03T00:00', '01-09T00:00']],
    ['0 0 * * sat-mon,0,7', 'UTC', '2027-01-02T00:00', ['01-03T00:00', '01-04T00:00', '01-09T00:00']],
    [
      '0 8-12,12-14 * * *',
      'UTC',
      '2027-01-01T11:00',
      ['01-01T12:00', '01-01T13:00', '01-01T14:00', '01-02T08:00'],
    ],
    [
      '*/60 22-2/2 * * *',
      'UTC',
      '2027-01-01T11:00',
      ['01-01T22:00', '01-02T00:00', '01-02T02:00', '01-02T22:00'],
    ],
    ['0 0 1 DEC-JAN ?', 'UTC', '2027-01-01T00:00', ['12-01T00:00', '01-01T00:00', '12-01T00:00']],
    ['0 0 */15,31 2,3 *', 'UTC', '2027-02-02T00:00', ['02-16T00:00', '03-01T00:00']],
    ['0 0 12 ? * MON#2', 'UTC', '2027-01-01T00:00', ['01-11T12:00', '02-08T12:00']],
    // Either day matches, as in Unix cron.
    ['0 0 13 * THU', 'UTC', '2027-01-08T00:00', ['01-13T00:00', '01-14T00:00', '01-21T00:00']],
  ])('%s in %s after %s', (text, timeZone, after, expected) => {
    expect(list(text, timeZone, after, expected.length)).toEqual(expected);
  });

  it.each([
    ['Europe/Berlin', '2027-03-28T01:00Z'],
    ['Europe/Berlin', '2027-10-31T01:00Z'],
    ['Australia/Lord_Howe', '2027-04-03T15:00Z'],
    ['America/Santiago', '2027-04-04T03:00Z'],
  ])('do not depend on where the search begins, in %s around %s', (timeZone, change) => {
    for (const text of ['20,40 0-2,23 * * *', '10 * * * *']) {
      const cron = new Cron(text, timeZone);
      const firstMs = Date.parse(change) - 7_200_000;
      let nextMs = cron.next(firstMs);
      for (let atMs = firstMs; atMs < firstMs + 14_400_000; atMs += 600_000) {
        if (atMs >= nextMs) nextMs = cron.next(nextMs);
        expect([cron.next(atMs), cron.next(nextMs - 1)]).toEqual([nextMs, nextMs]);
      }
    }
  });

  it.each([
    ['', 'UTC', '5 fields'],
    ['0 3 * *', 'UTC', '5 fields'],
    ['@secondly', 'UTC', '5 fields'],
    ['H * * * *', 'UTC', 'cannot have H'],
    ['0 12 * * ? *', 'UTC', 'AWS, remove its last field'],
    ['0 12 ? * 2 *', 'UTC', 'AWS, remove its last field'],
    ['0 12 ? * 2-6', 'UTC', 'must name the days'],
    ['*/90 * * * *', 'UTC', '@every'],
    ['0 0/36 * * *', 'UTC', '24 values of the hour'],
    ['*/0 * * * *', 'UTC', 'invalid'],
    ['60 * * * *', 'UTC', 'invalid'],
    ['0 0 30 2 *', 'UTC', 'invalid'],
    [`${'1,'.repeat(200)}1 * * * *`, 'UTC', 'at most'],
    ['* * * * *', 'Europe/Nowhere', 'time zone'],
  ])('are refused for %j in %s', (text, timeZone, message) => {
    expect(() => new Cron(text, timeZone)).toThrow(message);
  });
});
