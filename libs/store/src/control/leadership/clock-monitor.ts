import { META_RANGE } from '../../range/bootstrap.ts';
import { LeadershipShedder } from './leadership-shedder.ts';
import type { NodeContext } from '../../base/node-context.ts';
import type { Service } from '../../base/service.ts';
import type { Peers } from '../../base/peers/peers.ts';
import type { Ranges } from '../../range/ranges.ts';

/** Ticks between two checks of the clocks, on a node that can lead. */
const POLL_TICKS = 4;

/** Compares the time of a node with the clocks of its machine and its peers. */
export class ClockMonitor implements Service {
  readonly #context: Pick<NodeContext, 'time' | 'observer' | 'self'>;
  readonly #ranges: Ranges;
  readonly #peers: Pick<Peers, 'links'>;
  readonly #offers = new LeadershipShedder();
  #ticks = 0;

  constructor(
    context: Pick<NodeContext, 'time' | 'observer' | 'self'>,
    ranges: Ranges,
    peers: Pick<Peers, 'links'>,
  ) {
    this.#peers = peers;
    this.#context = context;
    this.#ranges = ranges;
  }

  /** A single node can lead at once. */
  start(): void {
    this.tick();
  }

  tick(): void {
    const { time } = this.#context;
    const mightLead = time.mayLead;
    if (!mightLead || this.#ticks++ % POLL_TICKS === 0) this.#poll();
    if (time.mayLead && !mightLead) this.#ranges.campaign();
    // A leader that is ahead of the others would expire values too early.
    for (const replica of this.#offers.tick(!time.mayLead, this.#ranges.values())) this.#ranges.wake(replica);
  }

  #poll(): void {
    const { isVoter = false, descriptor } = this.#ranges.get(META_RANGE) ?? {};
    // A joining node can compare its time as soon as it is connected to one member.
    const others = isVoter && descriptor !== undefined ? descriptor.conf.voters.length >> 1 : 1;
    // After the loss of a majority, fewer nodes may be left.
    const left = this.#context.self.lostNodes.length > 0 ? this.#peers.links.size : others;
    const jumpMs = this.#context.time.tick(Math.min(others, left));
    if (jumpMs !== 0) this.#context.observer.clockJumped?.(jumpMs);
  }
}
