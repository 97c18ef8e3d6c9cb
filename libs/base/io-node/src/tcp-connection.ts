import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { type Address, assert, type Connection, type ConnectionHandler } from '@holdfast/io';
import { freeMemory } from './free-memory.ts';
import { isCertifiedFor } from './tls-identity.ts';
import { deferToTurnEnd, flushAtTurnEnd } from './turn.ts';

export interface TcpLimits {
  /** After this, an attempt to connect ends with `ETIMEDOUT`. */
  readonly connectMs: number;
  /** After `close`: the longest wait for a peer that neither reads the rest nor closes its side. */
  readonly lingerMs: number;
  /** `write` returns false while more than this is queued. */
  readonly highWaterBytes: number;
  /** `onDrain` follows when the queue has fallen to this. */
  readonly lowWaterBytes: number;
}

/** Small chunks are copied together up to this size, to save system calls. */
const COALESCE_BYTES_MAX = 64 * 1024;
/** Smaller written buffers are left to the garbage collection, in bytes. */
const FREED_BYTES_MIN = 16 * 1024;
/** An idle connection is probed after this time, to detect a peer that has disappeared. */
const KEEP_ALIVE_MS = 15_000;

/** In TLS 1.3, no message about a rejected client certificate arrives before the connection ends. */
const SILENT_END = {
  secureConnect: 'the peer sent nothing after the TLS handshake; it may have rejected the certificate',
  connect: 'the peer sent nothing; it may require TLS',
} as const;

/**
 * One TCP stream. All writes of a turn of the event loop leave together at its end. While the system accepts no more,
 * later writes wait and leave as one batch.
 */
