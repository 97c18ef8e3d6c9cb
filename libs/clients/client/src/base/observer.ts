import type { Address, NodeId, RangeId } from '@holdfast/io';
import type { ErrorCode, HoldfastError } from '@holdfast/wire';

/** Events of a client, for metrics and logs. An observer must not call the client. */
export interface ClientObserver {
  connected?(address: Address, node: NodeId): void;
  /** The connection has ended; `violation` if the peer violated the protocol. */
  disconnected?(address: Address, node: NodeId | 0, reason: HoldfastError): void;
  leaderFound?(range: RangeId, node: NodeId): void;
  leaderLost?(range: RangeId, node: NodeId): void;
  /** An operation is repeated. */
  retried?(code: ErrorCode, delayMs: number): void;
  /** A weak read was also sent to a second replica because this node is slow. */
  hedged?(slow: NodeId): void;
  mapLearned?(generation: number): void;
  /**
   * An exception while a frame was processed, in this library or in a sink of the application. The connection is
   * closed; its operations are repeated or end with a correct outcome. Without this method, the exception reaches the
   * socket handler, which usually ends the process.
   */
  exception?(error: Error): void;
}
