import { compareBytes, decodeUtf8, equalBytes, type NodeId, type RangeId } from '@holdfast/io';
import { META_RANGE } from '../../range/bootstrap.ts';
import { isSettled } from '../../range/state/conf-state.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Peers } from '../../base/peers/peers.ts';
import type { Service } from '../../base/service.ts';
import type { PlacementRecords } from '../placement/placement-records.ts';
import { encodeDescriptor } from '../../range/state/descriptor.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import { nextStepEnd } from '../../range/state/split/local-steps.ts';
import type { Splits } from '../split/splits.ts';
import { localKeys } from '../../base/tree-keys.ts';
import { innerKey } from './inner-key.ts';
import { fitTogether, joinRanges } from '../../range/state/merge/join-ranges.ts';
import { isAtRest } from '../../range/state/merge/merged-by.ts';
import type { Merging } from '../../log/commands/merging.ts';
import { isFree, mustThaw, nextStep } from './next-step.ts';

/** Ticks after which a merge is given up. From `freeze` on, the right range accepts no writes. */
const RETRY_TICKS = 20;
/** Polling interval while the right range is frozen, in milliseconds. */
const FROZEN_POLL_INTERVAL_MS = 2;
/** Attempts for one request: transactions may have locked keys. */
const TRIES_MAX = 3;
/**
 * Most local keys that one entry of the log moves, in steps of a split, and their bytes: idempotency records, expiry times
 * and entries of indexes. The left range applies nothing else meanwhile. A range with more is merged in parts.
 */
const LOCAL_STEPS_MAX = 20;
const LOCAL_BYTES_MAX = 8 * 1024 * 1024;
/** Ticks until a part that was divided has settled: index entries of the other one are removed from it. */
const REST_TICKS_MAX = 1200;

/**
 * `elsewhere`: the node `leader` leads the left range, and will soon lead the right one; 0: unknown. `apart`: the ranges
 * are on different nodes. `busy`: they are changing, or transactions use them. `reserved`: the left one has the records of
 * the cluster itself, and nothing else. `unreachable`: a merge needs all replicas, and this node has no connection to one.
 */
export type MergeResult =
  | { readonly kind: 'done' | 'apart' | 'busy' | 'too-large' | 'too-many-indexes' | 'reserved' }
  | { readonly kind: 'elsewhere'; readonly leader: NodeId | 0 }
  | { readonly kind: 'unreachable'; readonly node: NodeId };

interface ActiveMerge {
  /** Since it began here. */
  ticks: number;
  /** An entry of the left range behind its beginning. */
  readonly index: number;
}

interface Wanted {
  readonly left: Replica;
  /** End of the requested range, which can be divided into parts. */
  readonly until: Uint8Array;
  readonly done: ((result: MergeResult) => void)[];
  tries: number;
  /** Ticks for which a part waits until it has settled. Undefined: its merge has begun. */
  waitedTicks: number | undefined;
}

/**
 * Merges neighbouring ranges. The leader of both takes the steps. What is in preparation is part of the descriptors, so
 * that any later leader can end it: see `nextStep`.
 */
export class Merges implements Service {
  readonly #context: Pick<NodeContext, 'clock' | 'life' | 'settings' | 'tree'>;
  readonly #ranges: Ranges;
  readonly #records: Pick<PlacementRecords, 'ranges'>;
  readonly #splits: Pick<Splits, 'request'>;
  readonly #peers: Pick<Peers, 'roundTripTicks' | 'connected'>;
  /** Left ranges of merges. */
  readonly #active = new Map<Replica, ActiveMerge>();
  /** Requests by the right range. */
  readonly #wanted = new Map<RangeId, Wanted>();
  /** Ranges with a scheduled poll. */
  readonly #polling = new Set<Replica>();

  constructor(
    context: Pick<NodeContext, 'clock' | 'life' | 'settings' | 'tree'>,
    ranges: Ranges,
    records: Pick<PlacementRecords, 'ranges'>,
    splits: Pick<Splits, 'request'>,
    peers: Pick<Peers, 'roundTripTicks' | 'connected'>,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#records = records;
    this.#splits = splits;
    this.#peers = peers;
    for (const replica of ranges.values()) if (replica.descriptor.merging !== undefined) this.#begun(replica);
  }

  /**
   * Requests that the left neighbour takes over a range that this node leads.
   * @param done called once
   */
  request(right: Replica, done: (result: MergeResult) => void): void {
    const left = this.#ranges.findLeftNeighbor(right);
    const known = this.#wanted.get(right.id);
    if (known !== undefined) {
      known.done.push(done);
    } else if (left?.id === META_RANGE) {
      done({ kind: 'reserved' });
    } else if (left === undefined || !isSettled(left.descriptor.conf, right.descriptor.conf.voters)) {
      done({ kind: 'apart' });
    } else if (!left.isLeader) {
      if (left.leader !== 0 && right.raft.transferLeadership(left.leader).ok) this.#ranges.wake(right);
      done({ kind: 'elsewhere', leader: left.leader });
    } else {
      const until = right.descriptor.end;
      this.#wanted.set(right.id, { left, until, done: [done], tries: 0, waitedTicks: undefined });
      this.#begin(left, right);
    }
  }

