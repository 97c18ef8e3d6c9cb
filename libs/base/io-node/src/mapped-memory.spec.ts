import { closeSync, ftruncateSync, mkdtempDisposableSync, openSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { loadLibc } from './libc.ts';
import { MappedMemory } from './mapped-memory.ts';

/** A multiple of every page size, and of the largest folio of the page cache. */
const PART = 4 * 2 ** 20;

afterEach(() => vi.useRealTimers());

it('knows which parts of a file are in the page cache', ({ skip }) => {
  skip(process.platform !== 'linux' || loadLibc() === undefined, 'needs Linux and node:ffi');
  vi.useFakeTimers();
  using directory = mkdtempDisposableSync(join(tmpdir(), 'holdfast-mapping-'));
  const fd = openSync(join(directory.path, 'file'), 'w+');
  // A hole that was never read has no pages in the cache.
  ftruncateSync(fd, 3 * PART);
  const fill = (part: number): number => writeSync(fd, new Uint8Array(PART).fill(1), 0, PART, part * PART);
  fill(0);
  const mapping = MappedMemory.of(fd, 3 * PART)!;
  expect(mapping.isResident(1, PART)).toBe(true);
  expect(mapping.isResident(PART - 1, PART + 1)).toBe(false);
  fill(1);
  expect(mapping.isResident(PART - 1, PART + 1)).toBe(true);

  ftruncateSync(fd, 0);
  ftruncateSync(fd, 3 * PART);
  vi.runOnlyPendingTimers();
  expect(mapping.isResident(1, 2)).toBe(false);
  mapping.release();
  closeSync(fd);
});
