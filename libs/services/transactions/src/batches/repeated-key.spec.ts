import { expect, it } from 'vitest';
import { findRepeatedKey } from './repeated-key.ts';

it('finds any repeated key, also among more keys than it can remember', async () => {
  const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
  expect(await findRepeatedKey(() => [...keys, null, null], 7)).toBeUndefined();
  for (const key of keys) expect(await findRepeatedKey(() => [...keys, key], 7)).toBe(key);
});
