import { EMPTY_BYTES, utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { resolveMessage } from './resolve-message.ts';

it('spans all keys, because the claims of a transaction are in the order of their rows', () => {
  const keys = ['m', 'a', 'z', 'n'].map((key) => utf8(key));
  expect(resolveMessage(keys, EMPTY_BYTES, undefined)).toMatchObject({ key: utf8('a'), lastKey: utf8('z') });
});
