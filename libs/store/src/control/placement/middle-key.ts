import type { KeyInterval } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { hasNext } from '../../base/cursor.ts';

/** Bytes after the common beginning of all keys that the search examines. */
const DEPTH = 24;
/** Parts that are measured at once. */
const PARTS = 16;
/** Keys that are equal up to this depth are searched further when they have a larger share of the bytes. */
const ALIKE_SHARE = 1 / 8;
/** Limits the work, which does not pause. Keys that are still alike then get a less even split. */
const ROUNDS_MAX = 4;

type MeasuredTree = Pick<Tree, 'spanBytes' | 'iterator'>;

/** Keys that are equal up to the depth of the search. */
interface Place extends KeyInterval {
  readonly bytes: number;
  /** Bytes from its start to the middle. */
  readonly before: number;
}

/**
 * A key of the tree with about half of the bytes of the span before it. The search narrows an interval of possible keys
 * by the sizes that the tree knows without reading.
 */
export async function middleKey(tree: MeasuredTree, span: KeyInterval): Promise<Uint8Array | undefined> {
  const [bytes = 0] = tree.spanBytes([span]);
  let place: Place = { ...span, bytes, before: bytes / 2 };
  let rounds = 0;
  do {
    // The bounds can be far from all keys, and the keys can begin alike.
    const first = await findEdge(tree, place, false);
    const last = await findEdge(tree, place, true);
    if (first === undefined || last === undefined) break;
    place = placeBetween(tree, first, last, place);
  } while (place.bytes > bytes * ALIKE_SHARE && ++rounds < ROUNDS_MAX);
  return findEdge(tree, { start: place.start, end: span.end }, false);
}

/** The place of the middle. @param first key of the tree in `within` @param last likewise */
function placeBetween(tree: MeasuredTree, first: Uint8Array, last: Uint8Array, within: Place): Place {
  let common = 0;
  while (common < first.length && common < last.length && first[common] === last[common]) common++;
  const lowest = keyPosition(first, common);
  const highest = keyPosition(last, common) + 1n;
  const keyAt = (place: bigint): Uint8Array => {
    if (place <= lowest) return first;
    if (place >= highest) return within.end;
    const key = new Uint8Array(common + DEPTH);
    key.set(first.subarray(0, common));
    for (let i = DEPTH, rest = place; i-- > 0; rest >>= 8n) key[common + i] = Number(rest & 0xffn);
    return key;
  };
  let [low, high, before, bytes] = [lowest, highest, within.before, 0];
  while (high - low > 1n) {
    const parts = high - low < PARTS ? Number(high - low) : PARTS;
    const step = (high - low) / BigInt(parts);
    const bounds = Array.from({ length: parts + 1 }, (_, i) => (i === parts ? high : low + step * BigInt(i)));
    const keys = bounds.map(keyAt);
    const sizes = tree.spanBytes(keys.slice(1).map((end, i) => ({ start: keys[i]!, end })));
    let part = 0;
    while (part < parts - 1 && sizes[part]! < before) before -= sizes[part++]!;
    bytes = sizes[part]!;
    [low, high] = [bounds[part]!, bounds[part + 1]!];
  }
  return { start: keyAt(low), end: keyAt(high), bytes, before };
}

/** The first key of the tree in a span, or the last one. */
async function findEdge(
  tree: MeasuredTree,
  { start, end }: KeyInterval,
  reverse: boolean,
): Promise<Uint8Array | undefined> {
  const cursor = tree.iterator({ start, end, reverse });
  try {
    return (await hasNext(cursor)) ? cursor.key.slice() : undefined;
  } finally {
    cursor.close();
  }
}

/** The bytes of a key from `from` on as a number with a fixed number of digits. */
function keyPosition(key: Uint8Array, from: number): bigint {
  let place = 0n;
  for (let i = 0; i < DEPTH; i++) place = (place << 8n) | BigInt(key[from + i] ?? 0);
  return place;
}
