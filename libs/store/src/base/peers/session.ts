import { type Address, asError, type Connection, type NodeId } from '@holdfast/io';
import {
  type Acceptor,
  answerHello,
  asksForTime,
  encodeGoAway,
  encodePong,
  encodeTimePong,
  type Frame,
  FramedChannel,
  type Hello,
  type HelloAck,
  type LivenessLimits,
  PeerRole,
  ProtocolError,
  refuseHello,
  type ErrorCode,
} from '@holdfast/wire';
import type { NodeContext } from '../node-context.ts';
import { reportException } from '../observer.ts';
import type { ReplyPort } from './data-call.ts';
import { Relay } from './relay.ts';

/** Responses queued for one peer, in bytes. Above this, the session reads no further requests. */
const SESSION_QUEUE_BYTES_MAX = 8 * 1024 * 1024;
/** A node pings its peers every second. */
const PEER_LIVENESS: LivenessLimits = { silenceMsMax: 8000 };

/** Dependencies of a session besides the context of its node. */
export interface SessionParts {
  /** Handle the frames of the other side. */
  readonly services: {
    clientFrame(session: Session, frame: Frame): void;
    peerFrame(from: NodeId, frame: Frame): void;
  };
  readonly admit: Admit;
  /** Whether one more client is accepted. */
  readonly hasCapacity: () => boolean;
  /** Where to relay one more client of this node; undefined when it is no connected peer, or there are too many relays. */
  readonly findRelayTarget: (node: NodeId) => Address | undefined;
  /** @param reason undefined when the connection ended by itself */
  readonly onClose: (session: Session, reason: Error | undefined) => void;
}

/**
 * An accepted connection: first the handshake, then frames for the services. A connection that violates the protocol is
 * closed, and its remaining input is ignored.
 */
export class Session implements Acceptor, ReplyPort {
  readonly #context: NodeContext;
  readonly #parts: SessionParts;
  readonly #connection: Connection;
  readonly #channel: FramedChannel;
  #peer: NodeId | 0 = 0;
  #relay: Relay | undefined;
  #paused = false;

  constructor(context: NodeContext, parts: SessionParts, connection: Connection) {
    this.#context = context;
    this.#parts = parts;
    this.#connection = connection;
    this.#channel = new FramedChannel(context, connection, this);
  }

  get open(): boolean {
    return !this.#channel.isOver;
  }

  /** The negotiated protocol version; 0 before the handshake. */
  get version(): number {
    return this.#channel.version;
  }

  /** The node at the other end; 0 for a client. */
  get peer(): NodeId | 0 {
    return this.#peer;
  }

  /** Whether the client talks to another node over this connection. Its version then stays 0. */
  get isRelay(): boolean {
    return this.#relay !== undefined;
  }

  /** Responses that the other side has not received yet. */
  get bytesQueued(): number {
    return this.#connection.bytesQueued;
  }

  get remoteAddress(): string {
    return this.#connection.remoteAddress;
  }

  start(): void {
    this.#channel.start();
  }

  /** Ends the connection if the handshake is late or a node is silent. Called every tick. */
  tick(): void {
    const failure = (this.#relay ?? this.#channel).check();
    if (failure !== undefined) this.destroy(failure);
  }

  reply(frame: Uint8Array, isLastUse = false): void {
    if (this.#channel.isOver) return;
    if (this.version !== 0 && this.#context.buggify('answer-lost')) {
      this.#connection.destroy();
      return;
    }
    const goOn = this.#channel.write(frame, isLastUse);
    if (!goOn && !this.#paused && this.#connection.bytesQueued > SESSION_QUEUE_BYTES_MAX) {
      this.#paused = true;
      this.#connection.pause();
    }
  }

  /** Requests that the other side uses another node. */
  goAway(drainMs: number): void {
    if (this.version === 0) return;
    this.reply(
      encodeGoAway(this.#context.kernels, this.version, {
        reason: 'HF_UNAVAILABLE',
        drainMs,
        detail: 'draining',
      }),
    );
  }

  close(): void {
    this.#connection.close();
  }

  destroy(reason?: Error): void {
    this.#connection.destroy(reason);
  }

  // Called by the channel.

  answer(hello: Hello, requestId: number): HelloAck | Relay {
    const { self, life } = this.#context;
    // The token is checked first: without a valid one, nothing else is disclosed.
    const tokens = hello.role === PeerRole.node ? self.tokens : self.clientTokens;
    if (!tokens.accepts(hello.token)) return refuseHello(self, 'HF_UNAUTHENTICATED', 'no valid token');
    const target = hello.wantsRelay === true && hello.role === PeerRole.client ? hello.toNodeId : 0;
    const ack = answerHello(target === 0 ? hello : { ...hello, toNodeId: 0 }, self);
    const { nodeId } = hello;
    if (ack.refusal !== undefined) return ack;
    if (hello.role !== PeerRole.node || nodeId === 0) {
      // This client has missed the `goAway`.
      if (life.state === 'draining' || life.isOver) return refuseHello(self, 'HF_UNAVAILABLE', 'draining');
      if (!this.#parts.hasCapacity()) return refuseHello(self, 'HF_OVERLOADED', 'too many connections');
      return target === 0 ? ack : this.#relayTo(target, hello, requestId);
    }
    const refusal = this.#parts.admit({ ...hello, nodeId }, this.#connection);
    return refusal === undefined ? ack : refuseHello(self, refusal.code, refusal.detail);
  }

  #relayTo(target: NodeId, hello: Hello, requestId: number): HelloAck | Relay {
    const address = this.#parts.findRelayTarget(target);
    if (address === undefined)
      return refuseHello(this.#context.self, 'HF_UNAVAILABLE', `cannot relay to node ${target}`);
    this.#relay = new Relay(this.#context, this.#connection, address, hello, requestId);
    return this.#relay;
  }

  accepted(_ack: HelloAck, hello: Hello): void {
    this.#peer = hello.nodeId;
    if (this.#peer !== 0) this.#channel.watch(PEER_LIVENESS);
  }

  frame(frame: Frame): void {
    if (this.#peer === 0) this.#parts.services.clientFrame(this, frame);
    else this.#parts.services.peerFrame(this.#peer, frame);
  }

  /** A pong is a response like any other: it counts towards the limit of the queue. */
  pinged(ping: Frame): void {
    const { kernels, time } = this.#context;
    const hasTime = this.#peer !== 0 && asksForTime(ping);
    this.reply(hasTime ? encodeTimePong(kernels, ping, time.opinion()) : encodePong(kernels, ping));
  }

  drained(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#connection.resume();
  }

  onException(error: unknown): void {
    if (error instanceof ProtocolError) {
      this.#connection.destroy(error);
    } else if (this.#peer === 0) {
      // An error in data from a client must not end the node.
      reportException(this.#context.observer, this.version === 0 ? 'hello' : 'request', error);
      this.#connection.destroy(asError(error));
    } else {
      this.#context.life.fail(asError(error));
    }
  }

  closed(reason: Error | undefined): void {
    this.#relay?.onClose();
    this.#parts.onClose(this, reason);
  }
}

/** Why the handshake of a node is rejected. */
export interface HelloRefusal {
  readonly code: ErrorCode;
  readonly detail: string;
}

/** Returns why the handshake of a node over this connection is rejected; undefined when it is accepted. */
export type Admit = (
  hello: Hello & { readonly nodeId: NodeId },
  connection: Pick<Connection, 'speaksFor'>,
) => HelloRefusal | undefined;
