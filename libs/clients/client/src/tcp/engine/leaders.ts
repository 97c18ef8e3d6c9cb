import { assert, type Clock, type NodeId, type Random, randomFraction } from '@holdfast/io';
import { SEARCH_FIRST_MS, LEADER_SEARCH_TIMEOUT_MS, SEARCH_ROUND_MS } from '../../base/limits.ts';
import type { NodeLink } from '../link/node-link.ts';
import type { ClientObserver } from '../../base/observer.ts';
import { LeaderSearch } from '../routing/leader-search.ts';
import type { Route } from '../routing/route.ts';
import type { PendingOp } from './pending-op.ts';

export interface LeadersHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly observer: ClientObserver;
  getLink(node: NodeId): NodeLink | undefined;
  /** The map seems to be outdated: request a new one. */
  refreshMap(): void;
  routes(): Iterable<Route<PendingOp>>;
  /** Queues an operation again. */
  dispatch(op: PendingOp): void;
}

/**
 * Tracks the leader of each range. While a leader is unknown, operations that need it are parked, and one at a time is
 * sent to a replica to find it. So hundreds of waiting operations do not cause hundreds of requests, and at most one
 * write can be lost.
 */
export class Leaders {
  readonly #host: LeadersHost;

  constructor(host: LeadersHost) {
    this.#host = host;
  }

  /** Parks an operation until the leader is found. */
  park(route: Route<PendingOp>, op: PendingOp): void {
    route.parked.push(op);
    if (route.search === undefined) this.#begin(route, 0);
    else if (route.cancelTimer === undefined) this.#drive(route);
  }

  /** A response shows that `node` leads the range. 0: the node is unknown. */
  found(route: Route<PendingOp>, node: NodeId | 0): void {
    route.followerRead = undefined;
    if (node === 0 || (route.leader === node && route.search === undefined)) return;
    route.leader = node;
    route.lostLeader = 0;
    route.search = undefined;
    this.#stopTimer(route);
    this.#host.observer.leaderFound?.(route.rangeId, node);
    this.release(route);
  }

  /**
   * A follower has served a strong read, after `leader` had confirmed it. Further operations go to the leader if it is
   * connected. Otherwise they go to the follower, so that strong reads still work.
   */
  servedByFollower(route: Route<PendingOp>, follower: NodeId | 0, leader: NodeId): void {
    if (this.#host.getLink(leader)?.ready === true) {
      this.found(route, leader);
    } else if (follower !== 0) {
      this.found(route, follower);
      route.followerRead = { follower, leader };
    }
  }

  /** `node` has responded that it does not lead; `hint` is the likely leader, 0 = unknown. */
  refused(route: Route<PendingOp>, node: NodeId, hint: NodeId | 0): void {
    if (hint !== 0) this.#offerRelay(node, hint);
    if (route.search === undefined) {
      // The response of a node that is no longer considered the leader has no new information.
      if (route.leader !== node) return;
      this.#forget(route);
      this.#begin(route, hint === node ? 0 : hint);
      return;
    }
    const asked = route.search.refused(node);
    const worthwhile = hint !== 0 && hint !== node && route.search.hinted(hint);
    if (worthwhile) this.#hinted(hint);
    if (worthwhile || (asked && !route.pausing)) {
      this.#stopTimer(route);
      this.#drive(route);
    }
  }

  /** `node` is not reachable, or currently not able to lead. */
  lost(route: Route<PendingOp>, node: NodeId): void {
    route.search?.refused(node);
    if (route.leader === node) this.#forget(route);
  }

  /** Likewise for all ranges that the node leads. */
  nodeDown(node: NodeId): void {
    for (const route of this.#host.routes()) this.lost(route, node);
  }

  /** Queues all parked operations again. */
  release(route: Route<PendingOp>): void {
    // Operations that cannot be queued return to the end of the list.
    for (let left = route.parked.length; left > 0; left--) {
      const op = route.parked.shift();
      if (op === undefined) return;
      this.#host.dispatch(op);
    }
  }

  /** Ends the search without a result. */
  stop(route: Route<PendingOp>): void {
    route.search = undefined;
    this.#stopTimer(route);
  }

  #forget(route: Route<PendingOp>): void {
    assert(route.leader !== 0, 'there was a leader');
    this.#host.observer.leaderLost?.(route.rangeId, route.leader);
    route.lostLeader = route.leader;
    route.leader = 0;
  }

  #begin(route: Route<PendingOp>, hint: NodeId | 0): void {
    const { range, lostLeader } = route;
    const options = { roundMs: SEARCH_ROUND_MS, timeoutMs: LEADER_SEARCH_TIMEOUT_MS };
    route.search = new LeaderSearch(range.replicas, lostLeader, hint, options);
    if (hint !== 0) this.#hinted(hint);
    if (hint === 0 && lostLeader !== 0) {
      // The leader was just lost: wait for an election before the other nodes are asked.
      const { min, max } = SEARCH_FIRST_MS;
      this.#pause(route, min + (max - min) * randomFraction(this.#host.random), false);
    } else {
      this.#drive(route);
    }
  }

  /** A node that knows a leader hears from it, so it can relay if the client does not. */
  #offerRelay(nodeId: NodeId, leader: NodeId): void {
    const link = this.#host.getLink(nodeId);
    if (link?.ready === true && link.path.relay === undefined)
      this.#host.getLink(leader)?.path.offer({ nodeId, address: link.address });
  }

  /** A response names `node` as leader. A node that is missing in the map has joined since. */
  #hinted(node: NodeId): void {
    const link = this.#host.getLink(node);
    if (link === undefined) this.#host.refreshMap();
    else link.breaker.hinted(this.#host.clock.monotonicMs());
  }

  /** Sends the longest waiting operation to the next candidate, or pauses. */
  #drive(route: Route<PendingOp>): void {
    const { search } = route;
    if (search === undefined || route.parked.first === undefined) return;
    const { clock, random } = this.#host;
    const nowMs = clock.monotonicMs();
    const node = search.next(nowMs, (candidate) => this.#host.getLink(candidate)?.usable(nowMs) === true);
    const link = node === 0 ? undefined : this.#host.getLink(node);
    if (link === undefined || !link.admit(nowMs)) {
      this.#pause(route, search.pauseMs(random), true);
      return;
    }
    const op = route.parked.first;
    route.parked.remove(op);
    link.enqueue(op);
    this.#stopTimer(route);
    // Does not wait long for a silent node: the next operation tries the next candidate, and so does this one while it
    // waits for a connection.
    const { serial } = op;
    route.cancelTimer = clock.schedule(LEADER_SEARCH_TIMEOUT_MS, () => {
      route.cancelTimer = undefined;
      if (op.serial === serial && link.takeBack(op)) route.parked.unshift(op);
      this.#drive(route);
    });
  }

  #pause(route: Route<PendingOp>, delayMs: number, newRound: boolean): void {
    this.#stopTimer(route);
    route.pausing = true;
    route.cancelTimer = this.#host.clock.schedule(delayMs, () => {
      route.cancelTimer = undefined;
      route.pausing = false;
      if (newRound) {
        // No node of the map leads: the range may have moved to others.
        this.#host.refreshMap();
        route.search?.beginRound();
      }
      this.#drive(route);
    });
  }

  #stopTimer(route: Route<PendingOp>): void {
    route.cancelTimer?.();
    route.cancelTimer = undefined;
    route.pausing = false;
  }
}
