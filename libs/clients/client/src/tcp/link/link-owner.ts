import type { Clock, Kernels, Network, Random } from '@holdfast/io';
import type { DataResponseReader, Frame, Hello, HoldfastError, RangeMap } from '@holdfast/wire';
import type { PendingOp } from '../engine/pending-op.ts';
import type { ClientObserver } from '../../base/observer.ts';

/** The interface between a `NodeLink` and its owner. */
export interface LinkOwner<Link> {
  readonly network: Network;
  readonly clock: Clock;
  readonly random: Random;
  readonly kernels: Kernels;

  readonly observer: ClientObserver;

  hello(link: Link): Hello;
  /** The handshake is complete: the node and its cluster are known. */
  linkReady(link: Link, clusterId: Uint8Array): void;
  /**
   * The connection has ended, or accepts no new requests (`draining`). Called before {@link lost} and {@link unsent}
   * for its operations.
   */
  linkDown(link: Link, reason: HoldfastError): void;
  /** A frame of a watch: changes, progress, the end. @throws ProtocolError */
  watchFrame(link: Link, frame: Frame): void;
  /** The link has queued operations: `pump` must be called at the end of this turn. */
  linkDirty(link: Link): void;

  /** Response `i` of the frame belongs to this operation, which has left the link. */
  answered(op: PendingOp, link: Link, reader: DataResponseReader, i: number): void;
  /** The node rejected the whole frame. */
  refused(op: PendingOp, link: Link, error: HoldfastError): void;
  /** The operation was sent and the connection has ended: its outcome is unknown. */
  lost(op: PendingOp, link: Link, reason: HoldfastError): void;
  /** The operation was queued but not sent. */
  unsent(op: PendingOp, link: Link, reason: HoldfastError): void;

  /** The response to `NodeLink.requestMap`; an empty map of the same generation means "unchanged". */
  mapArrived(link: Link, map: RangeMap): void;
  /** This link cannot answer the request for the map. */
  mapFailed(link: Link): void;
}
