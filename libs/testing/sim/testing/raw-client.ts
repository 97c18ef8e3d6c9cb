import {
  type Address,
  type Connection,
  type ConnectionHandler,
  EMPTY_BYTES,
  type Network,
  pureKernels,
} from '@holdfast/io';
import {
  encodeHello,
  FRAME_BYTES_MAX,
  type Frame,
  FrameDecoder,
  FrameType,
  type Hello,
  type HelloAck,
  PeerRole,
  PROTOCOL_VERSION_MAX,
  PROTOCOL_VERSION_MIN,
  readHelloAck,
} from '@holdfast/wire';

/** How a well-behaved client introduces itself. */
export function clientHello(more: Partial<Hello> = {}): Hello {
  return {
    clusterId: EMPTY_BYTES,
    nodeId: 0,
    toNodeId: 0,
    role: PeerRole.client,
    versionMin: PROTOCOL_VERSION_MIN,
    versionMax: PROTOCOL_VERSION_MAX,
    frameBytesMax: FRAME_BYTES_MAX,
    token: '',
    address: '',
    agent: 'test',
    diskId: 0,
    ...more,
  };
}

/** A connection to a node on which a test can send any bytes. */
export class RawClient implements ConnectionHandler {
  readonly frames: Frame[] = [];
  readonly #connection: Connection;
  readonly #hello: Partial<Hello> | 'none';
  readonly #decoder = new FrameDecoder(pureKernels);
  /** Bytes sent before the connection was open. */
  #early: Uint8Array[] | undefined = [];
  ack: HelloAck | undefined;
  isClosed = false;

  /** @param hello differences from the hello of a client; `none`: sends no hello */
  constructor(network: Network, address: Address, hello: Partial<Hello> | 'none' = {}) {
    this.#hello = hello;
    this.#connection = network.connect(address);
    this.#connection.start(this);
  }

  /** Sends bytes after the hello. */
  send(bytes: Uint8Array): void {
    if (this.#early === undefined) this.#connection.write(bytes);
    else this.#early.push(bytes);
  }

  close(): void {
    this.#connection.destroy();
  }

  onOpen(): void {
    const early = this.#early ?? [];
    this.#early = undefined;
    this.#greet();
    for (const bytes of early) this.send(bytes);
  }

  #greet(): void {
    if (this.#hello === 'none') return;
    this.send(encodeHello(pureKernels, 1, clientHello(this.#hello)));
  }

  onData(chunk: Uint8Array): void {
    this.#decoder.push(chunk, (frame) => {
      if (frame.type === FrameType.helloAck) this.ack = readHelloAck(frame.payload);
      else this.frames.push(frame);
    });
  }

  onDrain(): void {}

  onClose(): void {
    this.isClosed = true;
  }
}
