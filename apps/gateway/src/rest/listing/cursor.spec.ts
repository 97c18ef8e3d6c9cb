import { utf8 } from '@holdfast/io';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { CursorCipher } from '../../core/cursors/cursor-cipher.ts';
import { decodeCursor, encodeCursor } from './cursor.ts';

const cipher = new CursorCipher(new Uint8Array(32));
const listing = utf8('users a-z');
const bytes = fc.uint8Array({ maxLength: 100 });

it('comes back as it was', async () => {
  await fc.assert(
    fc.property(bytes, bytes, fc.maxSafeNat(), (about, key, revision) => {
      const { key: again, revision: then } = decodeCursor(
        cipher,
        about,
        encodeCursor(cipher, about, { key, revision, keyspaceId: 7 }),
      );
      expect([...again]).toEqual([...key]);
      expect(then).toBe(revision);
    }),
  );
});

it('is refused with one character changed, cut or added', async () => {
  const cursor = encodeCursor(cipher, listing, { revision: 12, keyspaceId: 7, key: utf8('m') });
  await fc.assert(
    fc.property(fc.nat(cursor.length), fc.constantFrom('', 'A', '_', 'Qx', '='), (at, char) => {
      const changed = cursor.slice(0, at) + char + cursor.slice(at + 1);
      fc.pre(changed !== cursor);
      expect(() => decodeCursor(cipher, listing, changed)).toThrow('HF_CURSOR_INVALID');
    }),
  );
  expect(() => decodeCursor(cipher, listing, '')).toThrow('HF_CURSOR_INVALID');
});

it('is of one listing', () => {
  const cursor = encodeCursor(cipher, listing, { revision: 12, keyspaceId: 7, key: utf8('m') });
  expect(() => decodeCursor(cipher, utf8('users a-y'), cursor)).toThrow('another listing');
});

it('hides its key, and cannot be made without the secret', () => {
  const position = { revision: 12, keyspaceId: 7, key: utf8('users/ada') };
  expect(Buffer.from(encodeCursor(cipher, listing, position), 'base64url').includes('ada')).toBe(false);
  const forged = encodeCursor(new CursorCipher(new Uint8Array(32).fill(1)), listing, position);
  expect(() => decodeCursor(cipher, listing, forged)).toThrow('HF_CURSOR_INVALID');
});
