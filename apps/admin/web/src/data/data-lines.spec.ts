import { expect, it } from 'vitest';
import { deleteLines, readLines } from './data-lines.ts';
import { keyOfText } from './key-name.ts';

it('has no CLI line for a key that the CLI would take for something else', () => {
  const lines = [{ base64url: '_w' }, keyOfText('--help'), keyOfText('a-b')].map((key) => {
    const place = { gateway: 'http://gateway', keyspace: 'default', key };
    return [readLines(place).cli, deleteLines(place, { ifRevision: undefined, context: undefined }).cli];
  });
  expect(lines).toEqual([
    [undefined, undefined],
    [undefined, undefined],
    ['holdfast get a-b', 'holdfast del a-b'],
  ]);
});
