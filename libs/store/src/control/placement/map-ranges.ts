import type { RangeRecord } from '@holdfast/catalog';
import { compareBytes, fromHex, type NodeId, type RangeId } from '@holdfast/io';
import type { Replica } from '../../range/replica.ts';
import { absorbedAmong, pickNewest } from './known-ranges.ts';

/** A range for the map that clients get. */
export interface MapRange {
  readonly id: RangeId;
  /** Tree keys. */
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  readonly generation: number;
  /** Generations of ranges that it has taken over. */
  readonly absorbed: number;
  /** Voters first, and dead nodes last. */
  readonly replicas: readonly NodeId[];
  /** One of the replicas; 0 when unknown. */
  readonly leader: NodeId | 0;
}

/** More are not listed: in `meta`, every node is a learner. */
const REPLICAS_LISTED_MAX = 32;

/** All known ranges: from the replicas of this node, and for others from the records of the cluster. */
export function mapRanges(
  replicas: Iterable<Replica>,
  records: Iterable<RangeRecord>,
  isDead: (node: NodeId) => boolean,
): readonly MapRange[] {
  // Clients try the nodes in this order.
  const listNodes = (
    voters: readonly NodeId[],
    learners: readonly NodeId[],
    leader: NodeId | 0,
  ): Pick<MapRange, 'replicas' | 'leader'> => {
    const all = [...voters.toSorted((a, b) => a - b), ...learners].slice(0, REPLICAS_LISTED_MAX);
    return {
      replicas: [...all.filter((node) => !isDead(node)), ...all.filter(isDead)],
      // A leader that has removed itself is still named in the record of that change.
      leader: leader !== 0 && all.includes(leader) ? leader : 0,
    };
  };
  const recorded = Array.from(
    records,
    ({ id, start, end, generation, leader, voters, learners }): MapRange => {
      const bounds = { start: fromHex(start), end: fromHex(end) };
      return { id, ...bounds, generation, absorbed: 0, ...listNodes(voters, learners, leader) };
    },
  );
  const local = Array.from(replicas, ({ descriptor, leader }): MapRange => {
    const { id, start, end, generation, absorbed = 0, conf } = descriptor;
    const voters = new Set([...conf.voters, ...conf.votersOutgoing]);
    return { id, start, end, generation, absorbed, ...listNodes([...voters], conf.learners, leader) };
  });
  // A replica that waits for its first snapshot has no bounds yet.
  const known = [...pickNewest(recorded, local).values()].filter(({ generation }) => generation > 0);
  const absorbed = absorbedAmong(known, compareBytes);
  return absorbed.size === 0 ? known : known.filter(({ id }) => !absorbed.has(id));
}
