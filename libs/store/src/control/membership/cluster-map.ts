import type { KeyspaceId, NodeId } from '@holdfast/io';
import { HoldfastError, type Keyspace, type RangeMap, rangeMapPayload } from '@holdfast/wire';
import type { NodeContext } from '../../base/node-context.ts';
import { coverAllKeys } from '../placement/known-ranges.ts';
import { type MapRange, mapRanges } from '../placement/map-ranges.ts';
import type { PlacementRecords } from '../placement/placement-records.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Member, MemberList } from '../../base/member-list.ts';

/** Age at which the order of replicas is computed again, in milliseconds: dead nodes are listed last. */
const HINTS_MS = 1000;
/** Earlier maps for which changes are sent. */
const EARLIER_MAX = 64;

/** The keyspaces that a client may see. */
export interface MapKeyspaces {
  readonly list: readonly Keyspace[];
  /** Of their last change. */
  readonly revision: number;
  /** The ids of those that have changed after a revision, and those of them that still exist; undefined if that is not known. */
  listChanges(
    since: number,
  ): { readonly ids: readonly KeyspaceId[]; readonly keyspaces: readonly Keyspace[] } | undefined;
}

/** A state of the map. */
interface MapState {
  readonly generation: number;
  readonly members: readonly Member[];
  readonly ranges: readonly MapRange[];
  readonly keyspacesRevision: number;
}

export interface ClusterMapParts {
  readonly ranges: Pick<Ranges, 'values' | 'changes'>;
  readonly memberList: Pick<MemberList, 'members' | 'revision'>;
  readonly records: Pick<PlacementRecords, 'ranges' | 'rangesRevision'>;
  readonly isDead: (node: NodeId) => boolean;
}

/**
 * The map of the cluster for clients. With thousands of ranges, a client gets it once, and later only the ranges and
 * keyspaces that have changed. It is put together again only after a change.
 */
export class ClusterMap {
  readonly #clock: Pick<NodeContext['clock'], 'monotonicMs'>;
  readonly #parts: ClusterMapParts;
  /** The latest first. */
  #states: readonly MapState[] = [];
  /** Encoded responses with the latest state, by the generation that the client has. */
  readonly #payloads = new Map<number | undefined, Uint8Array>();
  #stamp = '';
  #polledMs = 0;

  constructor(clock: Pick<NodeContext['clock'], 'monotonicMs'>, parts: ClusterMapParts) {
    this.#clock = clock;
    this.#parts = parts;
  }

  /**
   * The response to a client.
   * @param known generation of its map; 0: it has none, or needs a whole one
   * @throws HoldfastError when this node does not know all ranges yet
   */
  payload(keyspaces: MapKeyspaces, known: number): Uint8Array {
    const state = this.#current(keyspaces.revision);
    // Several states can have one generation, with other leaders. The client may have the first of them.
    const before = known === 0 ? undefined : this.#states.findLast(({ generation }) => generation === known);
    let payload = this.#payloads.get(before?.generation);
    if (payload === undefined) {
      payload = rangeMapPayload(buildRangeMap(state, before, keyspaces));
      this.#payloads.set(before?.generation, payload);
    }
    return payload;
  }

  #current(keyspacesRevision: number): MapState {
    const { ranges, memberList, records, isDead } = this.#parts;
    const [last] = this.#states;
    const nowMs = this.#clock.monotonicMs();
    const stamp = [ranges.changes, memberList.revision, records.rangesRevision].join();
    if (last !== undefined && stamp === this.#stamp && nowMs - this.#polledMs < HINTS_MS) {
      if (keyspacesRevision === last.keyspacesRevision) return last;
      const generation = last.generation - last.keyspacesRevision + keyspacesRevision;
      return this.#add({ ...last, generation, keyspacesRevision });
    }
    const all = mapRanges(ranges.values(), records.ranges.values(), isDead);
    // A joining node knows some of the ranges only, and its map would have gaps. A removed node still responds, so that
    // clients find the others.
    if (!coverAllKeys(all)) {
      throw new HoldfastError('HF_UNAVAILABLE', { detail: 'this node is still joining', retryAfterMs: 100 });
    }
    this.#stamp = stamp;
    this.#polledMs = nowMs;
    // The sum only grows: with a change of a range or a merge by one, with a changed record by a step of the clock.
    const generation = all.reduce(
      (sum, range) => sum + range.generation + range.absorbed,
      memberList.revision + keyspacesRevision + records.rangesRevision,
    );
    const state = { generation, members: memberList.members, ranges: all, keyspacesRevision };
    return last !== undefined && isSame(last, state) ? last : this.#add(state);
  }

  #add(state: MapState): MapState {
    this.#payloads.clear();
    this.#states = [state, ...this.#states.slice(0, EARLIER_MAX)];
    return state;
  }
}

function buildRangeMap(state: MapState, before: MapState | undefined, keyspaces: MapKeyspaces): RangeMap {
  const { generation } = state;
  // The client has it already.
  if (before === state) return { generation, nodes: [], ranges: [], keyspaces: [] };
  const ranges = before === undefined ? state.ranges : changedSince(before.ranges, state.ranges);
  const changes = before && keyspaces.listChanges(before.keyspacesRevision);
  return {
    generation,
    ...(before !== undefined && { base: before.generation }),
    nodes: state.members.map(({ id, address }) => ({ nodeId: id, address })),
    ranges: ranges.map((range) => ({
      rangeId: range.id,
      start: rangeKey(range.start),
      end: rangeKey(range.end),
      replicas: range.replicas,
      leaderHint: range.leader,
      generation: range.generation,
    })),
    keyspaces: changes?.keyspaces ?? keyspaces.list,
    changedKeyspaces: changes?.ids,
  };
}

/** A range that is gone needs no entry: the one that has taken over its keys has changed too. */
function changedSince(before: readonly MapRange[], now: readonly MapRange[]): readonly MapRange[] {
  if (before === now) return [];
  const known = new Map(before.map((range) => [range.id, range]));
  return now.filter((range) => {
    const earlier = known.get(range.id);
    return earlier === undefined || !isSameRange(earlier, range);
  });
}

function isSame(a: MapState, b: MapState): boolean {
  return (
    a.generation === b.generation &&
    a.ranges.length === b.ranges.length &&
    a.ranges.every((range, i) => isSameRange(range, b.ranges[i]!)) &&
    a.members.length === b.members.length &&
    a.members.every(({ id, address }, i) => id === b.members[i]!.id && address === b.members[i]!.address)
  );
}

/** The leader and the order of the replicas can change without a new generation. */
function isSameRange(a: MapRange, b: MapRange): boolean {
  return (
    a.id === b.id &&
    a.generation === b.generation &&
    a.leader === b.leader &&
    a.replicas.length === b.replicas.length &&
    a.replicas.every((node, i) => node === b.replicas[i])
  );
}

/** On the wire a bound is `keyspace id (u32 BE) | user key`: the tree's key without its family. */
function rangeKey(bound: Uint8Array): Uint8Array {
  return bound.subarray(1);
}
