import type { Cancel, Clock, NodeId } from '@holdfast/io';
import type { Peers } from '../peers/peers.ts';
import type { Sessions } from '../peers/sessions.ts';
import type { Ranges } from '../range/ranges.ts';
import type { Replica } from '../range/replica.ts';
import type { DataExecutor } from '../request/data-executor.ts';
import type { DiskRoom } from '../space/disk-room.ts';
import type { NodeContext } from '../node/node-context.ts';
import { rankHeirs } from './pick-heir.ts';
import type { Service } from '../node/service.ts';

/** Ticks between two offers of a node without space, because the receiver may be busy or run out of space as well. */
const OFFER_TICKS = 100;

/**
 * While the disk of a node is full, it accepts no writes and regularly offers the ranges that it leads to nodes with
 * space.
 */
export class RoomWatch {
  #ticks = 0;

  /**
   * @param hasRoom for another node. If no other voter has space, a range stays
   * @returns the offered ranges; they have messages to send
   */
  tick(
    hasNoRoom: boolean,
    replicas: Iterable<Replica>,
    hasRoom?: (node: NodeId) => boolean,
  ): readonly Replica[] {
    if (!hasNoRoom) {
      this.#ticks = 0;
      return [];
    }
    if (this.#ticks++ % OFFER_TICKS !== 0) return [];
    return [...replicas].filter(
      (replica) => replica.isLeader && replica.raft.transferLeadership(undefined, hasRoom).ok,
    );
  }
}

/** Ticks after which a range is offered to another node, because the first one does not take over: six heartbeats. */
const NEXT_HEIR_TICKS = 12;

/** Transfers all ranges that this node leads before it stops, and waits for the result. */
export class HandOver implements Service {
  readonly #clock: Clock;
  readonly #ranges: Ranges;
  readonly #peers: Pick<Peers, 'connected'>;
  readonly #room: Pick<DiskRoom, 'hasRoomAt'>;
  readonly #requests: Pick<DataExecutor, 'inFlight'>;
  readonly #sessions: Pick<Sessions, 'hasClients'>;
  /** Ranges with other voters that can be reached. */
  #givenAway: readonly Replica[] = [];
  #finish: (() => void) | undefined;
  #cancelDeadline: Cancel | undefined;
  #ticks = 0;

  constructor(
    { clock }: Pick<NodeContext, 'clock'>,
    ranges: Ranges,
    peers: Pick<Peers, 'connected'>,
    room: Pick<DiskRoom, 'hasRoomAt'>,
    requests: Pick<DataExecutor, 'inFlight'>,
    sessions: Pick<Sessions, 'hasClients'>,
  ) {
    this.#clock = clock;
    this.#ranges = ranges;
    this.#peers = peers;
    this.#room = room;
    this.#requests = requests;
    this.#sessions = sessions;
  }

  /**
   * Resolves when other nodes lead all ranges, every request has its response and the clients have closed their connections, or
   * after `drainMs`. A client sends until it has read the `goAway`: if the node closed first, the outcome of those requests would
   * be unknown.
   */
  drain(drainMs: number): Promise<void> {
    this.#givenAway = this.#giveAway();
    return new Promise((resolve) => {
      this.#finish = resolve;
      this.#cancelDeadline = this.#clock.schedule(drainMs, resolve);
      this.check();
    });
  }

  tick(): void {
    if (this.#finish === undefined || ++this.#ticks % NEXT_HEIR_TICKS !== 0) return;
    // It can have become the leader of further ranges.
    this.#givenAway = [...new Set([...this.#givenAway, ...this.#giveAway()])];
  }

  disconnected(): void {
    this.check();
  }

  /** Called at the end of every turn. */
  check(): void {
    if (this.#finish === undefined || !this.#isDone()) return;
    this.#cancelDeadline?.();
    this.#finish();
  }

  /** A range that another node was asked to take over before gets the next best one. */
  #giveAway(): readonly Replica[] {
    const led = [...this.#ranges.values()].filter(({ isLeader }) => isLeader);
    const heirs = rankHeirs(
      led.map(({ raft }) => raft.status()),
      // A node without space is accepted as the last resort: a range without a leader serves no reads either.
      (node) => this.#room.hasRoomAt(node),
    ).filter((node) => this.#peers.connected(node));
    return led.filter((replica) => {
      const { raft, descriptor } = replica;
      const voters = heirs.filter((node) => descriptor.conf.voters.includes(node));
      const heir = voters.find((node) => node !== raft.transferee) ?? voters[0];
      if (heir === undefined || !raft.transferLeadership(heir).ok) return false;
      this.#ranges.wake(replica);
      return true;
    });
  }

  #isDone(): boolean {
    const isServing = this.#requests.inFlight > 0 || this.#sessions.hasClients;
    return !isServing && !this.#givenAway.some((replica) => replica.isLeader);
  }
}
