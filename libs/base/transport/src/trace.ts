import type { Address, NodeId } from '@holdfast/io';
import type { ErrorCode } from '@holdfast/wire';

/** A frame with operations for a node. Its times are those of the client's monotonic clock, in milliseconds. */
export interface SentFrame {
  readonly node: NodeId | 0;
  readonly address: Address;
  /** Number of its operations, which can belong to different callers. */
  readonly count: number;
  readonly sentAtMs: number;
  /** Arrival of the last response; 0 until then. */
  readonly answeredAtMs: number;
  /**
   * Asks the node to report how it spends the time, as spans below `context`. Call it within seconds, at most once per
   * context. Has no effect when the connection has ended.
   *
   * @param context TRACE_CONTEXT_BYTES bytes in the format of frames
   */
  explain(context: Uint8Array): void;
}

/**
 * Follows operations for distributed tracing. Nothing is sent with them: the owner keeps the frames and decides
 * afterwards whether they are worth a trace. Must not call the client.
 */
export interface OperationTrace {
  /** An operation leaves in this frame. Called again for each repetition. */
  sent(frame: SentFrame): void;
  /** An operation will be repeated. */
  retried(code: ErrorCode): void;
}
