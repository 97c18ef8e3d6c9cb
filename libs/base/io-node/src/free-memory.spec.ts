import { expect, test } from 'vitest';
import { freeMemory } from './free-memory.ts';

test('frees a large buffer at once', () => {
  const before = process.memoryUsage().arrayBuffers;
  const bytes = new Uint8Array(32 * 1024 * 1024);
  freeMemory(bytes);
  expect(bytes).toHaveLength(0);
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(1024 * 1024);
});

test('leaves views of a part, small pieces and shared memory as they are', () => {
  const whole = new Uint8Array(64 * 1024);
  const pieces = [whole.subarray(1), new Uint8Array(100), new Uint8Array(new SharedArrayBuffer(64 * 1024))];
  const lengths = pieces.map(({ length }) => length);
  for (const piece of pieces) freeMemory(piece);
  expect(pieces.map(({ length }) => length)).toEqual(lengths);
});
