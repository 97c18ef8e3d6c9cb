import { equalBytes, type NodeId, overlaps, type RangeId, type KeyInterval } from '@holdfast/io';
import { LostEntriesError, type Message } from '@holdfast/raft';
import { staleDirectoryError } from '../base/identity.ts';
import type { MemberList } from '../base/member-list.ts';
import type { NodeContext } from '../base/node-context.ts';
import type { Service } from '../base/service.ts';
import type { Turn } from './turn.ts';
import { upgradeCommands, usableVersion } from './upgrade-commands.ts';
import type { Peers } from '../base/peers/peers.ts';
import { descriptorMarkId, isAbsorbedMark } from './state/applied-mark.ts';
import { isAbsorbedBy, type RangeDescriptor } from './state/descriptor.ts';
import type { RangeLayout } from './range-layout.ts';
import type { Replica } from './replica.ts';
import { RangeScanner } from './range-scanner.ts';
import { campaignWherePreferred } from './preferred-leader.ts';

/** What {@link Ranges} needs of its node. */
type RangesContext = Pick<NodeContext, 'life' | 'self' | 'settings' | 'tree'>;

/**
 * Most ranges per tick that react to a lost or new link, and most whose election timers may run out. A link concerns all ranges
 * at once. Without this budget, their messages would delay the pings until further links end.
 */
const WAKE_UPS_PER_TICK = 128;
/** With more replicas awake, heartbeats cost more than waking a range for each request. */
const CROWDED_REPLICAS = 64;

/** The replicas of a node. */
export class Ranges implements Service {
  readonly #context: RangesContext;
  readonly #turn: Pick<Turn, 'wake'>;
  readonly #peers: Pick<Peers, 'connected' | 'getProtocol'>;
  readonly #memberList: Pick<MemberList, 'membership'>;
  readonly #replicas: Map<RangeId, Replica>;
  /** Replicas that need ticks, or that have unfinished work. */
  readonly #awake: Set<Replica>;
  readonly #rounds: RangeScanner;
  #due: readonly Replica[] = [];
  /** Ranges whose replica is being deleted. */
  readonly #leaving = new Set<RangeId>();
  readonly #layout: RangeLayout;
  /** Replicas that have not reacted to a changed link yet, with their leader if its link was lost; otherwise 0. */
  readonly #wakeUps = new Map<Replica, NodeId | 0>();
  #wakeUpsLeft = WAKE_UPS_PER_TICK;

  /**
   * @param replicas found at recovery
   * @param layout counts the changes of their descriptors
   */
  constructor(
    context: RangesContext,
    turn: Pick<Turn, 'wake'>,
    peers: Pick<Peers, 'connected' | 'getProtocol'>,
    memberList: Pick<MemberList, 'membership'>,
    replicas: ReadonlyMap<RangeId, Replica>,
    layout: RangeLayout,
  ) {
    this.#context = context;
    this.#turn = turn;
    this.#peers = peers;
    this.#memberList = memberList;
    this.#replicas = new Map(replicas);
    this.#awake = new Set(this.#replicas.values());
    this.#rounds = this.rounds();
    this.#layout = layout;
  }

  get(range: RangeId): Replica | undefined {
    return this.#replicas.get(range);
  }

  values(): IterableIterator<Replica> {
    return this.#replicas.values();
  }

  /**
   * The replicas that the checks of this tick visit: those that are awake, and some of the others. Each is among them
   * every few seconds, see {@link RangeScanner}.
   */
  get due(): readonly Replica[] {
    return this.#due;
  }

  /** So many ranges are awake that each of them should send as few messages as possible. */
  get isCrowded(): boolean {
    return this.#awake.size > CROWDED_REPLICAS;
  }

