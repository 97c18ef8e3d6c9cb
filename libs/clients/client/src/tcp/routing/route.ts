import type { Cancel, NodeId, RangeId } from '@holdfast/io';
import type { RangeEntry } from '@holdfast/transport';
import { type Listed, OpList } from '../../base/op-list.ts';
import type { LeaderSearch } from './leader-search.ts';

/** The state of one range in addition to the map: its leader, or the search for it. */
export class Route<Op extends Listed<Op>> {
  readonly rangeId: RangeId;
  /** Its entry in the newest map. */
  range: RangeEntry;
  /** 0 = unknown. */
  leader: NodeId | 0;
  /** Set while `leader` is in fact a follower, which serves strong reads because the client is not connected to its leader. */
  followerRead: { readonly follower: NodeId; readonly leader: NodeId } | undefined = undefined;
  /** The leader before it was lost; 0 = unknown. */
  lostLeader: NodeId | 0 = 0;
  /** Set while the leader is unknown. Operations that need it are parked. */
  search: LeaderSearch | undefined = undefined;
  readonly parked = new OpList<Op>();
  /** The current timer of the search. */
  cancelTimer: Cancel | undefined = undefined;
  /** The timer is the pause between two rounds, which a rejection does not shorten. */
  pausing = false;
  /** Selects the replica of the next weak read. */
  rotation = 0;

  constructor(range: RangeEntry) {
    this.rangeId = range.rangeId;
    this.range = range;
    this.leader = range.leaderHint;
  }
}
