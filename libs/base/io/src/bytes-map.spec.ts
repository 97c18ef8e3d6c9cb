import { scaled } from '@holdfast/io/test-scale';
import { expect, it } from 'vitest';
import { storeU32 } from './bytes.ts';
import { BytesMap } from './bytes-map.ts';
import { hashBytes } from './hash-bytes.ts';
import { Prng, randomInteger, randomPick } from './random.ts';
import { keyText, utf8 } from './text.ts';

/** Pairs of keys with one hash, found by trying. */
function collidingKeys(pairs: number): readonly Uint8Array[] {
  const random = new Prng(2);
  const byHash = new Map<number, Uint8Array>();
  const keys: Uint8Array[] = [];
  while (keys.length < 2 * pairs) {
    const key = new Uint8Array(8);
    storeU32(key, 0, random.nextU32());
    storeU32(key, 4, random.nextU32());
    const other = byHash.get(hashBytes(key));
    if (other === undefined) byHash.set(hashBytes(key), key);
    else keys.push(other, key);
  }
  return keys;
}

it.each([
  ['few keys', 4, 0],
  ['many keys, some with equal hashes', 30, 3],
])('behaves like a Map of their texts with %s', (_, count, pairs) => {
  const keys = [...Array.from({ length: count }, (__, i) => utf8('k'.repeat(i))), ...collidingKeys(pairs)];
  const random = new Prng(1);
  const [map, model] = [new BytesMap<number>(), new Map<string, number>()];
  for (let step = 0; step < scaled(3000); step++) {
    const key = randomPick(random, keys).slice();
    const text = keyText(key);
    const choice = randomInteger(random, 0, 499);
    if (choice === 0) {
      for (const one of [map, model]) one.clear();
    } else if (choice < 200) {
      expect(map.delete(key)).toBe(model.get(text));
      model.delete(text);
    } else if (choice < 350) {
      expect(map.getOrInsertComputed(key, () => step)).toBe(model.getOrInsert(text, step));
    } else {
      map.set(key, step);
      model.set(text, step);
    }
    expect(map.values()).toEqual([...model.values()]);
    expect([map.size, map.has(key), map.get(key)]).toEqual([model.size, model.has(text), model.get(text)]);
  }
});
