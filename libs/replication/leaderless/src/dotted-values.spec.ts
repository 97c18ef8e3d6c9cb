import { Prng, randomInteger, randomPick, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { isWithinLimits, withoutRepeated, writeConcurrent } from './concurrent-values.ts';
import {
  decodeContext,
  decodeDotted,
  type DottedValues,
  encodeContext,
  encodeDotted,
  includes,
  mergeDotted,
  NO_VALUES,
  withoutReplaced,
} from './dotted-values.ts';

const PLACES = 32;

/** A replica, and the same as plain sets of writes. */
interface Twin {
  state: DottedValues;
  readonly written: Set<number>;
  readonly replaced: Set<number>;
}

const remaining = ({ written, replaced }: Omit<Twin, 'state'>): readonly number[] =>
  [...written].filter((revision) => !replaced.has(revision)).sort((a, b) => a - b);

it('a write replaces exactly what its client has seen, at all replicas and in any order', () => {
  for (let seed = 1; seed <= scaled(200); seed++) {
    const random = new Prng(seed);
    const twins: Twin[] = [0, 1, 2].map(() => ({
      state: NO_VALUES,
      written: new Set(),
      replaced: new Set(),
    }));
    const reads = [{ context: encodeContext(NO_VALUES), known: [] as readonly number[] }];
    for (let step = 1; step <= 80; step++) {
      const place = randomInteger(random, 0, 2);
      const twin = twins[place]!;
      const choice = randomInteger(random, 0, 5);
      if (choice < 2) {
        const from = randomPick(random, twins);
        twin.state = mergeDotted(twin.state, from.state, PLACES);
        for (const revision of from.written) twin.written.add(revision);
        for (const revision of from.replaced) twin.replaced.add(revision);
      } else if (choice === 2) {
        reads.push({ context: encodeContext(twin.state), known: [...twin.written, ...twin.replaced] });
      } else {
        const read = randomPick(random, reads);
        const revision = step * PLACES + place;
        const value = choice === 3 ? undefined : utf8(String(revision));
        twin.state = writeConcurrent(twin.state, decodeContext(read.context)!, revision, value, PLACES);
        // What the client did not get of them had been replaced before. This replica may not have any of it yet.
        for (const seen of read.known) twin.replaced.add(seen);
        if (value !== undefined) twin.written.add(revision);
      }
      const decoded = decodeDotted(encodeDotted(twin.state))!;
      expect(
        decoded.dots.map(({ revision }) => revision),
        `seed ${seed}, step ${step}`,
      ).toEqual(remaining(twin));
    }
  }
});

it('a message from before a deletion that every replica has had brings nothing back', () => {
  const before = writeConcurrent(NO_VALUES, [], 1 * PLACES, utf8('old'), PLACES);
  const after = writeConcurrent(before, [], 9 * PLACES + 1, utf8('new'), PLACES);
  const taken = withoutReplaced(after, NO_VALUES, 5 * PLACES);
  expect(taken.dots.map(({ revision }) => revision)).toEqual([9 * PLACES + 1]);
  expect(withoutReplaced(after, before, 5 * PLACES)).toBe(after);
  expect([includes(after, 1 * PLACES, PLACES), includes(after, 2 * PLACES, PLACES)]).toEqual([true, false]);
});

it('a repeated write leaves one value, which lasts as long as the longest', () => {
  const first = writeConcurrent(NO_VALUES, [], 32, utf8('a'), PLACES);
  const again = writeConcurrent(first, [], 65, utf8('a'), PLACES);
  const other = writeConcurrent(again, [], 98, utf8('b'), PLACES);
  const remaining = (endsAtMs: readonly number[]): readonly number[] => {
    const ends = [...endsAtMs];
    return withoutRepeated(other, (bytes) => ({ bytes, endsAtMs: ends.shift()! })).dots.map(
      ({ revision }) => revision,
    );
  };
  const never = Number.POSITIVE_INFINITY;
  expect(remaining([never, never, never])).toEqual([65, 98]);
  expect(remaining([1000, 1003, 5])).toEqual([65, 98]);
  expect(remaining([never, 1003, 5])).toEqual([32, 98]);
});

it('the values of a key are limited in number and bytes', () => {
  const write = (count: number, bytes: number): DottedValues => ({
    dots: Array.from({ length: count }, (_, i) => ({ revision: i + 1, value: new Uint8Array(bytes) })),
    seen: [count],
  });
  expect(
    [write(16, 16), write(17, 16), write(2, 2 ** 17), write(2, 2 ** 17 + 1)].map(isWithinLimits),
  ).toEqual([true, false, true, false]);
});

it('other bytes are neither a state nor a context', () => {
  const state = writeConcurrent(NO_VALUES, [], 32, utf8('a'), PLACES);
  expect(decodeDotted(new Uint8Array(3))).toBeUndefined();
  expect(decodeDotted(encodeDotted(state).subarray(1))).toBeUndefined();
  expect(decodeDotted(encodeDotted(state).subarray(0, -1))).toBeUndefined();
  expect(decodeContext(encodeDotted(state))).toBeUndefined();
  expect(decodeContext(new Uint8Array(0))).toBeUndefined();
});

it('the last revision of a context is the highest, whatever a client sends', () => {
  const [far, near] = [2 ** 52, 5 * PLACES];
  expect(decodeContext(encodeContext({ seen: [near, far] }))).toEqual([near, far]);
  expect(decodeContext(encodeContext({ seen: [far, near] }))).toBeUndefined();
});
