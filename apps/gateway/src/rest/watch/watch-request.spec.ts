import { compareBytes, utf8 } from '@holdfast/io';
import { KEY_BYTES_MAX } from '@holdfast/wire';
import { expect, it } from 'vitest';
import { readWatchRequest } from './watch-request.ts';

it('watches one key, also one that is as long as keys can be', () => {
  for (const name of ['k', 'k'.repeat(KEY_BYTES_MAX)]) {
    const { start, end } = readWatchRequest(`/v1/keyspaces/default/watch?key=${name}`, undefined);
    expect(start).toEqual(utf8(name));
    expect(end.length).toBeLessThanOrEqual(KEY_BYTES_MAX);
    expect(compareBytes(start, end)).toBeLessThan(0);
  }
});

it.each(['0', ''])('does not take from=%s for "from now on"', (from) => {
  expect(() => readWatchRequest(`/v1/keyspaces/default/watch?from=${from}`, undefined)).toThrow(
    'must be a revision',
  );
});

it.each([
  ['?from=5', undefined, 5],
  ['?from=5', '', 5],
  ['?from=5', '9', 9],
  ['', '9', 9],
  ['', undefined, 0],
])('begins "%s" with the Last-Event-ID %j after revision %i', (query, lastEventId, after) => {
  expect(readWatchRequest(`/v1/keyspaces/default/watch${query}`, lastEventId).after).toBe(after);
});
