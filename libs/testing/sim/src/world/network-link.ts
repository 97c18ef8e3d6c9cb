import { type Random, randomChance, randomFraction } from '@holdfast/io';
import type { Microseconds, Scheduler } from './scheduler.ts';

/** One-way delays between two hosts. */
export interface LatencyModel {
  readonly minMs: number;
  /** Mean of the exponential part above `minMs`. */
  readonly meanMs: number;
  /** Probability of a tenfold delay. */
  readonly spikes: number;
  /** Bytes per millisecond. */
  readonly bandwidth: number;
}

export const LAN: LatencyModel = { minMs: 0.1, meanMs: 0.2, spikes: 0.001, bandwidth: 100_000 };

/** Shortest and longest pause between two retransmissions. */
const RETRANSMIT_US_MIN = 200_000;
const RETRANSMIT_US_MAX = 10_000_000;

/** A user of a link, which is notified when the link works again. */
export interface LinkUser {
  linkHealed(link: Link): void;
}

/** One direction between two hosts, shared by all their connections. */
export class Link {
  readonly from: string;
  readonly to: string;
  readonly users = new Set<LinkUser>();
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  readonly #latency: LatencyModel;
  #cut = false;
  #cutAtUs = 0;
  /** Additional delay in milliseconds: a clogged link. */
  clogMs = 0;
  /** Probability that a delivered chunk has a wrong bit. */
  corruption = 0;
  /** Probability per chunk that the connection breaks. */
  drops = 0;
  /** Bytes per millisecond. */
  bandwidth: number;
  /** Bytes of one connection in kernel buffers and in the network, above which `write` queues. */
  windowBytes = 256 * 1024;

  constructor(from: string, to: string, scheduler: Scheduler, random: Random, latency: LatencyModel) {
    this.from = from;
    this.to = to;
    this.#scheduler = scheduler;
    this.#random = random;
    this.#latency = latency;
    this.bandwidth = latency.bandwidth;
  }

  get cut(): boolean {
    return this.#cut;
  }

  /** Blocks all bytes until {@link heal}, without any notification, like a disconnected cable. */
  sever(): void {
    if (!this.#cut) this.#cutAtUs = this.#scheduler.nowUs;
    this.#cut = true;
  }

  heal(): void {
    this.clogMs = 0;
    this.corruption = 0;
    this.drops = 0;
    if (!this.#cut) return;
    this.#cut = false;
    for (const user of this.users) user.linkHealed(this);
  }

  /** Delay until TCP retransmits after a heal. Its pauses double, so this is about the duration of the cut. */
  retransmitUs(): Microseconds {
    const cutUs = this.#scheduler.nowUs - this.#cutAtUs;
    return Math.round(
      randomFraction(this.#random) * Math.min(Math.max(cutUs, RETRANSMIT_US_MIN), RETRANSMIT_US_MAX),
    );
  }

  delayUs(bytes: number): Microseconds {
    const { minMs, meanMs, spikes } = this.#latency;
    const random = meanMs === 0 ? 0 : -meanMs * Math.log(1 - randomFraction(this.#random));
    const spike = spikes > 0 && randomChance(this.#random, spikes) ? 10 : 1;
    return Math.round(((minMs + random) * spike + bytes / this.bandwidth + this.clogMs) * 1000);
  }
}
