import { REPLICA_PLACES } from '@holdfast/catalog';
import { EMPTY_BYTES, type KeyspaceId, utf8 } from '@holdfast/io';
import { CONCURRENT_VALUES_MAX, type DottedValues } from '@holdfast/leaderless';
import { expect, it } from 'vitest';
import { encodeStoredValue } from '../../base/stored-value.ts';
import { clearValues, replaceValues } from './state-changes.ts';
import type { AcceptedWrite } from './write-groups.ts';

const ENDED_MS = 1000;

/** As many values as a key can have, which expire at the same time. */
const full: DottedValues = {
  dots: Array.from({ length: CONCURRENT_VALUES_MAX }, (_, i) => ({
    revision: (i + 1) * REPLICA_PLACES,
    value: encodeStoredValue(EMPTY_BYTES, utf8(String(i)), ENDED_MS),
  })),
  seen: [CONCURRENT_VALUES_MAX * REPLICA_PLACES],
};

function writeWith(refusals: string[], rewrote = (_bytes: number): void => undefined): AcceptedWrite {
  const reader = {
    returnExisted: () => true,
    exceedsLimits: () => false,
    keyspaceId: () => 2 as KeyspaceId,
    key: () => utf8('k'),
  };
  const call = { reader, rewrote, refuse: (_op: number, code: string) => refusals.push(code) };
  return { call: call as never, op: 0, revision: 100 * REPLICA_PLACES, needed: 1, flags: 0 };
}

it('expired values take no place beside a new one', () => {
  const put = { context: [], stored: encodeStoredValue(EMPTY_BYTES, utf8('new'), 0) };
  const refusals: string[] = [];
  expect(replaceValues(writeWith(refusals), put, ENDED_MS - 1)(full)).toBe(full);
  expect(refusals).toEqual(['HF_CONCURRENT_VALUES']);
  const write = writeWith(refusals);
  const { dots } = replaceValues(write, put, ENDED_MS)(full);
  expect(dots.map(({ revision }) => revision)).toEqual([write.revision]);
  expect(write).toMatchObject({ flags: 0, context: expect.any(Uint8Array) });
  expect(refusals).toHaveLength(1);
});

it('a deletion without a context returns one, for a write that follows it', () => {
  const write = writeWith([]);
  expect(clearValues(write, 'concurrent', 0)(full).dots).toEqual([]);
  expect(write.context?.length).toBeGreaterThan(0);
});

it('a small write counts with the state that it rewrites', () => {
  const large = {
    dots: [{ revision: REPLICA_PLACES, value: new Uint8Array(100_000) }],
    seen: [REPLICA_PLACES],
  };
  const put = { context: [], stored: encodeStoredValue(EMPTY_BYTES, utf8('new'), 0) };
  let rewritten = 0;
  const write = writeWith([], (bytes) => (rewritten += bytes));
  replaceValues(write, put, 0)(large);
  expect(rewritten).toBeGreaterThan(100_000);
});
