import { expect, it } from 'vitest';
import { isAddressPattern, ordinalOfPod, PodPlaces } from './pod-places.ts';

const places = new PodPlaces('holdfast-{ordinal}.holdfast-nodes.default.svc:7711');

it('gives each ordinal its address, and finds the ordinal of an address', () => {
  expect(places.getAddress(12)).toBe('holdfast-12.holdfast-nodes.default.svc:7711');
  expect([0, 1, 12].map((ordinal) => places.parseOrdinal(places.getAddress(ordinal)))).toEqual([0, 1, 12]);
});

it.each([
  'holdfast-x.holdfast-nodes.default.svc:7711',
  'holdfast-.holdfast-nodes.default.svc:7711',
  'holdfast-01.holdfast-nodes.default.svc:7711',
  'holdfast-1.holdfast-nodes.other.svc:7711',
  '10.0.0.1:7711',
])('does not take %s for a pod of the set', (address) => {
  expect(places.parseOrdinal(address)).toBeUndefined();
});

it('reads the ordinal of a name', () => {
  expect(ordinalOfPod('my-store-2-10')).toBe(10);
});

it('accepts patterns with one ordinal and a port', () => {
  expect(isAddressPattern('127.0.9.{ordinal}:7711')).toBe(true);
  expect(['a-{ordinal}', 'a:7711', '{ordinal}-{ordinal}:1'].map(isAddressPattern)).toEqual([
    false,
    false,
    false,
  ]);
});