  /** For a check with an interval of its own. @param calls after which every range was visited */
  rounds(calls?: number): RangeScanner {
    return new RangeScanner(this.#replicas, this.#awake, this.#context.settings.visitsMin, calls);
  }

  /** Another number after every change of a descriptor or leader, and when replicas come and go. */
  get changes(): number {
    return this.#layout.changes;
  }

  /** The replica of the range with this tree key, if this node is a member of it. */
  at(key: Uint8Array): Replica | undefined {
    return this.#layout.find(this.#replicas, key);
  }

  /** The range before this one in the order of keys, if this node has it. */
  findLeftNeighbor({ descriptor: { start } }: Replica): Replica | undefined {
    for (const replica of this.values()) if (equalBytes(replica.descriptor.end, start)) return replica;
    return undefined;
  }

  /** Whether another replica of this node has some of the keys of the range, or is just creating it by a split. */
  coveredByOther(
    range: Pick<RangeDescriptor, 'id' | 'start' | 'end'>,
    except: readonly Replica[] = [],
  ): boolean {
    for (const replica of this.values()) {
      const { id, descriptor } = replica;
      if (replica.applier.created.includes(range.id) || replica.applier.hasGivenAway(range)) return true;
      if (except.includes(replica)) continue;
      if (id !== range.id && descriptor.generation > 0 && overlaps(descriptor, range)) return true;
    }
    return false;
  }

  /** The tree keys that replicas own. Anything else in the tree can be removed, but the result is only valid until the caller awaits. */
  listOwnedSpans(): readonly KeyInterval[] {
    return [...this.values()].flatMap(({ applier }) => applier.ownedSpans);
  }

  /** Replicas of ranges that this one has taken over, according to a newer state of it. */
  absorbedBy(range: RangeDescriptor): readonly Replica[] {
    return [...this.values()].filter(({ descriptor }) => isAbsorbedBy(descriptor, range));
  }

  add(replica: Replica): void {
    this.#leaving.delete(replica.id);
    this.#replicas.set(replica.id, replica);
    this.#awake.add(replica);
    this.#layout.changed(true);
  }

  /** The replica will be deleted. Until then, messages for its range are ignored. */
  drop(replica: Replica): void {
    this.#remove(replica);
    // It may have committed entries that it has not applied yet.
    replica.applier.hold(true);
    replica.stop();
  }

  /** Another range has taken over this one. Its log will be deleted. @param isComplete see `Replica.end` */
  retire(replica: Replica, isComplete: boolean): void {
    this.#remove(replica);
    replica.applier.hold(true);
    replica.end(isComplete);
  }

  #remove(replica: Replica): void {
    this.#replicas.delete(replica.id);
    this.#awake.delete(replica);
    this.#wakeUps.delete(replica);
    this.#leaving.add(replica.id);
    this.#layout.changed(true);
  }

  /** Nothing is left of the replica, so the node can become a member of the range again. */
  forgotten(range: RangeId): void {
    this.#leaving.delete(range);
  }

  /** How many replicas are being deleted. */
  get leaving(): number {
    return this.#leaving.size;
  }

  /** Whether a leader can make this node a member of the range. */
  mayJoin(range: RangeId): boolean {
    return !this.#leaving.has(range) && !isAbsorbedMark(this.#context.tree.mark(descriptorMarkId(range)));
  }

  /** Schedules the replica for the end of this turn. */
  wake(replica: Replica): void {
    this.keepAwake(replica);
    this.#turn.wake(replica);
  }

