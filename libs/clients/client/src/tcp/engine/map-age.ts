import type { RangeMap as WireRangeMap } from '@holdfast/wire';
import { MAP_AGE_MAX_MS, MAP_AGE_WRITES_MS, MAP_DOUBT_MS } from '../../base/limits.ts';

/** How old the range map of a client is. Decides whether a map that a node sends replaces it. */
export class RangeMapAge {
  #atMs = 0;
  /** When a node last sent a map that was not older than the current one. */
  #confirmedAtMs = 0;
  #wasDisconnected = false;

  /**
   * A node has sent this map. Returns whether to use it.
   * @param generation of the current map; 0: there is none
   */
  received({ generation: received, nodes }: WireRangeMap, generation: number, nowMs: number): boolean {
    this.#atMs = nowMs;
    // An empty map confirms that ours is current. A lower generation means that the node lags, unless every node has one.
    const isBehind = received < generation;
    const isDoubted = this.#wasDisconnected || nowMs - this.#confirmedAtMs > MAP_DOUBT_MS;
    this.#wasDisconnected = false;
    if (!isBehind) this.#confirmedAtMs = nowMs;
    return nodes.length > 0 && (!isBehind || isDoubted);
  }

  /** The last connection is lost. The next one can lead to a rebuilt cluster, in which the ids belong to other keyspaces. */
  disconnected(): void {
    this.#wasDisconnected = true;
  }

  /** Whether the next operation should cause a new request. */
  isOld(nowMs: number): boolean {
    return nowMs - this.#atMs > MAP_AGE_MAX_MS;
  }

  /** Whether an operation must wait for a new map, because the name of its keyspace can belong to another one now. */
  isTooOldForNames(isWrite: boolean, nowMs: number): boolean {
    return this.#wasDisconnected || (isWrite && nowMs - this.#atMs > MAP_AGE_WRITES_MS);
  }
}
