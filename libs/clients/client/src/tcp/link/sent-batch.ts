import { type Address, assert, type Connection, EMPTY_BYTES, type NodeId } from '@holdfast/io';
import type { SentFrame } from '@holdfast/transport';
import type { BatchLink, OpBatch, PendingOp } from '../engine/pending-op.ts';
import type { Lane } from './send-queue.ts';

/** A frame in progress. It maps the index of each response to its operation, until that has left the batch. */
export class SentBatch implements OpBatch, SentFrame {
  readonly link: BatchLink;
  readonly requestId: number;
  readonly sentAtMs: number;
  answeredAtMs = 0;
  /** The lane of its tenant, when that has much work, and its cost there, in bytes. */
  readonly #lane: Lane | undefined;
  cost = 0;
  /** Empty after {@link received}. */
  #frame: Uint8Array = EMPTY_BYTES;
  readonly #ops: (PendingOp | undefined)[] = [];
  #live = 0;

  constructor(link: BatchLink, requestId: number, sentAtMs: number, lane: Lane | undefined) {
    this.link = link;
    this.#lane = lane;
    this.requestId = requestId;
    this.sentAtMs = sentAtMs;
  }

  get node(): NodeId | 0 {
    return this.link.nodeId;
  }

  get address(): Address {
    return this.link.address;
  }

  explain(context: Uint8Array): void {
    this.link.explain(this.requestId, context);
  }

  /** Number of sent operations. */
  get count(): number {
    return this.#ops.length;
  }

  /** Number of pending operations. */
  get live(): number {
    return this.#live;
  }

  /** Size of the frame; 0 after {@link received}. */
  get bytesUnderWay(): number {
    return this.#frame.length;
  }

  /** Counts the frame for the lane. */
  sent(frame: Uint8Array): void {
    this.#frame = frame;
    this.#lane?.sent(this.cost);
  }

  /** The node has responded, so it has received the whole frame. */
  received(connection: Connection | undefined): void {
    if (this.#frame.length > 0) connection?.free?.(this.#frame);
    this.#frame = EMPTY_BYTES;
  }

  /** Call this when no operation is pending any more. */
  ended(nowMs: number): void {
    this.answeredAtMs = nowMs;
    this.#lane?.ended(this.cost, this.sentAtMs, nowMs);
  }

  add(op: PendingOp): void {
    assert(op.batch === undefined && op.list === undefined, 'an operation is in one place');
    op.batch = this;
    op.batchIndex = this.#ops.length;
    this.#ops.push(op);
    this.#live++;
    op.trace?.sent(this);
  }

  /** Removes and returns the operation; undefined when it has already left. */
  take(index: number): PendingOp | undefined {
    const op = this.#ops[index];
    if (op === undefined) return undefined;
    this.#ops[index] = undefined;
    op.batch = undefined;
    this.#live--;
    return op;
  }
}
