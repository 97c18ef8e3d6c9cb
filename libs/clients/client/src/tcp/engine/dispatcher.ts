import { type Clock, type NodeId, type Random, fullJitterMs } from '@holdfast/io';
import { HoldfastError, isExport, type RangeMap as WireRangeMap } from '@holdfast/wire';
import { RETRY_MS } from '../../base/limits.ts';
import type { NodeLink } from '../link/node-link.ts';
import type { ClientObserver } from '../../base/observer.ts';
import { WriteWindows } from '../../base/retry/write-windows.ts';
import type { Route } from '../routing/route.ts';
import { Router, routingRefusal } from '../routing/router.ts';
import { anyReplica, sameFollower } from './any-replica.ts';
import type { EngineOptions } from './engine-options.ts';
import { Leaders, type LeadersHost } from './leaders.ts';
import type { LinkTable } from './link-table.ts';
import { asksKnownRange } from './broadcast-lookup.ts';
import { RangeMapAge } from './map-age.ts';
import { MapSource, type MapSourceHost } from './map-source.ts';
import type { PendingOp } from './pending-op.ts';
import type { PendingOps } from './pending-ops.ts';

/**
 * Finds the range and the node of each operation, and queues it on the link of the node. Operations wait until the map, the
 * leader or a replica that they need is known.
 */
export class Dispatcher implements LeadersHost, MapSourceHost {
  readonly clock: Clock;
  readonly random: Random;
  readonly observer: ClientObserver;
  readonly router = new Router();
  readonly windows = new WriteWindows();
  readonly leaders: Leaders;
  readonly #zone: string;
  readonly #links: LinkTable;
  readonly #pending: PendingOps;
  readonly #mapSource: MapSource;
  readonly #mapAge = new RangeMapAge();
  /** The connection with the current map. Other nodes can have other ranges with the same generation. */
  #mapLink: NodeLink | undefined;

  constructor(
    { clock, random, observer, zone = '' }: Pick<EngineOptions, 'clock' | 'random' | 'observer' | 'zone'>,
    links: LinkTable,
    pending: PendingOps,
  ) {
    this.clock = clock;
    this.random = random;
    this.observer = observer;
    this.#zone = zone;
    this.#links = links;
    this.#pending = pending;
    this.leaders = new Leaders(this);
    this.#mapSource = new MapSource(this);
  }

