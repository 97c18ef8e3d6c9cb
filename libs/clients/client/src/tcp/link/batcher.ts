import { assert, type Kernels, unreachable } from '@holdfast/io';
import {
  BATCH_OPS_MAX,
  Consistency,
  DataRequestBuilder,
  type DataRequestHead,
  FRAME_HEADER_BYTES,
  OpKind,
  TRACE_CONTEXT_BYTES,
} from '@holdfast/wire';
import { KEYSPACE_UNRESOLVED, type BatchLink, type PendingOp } from '../engine/pending-op.ts';
import { BATCH_BYTES_TARGET, BATCH_SKIPS_MAX } from '../../base/limits.ts';
import { LANE_FRAME_BYTES, type Sendable } from './send-queue.ts';
import { SentBatch } from './sent-batch.ts';

/** A reusable {@link DataRequestHead}. */
class BatchHead implements DataRequestHead {
  deadlineMs = 0;
  consistency: Consistency = Consistency.strong;
  maxStalenessMs = 0;
  minRevision = 0;
  tenant = 0;
}

/**
 * Builds frames from a queue of operations. A frame has one read level, so reads with other levels stay in the queue
 * for the next frame. Writes can be in any frame. Operations are encoded directly into the frame.
 */
export class Batcher {
  readonly #builder = new DataRequestBuilder();
  readonly #head = new BatchHead();

  /** Moves operations from the front of a non-empty queue into one frame. */
  take(
    link: BatchLink,
    { ops: queue, lane }: Sendable,
    requestId: number,
    version: number,
    frameBytesMax: number,
    nowMs: number,
    kernels: Kernels,
  ): { readonly batch: SentBatch; readonly frame: Uint8Array } {
    const builder = this.#builder;
    const head = this.#head;
    const batch = new SentBatch(link, requestId, nowMs, lane);
    head.deadlineMs = 0;
    head.consistency = Consistency.strong;
    head.maxStalenessMs = 0;
    head.minRevision = 0;
    head.tenant = lane?.load.tenant ?? 0;
    lane?.load.dequeued(queue, nowMs - (queue.first?.sinceMs ?? nowMs));
    const target = lane === undefined ? BATCH_BYTES_TARGET : LANE_FRAME_BYTES;
    const bytesMax = Math.min(target, frameBytesMax - FRAME_HEADER_BYTES - TRACE_CONTEXT_BYTES);
    let level: PendingOp | undefined;
    let bytes = 0;
    let skips = 0;
    let next: PendingOp | undefined;
    for (let op = queue.first; op !== undefined; op = next) {
      next = op.listNext;
      if (!op.isWrite && level !== undefined && !sameLevel(level, op)) {
        if (++skips > BATCH_SKIPS_MAX) break;
        continue;
      }
      bytes += lane === undefined ? op.bytes : lane.load.estimateCost(op);
      if (batch.count > 0 && (bytes > bytesMax || batch.count === BATCH_OPS_MAX)) break;
      if (!op.isWrite && level === undefined) {
        level = op;
        head.consistency = op.consistency;
        head.maxStalenessMs = op.maxStalenessMs;
        head.minRevision = op.minRevision;
      }
      // At least 1, because 0 means "no deadline". A timer handles the deadline itself.
      op.deadlineMs = Math.max(1, Math.ceil(op.deadlineAtMs - nowMs));
      if (op.deadlineMs > head.deadlineMs) head.deadlineMs = op.deadlineMs;
      queue.remove(op);
      encodeOp(builder, op);
      batch.add(op);
      batch.cost = bytes;
    }
    return { batch, frame: builder.toFrame(kernels, requestId, version, head) };
  }
}

function sameLevel(a: PendingOp, b: PendingOp): boolean {
  return (
    a.consistency === b.consistency &&
    a.maxStalenessMs === b.maxStalenessMs &&
    a.minRevision === b.minRevision
  );
}

function encodeOp(builder: DataRequestBuilder, op: PendingOp): void {
  const { route, keyspace, kind } = op;
  assert(route !== undefined && keyspace !== KEYSPACE_UNRESOLVED, 'a queued operation has its range');
  const id = keyspace;
  switch (kind) {
    case OpKind.get:
      builder.get(
        route.rangeId,
        id,
        op.key,
        op.revision,
        op.deadlineMs,
        op.level,
        op.includesExpired,
        op.pinned,
      );
      break;
    case OpKind.getRevision:
      builder.getRevision(route.rangeId, id, op.key, op.revision, op.deadlineMs, op.level);
      break;
    case OpKind.put:
    case OpKind.increment:
    case OpKind.transaction:
    case OpKind.putRows:
    case OpKind.restoreRows:
    case OpKind.changeSet:
      builder.write(kind, route.rangeId, id, op.key, op.value, op);
      break;
    case OpKind.delete:
      builder.delete(route.rangeId, id, op.key, op);
      break;
    case OpKind.scan:
      builder.scan(route.rangeId, id, op.clipStart, op.clipEnd, op);
      break;
    case OpKind.deleteRange:
      builder.deleteRange(route.rangeId, id, op.clipStart, op.endKey, op);
      break;
    case OpKind.dropKeyspace:
      builder.dropKeyspace(route.rangeId, id, op.clipStart, op.limit, op.deadlineMs);
      break;
    case OpKind.index:
      builder.index(route.rangeId, id, op.clipStart, op.value, op.deadlineMs);
      break;
    case OpKind.fence:
      builder.fence(route.rangeId, id, op.clipStart, op.value, op.deadlineMs);
      break;
    case OpKind.schema:
      builder.schema(route.rangeId, id, op.clipStart, op.value, op.deadlineMs);
      break;
    case OpKind.query:
      builder.query(route.rangeId, id, op.clipStart, op.clipEnd, op.value, op);
      break;
    case OpKind.maintenance:
      builder.maintenance(route.rangeId, id, op.clipStart, op.clipEnd, op.value, op);
      break;
    case OpKind.lookup:
      builder.lookup(route.rangeId, op.key, op.deadlineMs, op.limit);
      break;
    case OpKind.exportRows:
      builder.exportRows(route.rangeId, id, op.clipStart, op.clipEnd, op.value, op);
      break;
    case OpKind.exportRecords:
      builder.exportRecords(route.rangeId, op.key, op.value, op);
      break;
    case OpKind.restoreStep:
      builder.restoreStep(route.rangeId, op.value, op.deadlineMs);
      break;
    case OpKind.splitRange:
    case OpKind.mergeRange:
      builder.changeBound(kind, route.rangeId, id, op.key, op.deadlineMs);
      break;
    default:
      unreachable(kind, 'operation kind');
  }
}
