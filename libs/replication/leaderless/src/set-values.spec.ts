import { decodeUtf8, Prng, randomInteger, randomPick, utf8 } from '@holdfast/io';
import { scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { type DottedValues, encodeDotted, mergeDotted, NO_VALUES } from './dotted-values.ts';
import { changeSet, listElements, isSetWithinLimits, SET_BYTES_MAX, SET_ELEMENTS_MAX } from './set-values.ts';

const PLACES = 32;
const ELEMENTS = ['a', 'b', 'c', 'd'];

/** A replica, and the same as plain sets of additions, by revision. */
interface Twin {
  state: DottedValues;
  readonly added: Map<number, string>;
  readonly removed: Set<number>;
}

const shown = (state: DottedValues): readonly (string | undefined)[] => listElements(state).map(decodeUtf8);

it('a removal removes exactly the additions that its replica has, in any order of merges', () => {
  for (let seed = 1; seed <= scaled(50); seed++) {
    const random = new Prng(seed);
    const twins: Twin[] = [0, 1, 2].map(() => ({ state: NO_VALUES, added: new Map(), removed: new Set() }));
    for (let step = 1; step <= 80; step++) {
      const place = randomInteger(random, 0, 2);
      const twin = twins[place]!;
      if (randomInteger(random, 0, 2) === 0) {
        const from = randomPick(random, twins);
        twin.state = mergeDotted(twin.state, from.state, PLACES);
        for (const [revision, element] of from.added) twin.added.set(revision, element);
        for (const revision of from.removed) twin.removed.add(revision);
      } else {
        const [first, second] = [randomPick(random, ELEMENTS), randomPick(random, ELEMENTS)];
        const [removed, added] = randomPick(random, [
          [[first], []],
          [[], [first]],
          [[first], [second]],
        ] as const);
        const revision = step * PLACES + place;
        const change = { removed: removed.map(utf8), added: added.map(utf8) };
        twin.state = changeSet(twin.state, change, [revision], PLACES);
        const changed: readonly string[] = [...removed, ...added];
        for (const [before, element] of twin.added) if (changed.includes(element)) twin.removed.add(before);
        for (const element of added) twin.added.set(revision, element);
      }
      const left = [...twin.added].filter(([revision]) => !twin.removed.has(revision));
      const expected = [...new Set(left.map(([, element]) => element))].sort();
      expect(shown(twin.state), `seed ${seed}, step ${step}`).toEqual(expected);
    }
    const [a, b, c] = twins.map(({ state }) => state);
    const one = mergeDotted(mergeDotted(a!, b!, PLACES), c!, PLACES);
    const other = mergeDotted(c!, mergeDotted(one, mergeDotted(b!, a!, PLACES), PLACES), PLACES);
    expect(encodeDotted(other)).toEqual(encodeDotted(one));
  }
});

it('a set is limited in elements and bytes', () => {
  const added = Array.from({ length: SET_ELEMENTS_MAX }, (_, i) => utf8(String(i)));
  const revisions = added.map((_, i) => (i + 1) * PLACES);
  const full = changeSet(NO_VALUES, { removed: [], added }, revisions, PLACES);
  const next = (element: Uint8Array): DottedValues =>
    changeSet(full, { removed: [], added: [element] }, [10_000 * PLACES], PLACES);
  expect([full, next(utf8('0')), next(utf8('x'))].map(isSetWithinLimits)).toEqual([true, true, false]);
  const only = (element: string): DottedValues =>
    changeSet(NO_VALUES, { removed: [], added: [utf8(element)] }, [PLACES], PLACES);
  const texts = [
    'x'.repeat(SET_BYTES_MAX - 3),
    '"'.repeat(SET_BYTES_MAX / 2 - 2),
    '\n'.repeat(SET_BYTES_MAX / 6 - 1),
  ];
  expect(texts.map((text) => isSetWithinLimits(only(text)))).toEqual([true, true, true]);
  const isOneMore = (text: string): boolean => isSetWithinLimits(only(text.concat('xxxxxxxx')));
  expect(texts.map(isOneMore)).toEqual([false, false, false]);
});
