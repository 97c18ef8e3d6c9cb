import { type Cancel, type Clock, type Random, fullJitterMs } from '@holdfast/io';
import {
  LINEARIZABLE_MAP_TIMEOUT_MS,
  MAP_RETRY_MS,
  MAP_TIMEOUT_FACTOR_MAX,
  MAP_TIMEOUT_MS,
} from '../../base/limits.ts';
import type { NodeLink } from '../link/node-link.ts';
import { OpList } from '../../base/op-list.ts';
import type { PendingOp } from './pending-op.ts';

/** The number of maps that an operation gets from the preferred node, before the others are asked in turn. */
const STUCK_AFTER_MAPS = 3;

export interface MapSourceHost {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * Links to use, best first.
   * @param isMissed an operation waits for a newer map
   * @param isStuck several maps have not helped it
   */
  linksToAsk(isMissed: boolean, isStuck: boolean): readonly NodeLink[];
  /** Generation of the current map if it has come over this connection; otherwise 0. */
  mapKnownTo(link: NodeLink): number;
  dispatch(op: PendingOp): void;
}

/**
 * Requests the range map, one request at a time, and from another node if one does not respond. Operations wait for a
 * request that started after their arrival, because an earlier response may lack what they need.
 *
 * A request is linearizable if one of its operations needs that. If it fails, those operations back off, so that the others
 * get the map of any node.
 */
export class MapSource {
  readonly #host: MapSourceHost;
  /** Operations that wait for the current request. */
  readonly #waiting = new OpList<PendingOp>();
  /** Operations that wait for the next request. */
  readonly #late = new OpList<PendingOp>();
  readonly #requestedFrom = new Set<NodeLink>();
  #wanted = false;
  #link: NodeLink | undefined;
  /** Of the current request. */
  #isLinearizable = false;
  /** The last linearizable request has failed here, so the next one prefers other links. */
  #linkWithoutQuorum: NodeLink | undefined;
  #failures = 0;
  #cancelTimer: Cancel | undefined;
  #closed = false;

  constructor(host: MapSourceHost) {
    this.#host = host;
  }

  /** Requests a map, unless a request is in progress. */
  refresh(): void {
    if (this.#wanted || this.#closed) return;
    this.#wanted = true;
    this.#sendRequest();
  }

  /** Keeps the operation until a map arrives that was requested after this call. */
  wait(op: PendingOp): void {
    (this.#link === undefined ? this.#waiting : this.#late).push(op);
    this.refresh();
  }

  /** A link has become ready. */
  linkReady(): void {
    if (this.#wanted && this.#link === undefined) this.#sendRequest();
  }

  arrived(link: NodeLink): void {
    if (link !== this.#link) return;
    this.#link = undefined;
    this.#wanted = false;
    this.#failures = 0;
    this.#requestedFrom.clear();
    this.#stopTimer();
    const settled = new OpList<PendingOp>();
    for (let op = this.#waiting.shift(); op !== undefined; op = this.#waiting.shift()) {
      if (this.#isLinearizable) op.linearizableMap = 'received';
      settled.push(op);
    }
    this.#late.moveTo(this.#waiting);
    if (this.#waiting.length > 0) this.refresh();
    for (let op = settled.shift(); op !== undefined; op = settled.shift()) this.#host.dispatch(op);
  }

  failed(link: NodeLink): void {
    if (link !== this.#link) return;
    this.#link = undefined;
    this.#stopTimer();
    // Operations that arrived during the last request get the result of the next one.
    this.#late.moveTo(this.#waiting);
    const postponed = this.#isLinearizable ? this.#needingLinearizable() : [];
    for (const op of postponed) this.#waiting.remove(op);
    if (this.#isLinearizable) {
      this.#linkWithoutQuorum = link;
      this.#requestedFrom.delete(link);
    }
    this.#sendRequest();
    for (const op of postponed) this.#host.dispatch(op);
  }

  #isStuck(): boolean {
    for (let op = this.#waiting.first; op !== undefined; op = op.listNext)
      if (op.mapRequests > STUCK_AFTER_MAPS) return true;
    return false;
  }

  #needingLinearizable(): PendingOp[] {
    const ops: PendingOp[] = [];
    for (let op = this.#waiting.first; op !== undefined; op = op.listNext)
      if (op.linearizableMap === 'needed') ops.push(op);
    return ops;
  }

  /** Removes all waiting operations and calls `each` for them. */
  giveUp(each: (op: PendingOp) => void): void {
    const waiting = new OpList<PendingOp>();
    this.#waiting.moveTo(waiting);
    this.#late.moveTo(waiting);
    for (let op = waiting.shift(); op !== undefined; op = waiting.shift()) each(op);
  }

  close(): void {
    this.#closed = true;
    this.#wanted = false;
    this.#stopTimer();
  }

  #sendRequest(): void {
    if (this.#closed) return;
    const { clock } = this.#host;
    const nowMs = clock.monotonicMs();
    const isLinearizable = this.#needingLinearizable().length > 0;
    const isLast = (link: NodeLink): number => Number(isLinearizable && link === this.#linkWithoutQuorum);
    const links = this.#host
      .linksToAsk(this.#waiting.length > 0, !isLinearizable && this.#isStuck())
      .toSorted((a, b) => isLast(a) - isLast(b));
    for (const link of links) {
      if (this.#requestedFrom.has(link)) continue;
      if (link.ready) {
        if (!link.requestMap(this.#host.mapKnownTo(link), isLinearizable)) continue;
        this.#requestedFrom.add(link);
        this.#link = link;
        this.#isLinearizable = isLinearizable;
        this.#stopTimer();
        this.#cancelTimer = clock.schedule(
          // A distant node, or a large map, would exceed a fixed timeout every time.
          (isLinearizable ? LINEARIZABLE_MAP_TIMEOUT_MS : MAP_TIMEOUT_MS) *
            Math.min(1 + this.#failures, MAP_TIMEOUT_FACTOR_MAX),
          () => {
            link.cancelMapRequest();
            this.failed(link);
          },
        );
        return;
      }
      // After connecting, the link calls `linkReady`.
      if (link.admit(nowMs)) link.connect();
    }
    if (this.#cancelTimer !== undefined) return;
    const delayMs = fullJitterMs(MAP_RETRY_MS, this.#failures++, this.#host.random);
    this.#cancelTimer = clock.schedule(delayMs, () => {
      this.#cancelTimer = undefined;
      this.#requestedFrom.clear();
      this.#sendRequest();
    });
  }

  #stopTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }
}