  /** The first attempt of an operation. */
  begin(op: PendingOp, nowMs: number): void {
    const isStale =
      op.needsNewMap || (op.keyspaceName !== '' && this.#mapAge.isTooOldForNames(op.isWrite, nowMs));
    if (isStale && this.router.map !== undefined) this.wantMap(op, 'the range map is old');
    else this.dispatch(op);
  }

  /** Queues an operation for its node, or parks it until its leader or a map is known. */
  dispatch(op: PendingOp): void {
    const { map } = this.router;
    if (map === undefined) {
      op.mapRequests++;
      this.#mapSource.wait(op);
      return;
    }
    const miss = this.router.resolve(op);
    // No node sees a refused operation, so none would report that the name now belongs to another kind of keyspace.
    if (miss === 'HF_UNSUPPORTED' && op.mapRequests === 0 && op.findKeyspaceAnew()) {
      this.wantMap(op, 'the keyspace may have been replaced');
      return;
    }
    const refusal =
      miss === 'range-id' && asksKnownRange(op)
        ? new HoldfastError('HF_WRONG_RANGE')
        : routingRefusal(miss, op);
    if (refusal !== undefined) {
      op.failed(refusal);
      return;
    }
    if (miss === 'keyspace' || miss === 'keyspace-id') {
      // The map of any node comes first, because it needs no majority.
      if (op.mapRequests > 0) op.linearizableMap = 'needed';
      this.wantMap(op, 'the keyspace is unknown, and no majority has confirmed that it does not exist');
      return;
    }
    const { route } = op;
    if (miss !== undefined || route === undefined) {
      this.wantMap(op, 'no range for the key');
      return;
    }
    if (op.isLeaderless && op.isRetry && !op.idempotent) {
      const detail = 'a leaderless keyspace cannot tell whether the first attempt was counted';
      op.failed(new HoldfastError('HF_TIMEOUT', { outcome: 'unknown', detail }));
      return;
    }
    if (op.needsNoLeader) {
      this.#dispatchToAny(op, route);
      return;
    }
    if (route.leader !== 0 && route.search === undefined) {
      const link = this.#links.of(route.leader);
      // The time is not needed while the circuit is closed.
      if (link?.admit(link.breaker.closed ? 0 : this.clock.monotonicMs()) === true) {
        link.enqueue(op);
        return;
      }
      this.leaders.lost(route, route.leader);
    }
    this.leaders.park(route, op);
  }

  #dispatchToAny(op: PendingOp, route: Route<PendingOp>): void {
    const nowMs = this.clock.monotonicMs();
    if (op.node !== 0) {
      this.#dispatchToNode(op, nowMs);
      return;
    }
    const link =
      (isExport(op.kind) ? sameFollower(this.#links, route, nowMs) : undefined) ??
      anyReplica(this.#links, route, op, this.#zone, nowMs);
    if (link !== undefined) {
      if (op.isLeaderless && op.isWrite) {
        op.beforeRevision = Math.min(op.revisionLimit, this.windows.next(op, nowMs));
        op.attemptAtMs = nowMs;
      }
      link.enqueue(op);
      return;
    }
    // All replicas in this map may have left the cluster.
    if (op.isLeaderless) this.refreshMap();
    this.dispatchLater(op, 'no replica can be reached');
  }

  /** Whether the range of the operation has a connected replica besides that on `node`. */
  hasOtherReplica({ route }: PendingOp, node: NodeId | 0): boolean {
    return (
      route?.range.replicas.some((other) => other !== node && this.#links.of(other)?.ready === true) === true
    );
  }

  #dispatchToNode(op: PendingOp, nowMs: number): void {
    const link = op.node === 0 ? undefined : this.#links.of(op.node);
    if (link?.ready === true && link.admit(nowMs)) {
      link.enqueue(op);
      return;
    }
    if (link?.state === 'idle' && link.admit(nowMs)) link.connect();
    this.dispatchLater(op, 'the node cannot be reached');
  }

  /** Dispatches the operation again after a short delay. */
  dispatchLater(op: PendingOp, lastFailure: string): void {
    op.lastError = lastFailure;
    this.#pending.wakeIn(op, fullJitterMs(RETRY_MS, Math.min(op.attempts + 1, 3), this.random));
  }

  /** The operation needs another map than the current one. */
  wantMap(op: PendingOp, lastFailure: string): void {
    op.lastError = lastFailure;
    op.mapRequests++;
    if (op.mapRequests === 1) {
      this.#mapSource.wait(op);
      return;
    }
    op.wantsMap = true;
    this.#pending.wakeIn(op, fullJitterMs(RETRY_MS, op.mapRequests - 2, this.random));
  }

  /** The delay before the next attempt of an operation has passed. */
  resume(op: PendingOp): void {
    if (op.wantsMap) {
      op.wantsMap = false;
      this.#mapSource.wait(op);
    } else {
      this.dispatch(op);
    }
  }

  // The map.

  readonly refreshMap = (): void => this.#mapSource.refresh();

  /** Requests a new map when the current one is old, without delaying operations. */
  refreshOldMap(nowMs: number): void {
    if (this.router.map !== undefined && this.#mapAge.isOld(nowMs)) this.refreshMap();
  }

  /** A node has sent a map. Returns whether it is in use now. */
  install(link: NodeLink, content: WireRangeMap): boolean {
    if (content.base !== undefined && content.base !== this.mapKnownTo(link)) return false;
    const generation = this.router.map?.generation ?? 0;
    if (!this.#mapAge.received(content, generation, this.clock.monotonicMs())) return false;
    // Another node sends a whole map, also when nothing has changed: later, it sends the changes of this one. Searches for
    // leaders go on.
    const isSame = content.base === undefined && this.router.map?.equals(content) === true;
    this.#mapLink = link;
    if (isSame) return false;
    const stranded = this.router.install(content);
    if (this.router.map !== undefined) this.#links.follow(this.router.map);
    for (const route of stranded) {
      this.leaders.stop(route);
      this.leaders.release(route);
    }
    this.observer.mapLearned?.(content.generation);
    return true;
  }

  /** The request for a map on this link has succeeded: operations that waited for it go on. */
  mapArrived(link: NodeLink): void {
    this.#mapSource.arrived(link);
  }

  mapFailed(link: NodeLink): void {
    this.#mapSource.failed(link);
  }

  /** After a restart, a node can have other ranges with the same generation, too. */
  linkReady(link: NodeLink): void {
    if (link === this.#mapLink) this.#mapLink = undefined;
    this.#mapSource.linkReady();
  }

  linkDown({ nodeId }: NodeLink): void {
    if (![...this.#links.all()].some(({ ready }) => ready)) this.#mapAge.disconnected();
    if (nodeId !== 0) this.leaders.nodeDown(nodeId);
  }

  /** There will be no map: fails the operations that wait for one. */
  giveUp(reason: HoldfastError): void {
    this.#mapSource.giveUp((op) => op.failed(reason));
  }

  close(): void {
    this.#mapSource.close();
    for (const route of this.router.routes) this.leaders.stop(route);
  }

  // For leaders and the source of the map.

  getLink(node: NodeId): NodeLink | undefined {
    return this.#links.of(node);
  }

  routes(): Iterable<Route<PendingOp>> {
    return this.router.routes;
  }

  linksToAsk(isMissed: boolean, isStuck: boolean): readonly NodeLink[] {
    const rotated = this.#links.rotated();
    // The preferred node can respond and yet apply nothing, such as a former leader whose disk is stalled.
    if (isStuck) return rotated;
    // The first range contains the map, so its leader is the first to have changes.
    const leader = this.router.routes[0]?.leader ?? 0;
    const best = leader === 0 ? undefined : this.#links.of(leader);
    if (best?.ready === true) return [best, ...rotated];
    // The node that has sent the map knows what has changed since. Others send a whole one. An operation that the map does
    // not fit needs another view.
    const known = isMissed ? undefined : this.#mapLink;
    return known?.ready === true ? [known, ...rotated] : rotated;
  }

  mapKnownTo(link: NodeLink): number {
    return link === this.#mapLink ? (this.router.map?.generation ?? 0) : 0;
  }
}