export class TcpConnection implements Connection {
  readonly remoteAddress: Address;
  readonly #socket: Socket;
  readonly #limits: TcpLimits;
  #handler: ConnectionHandler | undefined;
  #state: 'connecting' | 'open' | 'closing' | 'closed';
  #queue: Uint8Array[] = [];
  #queueBytes = 0;
  /** Bytes that the socket has, and that the system has not accepted yet. */
  #writingBytes = 0;
  /** The large ones among the queued buffers, and among those that the socket has, that nothing else refers to. */
  #lastUses: Uint8Array[] = [];
  #writingLastUses: Uint8Array[] = [];
  #flushPlanned = false;
  #needDrain = false;
  #paused = false;
  #opened = false;
  /** The probable reason when a peer ends an outgoing connection before it has sent anything. */
  #silentEnd: string | undefined;
  #reason: Error | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** @param opening the event that reports the established connection; undefined when it is established already */
  constructor(
    socket: Socket,
    remoteAddress: Address,
    opening: 'connect' | 'secureConnect' | undefined,
    limits: TcpLimits,
  ) {
    this.#socket = socket;
    this.remoteAddress = remoteAddress;
    this.#state = opening === undefined ? 'open' : 'connecting';
    this.#limits = limits;
    socket.setNoDelay(true);
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    socket.on('error', (error) => (this.#reason ??= error));
    socket.on('close', () => this.#closed());
    if (opening !== undefined) {
      this.#silentEnd = SILENT_END[opening];
      const timedOut = Object.assign(new Error(`ETIMEDOUT: connect ${remoteAddress}`), { code: 'ETIMEDOUT' });
      this.#timer = setTimeout(() => socket.destroy(timedOut), limits.connectMs);
      socket.on(opening, () => this.#open());
    }
    deferToTurnEnd(() =>
      assert(this.#handler !== undefined, 'a connection is started in the turn it was obtained in'),
    );
  }

  get bytesQueued(): number {
    return this.#queueBytes + this.#writingBytes;
  }

  speaksFor(address: Address): boolean {
    const socket = this.#socket;
    return !(socket instanceof TLSSocket) || isCertifiedFor(socket.getPeerCertificate(), address);
  }

  start(handler: ConnectionHandler): void {
    assert(this.#handler === undefined, 'a connection is started once');
    this.#handler = handler;
    if (this.#state === 'open') queueMicrotask(() => this.#open());
  }

  write(bytes: Uint8Array, isLastUse = false): boolean {
    if (this.#state === 'closing' || this.#state === 'closed') return false;
    if (bytes.length > 0) {
      if (isLastUse && bytes.length >= FREED_BYTES_MIN) this.#lastUses.push(bytes);
      this.#queue.push(bytes);
      this.#queueBytes += bytes.length;
      this.#planFlush();
    }
    if (this.bytesQueued <= this.#limits.highWaterBytes) return true;
    this.#needDrain = true;
    return false;
  }

  flush(): void {
    if (this.#state === 'open') this.#flush();
  }

  free(bytes: Uint8Array): void {
    freeMemory(bytes);
  }

  pause(): void {
    this.#paused = true;
    this.#socket.pause();
  }

  resume(): void {
    this.#paused = false;
    if (this.#opened) this.#socket.resume();
  }

  close(): void {
    if (this.#state === 'connecting') return this.destroy();
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    this.#watchClosing();
    this.#planFlush();
  }

  destroy(reason?: Error): void {
    if (this.#state === 'closed') return;
    this.#reason ??= reason;
    this.#state = 'closing';
    this.#queue = [];
    this.#lastUses = [];
    this.#queueBytes = 0;
    // The socket would report an error given to `destroy` as a separate event, so the reason is kept here.
    this.#socket.destroy();
  }

  #open(): void {
    if (this.#state !== 'connecting' && this.#state !== 'open') return;
    clearTimeout(this.#timer);
    this.#state = 'open';
    this.#opened = true;
    this.#handler?.onOpen();
    // Not a Buffer: its `slice` is a view, and code for `Uint8Array` expects a copy.
    this.#socket.on('data', (data) => {
      assert(typeof data !== 'string', 'no encoding was set');
      this.#silentEnd = undefined;
      this.#handler?.onData(new Uint8Array(data.buffer, data.byteOffset, data.byteLength));
    });
    // When the peer ends its side, this side ends too, after the queued bytes.
    this.#socket.on('end', () => {
      if (this.#state === 'open' && this.#silentEnd !== undefined) {
        this.#reason ??= new Error(this.#silentEnd);
      }
      this.close();
    });
    if (this.#paused) this.#socket.pause();
    else this.#socket.resume();
    this.#planFlush();
  }

  #planFlush(): void {
    if (this.#flushPlanned || this.#writingBytes > 0 || this.#state === 'connecting') return;
    this.#flushPlanned = true;
    flushAtTurnEnd(() => {
      this.#flushPlanned = false;
      this.#flush();
    });
  }

  /** The only place that writes to the socket. At most one batch is in flight. */
  #flush(): void {
    if (this.#state === 'closed' || this.#writingBytes > 0) return;
    if (this.#queue.length === 0) {
      if (this.#state === 'closing' && !this.#socket.writableEnded) this.#socket.end();
      return;
    }
    const chunks = this.#queue;
    this.#writingBytes = this.#queueBytes;
    this.#queue = [];
    this.#queueBytes = 0;
    if (this.#lastUses.length > 0) {
      this.#writingLastUses = this.#lastUses;
      this.#lastUses = [];
    }
    const batches = coalesce(chunks);
    // Corking has a cost of its own, which pays off for several chunks.
    if (batches.length > 1) this.#socket.cork();
    for (let i = 0; i < batches.length - 1; i++) this.#socket.write(batches[i]);
    this.#socket.write(batches.at(-1)!, this.#onWritten);
    if (batches.length > 1) this.#socket.uncork();
  }

  readonly #onWritten = (error: Error | null | undefined): void => {
    if (!error) this.#written();
  };

  #written(): void {
    this.#writingBytes = 0;
    if (this.#writingLastUses.length > 0) {
      for (const bytes of this.#writingLastUses) freeMemory(bytes);
      this.#writingLastUses = [];
    }
    if (this.#state === 'closed') return;
    if (this.#queueBytes > 0 || this.#state === 'closing') this.#flush();
    if (this.#needDrain && this.#state === 'open' && this.bytesQueued <= this.#limits.lowWaterBytes) {
      this.#needDrain = false;
      this.#handler?.onDrain();
    }
  }

  /** Destroys the socket when a close makes no progress: the peer neither reads nor closes. */
  #watchClosing(): void {
    let before = -1;
    this.#timer = setInterval(() => {
      const left = this.bytesQueued;
      if (left === before) this.#socket.destroy();
      before = left;
    }, this.#limits.lingerMs / 2);
  }

  #closed(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    clearTimeout(this.#timer);
    this.#queue = [];
    this.#lastUses = [];
    this.#writingLastUses = [];
    this.#queueBytes = 0;
    this.#writingBytes = 0;
    this.#handler?.onClose(this.#reason);
  }
}

/** Copies neighbouring small chunks together. Large ones stay as they are. */
function coalesce(chunks: readonly Uint8Array[]): readonly Uint8Array[] {
  if (chunks.length === 1) return chunks;
  const batches: Uint8Array[] = [];
  let start = 0;
  let bytes = 0;
  const join = (end: number): void => {
    if (end - start === 1) batches.push(chunks[start]);
    else if (end > start) {
      const joined = Buffer.allocUnsafeSlow(bytes);
      let offset = 0;
      for (let i = start; i < end; i++) {
        joined.set(chunks[i], offset);
        offset += chunks[i].length;
      }
      batches.push(joined);
    }
    start = end;
    bytes = 0;
  };
  for (let i = 0; i < chunks.length; i++) {
    const length = chunks[i].length;
    if (bytes + length > COALESCE_BYTES_MAX) join(i);
    bytes += length;
  }
  join(chunks.length);
  return batches;
}
