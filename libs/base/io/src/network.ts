/** `host:port`; an IPv6 host is in brackets. */
export type Address = string;

/** An IPv6 host keeps its brackets. */
export function parseHost(address: Address): string {
  return address.slice(0, address.lastIndexOf(':'));
}

/** Whether only this machine can reach a host. No name but `localhost` counts, because its address can change. */
export function isLoopback(host: string): boolean {
  return /^(?:localhost|127(?:\.\d{1,3}){3}|::1|\[::1\])$/i.test(host);
}

/** Events of a {@link Connection}. They never come inside a call of `write`, and none follows `onClose`. */
export interface ConnectionHandler {
  /** The connection is established, also for accepted ones. The first event, once. */
  onOpen(): void;
  /**
   * Received bytes, split anywhere. The chunk belongs to the receiver and is never overwritten. A view keeps the whole
   * chunk alive, so copy what is kept.
   */
  onData(chunk: Uint8Array): void;
  /** The write queue has fallen to the low-water mark after `write` returned false. */
  onDrain(): void;
  /** The connection has ended, by either side or by an error, or could not be established. Once. */
  onClose(reason: Error | undefined): void;
}

/** A byte stream between two processes: ordered, without message boundaries. */
export interface Connection {
  readonly remoteAddress: Address;
  /** Bytes accepted by `write` and not yet handed to the operating system. */
  readonly bytesQueued: number;
  /**
   * Whether the certificate of the other end names `address`. True where connections have no certificates; absent where
   * they never have.
   */
  speaksFor?(address: Address): boolean;
  /** Must be called once, in the same turn in which the connection was returned. */
  start(handler: ConnectionHandler): void;
  /**
   * Queues `bytes`, which must not change afterwards. False: wait for `onDrain`. The caller must bound what it queues
   * nevertheless.
   *
   * @param isLastUse nothing else refers to `bytes`, so their memory can be freed as soon as the system has them
   */
  write(bytes: Uint8Array, isLastUse?: boolean): boolean;
  /** Sends what is queued now instead of at the end of the turn. Absent where `write` does not wait for that. */
  flush?(): void;
  /**
   * Frees the memory of `bytes` now instead of at the next garbage collection. They are empty afterwards, so nothing may
   * use them: neither a received chunk that was copied, nor written bytes that the peer has acknowledged. Absent where
   * both ends share memory.
   */
  free?(bytes: Uint8Array): void;
  /** Stops and resumes `onData`. While it is stopped, the peer's queue fills: back-pressure. */
  pause(): void;
  resume(): void;
  /** Sends what is queued, then closes. `onClose` follows. */
  close(): void;
  /** Closes now and drops what is queued. `onClose` follows. */
  destroy(reason?: Error): void;
}

export interface Listener {
  readonly address: Address;
  /** Stops accepting. Existing connections stay. */
  close(): Promise<void>;
}

/** Streams between processes. Implemented over TCP (`io-node`) and in the simulator. */
export interface Network {
  /** @throws Error with `code` `EADDRINUSE` when the address is taken. */
  listen(address: Address, accept: (connection: Connection) => void): Promise<Listener>;
  /** Returns at once; `onOpen` or `onClose` follows. */
  connect(address: Address): Connection;
}
