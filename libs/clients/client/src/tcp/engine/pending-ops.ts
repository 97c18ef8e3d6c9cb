import type { Clock, NodeId, Random } from '@holdfast/io';
import type { Operation } from '@holdfast/transport';
import { HoldfastError } from '@holdfast/wire';
import { PENDING_BYTES_MAX, PENDING_OPS_MAX, POOLED_OPS_MAX } from '../../base/limits.ts';
import { TenantLoads } from '../link/tenant-load.ts';
import { DeadlineQueue } from './deadline-queue.ts';
import type { EngineOptions } from './engine-options.ts';
import { joinsSession, WriteSession } from './write-session.ts';
import type { CallSender } from '../../base/flow/call.ts';
import { LANE } from '../../base/flow/lane.ts';
import { PendingOp } from './pending-op.ts';
import { overload, overloadError } from '../../base/refusal.ts';

/** The operations of a client in progress: their number, their bytes, and when each of them wakes. */
export class PendingOps {
  readonly #clock: Clock;
  readonly #sender: CallSender;
  /** For the ids of sessions; undefined when writes have none. */
  readonly #random: Random | undefined;
  readonly #alarm: DeadlineQueue;
  readonly #loads = new TenantLoads();
  /** Unused objects for further operations. */
  readonly #pool: PendingOp[] = [];
  #session: WriteSession | undefined;
  #count = 0;
  #bytes = 0;

  /** @param onWake called once per alarm; the operation has no alarm afterwards */
  constructor(
    { clock, random, hasSessions }: Pick<EngineOptions, 'clock' | 'random' | 'hasSessions'>,
    sender: CallSender,
    onWake: (op: PendingOp, nowMs: number) => void,
  ) {
    this.#clock = clock;
    this.#sender = sender;
    this.#random = hasSessions === true ? random : undefined;
    this.#alarm = new DeadlineQueue(clock, onWake);
  }

  get count(): number {
    return this.#count;
  }

  /** See `TenantLoad.backlogMs`. */
  getBacklogMs(tenant: number): number {
    return this.#loads.getBacklogMs(tenant);
  }

  /**
   * Why an operation is not accepted now, or undefined. A tenant can have as much in progress as remains free, so that there is
   * always capacity for another one.
   */
  refusal({ tenant = 0 }: Pick<Operation, 'tenant'>): HoldfastError | undefined {
    const opsLeft = PENDING_OPS_MAX - this.#count;
    const bytesLeft = PENDING_BYTES_MAX - this.#bytes;
    if (opsLeft > PENDING_OPS_MAX / 2 && bytesLeft > PENDING_BYTES_MAX / 2) return undefined;
    if (this.#loads.hasMore(tenant, opsLeft, bytesLeft)) return overloadError();
    return overload(this.#count, this.#bytes);
  }

  /** @param avoid see {@link PendingOp.avoid} */
  begin(operation: Operation, nowMs: number, deadlineMs: number, avoid: NodeId | 0): PendingOp {
    const op = this.#pool.pop() ?? new PendingOp(this.#sender);
    op.begin(LANE.requests, 0, 'never', nowMs, operation.deadlineMs === undefined ? undefined : deadlineMs);
    op.prepare(operation, avoid);
    if (this.#random !== undefined && joinsSession(operation, deadlineMs)) {
      if (this.#session?.isFull !== false) this.#session = new WriteSession(this.#random);
      op.join(this.#session);
    }
    this.#count++;
    this.#bytes += op.bytes;
    op.load = this.#loads.begun(operation.tenant ?? 0, op);
    return op;
  }

  /** The operation wakes after `delayMs`, but not later than at its deadline. */
  wakeIn(op: PendingOp, delayMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#alarm.clear(op);
    this.#alarm.set(op, Math.min(nowMs + delayMs, op.deadlineAtMs), nowMs);
  }

  /** The operation has just started or woken. */
  wakeAtDeadline(op: PendingOp, nowMs: number): void {
    this.#alarm.set(op, op.deadlineAtMs, nowMs);
  }

  /** Removes an operation from its queue or batch. It must end before the next one begins, which can reuse the object. */
  release(op: PendingOp): void {
    this.#alarm.clear(op);
    op.list?.remove(op);
    op.batch?.link.forget(op);
    this.#count--;
    this.#bytes -= op.bytes;
    if (op.load !== undefined) this.#loads.ended(op.load, op);
    if (this.#pool.length < POOLED_OPS_MAX) this.#pool.push(op);
  }

  /** Calls `each` for every operation in progress. There are no further alarms. */
  drain(each: (op: PendingOp) => void): void {
    this.#alarm.drain(each);
  }
}

/** The error when the deadline of `op` has passed. @param before the cause of the delay, if known */
export function deadlineError(op: PendingOp, before: string): HoldfastError {
  const because = before === '' ? '' : `; before: ${before}`;
  if (op.batch !== undefined) {
    const outcome = op.isWrite ? 'unknown' : 'not_applied';
    return new HoldfastError('HF_TIMEOUT', {
      outcome,
      detail: `no response from the node in time${because}`,
    });
  }
  if (op.maybeApplied) {
    return new HoldfastError('HF_TIMEOUT', { outcome: 'unknown', detail: `no response in time${because}` });
  }
  return new HoldfastError('HF_DEADLINE_EXCEEDED', {
    detail: `the operation was not sent in time${because}`,
  });
}
