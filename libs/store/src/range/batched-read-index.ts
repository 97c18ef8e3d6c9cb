import { type NodeId, type RangeId, TransientMap } from '@holdfast/io';
import {
  encodeLeaderAnswer,
  encodeLeaderRequest,
  type Frame,
  FrameType,
  type LedRange,
  readLeaderAnswer,
  readLeaderRequest,
} from '@holdfast/wire';
import type { NodeContext } from '../base/node-context.ts';
import type { Service } from '../base/service.ts';
import type { Peers } from '../base/peers/peers.ts';
import type { Ranges } from './ranges.ts';
import type { Replica } from './replica.ts';

/** Ticks, beyond those for the distance, after which a round ends with the responses that have arrived. */
const ROUND_TICKS = 4;
/** The same for a round that lacks the clock of one node only. */
const LAST_CLOCK_TICKS = 2;

/** A range whose leadership is being confirmed. */
interface Claim {
  readonly replica: Replica;
  readonly term: number;
  /** At the beginning of the round. This node is not one of them after its removal, until it steps down. */
  readonly voters: readonly NodeId[];
  /** How many more of them make a majority without a later term. */
  missing: number;
}

interface Round {
  /** None: the round requests the clocks only, and needs all responses. */
  readonly claims: ReadonlyMap<RangeId, Claim>;
  /** Nodes that have not responded. */
  readonly pendingNodes: Set<NodeId>;
  readonly done: () => void;
  ticks: number;
}

/** What is certain about the ranges of a node since a round. */
export interface ConfirmedRanges {
  /** They can be read here at the revision of the round. */
  readonly readable: ReadonlySet<Replica>;
  /** This node has applied every write that they had acknowledged before the round. */
  readonly complete: ReadonlySet<Replica>;
}

const NOTHING: ConfirmedRanges = { readable: new Set(), complete: new Set() };

/**
 * Confirms that this node still leads many ranges, with one frame per node. It is a ReadIndex round (Ongaro's thesis, 6.4)
 * for ranges without writes in progress, and neither wakes them nor costs a Raft message for each.
 *
 * A voter confirms a range if it has seen no later term. So no later leader was elected before the round began, and the
 * log of this node has every write that was complete then.
 */
