import type { Cancel, Clock } from '@holdfast/io';
import type { Peers } from '../../base/peers/peers.ts';
import type { Sessions } from '../../base/peers/sessions.ts';
import type { Ranges } from '../../range/ranges.ts';
import type { Replica } from '../../range/replica.ts';
import type { DiskSpaceMonitor } from '../space/disk-space-monitor.ts';
import type { NodeContext } from '../../base/node-context.ts';
import { rankTransferees } from './rank-transferees.ts';
import type { Service } from '../../base/service.ts';

/** Ticks after which a range is offered to another node, because the first one does not take over: six heartbeats. */
const NEXT_TRANSFEREE_TICKS = 12;

/** Transfers all ranges that this node leads before it stops, and waits for the result. */
export class LeadershipTransfer implements Service {
  readonly #clock: Clock;
  readonly #ranges: Ranges;
  readonly #peers: Pick<Peers, 'connected'>;
  readonly #diskSpace: Pick<DiskSpaceMonitor, 'hasSpaceAt'>;
  readonly #requests: { readonly inFlight: number };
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
    diskSpace: Pick<DiskSpaceMonitor, 'hasSpaceAt'>,
    requests: { readonly inFlight: number },
    sessions: Pick<Sessions, 'hasClients'>,
  ) {
    this.#clock = clock;
    this.#ranges = ranges;
    this.#peers = peers;
    this.#diskSpace = diskSpace;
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
    if (this.#finish === undefined || ++this.#ticks % NEXT_TRANSFEREE_TICKS !== 0) return;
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
    const transferees = rankTransferees(
      led.map(({ raft }) => raft.status()),
      // A node without space is accepted as the last resort: a range without a leader serves no reads either.
      (node) => this.#diskSpace.hasSpaceAt(node),
    ).filter((node) => this.#peers.connected(node));
    return led.filter((replica) => {
      const { raft, descriptor } = replica;
      const voters = transferees.filter((node) => descriptor.conf.voters.includes(node));
      const transferee = voters.find((node) => node !== raft.transferee) ?? voters[0];
      if (transferee === undefined || !raft.transferLeadership(transferee).ok) return false;
      this.#ranges.wake(replica);
      return true;
    });
  }

  #isDone(): boolean {
    const isServing = this.#requests.inFlight > 0 || this.#sessions.hasClients;
    return !isServing && !this.#givenAway.some((replica) => replica.isLeader);
  }
}
