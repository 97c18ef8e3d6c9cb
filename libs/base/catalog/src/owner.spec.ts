import { expect, it } from 'vitest';
import { findExceededBound, type Owner } from './owner.ts';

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
