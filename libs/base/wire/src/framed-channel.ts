import {
  assert,
  type Clock,
  type Connection,
  type ConnectionHandler,
  EMPTY_BYTES,
  type Kernels,
} from '@holdfast/io';
import type { Acceptor, ByteStream, Initiator } from './channel-owner.ts';
import { encodePing, encodePong, readError } from './control.ts';
import { type Frame, FrameType } from './frame.ts';
import { FrameDecoder } from './frame-decoder.ts';
import {
  checkHelloAck,
  encodeHello,
  encodeHelloAck,
  type Hello,
  type HelloAck,
  readHello,
  readHelloAck,
} from './handshake.ts';
import { HoldfastError, ProtocolError } from './holdfast-error.ts';
import { FRAME_BYTES_MAX, HANDSHAKE_FRAME_BYTES_MAX, HANDSHAKE_MS_MAX } from './limits.ts';
import { Liveness, type LivenessLimits } from './liveness.ts';

interface ChannelWorld {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly kernels: Kernels;
}

/**
 * One end of one connection, for clients and nodes alike: the handshake, the limits on size and version of frames, pings,
 * and the detection of a silent peer. It has no timer: its owner calls {@link check}.
 *
 * ```
 * handshake ---- accepted ----> open ----> closed
 *     |                                      ^
 *     +--------- rejected: no more input ----+
 * ```
 */
export class FramedChannel implements ConnectionHandler {
  readonly connection: Connection;
  readonly #world: ChannelWorld;
  readonly #owner: Initiator | Acceptor;
  readonly #decoder: FrameDecoder;
  readonly #startedMs: number;
  /** The one that this end has sent. */
  #hello: Hello | undefined;
  /** Why this end has rejected the handshake. */
  #refusal: HoldfastError | undefined;
  #liveness: Liveness | undefined;
  #stream: ByteStream | undefined;
  #version = 0;
  #isBlocked = false;
  #isOver = false;

  /** The caller must {@link start} it in the same turn. */
  constructor(world: ChannelWorld, connection: Connection, owner: Initiator | Acceptor) {
    this.connection = connection;
    this.#world = world;
    this.#owner = owner;
    this.#decoder = new FrameDecoder(world.kernels, { frameBytesMax: HANDSHAKE_FRAME_BYTES_MAX });
    this.#startedMs = world.clock.monotonicMs();
  }

  /** The negotiated protocol version; 0 before the handshake is complete. */
  get version(): number {
    return this.#version;
  }

  /** Whether the buffer of the connection is full. The owner's `drained` follows. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** Whether the connection has ended, or the channel was detached. */
  get isOver(): boolean {
    return this.#isOver;
  }

  start(): void {
    this.connection.start(this);
  }

  /** See `Connection.write`. */
  write(frame: Uint8Array, isLastUse?: boolean): boolean {
    if (this.connection.write(frame, isLastUse)) return true;
    this.#isBlocked = true;
    return false;
  }

