import type { Operation } from '@holdfast/transport';
import { PendingOp } from '../src/tcp/engine/pending-op.ts';

/** An operation that has started, and that nothing sends. */
export function createOp(operation: Operation, tag = 0): PendingOp {
  const op = new PendingOp({ send: () => undefined });
  op.prepare(operation, 0);
  op.start(undefined, { done: () => undefined, failed: () => undefined }, tag);
  return op;
}
