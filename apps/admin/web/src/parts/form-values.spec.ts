import { expect, it } from 'vitest';
import { formatDuration, parseDuration } from './form-values.ts';

it('writes a duration so that saving a form does not change it', () => {
  const durationsMs = [1, 1500, 90_000, 7_200_000, 31_536_000_000];
  expect(durationsMs.map(formatDuration)).toEqual(['1ms', '1500ms', '90s', '2h', '365d']);
  expect(durationsMs.map(formatDuration).map(parseDuration)).toEqual(durationsMs);
});

it('rejects a duration without a unit', () => {
  for (const text of ['', '15', '1.5h', '15 m', '-1s']) expect(parseDuration(text)).toBeUndefined();
});
