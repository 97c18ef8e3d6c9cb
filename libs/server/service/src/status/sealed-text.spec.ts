import { expect, it } from 'vitest';
import { openText, sealText } from './sealed-text.ts';

it('can be read with the same token only, and not when it was changed', () => {
  const sealed = sealText('users/ada', 'token');
  expect(openText(sealed, 'token')).toBe('users/ada');
  expect(openText(sealed, 'another')).toBeUndefined();
  const bytes = Buffer.from(sealed, 'base64url');
  bytes[bytes.length - 1] ^= 1;
  expect(openText(bytes.toString('base64url'), 'token')).toBeUndefined();
  expect(openText('short', 'token')).toBeUndefined();
  expect(sealText('users/ada', 'token')).not.toBe(sealed);
});
