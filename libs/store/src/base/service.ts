import type { NodeId } from '@holdfast/io';
import type { TreeEvent } from '@holdfast/lsm';
import type { ErrorCode, Frame } from '@holdfast/wire';
import type { Session } from './peers/session.ts';

/** A frame type and its handler. @throws ProtocolError ends the connection */
export type FrameRoute<From> = readonly [type: number, take: (from: From, frame: Frame) => void];

/**
 * One responsibility of a node. A service gets its dependencies in its constructor, and can implement any of these
 * methods. {@link Services} calls them in the order in which the services were added.
 */
export interface Service {
  /** Frames of clients that this service handles. */
  readonly clientFrames?: readonly FrameRoute<Session>[];
  /** Frames of other nodes that it handles. */
  readonly peerFrames?: readonly FrameRoute<NodeId>[];
  /** The node starts to accept connections. */
  start?(): void;
  /** Called every `TICK_MS` after that. */
  tick?(): void;
  /** The node will stop: accepts no new work and finishes running requests, within `drainMs`. */
  drain?(drainMs: number): void | Promise<void>;
  /** The node stops. Called in reverse order. */
  stop?(): void | Promise<void>;
  /** The node has failed (ADR 0008): connections end at once. */
  failed?(error: Error): void;

  treeEvent?(event: TreeEvent): void;
  /** An accepted connection has ended. */
  disconnected?(session: Session): void;
  /** A connection to a peer is established. Earlier messages to it may be lost. */
  linkOpened?(peer: NodeId): void;
  /** The last connection from or to a peer has ended, which suggests that its process has, too (ADR 0009). */
  linkLost?(peer: NodeId): void;
  /** Raft messages to a peer were dropped. */
  messagesDropped?(peer: NodeId): void;
  /** A peer has rejected the handshake of this node. */
  refusedBy?(peer: NodeId, code: ErrorCode, detail: string): void;
}
