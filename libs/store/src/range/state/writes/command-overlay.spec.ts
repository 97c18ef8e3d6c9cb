import { Prng, utf8 } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { expect, it } from 'vitest';
import { ABSENT, CommandOverlay, type LiveVersion } from './command-overlay.ts';
import { encodeStoredValue } from '../../../base/stored-value.ts';

const NOTHING = new Uint8Array(0);
const EMPTY_TREE = { get: () => undefined } as unknown as Tree;

it('returns the last write of each key, however many there are', () => {
  const overlay = new CommandOverlay(EMPTY_TREE);
  const random = new Prng(1);
  const model = new Map<string, LiveVersion>();
  for (let revision = 1; revision <= 3000; revision++) {
    const written = `key-${random.nextU32() % 700}`;
    const value = revision % 5 === 0 ? undefined : encodeStoredValue(NOTHING, utf8(String(revision)), 0);
    overlay.write(utf8(written), revision, value);
    model.set(written, value === undefined ? ABSENT : { revision, value });
    const read = `key-${random.nextU32() % 700}`;
    expect(overlay.live(utf8(read), 0)).toEqual(model.get(read) ?? ABSENT);
  }
});
