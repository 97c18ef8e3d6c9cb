import {
  type Address,
  assert,
  type Cancel,
  type Connection,
  type ConnectionHandler,
  type NodeId,
  TransientMap,
} from '@holdfast/io';
import {
  DataResponseReader,
  encodeExplainCall,
  encodeRangeMapRequest,
  type Frame,
  FramedChannel,
  FrameType,
  type Hello,
  type HelloAck,
  HoldfastError,
  type Initiator,
  ProtocolError,
  readError,
  readGoAway,
  readRangeMap,
  BATCH_OPS_MAX,
} from '@holdfast/wire';
import { OpList } from '../../base/op-list.ts';
import type { PendingOp } from '../engine/pending-op.ts';
import { chargeWrite, type MeteredWrite } from './charge-write.ts';
import {
  BREAKER_FAILURES_MAX,
  BREAKER_OPEN_MS,
  BREAKER_PROBE_MS,
  IN_FLIGHT_OPS_MAX,
} from '../../base/limits.ts';
import { CircuitBreaker } from '../../base/retry/circuit-breaker.ts';
import { Batcher } from './batcher.ts';
import { ChannelWatchdog, type WatchedLink } from './channel-watchdog.ts';
import { checkFrameSize, endReason } from './end-reason.ts';
import { freeReceived } from './free-received.ts';
import type { LinkOwner } from './link-owner.ts';
import { FramePipelining } from './frame-pipelining.ts';
import { PathSelector } from './path-selector.ts';
import { type Sendable, SendQueue } from './send-queue.ts';
import type { SentBatch } from './sent-batch.ts';

/** `ready`: accepts requests. `draining`: only waits for responses. `idle`: connects when there is a request. */
export type LinkState = 'idle' | 'connecting' | 'ready' | 'draining' | 'closed';

/**
 * The way to one node, over one {@link FramedChannel} after another. It connects when needed, sends queued operations in batches,
 * and assigns responses to operations. Only the link decides when to write, so back-pressure and the re-routing of unsent
 * operations are based on its queue.
 *
 * Every operation that enters is returned exactly once: `answered`, `refused`, `lost` or `unsent`. The exception is an
 * operation that the owner removes when its deadline passes.
 */
export class NodeLink implements Initiator, WatchedLink {
  /** Of the node; empty if it has none, and undefined before the first connection. */
  zone: string | undefined;
  readonly address: Address;
  readonly breaker: CircuitBreaker;
  readonly path: PathSelector;
  readonly #owner: LinkOwner<NodeLink>;
  readonly #queue = new SendQueue();
  readonly #sent = new TransientMap<number, SentBatch>();
  /** The meters of abandoned writes, by request id and index, until the node has answered their request. */
  readonly #abandoned = new Map<number, Map<number, MeteredWrite>>();
  readonly #batcher = new Batcher();
  readonly #overlap = new FramePipelining();
  #state: LinkState = 'idle';
  #expected: NodeId | 0;
  #nodeId: NodeId | 0;
  /** Whether it is in the owner's list of links to pump. */
  dirty = false;
  /** Undefined in the states `idle` and `closed`. */
  #channel: FramedChannel | undefined;
  #watchdog: ChannelWatchdog | undefined;
  /** Cancels the timer for the end of a lane's pause. */
  #cancelRest: Cancel | undefined;
  #version = 0;
  #frameBytesMax = 0;
  #requestId = 0;
  #inFlightOps = 0;
  /** Time of the last response to a request, monotonic milliseconds. */
  #answeredAtMs = 0;
  /** Request id of the pending map request; 0 = none. */
  #mapRequestId = 0;

  /** @param expected the required node at this address; 0 = any (a seed). */
  constructor(owner: LinkOwner<NodeLink>, address: Address, expected: NodeId | 0) {
    this.#owner = owner;
    this.address = address;
    this.#expected = expected;
    this.#nodeId = expected;
    const options = { failuresMax: BREAKER_FAILURES_MAX, openMs: BREAKER_OPEN_MS, probeMs: BREAKER_PROBE_MS };
    this.breaker = new CircuitBreaker(options, owner.random);
    this.path = new PathSelector(owner, this);
  }

