import { expect, it } from 'vitest';
import type { Source } from '../read/source.ts';
import { BlockCursor } from './block-cursor.ts';

it('gives each opened block an epoch of its own, also when cursors share memory', () => {
  const memory = new Uint8Array(64);
  const owners = [{ epoch: 0 }, { epoch: 0 }] as Source[];
  const cursors = owners.map((owner) => new BlockCursor(owner));
  const epochs = new Set<number>();
  for (let i = 0; i < 10; i++) {
    cursors[i % 2].open(memory, 0, memory.length);
    epochs.add(owners[i % 2].epoch);
  }
  expect(epochs.size).toBe(10);
});