  /** Passes a message to the Raft group of the replica. */
  step(replica: Replica, message: Message): void {
    if (this.#context.life.isOver) return;
    // Raft discards its log for a snapshot and acknowledges it, so it must never learn of one whose state the replica lacks.
    if (message.snapshot !== undefined && replica.applier.lacks(message.snapshot.index)) return;
    // A follower grants the pre-vote of another one only if it has lost its leader too.
    if (this.#wakeUps.size > 0 && this.#wakeUps.has(replica)) this.#wakeUp(replica);
    try {
      replica.raft.step(message);
    } catch (error) {
      if (!(error instanceof LostEntriesError)) throw error;
      const evidence = `range ${replica.id} lacks entries that it has acknowledged to node ${message.from}`;
      this.#context.life.fail(staleDirectoryError(this.#context.self.nodeId, evidence));
      return;
    }
    this.keepAwake(replica);
    if (replica.raft.hasReady()) this.wake(replica);
  }

  /** Requests elections where this node is the preferred leader and there is none. */
  campaign(): void {
    this.#scheduleWakeUps((replica) => (replica.leader === 0 ? 0 : undefined));
  }

  tick(): void {
    this.#wakeUpsLeft = WAKE_UPS_PER_TICK;
    this.#runWakeUps();
    this.#due = this.#rounds.next();
    upgradeCommands(this.#due, this.#peers, usableVersion(this.#context.settings, this.#memberList));
    const { isCrowded } = this;
    let campaigns = 0;
    for (const replica of this.#due) {
      const { raft } = replica;
      // Time may pass more slowly for any replica. Those that campaign now start a new timeout, so the others get their turn.
      if (campaigns >= WAKE_UPS_PER_TICK && !raft.isLeader) continue;
      if (replica.tick(this.#context.settings.quiesceTicks, isCrowded, this.#isAway)) {
        if (raft.leader === 0) campaigns++;
        this.wake(replica);
      } else if (replica.isAtRest) this.#awake.delete(replica);
      else this.keepAwake(replica);
    }
  }

  /**
   * Messages sent while the connection was down are lost, so every leader here must probe this peer again. A sleeping one sends it a
   * heartbeat: the peer may have started anew, and looks for a leader.
   */
  linkOpened(peer: NodeId): void {
    this.#scheduleWakeUps(({ raft, isLeader }) => {
      if (!isLeader || !raft.hasMember(peer)) return raft.leader === 0 ? 0 : undefined;
      raft.reportUnreachable(peer);
      return 0;
    });
  }

  /** Followers of a leader on that node need not wait for the election timeout (ADR 0009). A leader with a majority can sleep on. */
  linkLost(peer: NodeId): void {
    const { state } = this.#context.life;
    if (state !== 'serving' && state !== 'expelled') return;
    this.#scheduleWakeUps((replica) => {
      replica.raft.reportUnreachable(peer);
      if (replica.leader === peer) return peer;
      return replica.isLeader && !this.#reachesMajority(replica) ? 0 : undefined;
    });
  }

  /** Ranges with work come first. @param choose returns the entry for `#wakeUps`; undefined: the replica is not concerned */
  #scheduleWakeUps(choose: (replica: Replica) => NodeId | 0 | undefined): void {
    for (const replica of new Set([...this.#awake, ...this.values()])) {
      const lostLeader = choose(replica);
      if (lostLeader !== undefined && (lostLeader !== 0 || !this.#wakeUps.has(replica)))
        this.#wakeUps.set(replica, lostLeader);
    }
    this.#runWakeUps();
  }

  #runWakeUps(): void {
    for (const replica of this.#wakeUps.keys()) {
      if (this.#wakeUpsLeft === 0) return;
      this.#wakeUpsLeft--;
      this.#wakeUp(replica);
    }
  }

  #wakeUp(replica: Replica): void {
    const { self, settings } = this.#context;
    const lostLeader = this.#wakeUps.get(replica) ?? 0;
    this.#wakeUps.delete(replica);
    if (!replica.isLeader) {
      if (lostLeader === 0) campaignWherePreferred(replica, self.nodeId, settings.leaders, this.#peers);
      else replica.raft.leaderUnreachable(lostLeader);
    } else if (this.#reachesMajority(replica)) replica.raft.wake();
    else replica.rouse();
    this.wake(replica);
  }

  readonly #isAway = (node: NodeId): boolean => !this.#peers.connected(node);

  #reachesMajority({ raft, descriptor: { conf } }: Replica): boolean {
    const away = conf.voters.filter((node) => node !== raft.id && this.#isAway(node));
    return conf.votersOutgoing.length === 0 && 2 * away.length < conf.voters.length;
  }

  messagesDropped(peer: NodeId): void {
    for (const replica of this.values()) replica.raft.reportUnreachable(peer);
  }

  /** The checks of the next tick visit the replica, unless it is retired. Its Raft group can stay asleep. */
  keepAwake(replica: Replica): void {
    if (this.#replicas.get(replica.id) === replica) this.#awake.add(replica);
  }
}
