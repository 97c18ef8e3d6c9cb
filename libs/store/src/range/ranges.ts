import { equalBytes, type NodeId, overlaps, type RangeId } from '@holdfast/io';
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
      if (replica.applier.creates(range.id) || replica.applier.hasGivenAway(range)) return true;
      if (except.includes(replica)) continue;
      if (id !== range.id && descriptor.generation > 0 && overlaps(descriptor, range)) return true;
    }
    return false;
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
    const { self, settings } = this.#context;
    for (const replica of this.values()) {
      if (campaignWherePreferred(replica, self.nodeId, settings.leaders, this.#peers)) this.wake(replica);
    }
  }

  tick(): void {
    this.#due = this.#rounds.next();
    upgradeCommands(this.#due, this.#peers, usableVersion(this.#context.settings, this.#memberList));
    const isAway = (node: NodeId): boolean => !this.#peers.connected(node);
    for (const replica of this.#due) {
      if (replica.tick(this.#context.settings.quiesceTicks, isAway)) this.wake(replica);
      else if (replica.isAtRest) this.#awake.delete(replica);
      else this.keepAwake(replica);
    }
  }

  linkOpened(peer: NodeId): void {
    // Messages sent while the connection was down are lost, so every leader here must probe this peer again. A sleeping one
    // sends it a heartbeat: the peer may have started anew, and looks for a leader.
    for (const replica of this.values()) {
      if (!replica.isLeader || !replica.raft.hasMember(peer)) continue;
      replica.raft.reportUnreachable(peer);
      replica.raft.wake();
      this.keepAwake(replica);
    }
    this.campaign();
  }

  /** Followers of a leader on that node need not wait for the election timeout (ADR 0009). */
  linkLost(peer: NodeId): void {
    const { state } = this.#context.life;
    if (state !== 'serving' && state !== 'expelled') return;
    for (const replica of this.values()) {
      if (!replica.raft.hasMember(peer) && replica.leader !== peer) continue;
      replica.raft.reportUnreachable(peer);
      if (replica.leader === peer) replica.raft.leaderUnreachable(peer);
      if (replica.isLeader) replica.rouse();
      this.wake(replica);
    }
  }

  messagesDropped(peer: NodeId): void {
    for (const replica of this.values()) replica.raft.reportUnreachable(peer);
  }

  /** The checks of the next tick visit the replica, unless it is retired. Its Raft group can stay asleep. */
  keepAwake(replica: Replica): void {
    if (this.#replicas.get(replica.id) === replica) this.#awake.add(replica);
  }
}
