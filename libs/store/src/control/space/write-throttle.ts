import type { NodeId, RangeId } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import type { MemberList } from '../../base/member-list.ts';
import type { Service } from '../../base/service.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Liveness } from '../liveness/liveness.ts';
import { TICK_MS } from '../../base/settings.ts';

/** The lowest limit, in bytes per second. Each table of headroom beyond the first doubles it. */
const BYTES_PER_SECOND_MIN = 512 * 1024;
/** With room for more tables than this, writes are not limited. */
const THROTTLED_TABLES = 6;
/** A node whose level 0 has not shrunk for this long no longer slows down the ranges that others lead: five minutes, in ticks. */
const STUCK_TICKS = 300_000 / TICK_MS;

/**
 * The rate of writes, in bytes per second, that a tree should get so that its compaction ends before writes stall. With tables of 64
 * MiB, the last six then take four minutes to fill. This is the delayed write rate of RocksDB.
 *
 * @param headroom see `Tree.level0Headroom`
 * @returns undefined for no limit
 */
function computeWriteRate(headroom: number): number | undefined {
  if (headroom > THROTTLED_TABLES) return undefined;
  return BYTES_PER_SECOND_MIN * 2 ** Math.max(0, headroom - 1);
}

export interface WriteThrottleParts {
  readonly tree: Pick<Tree, 'level0Headroom'>;
  readonly ranges: Pick<Ranges, 'get'>;
  readonly memberList: Pick<MemberList, 'members'>;
  readonly liveness: Pick<Liveness, 'changes' | 'getHealth' | 'publishFacts'>;
}

/**
 * Knows which nodes are close to a write stall, and how fast they can take writes. A stalled node refuses the writes of all tenants, so
 * the leader of a range slows down to the rate of its slowest voter before that happens. Nodes publish their rates by gossip.
 */
export class WriteThrottle implements Service {
  readonly #self: NodeId;
  readonly #parts: WriteThrottleParts;
  /** Only of nodes that have a limit. */
  readonly #rates = new Map<NodeId, number>();
  #seenChanges = 0;
  #headroom = Infinity;
  /** Since the headroom has last grown. */
  #stuckTicks = 0;

  constructor(self: NodeId, parts: WriteThrottleParts) {
    this.#self = self;
    this.#parts = parts;
  }

  /** Whether any node has a limit. */
  get isActive(): boolean {
    return this.#rates.size > 0;
  }

  /** The limit of this node that other leaders should observe, in bytes per second. */
  get publishedRate(): number | undefined {
    return this.#stuckTicks < STUCK_TICKS ? this.#rates.get(this.#self) : undefined;
  }

  /** The limit for writes to a range, in bytes per second; infinite if there is none. */
  getRate(range: RangeId): number {
    const voters = this.#parts.ranges.get(range)?.descriptor.conf.voters ?? [];
    return Math.min(...[this.#self, ...voters].map((node) => this.#rates.get(node) ?? Infinity));
  }

  tick(): void {
    const { tree, liveness, memberList } = this.#parts;
    const { level0Headroom: headroom = Infinity } = tree;
    const ownRate = computeWriteRate(headroom);
    const wasStuck = this.#stuckTicks >= STUCK_TICKS;
    this.#stuckTicks = ownRate === undefined || headroom > this.#headroom ? 0 : this.#stuckTicks + 1;
    this.#headroom = headroom;
    if (ownRate !== this.#rates.get(this.#self) || wasStuck !== this.#stuckTicks >= STUCK_TICKS)
      liveness.publishFacts();
    else if (liveness.changes === this.#seenChanges) return;
    this.#seenChanges = liveness.changes;
    this.#rates.clear();
    if (ownRate !== undefined) this.#rates.set(this.#self, ownRate);
    for (const { id } of memberList.members) {
      if (id === this.#self) continue;
      const { verdict, facts } = liveness.getHealth(id);
      const rate = facts?.writeBytesPerSecond ?? 0;
      if (verdict === 'alive' && rate > 0) this.#rates.set(id, rate);
    }
  }
}