  /** Only the initiator pings. */
  ping(): void {
    const owner = this.#owner;
    assert('hello' in owner && this.#version !== 0, 'the initiator pings, after the handshake');
    this.write(
      owner.pingFrame?.(this.#version) ??
        encodePing(this.#world.kernels, this.#version, owner.nextRequestId(), EMPTY_BYTES),
    );
  }

  /** Measures silence from now on. Without this call, an open channel may be silent for ever. */
  watch(limits: LivenessLimits): void {
    this.#liveness = new Liveness(limits, this.#world.clock.monotonicMs());
  }

  /** A request is sent while no other has been waiting for its response. */
  asked(nowMs: number): void {
    this.#liveness?.asked(nowMs);
  }

  /**
   * Sends a ping if one is due. The parameters are those of {@link Liveness.check}.
   * @returns why the owner should give up the connection; undefined while it is in order
   */
  check(owesAnswer = false, sendingMs = 0): Error | undefined {
    const nowMs = this.#world.clock.monotonicMs();
    if (this.#version === 0) {
      return nowMs - this.#startedMs > HANDSHAKE_MS_MAX ? new Error('no handshake in time') : undefined;
    }
    if (this.#liveness === undefined) return undefined;
    const verdict = this.#liveness.check(nowMs, owesAnswer, sendingMs);
    if (verdict === 'ping') this.ping();
    if (verdict !== 'dead') return undefined;
    return new Error(`no sign of life for ${Math.round(this.#liveness.silentMs(nowMs))} ms`);
  }

  /**
   * Reports nothing from now on, not even the further frames of the current chunk or the end of the connection.
   * @returns the connection, which the caller must end; undefined when it has ended, or was returned before
   */
  detach(): Connection | undefined {
    if (this.#isOver) return undefined;
    this.#isOver = true;
    this.#decoder.stop();
    return this.connection;
  }

  onOpen(): void {
    const owner = this.#owner;
    if (this.#isOver || !('hello' in owner)) return;
    this.#hello = owner.hello();
    this.write(encodeHello(this.#world.kernels, owner.nextRequestId(), this.#hello));
  }

  onData(chunk: Uint8Array): void {
    if (this.#isOver) return;
    this.#liveness?.heard(this.#world.clock.monotonicMs());
    try {
      if (this.#stream !== undefined) this.#stream.onData(chunk);
      else if (this.#decoder.push(chunk, this.#onFrame)) this.connection.free?.(chunk);
    } catch (error) {
      this.#owner.onException(error, this);
    }
  }

  onDrain(): void {
    if (this.#isOver) return;
    this.#isBlocked = false;
    if (this.#stream === undefined) this.#owner.drained?.();
    else this.#stream.onDrain();
  }

  onClose(reason: Error | undefined): void {
    if (this.detach() !== undefined) this.#owner.closed(this.#refusal ?? reason);
  }

  readonly #onFrame = (frame: Frame): void => {
    const owner = this.#owner;
    if (this.#version === 0) {
      if ('hello' in owner) this.#onAck(owner, frame);
      else this.#onHello(owner, frame);
    } else if (frame.type !== FrameType.ping) {
      owner.frame(frame);
    } else if (owner.pinged === undefined) {
      this.write(encodePong(this.#world.kernels, frame));
    } else {
      owner.pinged(frame);
    }
  };

  #onHello(owner: Acceptor, frame: Frame): void {
    if (frame.type !== FrameType.hello) throw new ProtocolError('unexpected', 'a frame before the hello');
    const hello = readHello(frame.payload);
    const ack = owner.answer(hello, frame.requestId);
    if ('onData' in ack) {
      this.#decoder.stop();
      this.#stream = ack;
      return;
    }
    this.write(encodeHelloAck(this.#world.kernels, frame.requestId, ack));
    if (ack.refusal === undefined) {
      this.#open(ack, hello);
      return;
    }
    this.#refusal = new HoldfastError(ack.refusal, { detail: ack.detail });
    this.#decoder.stop();
    this.connection.close();
  }

  #onAck(owner: Initiator, frame: Frame): void {
    if (frame.type === FrameType.error) {
      this.#decoder.stop();
      owner.rejected(readError(frame.payload), undefined);
      return;
    }
    if (this.#hello === undefined || frame.type !== FrameType.helloAck) {
      throw new ProtocolError('unexpected', `frame type ${frame.type} before the handshake is done`);
    }
    const ack = readHelloAck(frame.payload);
    const refusal = checkHelloAck(this.#hello, ack);
    if (refusal === undefined) {
      this.#open(ack, this.#hello);
      return;
    }
    this.#decoder.stop();
    owner.rejected(refusal, ack);
  }

  #open(ack: HelloAck, hello: Hello): void {
    this.#version = ack.version;
    this.#decoder.accept(FRAME_BYTES_MAX, ack.version);
    this.#owner.accepted(ack, hello);
  }
}
