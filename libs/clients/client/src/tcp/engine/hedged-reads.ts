import { assert, type Cancel, type Clock, type NodeId, TransientSet } from '@holdfast/io';
import type { Operation, OpResult, OpSink, Ticket, Transport } from '@holdfast/transport';
import {
  Consistency,
  type HoldfastError,
  isExport,
  isLeaderlessLevel,
  isOfRange,
  isWrite,
} from '@holdfast/wire';
import { HEDGE_BUDGET, HEDGE_DELAY_MS } from '../../base/limits.ts';
import type { ClientObserver } from '../../base/observer.ts';
import { LatencyQuantile } from '../../base/retry/latency-quantile.ts';
import { RetryBudget } from '../../base/retry/retry-budget.ts';
import type { PendingOp } from './pending-op.ts';

/** The part of the engine that hedging needs. */
export interface HedgeTarget extends Pick<Transport, 'clock' | 'deadlineMs' | 'cancel'> {
  /** Submits to one replica. @param avoid the node that must not respond; 0 = none */
  submitTo(operation: Operation, sink: OpSink, tag: number, avoid?: NodeId | 0): PendingOp | undefined;
}

const FIRST = 0;
const SECOND = 1;

/** Whether a second replica can serve the operation just as well. */
export function isHedged({ kind, consistency = Consistency.strong, node }: Operation): boolean {
  // A replica of a leaderless keyspace contacts the others itself.
  if (consistency === Consistency.strong || isLeaderlessLevel(consistency) || node !== undefined)
    return false;
  // A page of an export is large, and two replicas would do the same work.
  return !isWrite(kind) && !isOfRange(kind) && !isExport(kind);
}

/**
 * Reduces the tail latency of weak reads: a read that takes longer than 95 % of earlier ones is also sent to a second
 * replica, and the first response is used (Dean and Barroso, "The Tail at Scale", 2013). A budget limits the additional
 * load to 5 %, so that a slow cluster does not get twice the load.
 */
export class HedgedReads {
  readonly clock: Clock;
  readonly #engine: HedgeTarget;
  readonly #observer: ClientObserver;
  readonly #p95 = new LatencyQuantile(0.95);
  readonly #budget = new RetryBudget(HEDGE_BUDGET);
  /** Reads that may still be sent to a second replica, oldest first. */
  readonly #waiting = new TransientSet<HedgedRead>();
  #cancelTimer: Cancel | undefined;

  constructor(engine: HedgeTarget, observer: ClientObserver) {
    this.clock = engine.clock;
    this.#engine = engine;
    this.#observer = observer;
  }

  /** @param operation one for which {@link isHedged} is true */
  submit(operation: Operation, sink: OpSink, tag: number): Ticket | undefined {
    const read = new HedgedRead(this, operation, sink, tag);
    if (!read.send(this.#engine, FIRST, operation, 0)) return undefined;
    this.#waiting.add(read);
    if (this.#cancelTimer === undefined) this.#plan(this.delayMs);
    return read;
  }

  close(): void {
    this.#cancelTimer?.();
    this.#waiting.clear();
  }

  /** Delay before a read is sent to a second replica, in milliseconds. */
  get delayMs(): number {
    const { initial, min, max } = HEDGE_DELAY_MS;
    return Math.min(max, Math.max(min, this.#p95.valueMs ?? initial));
  }

  /** The read has a response, or has finally failed. */
  settled(read: HedgedRead, answered: boolean): void {
    this.#waiting.delete(read);
    if (answered) {
      // If the second attempt wins, the first one would have taken longer than this, so the estimate is rather too low.
      this.#p95.record(this.clock.monotonicMs() - read.startedMs);
      this.#budget.succeeded();
    }
    read.cancel(this.#engine, undefined);
  }

  #plan(delayMs: number): void {
    this.#cancelTimer = this.clock.schedule(delayMs, this.#sendDue);
  }

  readonly #sendDue = (): void => {
    this.#cancelTimer = undefined;
    const { delayMs } = this;
    const nowMs = this.clock.monotonicMs();
    for (const read of this.#waiting) {
      const waitMs = read.startedMs + delayMs - nowMs;
      if (waitMs > 0) {
        this.#plan(waitMs);
        return;
      }
      this.#waiting.delete(read);
      this.#hedge(read, nowMs);
    }
  };

  #hedge(read: HedgedRead, nowMs: number): void {
    // A second attempt does not help a read that waits for a map, a connection or a queue.
    const node = read.requestedNode;
    if (node === 0) return;
    const { operation } = read;
    const leftMs = read.startedMs + (operation.deadlineMs ?? this.#engine.deadlineMs) - nowMs;
    if (leftMs <= 0 || !this.#budget.spend()) return;
    if (read.send(this.#engine, SECOND, { ...operation, deadlineMs: leftMs }, node))
      this.#observer.hedged?.(node);
  }
}

interface Try {
  readonly op: PendingOp;
  readonly serial: number;
}

/** One weak read with one or two attempts. */
export class HedgedRead implements OpSink, Ticket {
  readonly serial = 0;
  readonly operation: Operation;
  readonly startedMs: number;
  readonly #owner: HedgedReads;
  readonly #sink: OpSink;
  readonly #tag: number;
  readonly #tries: [Try | undefined, Try | undefined] = [undefined, undefined];
  #underWay = 0;
  #over = false;

  constructor(owner: HedgedReads, operation: Operation, sink: OpSink, tag: number) {
    this.#owner = owner;
    this.operation = operation;
    this.startedMs = owner.clock.monotonicMs();
    this.#sink = sink;
    this.#tag = tag;
  }

  /** The node of the first attempt while it has not responded; 0 = none. */
  get requestedNode(): NodeId | 0 {
    const first = this.#tries[FIRST];
    if (first === undefined || first.op.serial !== first.serial) return 0;
    return first.op.batch?.link.nodeId ?? 0;
  }

  send(engine: HedgeTarget, which: 0 | 1, operation: Operation, avoid: NodeId | 0): boolean {
    this.#underWay++;
    const op = engine.submitTo(operation, this, which, avoid);
    if (op === undefined) return false;
    this.#tries[which] = { op, serial: op.serial };
    return true;
  }

  cancel(engine: HedgeTarget, cause: unknown): void {
    for (const one of this.#tries) if (one !== undefined) engine.cancel(one.op, one.serial, cause);
  }

  done(result: OpResult): void {
    if (this.#over) return;
    this.#over = true;
    this.#owner.settled(this, true);
    this.#sink.done(result, this.#tag);
  }

  /** A failure counts only when no other try is in progress. */
  failed(error: HoldfastError): void {
    this.#underWay--;
    assert(this.#underWay >= 0, 'each try ends once');
    if (this.#over || this.#underWay > 0) return;
    this.#over = true;
    this.#owner.settled(this, false);
    this.#sink.failed(error, this.#tag);
  }
}
