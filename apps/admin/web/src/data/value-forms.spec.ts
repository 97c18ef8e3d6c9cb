import { expect, it } from 'vitest';
import { keyOfRow, keyPath, shownKey } from './key-name.ts';
import { describeViolation, hexDump, indentedJson, decodeText } from './value-forms.ts';

it('indents JSON without touching what is in it', () => {
  const json = '{"n":12345678901234567890,"s":"a, {b}: \\"","e":[],"o":{},"l":[1,{"x":null}]}';
  const text = indentedJson(json);
  expect(text.split('\n').slice(0, 4)).toEqual([
    '{',
    '  "n": 12345678901234567890,',
    '  "s": "a, {b}: \\"",',
    '  "e": [],',
  ]);
  expect(text.replaceAll(/\n\s*|(?<=":) /g, '')).toBe(json);
  expect(JSON.parse(text)).toEqual(JSON.parse(json));
  expect(indentedJson('42')).toBe('42');
});

it('distinguishes text from other bytes', () => {
  expect(decodeText(new TextEncoder().encode('grüße\n'))).toBe('grüße\n');
  expect(decodeText(Uint8Array.of(0xff, 0xfe))).toBeUndefined();
  expect(decodeText(Uint8Array.of(0x61, 0))).toBeUndefined();
});

it('shows bytes with their offset', () => {
  const rows = hexDump(Uint8Array.from({ length: 18 }, (_, i) => 0x41 + i)).split('\n');
  expect(rows).toEqual([
    '000000  41 42 43 44 45 46 47 48 49 4a 4b 4c 4d 4e 4f 50  ABCDEFGHIJKLMNOP',
    '000010  51 52                                            QR',
  ]);
});

it('names keys of any bytes', () => {
  expect(shownKey(keyOfRow({ key: 'a/../b' }))).toBe('a/../b');
  expect(keyPath('default', keyOfRow({ key: 'a/../b' }))).toBe(
    'keyspaces/default/keys/YS8uLi9i?key_encoding=base64url',
  );
  expect(shownKey(keyOfRow({ key_base64url: '_wD-' }))).toBe('(bytes) _wD-');
});

it('does not blame a schema for a changed key attribute', () => {
  const message = 'the key of the row must follow from the key attributes of the table';
  expect(describeViolation({ pointer: '', rule: 'key', message })).toBe(
    `Not saved: ${message}. To change one of them, insert a new row and delete this one.`,
  );
});
