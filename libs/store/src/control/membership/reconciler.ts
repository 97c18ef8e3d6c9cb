import {
  finishChange,
  isChanging,
  isPlaced,
  type Membership,
  MEMBERSHIP_KEY,
  MEMBERSHIP_KEYSPACE,
  type MemberRecord,
  encodeMembership,
  wantedVoters,
} from '@holdfast/catalog';
import type { Address, NodeId } from '@holdfast/io';
import type { Tree } from '@holdfast/lsm';
import { META_RANGE } from '../../range/bootstrap.ts';
import { ConditionKind } from '../../log/commands/command.ts';
import { COMMAND_VERSION_MAX, type CommandVersion } from '../../base/format-version.ts';
import type { NodeSettings } from '../../base/settings.ts';
import { coverKeys } from '../placement/known-ranges.ts';
import type { Placement } from '../placement/placement.ts';
import { isConfDurable } from '../placement/range-report.ts';
import { confChangeContext } from '../../range/state/conf-revision.ts';
import type { WriteWaiter } from '../../range/proposals.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { RangeScanner } from '../../range/range-scanner.ts';
import { DATA_KEYS_END } from '../../base/tree-keys.ts';
import type { Catalog } from './catalog.ts';
import { confirmingChange, nextConfChange } from './next-change.ts';
import { isSettled } from '../../range/state/conf-state.ts';
import { MEMBERSHIP_TYPE, type MemberList } from '../../base/member-list.ts';

/** Ticks between two checks. Changes are rare, and a learner needs longer than this to catch up. */
const POLL_TICKS = 4;

/** Where a range should be. */
interface Target {
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** Nodes that a move leaves as learners, besides. */
  readonly listening: readonly NodeId[];
  /** The revision of that record. */
  readonly revision: number;
  /** The range must confirm the record even if it is there already. */
  readonly isOrder: boolean;
}

/** What this node has learned about the members from their connections. */
export interface ObservedNodes {
  /** 0 if the node has not connected yet. */
  getDiskId(node: NodeId): number;
  /** Undefined while the node is not connected. */
  getAddress(node: NodeId): Address | undefined;
  /** Whether the node has gossiped that all its files are encrypted. */
  isEncrypted(node: NodeId): boolean;
}

interface ReconcilerContext {
  readonly tree: Pick<Tree, 'durableMark' | 'flush'>;
  readonly settings: Pick<NodeSettings, 'electionTicks'>;
}

/**
 * Moves the ranges that this node leads to the members that the records name, one Raft change at a time, and updates
 * the record when this node leads `meta`. It has no state of its own: a new leader sees the same configurations and
 * continues. The record of members determines the voters of every range; with more nodes than replicas, the orders of
 * `Placement` do.
 *
 * The record that this node has can be outdated. So every change carries the revision of its record into the range, and
 * a leader with an older record does not change the range. A change of members is complete when each range was moved or
 * confirmed by its record: from then on no leader can add a removed node again.
 */
export class Reconciler {
  readonly #context: ReconcilerContext;
  readonly #ranges: Pick<Ranges, 'get' | 'values' | 'wake'>;
  readonly #rounds: RangeScanner;
  readonly #memberList: Pick<MemberList, 'membership' | 'revision'>;
  readonly #observed: ObservedNodes;
  readonly #placement: Pick<Placement, 'ordered' | 'orderFor' | 'haveFollowed'>;
  readonly #catalog: Pick<Catalog, 'needsNode'>;
  #ticks = 0;
  /** The record in progress, and for how many ticks. */
  #revision = 0;
  #age = 0;
  /** A new record has been proposed and has no outcome yet. */
  #proposing = false;

  constructor(
    context: ReconcilerContext,
    ranges: Pick<Ranges, 'get' | 'values' | 'wake' | 'rounds'>,
    memberList: Pick<MemberList, 'membership' | 'revision'>,
    observed: ObservedNodes,
    placement: Pick<Placement, 'ordered' | 'orderFor' | 'haveFollowed'>,
    catalog: Pick<Catalog, 'needsNode'>,
  ) {
    this.#catalog = catalog;
    this.#context = context;
    this.#ranges = ranges;
    this.#rounds = ranges.rounds();
    this.#memberList = memberList;
    this.#observed = observed;
    this.#placement = placement;
  }