  /** A step was applied to the log of the replica. */
  stepped(replica: Replica): void {
    if (replica.descriptor.merging !== undefined) {
      if (!this.#active.has(replica)) this.#begun(replica);
      this.#advance(replica);
      return;
    }
    this.#active.delete(replica);
    for (const [id, wanted] of this.#wanted) {
      // A part that is not at rest begins with a later tick, also one that is added here.
      if (wanted.left !== replica || wanted.waitedTicks !== undefined) continue;
      const right = this.#ranges.get(id);
      if (right === undefined) this.#ended(id, wanted);
      else if (++wanted.tries < TRIES_MAX) this.#begin(replica, right);
      else this.#settle(id, { kind: 'busy' });
    }
  }

  tick(): void {
    for (const [id, wanted] of this.#wanted) {
      const { left, waitedTicks } = wanted;
      if (!left.isLeader) this.#settle(id, { kind: 'elsewhere', leader: left.leader });
      else if (waitedTicks !== undefined) this.#beginAtRest(id, wanted, waitedTicks + 1);
    }
    for (const [left, active] of this.#active) {
      active.ticks++;
      this.#advance(left);
      if (active.ticks % RETRY_TICKS === 0) this.#followRight(left);
    }
  }

  /**
   * An abandoned merge ends when the right range is known not to be frozen. If that range has just left this node, its
   * record cannot show this, so a node that has both ranges must lead the left one.
   */
  #followRight(left: Replica): void {
    const { merging, conf } = left.descriptor;
    if (merging?.isAbandoned !== true || !left.isLeader || this.#ranges.get(merging.right) !== undefined)
      return;
    const { voters = [] } = this.#records.ranges.get(merging.right) ?? {};
    const candidates = voters.filter((node) => node !== left.raft.id && conf.voters.includes(node));
    // Another one each time, because some may be down.
    const turn = (this.#active.get(left)?.ticks ?? 0) / RETRY_TICKS;
    const transferee = candidates.at(turn % candidates.length);
    if (transferee !== undefined && left.raft.transferLeadership(transferee).ok) this.#ranges.wake(left);
  }

  #begun(left: Replica): void {
    this.#active.set(left, { ticks: 0, index: left.applied.index });
  }

  #settle(right: RangeId, result: MergeResult): void {
    const { done = [] } = this.#wanted.get(right) ?? {};
    this.#wanted.delete(right);
    for (const settle of done) settle(result);
  }

  /** The left range has taken over one that was requested, or a part of it. */
  #ended(right: RangeId, wanted: Wanted): void {
    const { end } = wanted.left.descriptor;
    const next = compareBytes(end, wanted.until) < 0 ? this.#ranges.at(end) : undefined;
    // A client has requested the bound since, or the part has moved. No range begins at the requested key any more.
    if (next?.isLeader !== true || next.descriptor.isMergeable !== true) {
      this.#settle(right, { kind: 'done' });
      return;
    }
    this.#wanted.delete(right);
    const done = [...(this.#wanted.get(next.id)?.done ?? []), ...wanted.done];
    this.#wanted.set(next.id, { ...wanted, done, tries: 0, waitedTicks: 0 });
  }

  #beginAtRest(id: RangeId, wanted: Wanted, waitedTicks: number): void {
    const { left } = wanted;
    const right = this.#ranges.get(id);
    const isGone = right?.isLeader !== true;
    wanted.waitedTicks = waitedTicks;
    if (isGone || waitedTicks > REST_TICKS_MAX) this.#settle(id, { kind: 'busy' });
    else if (isAtRest(left.descriptor) && isAtRest(right.descriptor)) {
      wanted.waitedTicks = undefined;
      this.#begin(left, right);
    }
  }

