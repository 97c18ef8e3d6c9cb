import type { NodeId, RangeId } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import type { MemberList } from '../../base/member-list.ts';
import type { Service } from '../../base/service.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Liveness } from '../liveness/liveness.ts';

/** The limit while level 0 has room for one more table, in bytes per second. Each further table doubles it. */
const LAST_TABLE_BYTES_PER_SECOND = 512 * 1024;
/** With room for more tables than this, writes are not limited. */
const THROTTLED_TABLES = 6;

/**
 * The rate of writes, in bytes per second, that a tree should get so that its compaction ends before writes stall. With tables of 64
 * MiB, the last six then take four minutes to fill. This is the delayed write rate of RocksDB.
 *
 * @param headroom see `Tree.level0Headroom`
 * @returns undefined for no limit. That includes a tree that has stalled regardless, and must not slow down the other replicas
 */
export function computeWriteRate(headroom: number | undefined): number | undefined {
  if (headroom === undefined || headroom < 1 || headroom > THROTTLED_TABLES) return undefined;
  return LAST_TABLE_BYTES_PER_SECOND * 2 ** (headroom - 1);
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

  constructor(self: NodeId, parts: WriteThrottleParts) {
    this.#self = self;
    this.#parts = parts;
  }

  /** Whether any node has a limit. */
  get isActive(): boolean {
    return this.#rates.size > 0;
  }

  /** The limit of this node, in bytes per second. */
  get ownRate(): number | undefined {
    return this.#rates.get(this.#self);
  }

  /** The limit for writes to a range, in bytes per second; infinite if there is none. */
  getRate(range: RangeId): number {
    const voters = this.#parts.ranges.get(range)?.descriptor.conf.voters ?? [];
    return Math.min(...[this.#self, ...voters].map((node) => this.#rates.get(node) ?? Infinity));
  }

  tick(): void {
    const { tree, liveness, memberList } = this.#parts;
    const ownRate = computeWriteRate(tree.level0Headroom);
    if (ownRate !== this.ownRate) liveness.publishFacts();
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
