import { compareBytes, EMPTY_BYTES, type KeyInterval } from '@holdfast/io';
import { isKeyOfNextRevision } from '@holdfast/wire';
import { dataKey, decodeKeyspaceId } from '../../base/tree-keys.ts';
import type { Access } from '../../range/access-samples.ts';
import type { SplitPlan } from '../placement/plan-split.ts';
import { formatShare } from './load-limits.ts';

/** The least share of its load by which the busier half must be lighter than the whole range. */
const NET_GAIN_MIN = 0.2;
/**
 * What a transaction over both halves adds to each of them: a fixed work in reads of one key, and a share of its own work.
 * That share keeps a range whole while it is loaded with batches of random keys, which would all need locks and a second round.
 */
const COMMIT_COST = { work: 8, share: 1 / 3 } as const;

/** What a range has done during one window, in the order of time. */
export interface SampledLoad {
  readonly operations: readonly Access[];
  readonly queries: readonly KeyInterval[];
  /** The share of the queries in the processor time of the range. */
  readonly queryShare: number;
}

/** The effect of a split, in shares of the load of the range. */
interface Prediction {
  readonly key: Uint8Array;
  /** The load of the lighter half, which another processor can take. */
  readonly gain: number;
  /** What operations on both halves add to each of them. */
  readonly cost: number;
}

/** A key of a sampled operation, with what changes for splits after it. */
interface Point {
  readonly key: Uint8Array;
  /** The key itself is not accessed, so a split at it is after this point. */
  readonly isEnd: boolean;
  readonly load: number;
  readonly addedCost: number;
}

/**
 * The key at which a split relieves the leader of a range the most, preferably between two keyspaces; none if the gain does not
 * clearly exceed the cost. A key must be good in both halves of the window, because ascending keys never return to an earlier one.
 */
export function pickSplitKey(range: KeyInterval, sampled: SampledLoad): SplitPlan {
  const [early, late] = [0, 1].map((half) => listPoints(range, takeHalf(sampled, half)));
  const keys = [...early, ...late]
    .flatMap(({ key, isEnd }) => (isEnd ? [] : [key, toKeyspaceStart(key)]))
    // A range that began at the key of a next revision would get the writes of keys that are before it.
    .filter((key) => compareBytes(range.start, key) < 0 && !isKeyOfNextRevision(key))
    .sort(compareBytes);
  const later = predict(late, keys);
  const predictions = predict(early, keys)
    .map((one, i) => (netGain(one) < netGain(later[i]) ? one : later[i]))
    .sort((a, b) => netGain(b) - netGain(a));
  const good = predictions.filter((one) => netGain(one) >= NET_GAIN_MIN);
  const between = good.find(({ key }) => compareBytes(key, toKeyspaceStart(key)) === 0);
  const best = between ?? good.at(0);
  if (best !== undefined)
    return {
      key: best.key,
      reason: `a split ${between === undefined ? '' : 'between keyspaces '}${describe(best)}`,
    };
  const costly = predictions.find(({ gain }) => gain >= NET_GAIN_MIN);
  const why =
    costly === undefined
      ? 'most of its load is on one key, or on ascending keys'
      : `a split ${describe(costly)}`;
  return { key: undefined, reason: `it stays whole, because ${why}` };
}

function netGain({ gain, cost }: Prediction): number {
  return gain - cost;
}

function describe({ gain, cost }: Prediction): string {
  return `frees ${formatShare(gain)} of its load, and adds ${formatShare(cost)} for transactions and queries across ranges`;
}

function toKeyspaceStart(key: Uint8Array): Uint8Array {
  return dataKey(decodeKeyspaceId(key), EMPTY_BYTES);
}

function takeHalf({ operations, queries, queryShare }: SampledLoad, half: number): SampledLoad {
  const take = <T>(items: readonly T[]): readonly T[] =>
    items.slice(Math.floor((half * items.length) / 2), Math.ceil(((half + 1) * items.length) / 2));
  return { operations: take(operations), queries: take(queries), queryShare };
}

/** In the order of their keys. The samples can be from before a split, so they are clipped to the range. */
function listPoints(
  { start, end }: KeyInterval,
  { operations, queries, queryShare }: SampledLoad,
): readonly Point[] {
  const isInside = (key: Uint8Array): boolean => compareBytes(start, key) <= 0 && compareBytes(key, end) < 0;
  const accesses = operations.map(({ keys, work }) => ({ keys: keys.filter(isInside), work }));
  const loadPerWork =
    (1 - queryShare) / accesses.reduce((sum, { keys, work }) => sum + keys.length * work, 0);
  const points: Point[] = [];
  for (const { keys, work } of accesses) {
    const cost = (COMMIT_COST.work + COMMIT_COST.share * keys.length * work) * loadPerWork;
    for (const [i, key] of keys.entries()) {
      const addedCost = (i === 0 ? cost : 0) - (i === keys.length - 1 ? cost : 0);
      points.push({ key, isEnd: false, load: work * loadPerWork, addedCost });
    }
  }
  // Indexes are local to a range, so a query over both halves costs each as much as it has cost the whole.
  const load = queryShare / queries.length / 2;
  for (const query of queries.filter((one) => isInside(one.start))) {
    points.push({ key: query.start, isEnd: false, load, addedCost: load });
    points.push({ key: query.end, isEnd: true, load, addedCost: -load });
  }
  return points.sort((a, b) => compareBytes(a.key, b.key) || Number(b.isEnd) - Number(a.isEnd));
}

/** @param keys sorted */
function predict(points: readonly Point[], keys: readonly Uint8Array[]): readonly Prediction[] {
  const total = points.reduce((sum, { load }) => sum + load, 0);
  let [next, left, cost] = [0, 0, 0];
  return keys.map((key) => {
    for (; next < points.length && isBefore(points[next], key); next++) {
      left += points[next].load;
      cost += points[next].addedCost;
    }
    return { key, gain: Math.min(left, total - left), cost: Math.max(0, cost) };
  });
}

function isBefore(point: Point, key: Uint8Array): boolean {
  const order = compareBytes(point.key, key);
  return order < 0 || (order === 0 && point.isEnd);
}