  /** The range has too many local keys for one step. Its first part is merged, then the next one. */
  async #divide(right: Replica): Promise<void> {
    const wanted = this.#wanted.get(right.id);
    if (wanted === undefined) return;
    const key = await innerKey(this.#context.tree, right.descriptor);
    if (this.#wanted.get(right.id) !== wanted) return;
    if (key === undefined) {
      this.#settle(right.id, { kind: 'too-large' });
      return;
    }
    const divided = (result: string): void => {
      if (result === 'done') wanted.waitedTicks = 0;
      else this.#settle(right.id, { kind: 'busy' });
    };
    this.#splits.request(right, key, divided, true);
  }

  #begin(left: Replica, right: Replica): void {
    const { voters } = left.descriptor.conf;
    const node = voters.find((voter) => voter !== left.raft.id && !this.#peers.connected(voter));
    if (node !== undefined) {
      this.#settle(right.id, { kind: 'unreachable', node });
      return;
    }
    const areAtRest = isAtRest(left.descriptor) && isAtRest(right.descriptor);
    if (!areAtRest || joinRanges(left.descriptor, right.descriptor, 0) === undefined) {
      this.#settle(right.id, { kind: 'busy' });
      return;
    }
    if (!fitTogether(left.descriptor, right.descriptor)) {
      this.#settle(right.id, { kind: 'too-many-indexes' });
      return;
    }
    const { start } = localKeys(right.id);
    const { tree, settings, life } = this.#context;
    const keysMax = LOCAL_STEPS_MAX * settings.stepRows;
    nextStepEnd(tree, right.id, start, keysMax, LOCAL_BYTES_MAX, 1, Number.POSITIVE_INFINITY)
      .then((more) => {
        if (life.isOver) return undefined;
        // Another leader may have merged them meanwhile. A merge with a range that has ended would never end.
        const areNeighbours = equalBytes(left.descriptor.end, right.descriptor.start);
        if (this.#ranges.get(right.id) !== right || !areNeighbours) {
          this.#settle(right.id, { kind: 'busy' });
          return undefined;
        }
        if (more !== undefined) return this.#divide(right);
        left.proposeStep({ kind: 'begin', right: right.id, generation: right.descriptor.generation });
        this.#ranges.wake(left);
        return undefined;
      })
      // A damaged block, which will be repaired, or a closing tree.
      .catch(() => this.#settle(right.id, { kind: 'busy' }));
  }

  /** Takes the next step of a merge, as far as this node leads one of its ranges. */
  #advance(left: Replica): void {
    const { merging } = left.descriptor;
    if (merging === undefined || this.#context.life.isOver) return;
    const right = this.#ranges.get(merging.right);
    if (right?.isLeader === true && mustThaw(right.descriptor, left.descriptor)) {
      right.proposeStep({ kind: 'thaw', attempt: merging.attempt, generation: merging.generation });
      this.#ranges.wake(right);
    }
    if (!left.isLeader) return;
    // The range can have writes all the time, so that some member always lacks the last ones.
    const { ticks, index } = this.#active.get(left) ?? { ticks: 0, index: left.applied.index };
    const step = nextStep({
      left: left.descriptor,
      right: right?.descriptor,
      leadsRight: right?.isLeader === true,
      isFree: isFree(left.descriptor, right?.descriptor ?? this.#findRecord(merging)),
      isEverywhere: {
        left: this.#isEverywhere(left, index),
        right: right !== undefined && this.#isEverywhere(right, right.applied.index),
      },
      isLate: ticks > RETRY_TICKS + 2 * this.#peers.roundTripTicks,
    });
    if (step === 'freeze' && right !== undefined) {
      const nodes = left.descriptor.conf.voters;
      const { attempt, generation } = merging;
      right.proposeStep({ kind: 'freeze', attempt, left: left.id, generation, nodes });
      this.#ranges.wake(right);
    } else if (step === 'absorb' && right !== undefined && !fitTogether(left.descriptor, right.descriptor)) {
      // One of them has grown since the merge began.
      left.proposeStep({ kind: 'abandon', attempt: merging.attempt });
    } else if (step === 'absorb' && right !== undefined) {
      const { index, term } = right.applied;
      const content = decodeUtf8(encodeDescriptor(right.descriptor)) ?? '';
      // Both ranges have the same members, and the left one must understand the records that it takes over.
      left.proposals.upgrade(right.applied.commandVersion);
      left.proposeStep({ kind: 'absorb', right: content, index, term });
    } else if (step === 'abandon' || step === 'end') {
      left.proposeStep({ kind: step, attempt: merging.attempt });
    }
    this.#ranges.wake(left);
    if (step === undefined || step === 'freeze') this.#pollSoon(left);
  }

  /** On the leader: every member has the log up to this entry. */
  #isEverywhere({ raft }: Replica, index: number): boolean {
    return raft.matchedByAll() >= index;
  }

  /** A range that has moved to other nodes meanwhile. With this generation, it was never frozen for the merge. */
  #findRecord({ right, generation }: Merging): { readonly generation: number } | undefined {
    const record = this.#records.ranges.get(right);
    return record !== undefined && record.generation > generation + 1 ? record : undefined;
  }

  #pollSoon(left: Replica): void {
    if (this.#polling.has(left)) return;
    this.#polling.add(left);
    this.#context.clock.schedule(FROZEN_POLL_INTERVAL_MS, () => {
      this.#polling.delete(left);
      this.#advance(left);
    });
  }
}
