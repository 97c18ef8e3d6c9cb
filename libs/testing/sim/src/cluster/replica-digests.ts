import { compareBytes, crc32, keyText, type RangeId, rangeId, toDataView } from '@holdfast/io';
import type { Node } from '@holdfast/store';

/** First byte of user keys in a tree. Others begin with a family and the id of their range. */
const DATA_KEYS = 2;

/** Digests of the ranges of a node, and the keys that belong to none of them. */
export interface NodeDigest {
  readonly ranges: ReadonlyMap<RangeId, string>;
  readonly strayKeys: readonly string[];
}

/** Reads the newest version of every key of a node. */
export async function digestNode(node: Node): Promise<NodeDigest> {
  const found = new Map<RangeId, { keys: number; digest: number }>();
  const descriptors = Array.from(node.ranges.values(), ({ descriptor }) => descriptor);
  for (const { id } of descriptors) found.set(id, { keys: 0, digest: 0 });
  const strayKeys: string[] = [];
  const findOwner = (key: Uint8Array): RangeId | undefined => {
    if (key[0] !== DATA_KEYS) return rangeId(toDataView(key).getUint32(1));
    return descriptors.find(({ start, end }) => compareBytes(start, key) <= 0 && compareBytes(key, end) < 0)
      ?.id;
  };
  for await (const { key, value, revision } of node.tree.scan()) {
    const owner = findOwner(key);
    const range = owner === undefined ? undefined : found.get(owner);
    if (range === undefined) {
      strayKeys.push(keyText(key));
      continue;
    }
    range.keys++;
    const digest = crc32(value, 0, value.length, crc32(key, 0, key.length, range.digest));
    range.digest = (Math.imul(digest, 31) + revision) >>> 0;
  }
  const ranges = Array.from(
    found,
    ([id, { keys, digest }]) => [id, `${keys} keys ${digest.toString(16)}`] as const,
  );
  return { ranges: new Map(ranges), strayKeys };
}
