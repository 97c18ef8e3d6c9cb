import { type NodeId, type Random, type BackoffRange, equalJitterMs } from '@holdfast/io';

export interface LeaderSearchOptions {
  readonly roundMs: BackoffRange;
  /** After this silence, a node can be asked again. */
  readonly timeoutMs: number;
}

/** Hints followed without a pause, so that two nodes with hints to each other do not cause a flood of requests. */
const HINTS_PER_ROUND_MAX = 2;

/**
 * Finds the leader of one range: first a hint, then each replica in turn, then a growing pause, and again. It only
 * makes decisions: the owner sends one operation to each node that {@link next} returns, and reports the result.
 */
export class LeaderSearch {
  readonly #options: LeaderSearchOptions;
  readonly #replicas: readonly NodeId[];
  readonly #triedInRound = new Set<NodeId>();
  /** When nodes without a response were asked, in milliseconds. */
  readonly #requestedAtMs = new Map<NodeId, number>();
  #hint: NodeId | 0;
  #hintsInRound = 0;
  #round = 0;

  /** @param lost the previous leader, which is asked last; 0 = none */
  constructor(replicas: readonly NodeId[], lost: NodeId | 0, hint: NodeId | 0, options: LeaderSearchOptions) {
    const at = replicas.indexOf(lost as NodeId);
    this.#replicas = at < 0 ? replicas : [...replicas.slice(at + 1), ...replicas.slice(0, at), replicas[at]];
    this.#hint = hint;
    this.#options = options;
  }

  /** A response names `node` as leader. True when it should be tried before the pause ends. */
  hinted(node: NodeId): boolean {
    if (this.#hintsInRound >= HINTS_PER_ROUND_MAX || this.#requestedAtMs.has(node)) return false;
    this.#hint = node;
    return true;
  }

  /** `node` does not lead, or is not reachable. True when it had been asked. */
  refused(node: NodeId): boolean {
    if (this.#hint === node) this.#hint = 0;
    return this.#requestedAtMs.delete(node);
  }

  /** The next node to ask; 0 = none: pause for {@link pauseMs}, then call {@link beginRound}. */
  next(nowMs: number, usable: (node: NodeId) => boolean): NodeId | 0 {
    const hint = this.#hint;
    this.#hint = 0;
    if (hint !== 0 && !this.#isRequested(hint, nowMs) && usable(hint)) {
      this.#hintsInRound++;
      return this.#sendRequest(hint, nowMs);
    }
    for (const node of this.#replicas) {
      if (!this.#triedInRound.has(node) && !this.#isRequested(node, nowMs) && usable(node))
        return this.#sendRequest(node, nowMs);
    }
    return 0;
  }

  /** Pause before the next round, in milliseconds. */
  pauseMs(random: Random): number {
    return equalJitterMs(this.#options.roundMs, this.#round, random);
  }

  beginRound(): void {
    this.#round++;
    this.#hintsInRound = 0;
    this.#triedInRound.clear();
  }

  #sendRequest(node: NodeId, nowMs: number): NodeId {
    this.#triedInRound.add(node);
    this.#requestedAtMs.set(node, nowMs);
    return node;
  }

  #isRequested(node: NodeId, nowMs: number): boolean {
    const atMs = this.#requestedAtMs.get(node);
    return atMs !== undefined && nowMs - atMs < this.#options.timeoutMs;
  }
}
