import type { ConnectionHandler } from '@holdfast/io';
import type { Frame } from './frame.ts';
import type { Hello, HelloAck } from './handshake.ts';
import type { HoldfastError } from './holdfast-error.ts';

/** What a `FramedChannel` reports at either end of a connection. */
interface ChannelOwner {
  /** The handshake is complete: frames of `ack.version` can be written. */
  accepted(ack: HelloAck, hello: Hello): void;
  /** A frame after the handshake, other than a ping. @throws ProtocolError */
  frame(frame: Frame): void;
  /** Responds to a ping. Absent: the channel returns its payload in a pong. */
  pinged?(ping: Frame): void;
  /** The channel can write again. */
  drained?(): void;
  /**
   * An exception while input was processed: a `ProtocolError` if the peer has caused it. No further frame follows, and the
   * owner must end the connection.
   *
   * @param channel the owner may have detached it before the exception
   */
  onException(error: unknown, channel: ConnectionHandler): void;
  /** The connection has ended, or could not be established. Once, and last. */
  closed(reason: Error | undefined): void;
}

/** The end that has connected, and sends the hello. */
export interface Initiator extends ChannelOwner {
  hello(): Hello;
  /** For the hello and for pings. */
  nextRequestId(): number;
  /** Absent: pings are empty. */
  pingFrame?(version: number): Uint8Array;
  /**
   * The handshake has failed. No frame follows, and the owner must end the connection.
   * @param ack undefined when the peer has sent an error instead
   */
  rejected(reason: HoldfastError, ack: HelloAck | undefined): void;
}

/** Takes over a connection after its hello: the channel sends no response, and decodes no further frames. */
export type ByteStream = Pick<ConnectionHandler, 'onData' | 'onDrain'>;

/** The end that has accepted the connection. */
export interface Acceptor extends ChannelOwner {
  /** After a refusal the channel closes the connection, and gives the refusal to `closed`. */
  answer(hello: Hello, requestId: number): HelloAck | ByteStream;
}