  tick(): void {
    const memberList = this.#memberList;
    this.#age = memberList.revision === this.#revision ? this.#age + 1 : 0;
    this.#revision = memberList.revision;
    if (++this.#ticks < POLL_TICKS) return;
    this.#ticks = 0;
    const { membership } = memberList;
    if (membership === undefined) return;
    for (const replica of this.#candidates(membership)) {
      const target = replica.isLeader ? this.#findTarget(replica, membership) : undefined;
      if (target === undefined || replica.descriptor.confRevision > target.revision) continue;
      // Both ranges of a merge keep their members until it is over.
      if (!replica.isMerging && !isAt(replica, target)) this.#move(replica, target);
    }
    const meta = this.#ranges.get(META_RANGE);
    if (meta?.isLeader !== true || this.#proposing) return;
    const next = this.#nextRecord(membership, meta);
    if (next !== membership) this.#propose(meta, next);
  }

  /** Ranges that may have to move. A change of members concerns all of them. */
  #candidates(membership: Membership): Iterable<Replica> {
    if (isChanging(membership)) return this.#ranges.values();
    const candidates = new Set(this.#rounds.next());
    for (const range of this.#placement.ordered) {
      const replica = this.#ranges.get(range);
      if (replica !== undefined) candidates.add(replica);
    }
    return candidates;
  }

  /** Undefined: the range stays as it is. */
  #findTarget({ id, descriptor }: Replica, membership: Membership): Target | undefined {
    const { revision } = this.#memberList;
    if (!isPlaced(membership)) {
      const voters = wantedVoters(membership);
      const listening = id === META_RANGE ? this.#listening(membership, voters) : [];
      return { voters, learners: [], listening, revision, isOrder: isChanging(membership) };
    }
    const latest = this.#placement.orderFor(id);
    // Orders remain while every node has every range. The record that has moved the range then replaces them.
    const order = latest !== undefined && latest.revision >= descriptor.confRevision ? latest : undefined;
    if (id !== META_RANGE)
      return order === undefined ? undefined : { ...order, learners: [], listening: [], isOrder: true };
    // Every node has `meta`, and with it the records of the cluster. Only some vote in it.
    const voters = order?.voters ?? descriptor.conf.voters;
    const learners = membership.nodes.map((node) => node.id).filter((node) => !voters.includes(node));
    learners.sort((a, b) => a - b);
    const at = order?.revision ?? revision;
    return { voters, learners, listening: learners, revision: at, isOrder: order !== undefined };
  }

  /**
   * Leaving nodes stay in `meta` as learners until all other ranges have removed them: they may lead one of those
   * ranges, and only members of `meta` receive the record. Without the last record, such a leader would continue with
   * an older one. They also need the records of leaderless keyspaces until they have handed those over.
   */
  #listening(membership: Membership, wanted: readonly NodeId[]): readonly NodeId[] {
    const meta = this.#ranges.get(META_RANGE);
    const haveFollowed = meta !== undefined && this.#haveFollowed(meta.descriptor.end, membership, wanted);
    if (haveFollowed && this.#haveHandedOver(membership)) return [];
    return membership.nodes.flatMap(({ id, state }) => (state === 'leaving' ? [id] : []));
  }

  #move(replica: Replica, { voters: wanted, learners, listening, revision }: Target): void {
    // A sleeping leader receives no heartbeats, and would count dead members as alive. It needs ticks to notice them.
    replica.rouse();
    this.#ranges.wake(replica);
    const { raft } = replica;
    const { electionTicks } = this.#context.settings;
    const { peers } = raft.status();
    // Members that failed just before the change must have had time to be noticed.
    const keepsUp = (node: NodeId): boolean =>
      node === raft.id ||
      (replica.leadTicks > electionTicks &&
        this.#age > electionTicks + POLL_TICKS &&
        peers.some(
          ({ id, silentTicks, state }) => id === node && silentTicks < electionTicks && state === 'replicate',
        ));
    const { conf } = replica.descriptor;
    const change = isSettled(conf, wanted, learners)
      ? confirmingChange(conf)
      : nextConfChange(conf, wanted, keepsUp, listening);
    if (change === undefined) return;
    const context = confChangeContext(revision);
    // A refusal means "not yet": another change, a learner that lags, or no commit in this term. The next check tries
    // again.
    raft.proposeConfChange({ ...change, context });
  }

