import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { CHANGED_ELEMENTS_MAX, ELEMENT_BYTES_MAX } from './limits.ts';
import { decodeSetChange, encodeSetChange } from './set-change.ts';

it('a change of a set returns with each element once, and other bytes are none', () => {
  const bytes = encodeSetChange({ remove: ['ink'], add: ['pen', 'ü', 'pen'] });
  expect(decodeSetChange(bytes)).toEqual({ removed: [utf8('ink')], added: [utf8('pen'), utf8('ü')] });
  for (let length = 0; length < bytes.length; length++)
    expect(decodeSetChange(bytes.subarray(0, length))).toBeUndefined();
  expect(decodeSetChange(Uint8Array.of(...bytes, 0))).toBeUndefined();
  expect(decodeSetChange(new Uint8Array(4))).toBeUndefined();
});

it('a change has a limited number of elements, each with a limited size', () => {
  const numbers = (count: number): readonly string[] => Array.from({ length: count }, (_, i) => String(i));
  const most = encodeSetChange({ add: numbers(CHANGED_ELEMENTS_MAX) });
  expect(decodeSetChange(most)?.added).toHaveLength(CHANGED_ELEMENTS_MAX);
  expect(decodeSetChange(encodeSetChange({ remove: ['x'.repeat(ELEMENT_BYTES_MAX)] }))).toBeDefined();
  const others = [
    [],
    [''],
    ['\ud800'],
    ['ü'.repeat(ELEMENT_BYTES_MAX / 2 + 1)],
    numbers(CHANGED_ELEMENTS_MAX + 1),
  ];
  for (const add of others) expect(() => encodeSetChange({ add })).toThrow('a change of a set has 1 to');
});