  get state(): LinkState {
    return this.#state;
  }

  /** The connected node, or the expected one; 0 = unknown. */
  get nodeId(): NodeId | 0 {
    return this.#nodeId;
  }

  /** Of the protocol; 0 before the handshake. */
  get version(): number {
    return this.#version;
  }

  get ready(): boolean {
    return this.#state === 'ready';
  }

  /** Number of queued operations and of those without a response. */
  get load(): number {
    return this.#inFlightOps + this.#queue.length;
  }

  /** Whether the node has responded to other requests since this time: then a late response is not a failure of the node. */
  hasAnsweredSince(sinceMs: number): boolean {
    return this.#answeredAtMs >= sinceMs;
  }

  /** The node that the handshake requires; 0 = any. */
  get expected(): NodeId | 0 {
    return this.#expected;
  }

  /** Sets the required node. A connection to another one is closed. */
  expect(node: NodeId): void {
    const found = this.#nodeId;
    this.#expected = node;
    if (found !== 0 && found !== node && (this.#state === 'ready' || this.#state === 'draining')) {
      this.failed(
        new HoldfastError('HF_WRONG_NODE', {
          detail: `node ${found} responds at ${this.address}, not ${node}`,
        }),
      );
    }
    this.#nodeId = node;
  }

  /** Whether the link could accept an operation now. */
  usable(nowMs: number): boolean {
    return this.#state !== 'draining' && this.#state !== 'closed' && this.breaker.wouldAllow(nowMs);
  }

  /** Whether the link accepts an operation now. With a half-open circuit, this admits its only probe. */
  admit(nowMs: number): boolean {
    if (this.#state === 'draining' || this.#state === 'closed') return false;
    return this.breaker.closed || this.breaker.allow(nowMs);
  }

  /** Queues an operation after {@link admit} has returned true. It is sent at the end of the turn at the latest. */
  enqueue(op: PendingOp): void {
    // Not for writes, whose leader forms two batches itself. And without `op`, which its caller can still cancel.
    if (!op.isWrite && this.#inFlightOps === 0 && this.#queue.length === this.#overlap.earlyOps) {
      this.pump(this.#owner.clock.monotonicMs());
      this.#channel?.connection.flush?.();
    }
    this.#queue.push(op);
    this.#owner.linkDirty(this);
  }

  /** Removes an unsent operation; false when it is not in the queue. */
  takeBack(op: PendingOp): boolean {
    return this.#queue.remove(op);
  }

  /** Connects if there is no connection. */
  connect(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'connecting';
    const owner = this.#owner;
    this.#channel = new FramedChannel(owner, owner.network.connect((this.path.relay ?? this).address), this);
    this.#watchdog = new ChannelWatchdog(owner.clock, this.#channel, this);
    this.#channel.start();
  }

  /** Replaces the connection after a change of the path. Queued operations stay, and watches resume. */
  reconnect(): void {
    assert(this.#state !== 'closed' && !this.owesAnswer, 'a change of the path loses no response');
    const wasReady = this.ready;
    this.#reset()?.destroy();
    this.connect();
    if (!wasReady) return;
    const detail = `returning to the direct connection to ${this.address}`;
    this.#owner.linkDown(this, new HoldfastError('HF_UNAVAILABLE', { detail }));
  }

  /** Sends a frame of a watch. Returns its new request id, or 0 when it cannot be sent. */
  send(frameOf: (version: number, requestId: number) => Uint8Array): number {
    if (this.#state !== 'ready') return 0;
    const requestId = this.nextRequestId();
    this.#write(frameOf(this.#version, requestId));
    return requestId;
  }

  /** Asks the node for its part of a trace: see `SentFrame.explain`. */
  explain(requestId: number, context: Uint8Array): void {
    if (this.#state !== 'ready') return;
    this.#write(encodeExplainCall(this.#owner.kernels, this.#version, context, requestId));
  }

  /** Requests the range map; false when this is not possible now. The result is passed to `mapArrived` or `mapFailed`. */
  requestMap(generation: number, isLinearizable: boolean): boolean {
    if (this.#state !== 'ready' || this.#mapRequestId !== 0) return false;
    this.#mapRequestId = this.nextRequestId();
    const { kernels } = this.#owner;
    const request = { generation, isLinearizable };
    this.#write(encodeRangeMapRequest(kernels, this.#version, this.#mapRequestId, request));
    return true;
  }

  /** Cancels the map request. Its response is ignored. */
  cancelMapRequest(): void {
    this.#mapRequestId = 0;
  }

  /** Sends as much as currently allowed. */
  pump(nowMs: number): void {
    if (this.#queue.length === 0) return;
    if (this.#state === 'idle') this.connect();
    while (this.#state === 'ready' && this.#mayWrite()) {
      const next = this.#queue.next(nowMs);
      if (next === undefined) {
        this.#wakeAfterRest(nowMs);
        return;
      }
      this.#sendBatch(next, nowMs);
    }
  }

  /** Schedules the next `pump` for the end of a lane's pause. */
  #wakeAfterRest(nowMs: number): void {
    const restMs = this.#queue.restMs(nowMs);
    if (restMs === undefined || this.#cancelRest !== undefined) return;
    this.#cancelRest = this.#owner.clock.schedule(restMs, () => {
      this.#cancelRest = undefined;
      this.#owner.linkDirty(this);
    });
  }

  /** Abandons a sent operation. Its response is ignored, but a write is still charged. */
  forget(op: PendingOp): void {
    const { batch } = op;
    assert(batch !== undefined && batch.link === this, 'the operation was sent here');
    batch.take(op.batchIndex);
    // The batches of an ended connection are no longer counted.
    const sent = this.#sent.get(batch.requestId);
    if (sent !== batch) return;
    if (op.isWrite && op.meter !== undefined) {
      const meters = this.#abandoned.get(batch.requestId) ?? new Map<number, MeteredWrite>();
      const { meter, idempotencyKey, transaction } = op;
      this.#abandoned.set(batch.requestId, meters.set(op.batchIndex, { meter, idempotencyKey, transaction }));
    }
    this.#inFlightOps--;
    if (sent.live === 0) this.#batchEnded(sent);
    this.#sendWaiting();
  }

  /** Closes an unused connection. The link reconnects when needed. */
  rest(): void {
    if (this.#state !== 'ready' || this.load > 0 || this.#mapRequestId !== 0) return;
    this.path.reset();
    this.#reset()?.close();
  }

  /** Closes the link permanently. Its operations are returned to the owner. */
  close(reason: HoldfastError): void {
    if (this.#state === 'closed') return;
    this.failed(reason);
    this.path.reset();
    this.#state = 'closed';
  }

  // Called by the channel and its watchdog.

  hello(): Hello {
    return { ...this.#owner.hello(this), wantsRelay: this.path.relay !== undefined };
  }

  get owesAnswer(): boolean {
    return this.#inFlightOps > 0 || this.#mapRequestId !== 0;
  }

  get frameBytesUnderWay(): number {
    let most = 0;
    for (const batch of this.#sent.values()) most = Math.max(most, batch.bytesUnderWay);
    return most;
  }

  accepted(ack: HelloAck): void {
    const refusal = checkFrameSize(ack.frameBytesMax);
    if (refusal !== undefined) {
      this.failed(refusal);
      return;
    }
    this.#watchdog?.opened();
    this.path.opened();
    this.#state = 'ready';
    this.#version = ack.version;
    this.#frameBytesMax = ack.frameBytesMax;
    this.#nodeId = ack.nodeId;
    this.zone = ack.zone ?? '';
    this.breaker.succeeded();
    this.#owner.linkReady(this, ack.clusterId);
    this.drained();
  }

  rejected(reason: HoldfastError): void {
    this.failed(reason);
  }

  onException(error: unknown, channel: ConnectionHandler): void {
    const reason = endReason(error, this.#owner.observer);
    if (channel === this.#channel) this.failed(reason);
  }

  closed(cause: Error | undefined): void {
    const detail = `connection to ${this.address} ended${cause === undefined ? '' : `: ${cause.message}`}`;
    this.failed(new HoldfastError('HF_CONNECTION_LOST', { detail, cause }));
  }

  drained(): void {
    this.pump(this.#owner.clock.monotonicMs());
  }

  frame(frame: Frame): void {
    switch (frame.type) {
      case FrameType.dataResponse:
        this.#onAnswers(frame);
        break;
      case FrameType.rangeMap:
        if (frame.requestId === this.#mapRequestId) {
          const map = readRangeMap(frame.payload);
          this.#mapRequestId = 0;
          this.#owner.mapArrived(this, map);
        }
        break;
      case FrameType.error:
        this.#onError(frame);
        break;
      case FrameType.watchEvents:
      case FrameType.watchEnd:
        this.#owner.watchFrame(this, frame);
        break;
      case FrameType.pong:
        break;
      case FrameType.goAway: {
        const { detail, reason } = readGoAway(frame.payload);
        this.#drain(
          new HoldfastError('HF_UNAVAILABLE', { detail: `the node is shutting down (${reason}): ${detail}` }),
        );
        break;
      }
      default:
        throw new ProtocolError('unexpected', `frame type ${frame.type} to a client`);
    }
  }

  #onAnswers(frame: Frame): void {
    this.#answeredAtMs = this.#owner.clock.monotonicMs();
    this.#chargeAbandoned(frame);
    const batch = this.#sent.get(frame.requestId);
    // All its operations were abandoned.
    if (batch === undefined) return;
    const reader = DataResponseReader.read(frame.payload, batch.count);
    batch.received(this.#channel?.connection);
    const { count } = reader;
    let isDone = true;
    for (let i = 0; i < count; i++) {
      const op = batch.take(reader.opIndex(i));
      if (op === undefined) continue;
      isDone &&= op.isDoneWithResults;
      this.#inFlightOps--;
      op.load?.answered(reader.valueLength(i));
      if (op.isWrite) chargeWrite(op, reader, i);
      this.#owner.answered(op, this, reader, i);
    }
    // A sink can have abandoned another write of this frame.
    this.#chargeAbandoned(frame);
    if (isDone) freeReceived(this.#channel?.connection, frame.payload);
    if (batch.live === 0) this.#batchEnded(batch, this.#answeredAtMs);
    else if (!frame.more && this.#sent.has(batch.requestId)) {
      throw new ProtocolError(
        'malformed',
        `last answer to a request, and ${batch.live} operations without one`,
      );
    }
    this.#sendWaiting();
  }

  #chargeAbandoned({ requestId, payload, more }: Frame): void {
    const meters = this.#abandoned.get(requestId);
    if (meters === undefined) return;
    const reader = DataResponseReader.read(payload, BATCH_OPS_MAX);
    for (let i = 0; i < reader.count; i++) {
      const write = meters.get(reader.opIndex(i));
      if (write !== undefined) chargeWrite(write, reader, i);
      meters.delete(reader.opIndex(i));
    }
    if (!more) this.#abandoned.delete(requestId);
  }

  #onError(frame: Frame): void {
    this.#abandoned.delete(frame.requestId);
    const error = readError(frame.payload);
    if (frame.requestId === 0) {
      this.failed(error);
      return;
    }
    if (frame.requestId === this.#mapRequestId) {
      this.#mapRequestId = 0;
      this.#owner.mapFailed(this);
      return;
    }
    const batch = this.#sent.get(frame.requestId);
    if (batch === undefined) return;
    batch.received(this.#channel?.connection);
    for (let i = 0; i < batch.count; i++) {
      const op = batch.take(i);
      if (op === undefined) continue;
      this.#inFlightOps--;
      this.#owner.refused(op, this, error);
    }
    this.#batchEnded(batch);
    this.#sendWaiting();
  }

  /** Sends waiting operations after others have ended, because no further response may arrive. */
  #sendWaiting(): void {
    if (this.#queue.length > 0) this.#owner.linkDirty(this);
  }

  #batchEnded(batch: SentBatch, nowMs = this.#owner.clock.monotonicMs()): void {
    if (this.#sent.delete(batch.requestId)) batch.ended(nowMs);
  }

  #mayWrite(): boolean {
    return (
      this.#channel?.isBlocked === false && this.#inFlightOps < IN_FLIGHT_OPS_MAX && !this.path.isReturning
    );
  }

  #sendBatch(next: Sendable, nowMs: number): void {
    if (this.#inFlightOps === 0) this.#channel?.asked(nowMs);
    const requestId = this.nextRequestId();
    const { kernels } = this.#owner;
    const sent = this.#batcher.take(
      this,
      next,
      requestId,
      this.#version,
      this.#frameBytesMax,
      nowMs,
      kernels,
    );
    this.#overlap.sent(this.#inFlightOps, sent.batch.live);
    this.#inFlightOps += sent.batch.live;
    this.#sent.set(requestId, sent.batch);
    sent.batch.sent(sent.frame);
    this.#write(sent.frame);
  }

  /** Stops accepting requests. Unsent operations are returned, so that other nodes can get them. */
  #drain(reason: HoldfastError): void {
    if (this.#state !== 'ready') return;
    this.#state = 'draining';
    this.#watchdog?.drain();
    this.#owner.linkDown(this, reason);
    this.#returnQueue(reason);
  }

  /** Closes the connection and returns all operations. */
  failed(reason: HoldfastError): void {
    if (this.#state === 'idle' || this.#state === 'closed') return;
    const owner = this.#owner;
    this.#reset()?.destroy(reason);
    this.path.failed();
    this.breaker.failed(owner.clock.monotonicMs(), true);
    const hasRequestedMap = this.#mapRequestId !== 0;
    this.#mapRequestId = 0;
    // No operations are added from here on, because the circuit is open. Sinks that are called below can remove some.
    const batches = this.#sent.values();
    this.#sent.clear();
    this.#abandoned.clear();
    this.#inFlightOps = 0;
    owner.linkDown(this, reason);
    if (hasRequestedMap) owner.mapFailed(this);
    for (const batch of batches) {
      for (let i = 0; i < batch.count; i++) {
        const op = batch.take(i);
        if (op !== undefined) owner.lost(op, this, reason);
      }
    }
    this.#returnQueue(reason);
  }

  /** Detaches the channel. Returns its connection if the caller must end it. */
  #reset(): Connection | undefined {
    const connection = this.#channel?.detach();
    this.#watchdog?.stop();
    this.#channel = undefined;
    this.#watchdog = undefined;
    this.#state = 'idle';
    this.#cancelRest?.();
    this.#cancelRest = undefined;
    return connection;
  }

  #returnQueue(reason: HoldfastError): void {
    const queued = new OpList<PendingOp>();
    this.#queue.moveTo(queued);
    for (let op = queued.shift(); op !== undefined; op = queued.shift()) this.#owner.unsent(op, this, reason);
  }

  /** Never the id of a batch in progress. */
  nextRequestId(): number {
    do {
      this.#requestId = this.#requestId === 0xffff_ffff ? 1 : this.#requestId + 1;
    } while (this.#sent.has(this.#requestId));
    return this.#requestId;
  }

  #write(frame: Uint8Array): void {
    this.#channel?.write(frame);
  }
}
