import { expect, it } from 'vitest';
import { findExceededBound, type Owner, SharedPlaces } from './owner.ts';

it('each greedy tenant leaves as much as it takes, and administrators get the rest', () => {
  let total = 0;
  const takeAll = (owner: Owner): readonly [number, string] => {
    for (let ofTenant = 0; ; ofTenant++, total++) {
      const bound = findExceededBound(1024, { total: total + 1, ofTenant: ofTenant + 1 }, owner);
      if (bound !== undefined) return [ofTenant, bound];
    }
  };
  const taken = Array.from('abcdefghijkl', (tenant) => takeAll({ id: tenant, tenant })[0]);
  expect(taken).toEqual([448, 224, 112, 56, 28, 14, 7, 3, 2, 1, 0, 0]);
  expect(takeAll({ id: 'root', tenant: 'root', isAdministrator: true })).toEqual([129, 'limit']);
});

it('a place that is released twice returns to its tenant once', () => {
  const [places, holder] = [new SharedPlaces(8), {}];
  const [ada, bea] = ['ada', 'bea'].map((id) => ({ id, tenant: id })) as [Owner, Owner];
  for (const one of [holder, {}, {}]) places.take(one, ada);
  expect([places.hasPlaceFor(ada), places.hasPlaceFor(bea)]).toEqual([false, true]);
  places.release(holder);
  places.release(holder);
  expect(places.hasPlaceFor(ada)).toBe(true);
  places.take({}, ada);
  expect(places.hasPlaceFor(ada)).toBe(false);
});