export class BatchedReadIndex implements Service {
  readonly peerFrames = [
    [FrameType.leaderRequest, (from: NodeId, frame: Frame) => this.#requested(from, frame.payload)],
    [FrameType.leaderAnswer, (from: NodeId, frame: Frame) => this.#answered(from, frame.payload)],
  ] as const;
  readonly #context: Pick<NodeContext, 'kernels' | 'hybridClock' | 'life'>;
  readonly #ranges: Pick<Ranges, 'get'>;
  readonly #peers: Pick<Peers, 'links' | 'sendFrame' | 'roundTripTicks'>;
  readonly #rounds = new TransientMap<number, Round>();
  #serial: number;
  /** The latest round for clocks, and the one that begins when it has ended. */
  #clocks: Promise<unknown> = Promise.resolve();
  #nextClocks: Promise<boolean> | undefined;

  constructor(
    context: Pick<NodeContext, 'kernels' | 'hybridClock' | 'life' | 'random'>,
    ranges: Pick<Ranges, 'get'>,
    peers: Pick<Peers, 'links' | 'sendFrame' | 'roundTripTicks'>,
  ) {
    this.#context = context;
    this.#ranges = ranges;
    this.#peers = peers;
    // Random, because responses to requests from before a restart can still arrive.
    this.#serial = context.random.nextU32();
  }

  /**
   * Moves the clock of this node to at least every revision that any range of the cluster has acknowledged before the call. Each
   * is in the clocks of a majority of its range, so of ranges with several replicas, one may be missing. The round ends without
   * nodes that do not respond in time: if they are the majority of a range, its last revisions can be missing.
   *
   * Calls during a round share the next one.
   *
   * @returns false when this node has reached no majority of the nodes
   */
  observeClocks(): Promise<boolean> {
    this.#nextClocks ??= this.#clocks.then(() => {
      this.#nextClocks = undefined;
      const others = [...this.#peers.links.keys()];
      const round = this.#sendRequest(new Map(), new Map(others.map((node) => [node, []])));
      this.#clocks = round;
      return round.then((answers) => 2 * (answers + 1) > others.length + 1);
    });
    return this.#nextClocks;
  }

  /**
   * Returns which of the ranges can be read here now at `revision`: this node leads them, has applied every write up to
   * there, and no later leader will write at or below it. A snapshot of the tree from just before the call has all of it.
   */
  async confirm(replicas: readonly Replica[], revision: number): Promise<ConfirmedRanges> {
    // Writes here could still get this revision during the round, and the snapshot would lack them.
    if (revision > this.#context.hybridClock.now()) return NOTHING;
    const still = new Set(replicas.filter(isStill));
    const complete = await this.confirmComplete(replicas);
    return { complete, readable: new Set([...complete].filter((replica) => still.has(replica))) };
  }

  /** Returns the ranges of which this node has applied every write that they had acknowledged before the call. */
  async confirmComplete(replicas: readonly Replica[]): Promise<ReadonlySet<Replica>> {
    const claims = new Map<RangeId, Claim>();
    const requests = new Map<NodeId, LedRange[]>();
    for (const replica of replicas) {
      if (!isComplete(replica)) continue;
      const { raft } = replica;
      const { voters } = replica.descriptor.conf;
      const led = { range: replica.id, term: raft.term };
      let missing = (voters.length >> 1) + 1;
      for (const voter of voters) {
        if (voter === raft.id) missing--;
        else if (requests.has(voter)) requests.get(voter)?.push(led);
        else requests.set(voter, [led]);
      }
      claims.set(led.range, { replica, term: led.term, voters, missing });
    }
    await this.#sendRequest(claims, requests);
    const complete = new Set<Replica>();
    for (const { replica, term, missing } of claims.values()) {
      if (missing <= 0 && replica.isLeader && replica.raft.term === term) complete.add(replica);
    }
    return complete;
  }

  /** Sends the requests to the nodes that are connected. Returns the number of responses at the end of the round. */
  async #sendRequest(
    claims: ReadonlyMap<RangeId, Claim>,
    requests: ReadonlyMap<NodeId, readonly LedRange[]>,
  ): Promise<number> {
    const { kernels, hybridClock } = this.#context;
    const clock = hybridClock.read();
    const pendingNodes = new Set<NodeId>();
    const serial = (this.#serial = (this.#serial + 1) >>> 0);
    for (const [node, ranges] of requests) {
      const request = { round: serial, clock, ranges };
      if (this.#peers.sendFrame(node, (version) => encodeLeaderRequest(kernels, version, request)))
        pendingNodes.add(node);
    }
    const { size } = pendingNodes;
    if (size === 0) return 0;
    await new Promise<void>((done) => this.#rounds.set(serial, { claims, pendingNodes, done, ticks: 0 }));
    return size - pendingNodes.size;
  }

  tick(): void {
    for (const [id, round] of this.#rounds) {
      const isLast = round.claims.size === 0 && round.pendingNodes.size === 1;
      const ticksMax = (isLast ? LAST_CLOCK_TICKS : ROUND_TICKS) + this.#peers.roundTripTicks;
      if (++round.ticks >= ticksMax) this.#end(id, round);
    }
  }

  stop(): void {
    for (const [id, round] of this.#rounds) this.#end(id, round);
  }

  #requested(from: NodeId, payload: Uint8Array): void {
    const { round, clock, ranges } = readLeaderRequest(payload);
    const { hybridClock, kernels, life } = this.#context;
    if (life.isOver) return;
    // If this node helps to elect another leader, that one writes above it.
    hybridClock.observe(clock);
    const confirmed: RangeId[] = [];
    for (const { range, term } of ranges)
      if (this.#ranges.get(range)?.raft.term === term) confirmed.push(range);
    const answer = { round, clock: hybridClock.read(), ranges: confirmed };
    this.#peers.sendFrame(from, (version) => encodeLeaderAnswer(kernels, version, answer));
  }

  #answered(from: NodeId, payload: Uint8Array): void {
    const { round: id, clock, ranges } = readLeaderAnswer(payload);
    this.#context.hybridClock.observe(clock);
    const round = this.#rounds.get(id);
    if (round?.pendingNodes.delete(from) !== true) return;
    for (const range of ranges) {
      const claim = round.claims.get(range);
      if (claim?.voters.includes(from) === true) claim.missing--;
    }
    const isDecided =
      round.claims.size > 0 && [...round.claims.values()].every(({ missing }) => missing <= 0);
    if (round.pendingNodes.size === 0 || isDecided) this.#end(id, round);
  }

  #end(id: number, round: Round): void {
    this.#rounds.delete(id);
    round.done();
  }
}

/**
 * Whether this node has applied every write that the range has acknowledged, if it still leads it. A transaction that has locked
 * keys may be acknowledged by another range.
 */
export function isComplete(replica: Replica): boolean {
  const { applied, applier, descriptor, locks, raft } = replica;
  const hasAll = applied.index === raft.commit && applied.term === raft.term && applier.isIdle;
  const isSteady = !replica.isMerging && descriptor.conf.votersOutgoing.length === 0;
  return replica.isLeader && hasAll && isSteady && locks.held.size === 0;
}

/** Whether the range has applied its whole log in this term, and nothing delays or withholds reads. */
function isStill(replica: Replica): boolean {
  return isComplete(replica) && replica.applied.index === replica.raft.last && replica.completeRevision > 0;
}
