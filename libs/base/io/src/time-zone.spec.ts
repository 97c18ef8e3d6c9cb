import { expect, it } from 'vitest';
import { findTimeZoneProblem } from './time-zone.ts';

it.each(['UTC', 'utc', 'GMT', 'Europe/Zurich', 'America/Argentina/Salta', 'Etc/GMT+5'])(
  'accepts %s',
  (zone) => {
    expect(findTimeZoneProblem(zone)).toBeUndefined();
  },
);

it.each([
  'AST',
  'BST',
  'CET',
  'EST5EDT',
  'Japan',
  'Mars/Olympus',
  '+25:00',
  '',
  `A/${'a'.repeat(64)}`,
  1,
  null,
])('refuses %j, and says what to write', (zone) => {
  expect(findTimeZoneProblem(zone, { allowsOffset: true })).toContain("such as 'Europe/Zurich', or 'UTC'");
});

it('accepts an offset only where it is allowed', () => {
  expect(findTimeZoneProblem('+05:30', { allowsOffset: true })).toBeUndefined();
  expect(findTimeZoneProblem('+05:30')).toMatch(/or 'UTC'; "\+05:30" is not$/);
});