  /** The record after the next step; the same one if there is nothing to change. */
  #nextRecord(membership: Membership, meta: Replica): Membership {
    const wanted = wantedVoters(membership);
    const mayFinish = isChanging(membership) && this.#haveHandedOver(membership);
    if (mayFinish && isPlaced(membership)) {
      // No range has to wait for a new node here. One with a wrong address must stay `joining`, so that the change can be cancelled.
      const haveConnected = membership.nodes.every(
        ({ state, diskId }) => state !== 'joining' || diskId !== 0,
      );
      if (this.#placement.haveFollowed(membership) && haveConnected) return finishChange(membership);
    } else if (mayFinish && this.#haveFollowed(meta.descriptor.start, membership, wanted)) {
      if (this.#allDurable()) return finishChange(membership);
      // After a full disk, `FlushRetry` tries again.
      this.#context.tree.flush().catch(() => undefined);
    }
    // Everything in one record: until the disk ids are in it, the loss of a disk goes unnoticed.
    return withObservations(withFormats(membership, meta.proposals.version), this.#observed);
  }

  /** Whether the leaving nodes have handed their leaderless keyspaces over: see `ReplicaPlacement`. */
  #haveHandedOver({ nodes }: Membership): boolean {
    return !nodes.some(({ id, state }) => state === 'leaving' && this.#catalog.needsNode(id));
  }

  /**
   * Whether all ranges from `first` on have followed. Configurations change only by committed entries, so the state of
   * the local replicas is valid for all nodes. If one is from before a split, both halves have its configuration.
   */
  #haveFollowed(first: Uint8Array, membership: Membership, wanted: readonly NodeId[]): boolean {
    const followed = [...this.#ranges.values()].filter((replica) =>
      this.#hasFollowed(replica, membership, wanted),
    );
    return coverKeys(
      followed.map(({ descriptor }) => descriptor),
      first,
      DATA_KEYS_END,
    );
  }

  /**
   * The range has the wanted members and, while a change is in progress, was moved or confirmed by the current record.
   */
  #hasFollowed({ descriptor }: Replica, membership: Membership, wanted: readonly NodeId[]): boolean {
    if (!isSettled(descriptor.conf, wanted)) return false;
    return !isChanging(membership) || descriptor.confRevision >= this.#memberList.revision;
  }

  /**
   * Whether removed nodes can stop after the change is complete. A replica uses a configuration only after it has
   * applied it. If all replicas lost power now without a durable commit index, they would wait for votes of the removed
   * nodes. One durable replica is enough, because votes contain the commit index.
   */
  #allDurable(): boolean {
    return [...this.#ranges.values()].every((replica) => isConfDurable(this.#context.tree, replica));
  }

  #propose(meta: Replica, membership: Membership): void {
    this.#proposing = true;
    const done = (): void => {
      this.#proposing = false;
    };
    const waiter: WriteWaiter = { applied: done, settled: done, failed: done };
    meta
      .mutation(waiter, 0)
      .put(
        MEMBERSHIP_KEYSPACE,
        MEMBERSHIP_KEY,
        MEMBERSHIP_TYPE,
        encodeMembership(membership),
        0,
        ConditionKind.revisionEquals,
        this.#memberList.revision,
      );
    this.#ranges.wake(meta);
  }
}

function isAt({ descriptor }: Replica, { voters, learners, revision, isOrder }: Target): boolean {
  return isSettled(descriptor.conf, voters, learners) && (!isOrder || descriptor.confRevision >= revision);
}

/** The record with the formats of this release, once `meta` uses commands of this `version`. */
function withFormats(membership: Membership, version: CommandVersion): Membership {
  const { formats } = membership;
  const isBehind = version === COMMAND_VERSION_MAX && formats < COMMAND_VERSION_MAX;
  // A newer gateway has finalized an upgrade that this node has not seen yet.
  const isAhead = formats > COMMAND_VERSION_MAX;
  return isBehind || isAhead ? { ...membership, formats: COMMAND_VERSION_MAX } : membership;
}

/** The record with the disk ids that it lacks, the new addresses of nodes that have moved, and the nodes that have become encrypted. */
function withObservations(membership: Membership, observed: ObservedNodes): Membership {
  const nodes = membership.nodes.map((node): MemberRecord => {
    const diskId = node.diskId === 0 ? observed.getDiskId(node.id) : node.diskId;
    const address = observed.getAddress(node.id) ?? node.address;
    if (node.encrypted !== true && observed.isEncrypted(node.id))
      return { ...node, diskId, address, encrypted: true };
    return diskId === node.diskId && address === node.address ? node : { ...node, diskId, address };
  });
  return nodes.every((node, i) => node === membership.nodes[i]) ? membership : { ...membership, nodes };
}
