import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { bearerToken, digestToken, sameDigest, TOKEN_LENGTH_MAX } from './bearer-token.ts';

describe('bearerToken', () => {
  it.each([
    ['Bearer abc', 'abc'],
    ['bearer abc', 'abc'],
    ['BEARER a.b-c_d~e+f/=', 'a.b-c_d~e+f/='],
    [`Bearer ${'x'.repeat(TOKEN_LENGTH_MAX)}`, 'x'.repeat(TOKEN_LENGTH_MAX)],
    [undefined, undefined],
    ['', undefined],
    ['Bearer', undefined],
    ['Bearer ', undefined],
    ['Bearer a b', undefined],
    ['Bearer  a', undefined],
    ['Bearer é', undefined],
    ['Basic abc', undefined],
    [`Bearer ${'x'.repeat(TOKEN_LENGTH_MAX + 1)}`, undefined],
  ])('%j', (header, token) => {
    expect(bearerToken(header)).toBe(token);
  });
});

it('tokens are the same exactly when their digests are', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.string(), (a, b) => {
      expect(sameDigest(digestToken(a), digestToken(b))).toBe(a === b);
    }),
  );
});
