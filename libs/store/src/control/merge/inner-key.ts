import { compareBytes, type KeyInterval, keySuccessor } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { middleKey } from '../placement/middle-key.ts';
import { hasNext } from '../../base/cursor.ts';

/** A key at which a range can be divided, near the middle of its data. Undefined: it has fewer than two keys. */
export async function innerKey(
  tree: Pick<Tree, 'spanBytes' | 'iterator'>,
  { start, end }: KeyInterval,
): Promise<Uint8Array | undefined> {
  const middle = await middleKey(tree, { start, end });
  if (middle !== undefined && compareBytes(start, middle) < 0) return middle;
  // Nearly all bytes are in the first row.
  const cursor = tree.iterator({ start: keySuccessor(start), end });
  try {
    return (await hasNext(cursor)) ? cursor.key.slice() : undefined;
  } finally {
    cursor.close();
  }
}
