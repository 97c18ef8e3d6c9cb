import type { Address, Cancel, Clock } from '@holdfast/io';
import { type FramedChannel, HoldfastError, type LivenessLimits } from '@holdfast/wire';
import {
  CONNECT_TIMEOUT_MS,
  LINK_BYTES_PER_MS_MIN,
  LIVENESS_CHECK_MS,
  PING_TIMEOUT_MS,
  SILENCE_IDLE_MS,
  SILENCE_IN_FLIGHT_MS,
} from '../../base/limits.ts';

const LIVENESS: LivenessLimits = {
  silenceInFlightMs: SILENCE_IN_FLIGHT_MS,
  silenceIdleMs: SILENCE_IDLE_MS,
  pingTimeoutMs: PING_TIMEOUT_MS,
};

/** The requests that use a channel. */
export interface WatchedLink {
  readonly address: Address;
  /** Whether a request has no response yet. */
  readonly owesAnswer: boolean;
  /** Size of the largest frame that the node may not have received yet. */
  readonly frameBytesUnderWay: number;
  /** The channel cannot go on: the link must end it, and {@link ChannelWatchdog.stop} its watchdog. */
  failed(reason: HoldfastError): void;
}

/** The timer of one channel, since a client has no ticks: first the deadline of the attempt, then regular checks. */
export class ChannelWatchdog {
  readonly #clock: Clock;
  readonly #channel: FramedChannel;
  readonly #link: WatchedLink;
  #cancelTimer: Cancel;
  #isDraining = false;

  constructor(clock: Clock, channel: FramedChannel, link: WatchedLink) {
    this.#clock = clock;
    this.#channel = channel;
    this.#link = link;
    this.#cancelTimer = clock.schedule(CONNECT_TIMEOUT_MS, () => {
      const detail = `no connection within ${CONNECT_TIMEOUT_MS} ms`;
      link.failed(new HoldfastError('HF_UNAVAILABLE', { detail }));
    });
  }

  /** The handshake is complete. */
  opened(): void {
    this.#channel.watch(LIVENESS);
    this.#cancelTimer();
    this.#cancelTimer = this.#clock.schedule(LIVENESS_CHECK_MS, this.#check);
  }

  /** There will be no further requests: the channel ends after the last response. */
  drain(): void {
    this.#isDraining = true;
  }

  stop(): void {
    this.#cancelTimer();
  }

  #isDead(): boolean {
    const { frameBytesUnderWay, owesAnswer } = this.#link;
    // In whole intervals, so that a small frame does not delay the verdict until the next check.
    const checks = Math.floor(frameBytesUnderWay / LINK_BYTES_PER_MS_MIN / LIVENESS_CHECK_MS);
    return this.#channel.check(owesAnswer, checks * LIVENESS_CHECK_MS) !== undefined;
  }

  readonly #check = (): void => {
    const link = this.#link;
    if (this.#isDraining && !link.owesAnswer) {
      link.failed(new HoldfastError('HF_UNAVAILABLE', { detail: `${link.address} has shut down` }));
      return;
    }
    this.#cancelTimer = this.#clock.schedule(LIVENESS_CHECK_MS, this.#check);
    if (!this.#isDead()) return;
    // If this process was stalled, its timers run before its sockets are read, so check again after that.
    this.#clock.defer(() => {
      if (this.#channel.isOver || !this.#isDead()) return;
      link.failed(new HoldfastError('HF_CONNECTION_LOST', { detail: `${link.address} does not respond` }));
    });
  };
}
