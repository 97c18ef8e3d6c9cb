import { type CallOptions, listQueueSteps, type Operation, type Transport } from '@holdfast/transport';
import { countRows, isWrite, OpKind, splitResult } from '@holdfast/wire';
import { FLOW_OPERATION_BYTES, transactionBytes } from '../limits.ts';
import type { FlowControl } from './flow-control.ts';
import { LANE, type LaneId, type Resend } from './lane.ts';

/** How a call that is no operation, such as a page of a statement, passes the window. */
export interface Admission {
  readonly lane: LaneId;
  readonly bytes: number;
  readonly resend: Resend;
}

/** The options that the routes of a gateway take. Without an admission, a call bypasses the window. */
export interface AdmittedOptions extends CallOptions {
  readonly admission?: Admission | undefined;
}

/** The transport of an application, whose operations wait for room. */
export interface ControlledTransport extends Transport {
  /** The flow control for a new call. */
  getFlow(): FlowControl | undefined;
  /** For the operations of a bulk call, which waits for room itself. They are sent at once, and can share a request. */
  together(flow: FlowControl | undefined): Transport['submit'];
}

/** False for a client that acts for others. */
export function isControlled(transport: Transport): transport is ControlledTransport {
  return 'getFlow' in transport;
}

export function findFlow(transport: Transport): FlowControl | undefined {
  return isControlled(transport) ? transport.getFlow() : undefined;
}

/** The operations of applications. The others belong to administration and backups, which limit themselves. */
const CONTROLLED: ReadonlySet<OpKind> = new Set<OpKind>([
  OpKind.get,
  OpKind.getRevision,
  OpKind.scan,
  OpKind.put,
  OpKind.delete,
  OpKind.increment,
  OpKind.changeSet,
  OpKind.deleteRange,
  OpKind.transaction,
  OpKind.putRows,
  OpKind.lookup,
]);

/** Undefined for an operation that bypasses the window. */
export function chooseLane({ kind, deadlineMs, transaction }: Operation): LaneId | undefined {
  // A message would be delivered again if its acknowledgement waited.
  if (!CONTROLLED.has(kind) || (transaction?.acknowledge?.length ?? 0) > 0) return undefined;
  return deadlineMs === undefined ? (isWrite(kind) ? LANE.writes : LANE.reads) : LANE.timed;
}

/** How much of the window an operation takes, in bytes. */
export function costOf({ kind, key, value, transaction, isStatement = false }: Operation): number {
  if (kind === OpKind.putRows)
    return countRows(splitResult(value, isStatement).rows) * FLOW_OPERATION_BYTES + value.length;
  if (transaction === undefined) return FLOW_OPERATION_BYTES + key.length + (value?.length ?? 0);
  const { checks, success, enqueue = [] } = transaction;
  const steps = Math.max(1, checks.length + success.length + listQueueSteps(transaction).length);
  const bodyBytes = enqueue.reduce((sum, { body }) => sum + body.length, 0);
  return steps * FLOW_OPERATION_BYTES + transactionBytes(transaction) + bodyBytes;
}
