import type { Address, Cancel, NodeId } from '@holdfast/io';
import type { Hello } from '@holdfast/wire';
import {
  RELAY_AFTER_FAILURE_MS,
  RELAY_PROBE_MS,
  RELAY_RETRY_MS,
  RELAY_RETURN_MS,
} from '../../base/limits.ts';
import { probeHandshake, type ProbeWorld } from './probe-handshake.ts';

interface RelayNode {
  readonly nodeId: NodeId;
  readonly address: Address;
}

/** The link whose path is selected. */
interface SwitchedLink {
  readonly address: Address;
  readonly owesAnswer: boolean;
  hello(): Hello;
  /** Replaces the connection by one over the current path. No response is outstanding. */
  reconnect(): void;
  /** Requests can be sent again. */
  drained(): void;
}

/**
 * Decides whether a link goes to its node directly or through another node (ADR 0150). It takes a relay only if the node
 * has responded through it, and does not respond directly *afterwards*. A node that is down or paused fails the first
 * probe, and one that has recovered passes the second. The link goes on with its own attempts meanwhile.
 */
export class PathSelector {
  readonly #world: ProbeWorld;
  readonly #link: SwitchedLink;
  #relay: RelayNode | undefined;
  #isReturning = false;
  #failedAtMs = -Infinity;
  #triedAtMs = -Infinity;
  /** Of the only probe or timer. Always set while there is a relay. */
  #cancel: Cancel | undefined;

  constructor(world: ProbeWorld, link: SwitchedLink) {
    this.#world = world;
    this.#link = link;
  }

  /** Undefined: the path is direct. */
  get relay(): RelayNode | undefined {
    return this.#relay;
  }

  /** The link must send no requests, so that it can leave the relay without losing a response. */
  get isReturning(): boolean {
    return this.#isReturning;
  }

  /** `relay`, which the client reaches directly, has named the node of this link as a leader. */
  offer(relay: RelayNode): void {
    if (this.#cancel !== undefined) return;
    const nowMs = this.#world.clock.monotonicMs();
    if (nowMs - this.#failedAtMs > RELAY_AFTER_FAILURE_MS || nowMs - this.#triedAtMs < RELAY_RETRY_MS) return;
    this.#triedAtMs = nowMs;
    this.#probe(relay, (isAlive) => {
      if (!isAlive) return;
      this.#probe(undefined, (isReachable) => {
        if (isReachable) return;
        this.#relay = relay;
        this.#awaitHealing();
        this.#link.reconnect();
      });
    });
  }

  /** The link has completed a handshake. */
  opened(): void {
    if (this.#relay === undefined) this.reset();
  }

  /** A connection of the link has failed. The next one is direct. */
  failed(): void {
    if (this.#relay !== undefined) this.reset();
    this.#failedAtMs = this.#world.clock.monotonicMs();
  }

  /** Selects the direct path, and probes nothing until it fails. */
  reset(): void {
    this.#cancel?.();
    this.#cancel = undefined;
    this.#relay = undefined;
    this.#isReturning = false;
    this.#failedAtMs = -Infinity;
  }

  #awaitHealing(): void {
    const { clock } = this.#world;
    this.#cancel = clock.schedule(RELAY_PROBE_MS, () =>
      this.#probe(undefined, (isReachable) => {
        if (isReachable) this.#returnBy(clock.monotonicMs() + RELAY_RETURN_MS.hold);
        else this.#awaitHealing();
      }),
    );
  }

  #returnBy(endMs: number): void {
    const { clock } = this.#world;
    if (!this.#link.owesAnswer) {
      this.reset();
      this.#link.reconnect();
    } else if (clock.monotonicMs() < endMs) {
      this.#isReturning = true;
      this.#cancel = clock.schedule(RELAY_RETURN_MS.check, () => this.#returnBy(endMs));
    } else {
      this.#isReturning = false;
      this.#awaitHealing();
      this.#link.drained();
    }
  }

  #probe(relay: RelayNode | undefined, done: (isAccepted: boolean) => void): void {
    const hello = (): Hello => ({ ...this.#link.hello(), wantsRelay: relay !== undefined });
    this.#cancel = probeHandshake(this.#world, (relay ?? this.#link).address, hello, (isAccepted) => {
      this.#cancel = undefined;
      done(isAccepted);
    });
  }
}
