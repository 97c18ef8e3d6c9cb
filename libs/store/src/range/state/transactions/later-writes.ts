import type { KeyInterval } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';

/** Whether a key in one of the spans has a version, or a tombstone, above the revision `after` and at or below `upTo`. */
export async function isWrittenIn(
  tree: Pick<Tree, 'iterator'>,
  spans: readonly KeyInterval[],
  after: number,
  upTo: number,
): Promise<boolean> {
  for (const { start, end } of spans) {
    const cursor = tree.iterator({ start, end, allVersions: true, after, revision: upTo });
    try {
      if (cursor.next() || (await cursor.load())) return true;
    } finally {
      cursor.close();
    }
  }
  return false;
}
