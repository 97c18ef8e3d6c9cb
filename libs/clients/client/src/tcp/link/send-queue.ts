import { OpKind } from '@holdfast/wire';
import { OpList } from '../../base/op-list.ts';
import type { PendingOp } from '../engine/pending-op.ts';
import { RecentTenants } from './recent-tenants.ts';
import type { TenantLoad } from './tenant-load.ts';

/** Maximum amount of work in progress for one tenant at one node, in bytes. Beyond it, the next tenant is served. */
const LANE_BYTES_MAX = 1024 * 1024;

/** Longest pause of a lane, in milliseconds. */
const REST_MS_MAX = 20;

/** Largest frame of a tenant with much work, in bytes, including the expected responses. */
export const LANE_FRAME_BYTES = 128 * 1024;

/** The operations of a tenant with much work for one node. */
export class Lane {
  readonly load: TenantLoad;
  readonly ops = new OpList<PendingOp>();
  /** Bytes of the operations without a response. */
  underWay = 0;
  /** While other tenants are active, nothing is sent before this time. */
  restsUntilMs = 0;

  constructor(load: TenantLoad) {
    this.load = load;
  }

  /** Counts a sent frame. */
  sent(bytes: number): void {
    this.underWay += bytes;
  }

  /** Call this when no operation of a frame is pending any more. */
  ended(bytes: number, sentAtMs: number, nowMs: number): void {
    this.underWay -= bytes;
    this.restsUntilMs = nowMs + Math.min(nowMs - sentAtMs, REST_MS_MAX);
  }
}

/** The operations for the next frame: those of one lane, or of the common queue. */
export interface Sendable {
  readonly ops: OpList<PendingOp>;
  readonly lane: Lane | undefined;
}

/**
 * The operations that wait to be sent to one node. Those of tenants with little work, and of a client with a single
 * tenant, share a common queue. A tenant with much work has its own lane. The common queue and the lanes alternate.
 *
 * While other tenants are active, a lane has one frame in progress, and then pauses for as long as that took. So the
 * node, its disk and its processors are free half of the time, however much work the tenant has. A tenant that is alone
 * does not pause, and gets a lane later: many small operations of one turn share a frame.
 */
export class SendQueue {
  readonly #common = new OpList<PendingOp>();
  /** In the order in which they are served. */
  readonly #lanes = new Map<TenantLoad, Lane>();
  /** Whether the common queue was served last. */
  #lanesAreNext = false;
  readonly #recent = new RecentTenants();
  /** Of the last call of {@link next}. */
  #nowMs = 0;

  get length(): number {
    let { length } = this.#common;
    for (const { ops } of this.#lanes.values()) length += ops.length;
    return length;
  }

  push(op: PendingOp): void {
    const { load } = op;
    if (load === undefined) {
      this.#common.push(op);
      return;
    }
    const { tenant } = load;
    let lane = this.#lanes.get(load);
    const passes = op.kind === OpKind.get && load.hasOneLongWrite;
    if (passes || (load.isSmall(this.#recent.hasOther(tenant, this.#nowMs)) && lane === undefined)) {
      this.#recent.queued(tenant);
      this.#common.push(op);
      return;
    }
    if (lane === undefined) this.#lanes.set(load, (lane = new Lane(load)));
    lane.ops.push(op);
  }

  /** False when the operation is not in this queue. */
  remove(op: PendingOp): boolean {
    const { list, load } = op;
    if (list === undefined) return false;
    if (list !== this.#common && (load === undefined || this.#lanes.get(load)?.ops !== list)) return false;
    list.remove(op);
    return true;
  }

  /** The operations to send next; undefined when nothing can be sent now. */
  next(nowMs: number): Sendable | undefined {
    this.#nowMs = nowMs;
    const common = this.#common.first === undefined ? undefined : { ops: this.#common, lane: undefined };
    this.#recent.sent(nowMs);
    if (common !== undefined && !this.#lanesAreNext) {
      this.#lanesAreNext = this.#lanes.size > 0;
      return common;
    }
    this.#lanesAreNext = false;
    const lane = this.#nextLane(nowMs);
    return lane === undefined ? common : { ops: lane.ops, lane };
  }

  /** Milliseconds until the pause of a lane ends; undefined when no lane pauses. */
  restMs(nowMs: number): number | undefined {
    let restMs: number | undefined;
    for (const { load, ops, underWay, restsUntilMs } of this.#lanes.values()) {
      if (ops.first === undefined || underWay > 0 || restsUntilMs <= nowMs) continue;
      if (!this.#recent.hasOther(load.tenant, nowMs)) continue;
      restMs = Math.min(restMs ?? REST_MS_MAX, restsUntilMs - nowMs);
    }
    return restMs;
  }

  #nextLane(nowMs: number): Lane | undefined {
    for (const [load, lane] of this.#lanes) {
      const mayGo = this.#recent.hasOther(load.tenant, nowMs)
        ? lane.underWay === 0 && lane.restsUntilMs <= nowMs
        : lane.underWay < LANE_BYTES_MAX;
      if (lane.ops.first === undefined) {
        if (lane.underWay === 0) this.#lanes.delete(load);
      } else if (mayGo) {
        // Moves the lane to the end.
        this.#lanes.delete(load);
        this.#lanes.set(load, lane);
        return lane;
      }
    }
    return undefined;
  }

  moveTo(target: OpList<PendingOp>): void {
    this.#common.moveTo(target);
    for (const { ops } of this.#lanes.values()) ops.moveTo(target);
    this.#lanes.clear();
  }
}
