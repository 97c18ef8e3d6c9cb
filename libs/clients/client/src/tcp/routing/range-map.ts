import { type Address, compareBytes, compareToBound, type KeyspaceId, type NodeId } from '@holdfast/io';
import { boundInKeyspace, type RangeEntry } from '@holdfast/transport';
import { type RangeMap as WireMap } from '@holdfast/wire';

export type NodeEntry = WireMap['nodes'][number];

export type KeyspaceEntry = Omit<WireMap['keyspaces'][number], 'replication' | 'factor'>;

/** The map of the cluster as a node returns it. */
export interface RangeMapContent extends Omit<WireMap, 'keyspaces'> {
  readonly keyspaces: readonly KeyspaceEntry[];
}

/**
 * The ranges of a map after some have changed. One that is gone has been taken over by another, which has changed too, has
 * its first key, and a higher generation. A changed range with a lower one is from before a split: the sender has the record
 * of the new half, and not yet that of the old one.
 */
export function withChanges(
  before: readonly RangeEntry[],
  changed: readonly RangeEntry[],
): readonly RangeEntry[] {
  if (changed.length === 0) return before;
  const ids = new Set(changed.map(({ rangeId }) => rangeId));
  const sorted = changed.toSorted((a, b) => compareBytes(a.start, b.start));
  const isTaken = ({ start, generation }: RangeEntry): boolean => {
    let low = 0;
    let high = sorted.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareBytes(sorted[middle]!.start, start) <= 0) low = middle + 1;
      else high = middle;
    }
    if (low === 0) return false;
    const taker = sorted[low - 1]!;
    return taker.generation > generation && (taker.end.length === 0 || compareBytes(start, taker.end) < 0);
  };
  return [...before.filter((range) => !ids.has(range.rangeId) && !isTaken(range)), ...changed];
}

/**
 * Maps a key to its range, and a range to its replicas and their addresses. A map can have gaps while a
 * range moves, and can be outdated: nodes check again and return `HF_WRONG_RANGE`.
 */
export class RangeMap {
  readonly generation: number;
  /** Sorted by start. Without overlaps if the sender is correct. */
  readonly ranges: readonly RangeEntry[];
  readonly nodes: readonly NodeEntry[];
  readonly #addresses: ReadonlyMap<NodeId, Address>;
  /** Shared with the previous map if only changes have arrived, so that they cost the same with any number of keyspaces. */
  readonly #keyspaces: Map<string | KeyspaceId, KeyspaceEntry>;

  /** @param before the map to which the changes in `content` refer, which must not be used any more */
  constructor(content: RangeMapContent, before?: RangeMap) {
    this.generation = content.generation;
    this.nodes = content.nodes;
    const ranges = before === undefined ? content.ranges : withChanges(before.ranges, content.ranges);
    this.ranges =
      ranges === before?.ranges ? ranges : ranges.toSorted((a, b) => compareBytes(a.start, b.start));
    this.#addresses = new Map(content.nodes.map((node) => [node.nodeId, node.address]));
    const { keyspaces, changedKeyspaces } = content;
    this.#keyspaces = before === undefined || changedKeyspaces === undefined ? new Map() : before.#keyspaces;
    for (const id of changedKeyspaces ?? []) {
      const name = this.#keyspaces.get(id)?.name;
      if (name !== undefined) this.#keyspaces.delete(name);
      this.#keyspaces.delete(id);
    }
    for (const keyspace of keyspaces)
      this.#keyspaces.set(keyspace.name, keyspace).set(keyspace.keyspaceId, keyspace);
  }

  /** Whether `content` has the same ranges, keyspaces and nodes. Hints of leaders do not count. */
  equals({ generation, ranges, keyspaces, nodes }: RangeMapContent): boolean {
    if (generation !== this.generation || ranges.length !== this.ranges.length) return false;
    if (nodes.length !== this.nodes.length || 2 * keyspaces.length !== this.#keyspaces.size) return false;
    const generations = new Map(this.ranges.map((range) => [range.rangeId, range.generation]));
    return (
      ranges.every((range) => generations.get(range.rangeId) === range.generation) &&
      nodes.every(({ nodeId }) => this.#addresses.has(nodeId)) &&
      keyspaces.every(({ keyspaceId, name }) => this.#keyspaces.get(name)?.keyspaceId === keyspaceId)
    );
  }

  keyspace(nameOrId: string | KeyspaceId): KeyspaceEntry | undefined {
    return this.#keyspaces.get(nameOrId);
  }

  get keyspaceCount(): number {
    return this.#keyspaces.size / 2;
  }

  /** Position in {@link ranges} of the range with the key, -1 for a gap. */
  find(keyspace: KeyspaceId, key: Uint8Array): number {
    const index = this.#lastStartingAt(keyspace, key, true);
    if (index < 0) return -1;
    const { end } = this.ranges[index];
    return end.length === 0 || compareToBound(keyspace, key, end) < 0 ? index : -1;
  }

  /**
   * Position of the range with the last keys before `end` (excluded; empty = the end of the keyspace), -1 for a gap. A
   * reverse scan begins there.
   */
  findBefore(keyspace: KeyspaceId, end: Uint8Array): number {
    const index =
      end.length > 0
        ? this.#lastStartingAt(keyspace, end, false)
        : this.#lastStartingAt((keyspace + 1) as KeyspaceId, end, false);
    if (index < 0) return -1;
    const bound = this.ranges[index].end;
    if (bound.length === 0) return index;
    // The range must extend to `end`, otherwise keys before it would be skipped.
    const reaches =
      end.length > 0
        ? compareToBound(keyspace, end, bound) <= 0
        : compareToBound((keyspace + 1) as KeyspaceId, end, bound) <= 0;
    return reaches ? index : -1;
  }

  /** The last range whose start is before the key, or equal to it if `inclusive`. */
  #lastStartingAt(keyspace: KeyspaceId, key: Uint8Array, inclusive: boolean): number {
    const { ranges } = this;
    let low = 0;
    let high = ranges.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = compareToBound(keyspace, key, ranges[middle].start);
      if (order > 0 || (inclusive && order === 0)) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}

/** The part of a scan in one range. */
export interface ScanClip {
  /** First key. */
  readonly start: Uint8Array;
  /** Key after the last one; empty = to the end of the keyspace. */
  readonly end: Uint8Array;
  /** Where the scan continues in the next range: its start, or its end in reverse; undefined = nowhere. */
  readonly next: Uint8Array | undefined;
}

/** Limits a scan of `start .. end` (end excluded; empty = to the end of the keyspace) to the bounds of `range`. */
export function clipScan(
  range: RangeEntry,
  keyspace: KeyspaceId,
  start: Uint8Array,
  end: Uint8Array,
  reverse: boolean,
): ScanClip {
  if (reverse) {
    const bound = boundInKeyspace(keyspace, range.start);
    const cut = bound !== undefined && compareBytes(bound, start) > 0;
    return cut ? { start: bound, end, next: bound } : { start, end, next: undefined };
  }
  const bound = boundInKeyspace(keyspace, range.end);
  const cut = bound !== undefined && (end.length === 0 || compareBytes(bound, end) < 0);
  return cut ? { start, end: bound, next: bound } : { start, end, next: undefined };
}
