import type { NodeId } from '@holdfast/io';
import type { Hello } from '@holdfast/wire';
import type { Ranges } from '../../range/ranges.ts';
import type { MemberList } from '../../base/member-list.ts';
import type { HelloRefusal } from '../../base/peers/session.ts';

/**
 * Decides which nodes this node accepts. A node that was removed from the record is accepted as long as a configuration
 * here contains it: until a quorum knows of the removal, its vote may be needed. A node that is not in the record yet
 * is accepted when it has a later record (`MemberList.introduce`).
 */
export class Admission {
  readonly #memberList: MemberList;
  readonly #ranges: Pick<Ranges, 'values'>;
  /** The first disk id that each node has presented since this process started. */
  readonly #diskIds = new Map<NodeId, number>();

  constructor(memberList: MemberList, ranges: Pick<Ranges, 'values'>, self: NodeId, diskId: number) {
    this.#memberList = memberList;
    this.#ranges = ranges;
    this.#diskIds.set(self, diskId);
  }

  /** 0 if the node has not connected yet. */
  getDiskId(node: NodeId): number {
    return this.#diskIds.get(node) ?? 0;
  }

  /** Whether a link to the node is useful. */
  admits(node: NodeId): boolean {
    if (this.#memberList.knows(node)) return true;
    for (const { descriptor } of this.#ranges.values()) {
      const { voters, votersOutgoing, learners } = descriptor.conf;
      if (voters.includes(node) || votersOutgoing.includes(node) || learners.includes(node)) return true;
    }
    return false;
  }

  /** Undefined when the node is accepted; its disk id is then remembered. */
  findRefusal({ nodeId, diskId }: Hello & { readonly nodeId: NodeId }): HelloRefusal | undefined {
    if (!this.admits(nodeId)) {
      return this.#memberList.wasRemoved(nodeId)
        ? { code: 'HF_NODE_REMOVED', detail: `node ${nodeId} was removed from the cluster` }
        : { code: 'HF_WRONG_NODE', detail: `node ${nodeId} is not a member` };
    }
    const recorded = this.#memberList.record(nodeId)?.diskId ?? 0;
    const known = recorded === 0 ? this.getDiskId(nodeId) : recorded;
    if (known !== 0 && diskId !== known) {
      return { code: 'HF_NODE_DISK_LOST', detail: `node ${nodeId} is known with another data directory` };
    }
    this.#diskIds.set(nodeId, diskId);
    return undefined;
  }
}
