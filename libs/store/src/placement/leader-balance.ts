import type { NodeId } from '@holdfast/io';
import type { Liveness } from '../liveness/liveness.ts';
import type { Roster } from '../membership/roster.ts';
import type { DiskRoom } from '../space/disk-room.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { Service } from '../node/service.ts';
import type { Peers } from '../peers/peers.ts';
import type { Ranges } from '../range/ranges.ts';
import type { Replica } from '../range/replica.ts';
import { type LeaderCandidate, pickLeaderMove } from './pick-leader-move.ts';

/** Ticks between two looks at a drained node, and between two moves because of load: the next figures must be new. */
const DRAIN_TICKS = 20;
const LOAD_TICKS = 400;

export interface LeaderBalanceParts {
  readonly roster: Pick<Roster, 'record'>;
  readonly ranges: Pick<Ranges, 'values' | 'wake'>;
  readonly peers: Pick<Peers, 'connected'>;
  readonly liveness: Pick<Liveness, 'standingOf'>;
  readonly room: Pick<DiskRoom, 'hasRoomAt'>;
}

/** Hands ranges over to other voters: all of them while this node is drained, and some when it is too busy. */
export class LeaderBalance implements Service {
  readonly #context: Pick<NodeContext, 'self'>;
  readonly #parts: LeaderBalanceParts;
  #ticks = 0;
  /** Operations of each range until the last look. */
  #counted = new Map<Replica, number>();

  constructor(context: Pick<NodeContext, 'self'>, parts: LeaderBalanceParts) {
    this.#context = context;
    this.#parts = parts;
  }

  tick(): void {
    this.#ticks++;
    const { nodeId } = this.#context.self;
    if (this.#ticks % DRAIN_TICKS === 0 && this.#parts.roster.record(nodeId)?.drained === true) this.#drain();
    if (this.#ticks % LOAD_TICKS === 0) this.#balance();
  }

  #drain(): void {
    for (const replica of this.#led()) {
      const heir = followersOf(replica).find((node) => this.#candidate(node).isFit);
      if (heir !== undefined) this.#handOver(replica, heir);
    }
  }

  #balance(): void {
    const { nodeId } = this.#context.self;
    const { busy = 0 } = this.#parts.liveness.standingOf(nodeId).facts ?? {};
    const counted = new Map<Replica, number>();
    const led = this.#led().map((replica) => {
      const { id, load } = replica;
      const count = load.reads.count + load.writes.count;
      counted.set(replica, count);
      return {
        id,
        followers: followersOf(replica),
        operations: count - (this.#counted.get(replica) ?? count),
      };
    });
    this.#counted = counted;
    const move = pickLeaderMove(busy, led, (node) => this.#candidate(node));
    const replica = move && [...counted.keys()].find(({ id }) => id === move.range);
    if (replica !== undefined && move !== undefined) this.#handOver(replica, move.to);
  }

  #led(): readonly Replica[] {
    return [...this.#parts.ranges.values()].filter(({ isLeader }) => isLeader);
  }

  #handOver(replica: Replica, to: NodeId): void {
    if (replica.raft.transferLeadership(to).ok) this.#parts.ranges.wake(replica);
  }

  #candidate(node: NodeId): LeaderCandidate {
    const { roster, liveness, peers, room } = this.#parts;
    const { verdict, facts } = liveness.standingOf(node);
    const record = roster.record(node);
    const stays = record?.state === 'voter' && record.drained !== true;
    const isFit = stays && verdict === 'alive' && peers.connected(node) && room.hasRoomAt(node);
    return { isFit, busy: facts?.busy ?? 0, idle: facts?.idle ?? 0 };
  }
}

function followersOf({ descriptor, raft }: Replica): readonly NodeId[] {
  return descriptor.conf.voters.filter((node) => node !== raft.id);
}
