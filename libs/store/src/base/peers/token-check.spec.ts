import { expect, it } from 'vitest';
import { TokenCheck } from './token-check.ts';

it('requires no token when none is set', () => {
  expect(new TokenCheck([]).accepts('')).toBe(true);
  expect(new TokenCheck([]).accepts('anything')).toBe(true);
});

it.each([
  ['new', true],
  ['old', true],
  ['', false],
  ['ne', false],
  ['newer', false],
  ['neW', false],
  ['\ud800', false],
])('accepts the tokens of a rotation: %s', (token, expected) => {
  expect(new TokenCheck(['new', 'old']).accepts(token)).toBe(expected);
});

it('does not take the empty token for one of nothing but lone surrogates', () => {
  expect(new TokenCheck(['\ud800']).accepts('')).toBe(false);
});
