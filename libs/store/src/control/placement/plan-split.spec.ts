import { utf8 } from '@holdfast/io';
import { describe, expect, it } from 'vitest';
import { DATA_KEYS_END, dataKey } from '../../base/tree-keys.ts';
import { planBySize, sizeLimit } from './plan-split.ts';

const at = (key: string, keyspace = 1): Uint8Array => dataKey(keyspace, utf8(key));
const LIMITS = { bytesMax: 800 };

describe('a large range', () => {
  it('is split in the middle when it belongs to one keyspace', () => {
    expect(sizeLimit(at('a'), at('', 2), LIMITS)).toBe(800);
    expect(planBySize(at('a'), at('', 2), at('m'), 900)?.key).toEqual(at('m'));
  });

  it('gives a keyspace that has grown ranges of its own first', () => {
    expect(sizeLimit(at('a'), DATA_KEYS_END, LIMITS)).toBe(100);
    expect(planBySize(at('a'), DATA_KEYS_END, at('m', 7), 900)?.key).toEqual(at('', 8));
    expect(planBySize(at('a'), at('', 8), at('m', 7), 900)?.key).toEqual(at('', 7));
    expect(planBySize(at('', 7), at('', 8), at('m', 7), 900)?.key).toEqual(at('m', 7));
  });

  it('stays whole when it has a single key', () => {
    expect(planBySize(at('m'), at('n'), at('m'), 900)).toBeUndefined();
  });
});
