import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { REVISION_MAX } from '../limits.ts';
import { Arena } from '../memtable/arena.ts';
import { Memtable } from '../memtable/memtable.ts';
import { MemtableCursor } from '../memtable/memtable-cursor.ts';
import { WriteBatch } from '../memtable/write-batch.ts';
import { ENTRY } from '../read/source.ts';
import { VersionFilter } from './version-filter.ts';

it.each([
  { title: 'stays while a deeper level can have its key', horizon: 2, isBottom: false, expected: [2] },
  { title: 'is dropped when nothing older can exist', horizon: 2, isBottom: true, expected: [] },
  {
    title: 'above the horizon stays with the value that it hides',
    horizon: 1,
    isBottom: true,
    expected: [2, 1],
  },
])('a tombstone $title', ({ horizon, isBottom, expected }) => {
  const batch = new WriteBatch();
  batch.put(utf8('key'), 1, utf8('value'));
  batch.delete(utf8('key'), 2);
  const memtable = new Memtable(new Arena(4096));
  memtable.apply(batch, new Map());

  const filter = new VersionFilter({ horizon }, [], () => isBottom);
  const cursor = new MemtableCursor(memtable, REVISION_MAX);
  const kept: number[] = [];
  for (let step = cursor.seekFirst(); step === ENTRY; step = cursor.next())
    if (filter.keeps(cursor)) kept.push(cursor.revision);
  expect(kept).toEqual(expected);
});
