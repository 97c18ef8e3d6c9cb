import { expect, it, vi } from 'vitest';
import { GroupKeyMap } from './group-key.ts';

it('distinguishes long keys, and looks up only strings that V8 hashes by their content', () => {
  const piece = 'x'.repeat(16_383);
  const keys = ['0', '1', piece, `${piece}a`, `${piece}b`, `a${piece}`, piece + piece, `${piece}a${piece}`];
  const map = new GroupKeyMap<number>();
  const lookups = vi.spyOn(Map.prototype, 'get');
  const found = [...keys, ...keys].map((key, i) => map.getOrInsert(key, () => i));
  const longest = Math.max(...lookups.mock.calls.map(([key]) => String(key).length));
  lookups.mockRestore();
  expect(found).toEqual([...keys.keys(), ...keys.keys()]);
  expect(longest).toBe(piece.length);
});
