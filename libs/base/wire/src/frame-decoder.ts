import { assert, type Kernels } from '@holdfast/io';
import { checkFrameHeader, checkFrameMagic, FRAME_HEADER_BYTES, type Frame, openFrame } from './frame.ts';
import { FRAME_BYTES_MAX } from './limits.ts';

/** Smallest buffer for a frame that is split over chunks and whose length is known, unless the frame is smaller. */
const PARTIAL_BYTES_MIN = 16 * 1024;

export interface FrameDecoderOptions {
  /** Largest frame accepted, in bytes; see {@link FrameDecoder.accept}. Default: FRAME_BYTES_MAX. */
  readonly frameBytesMax?: number;
}

/**
 * Decodes the bytes of one connection, split anywhere, into frames.
 *
 * - A frame within one chunk is a view of that chunk; a split frame is assembled in a separate buffer. Both are
 *   immutable afterwards, as `ConnectionHandler.onData` guarantees.
 * - A length is used only when the header's CRC is valid and the length is within the limit. Memory is at most twice
 *   the received bytes: a header for 16 MiB followed by 100 bytes costs 16 KiB.
 * - After a violation the decoder is broken: every further `push` throws the same error.
 */
export class FrameDecoder {
  readonly #kernels: Kernels;
  #frameBytesMax: number;
  #version = 0;
  /** Received bytes of an incomplete frame. */
  #partial: Uint8Array | undefined;
  #partialLength = 0;
  /** Its length; 0 while its header is incomplete. */
  #frameLength = 0;
  #failure: Error | undefined;
  #stopped = false;

  constructor(kernels: Kernels, options: FrameDecoderOptions = {}) {
    this.#kernels = kernels;
    this.#frameBytesMax = options.frameBytesMax ?? FRAME_BYTES_MAX;
    assert(this.#frameBytesMax <= FRAME_BYTES_MAX, 'frameBytesMax above FRAME_BYTES_MAX');
  }

  /** Number of buffered bytes of an incomplete frame. */
  get bytesHeld(): number {
    return this.#partialLength;
  }

  /**
   * After the handshake: from the next frame on, accepts frames up to `frameBytesMax` bytes, and only those of the
   * negotiated protocol version (0 = any).
   */
  accept(frameBytesMax: number, version = 0): void {
    assert(frameBytesMax <= FRAME_BYTES_MAX, 'frameBytesMax above FRAME_BYTES_MAX');
    this.#frameBytesMax = frameBytesMax;
    this.#version = version;
  }

  /** Discards buffered and future bytes, because the connection is being closed. */
  stop(): void {
    this.#stopped = true;
    this.#partial = undefined;
    this.#partialLength = 0;
  }

  /**
   * Processes the next bytes and calls `onFrame` for every completed frame, in order, before it returns. `onFrame` may
   * call `stop` and `accept`, but not `push`. Its exceptions are thrown here and break the decoder.
   *
   * @returns whether `received` was copied, so that nothing refers to it
   * @throws ProtocolError at the first violation, after the frames before it.
   */
  push(received: Uint8Array, onFrame: (frame: Frame) => void): boolean {
    if (this.#failure !== undefined) throw this.#failure;
    // A subclass such as Buffer has a `slice` without a copy and a slower `subarray`, so payloads are plain arrays.
    const chunk = received.constructor === Uint8Array ? received : plainBytes(received);
    try {
      let offset = 0;
      let isCopied = true;
      if (this.#partialLength > 0) offset = this.#complete(chunk, onFrame);
      while (!this.#stopped && chunk.length - offset >= FRAME_HEADER_BYTES) {
        const length = checkFrameHeader(this.#kernels, chunk, offset, this.#frameBytesMax, this.#version);
        if (chunk.length - offset < length) {
          this.#frameLength = length;
          break;
        }
        const frame = openFrame(this.#kernels, chunk, offset, length);
        offset += length;
        isCopied = false;
        onFrame(frame);
      }
      if (!this.#stopped && offset < chunk.length) this.#hold(chunk, offset, chunk.length);
      return isCopied;
    } catch (error) {
      this.#failure = error instanceof Error ? error : new Error(String(error));
      this.#partial = undefined;
      this.#partialLength = 0;
      throw error;
    }
  }

  /** Adds bytes to the incomplete frame. Returns the number of bytes used from `chunk`. */
  #complete(chunk: Uint8Array, onFrame: (frame: Frame) => void): number {
    let taken = 0;
    if (this.#frameLength === 0) {
      taken = Math.min(FRAME_HEADER_BYTES - this.#partialLength, chunk.length);
      this.#hold(chunk, 0, taken);
      if (this.#partialLength < FRAME_HEADER_BYTES) return taken;
    }
    const end = Math.min(taken + this.#frameLength - this.#partialLength, chunk.length);
    this.#hold(chunk, taken, end);
    if (this.#partialLength < this.#frameLength) return end;
    const bytes = this.#partial!;
    const length = this.#frameLength;
    this.#partial = undefined;
    this.#partialLength = 0;
    this.#frameLength = 0;
    onFrame(openFrame(this.#kernels, bytes, 0, length));
    return end;
  }

  /** Buffers `chunk[start .. end)`, and reads the frame's length when its header is complete. */
  #hold(chunk: Uint8Array, start: number, end: number): void {
    const length = this.#partialLength + end - start;
    const partial = this.#roomFor(length);
    partial.set(chunk.subarray(start, end), this.#partialLength);
    this.#partialLength = length;
    // Another protocol is rejected at its first bytes, because its client may wait for a response.
    if (length >= 4 && length < FRAME_HEADER_BYTES) checkFrameMagic(partial, 0);
    if (this.#frameLength === 0 && length >= FRAME_HEADER_BYTES) {
      this.#frameLength = checkFrameHeader(this.#kernels, partial, 0, this.#frameBytesMax, this.#version);
    }
  }

  /** A buffer for `length` bytes of the incomplete frame, with the bytes received so far. */
  #roomFor(length: number): Uint8Array {
    const partial = this.#partial;
    if (partial !== undefined && partial.length >= length) return partial;
    const wanted = Math.max(2 * length, PARTIAL_BYTES_MIN);
    const grown = new Uint8Array(
      this.#frameLength === 0 ? FRAME_HEADER_BYTES : Math.min(wanted, this.#frameLength),
    );
    if (partial !== undefined) grown.set(partial.subarray(0, this.#partialLength));
    this.#partial = grown;
    return grown;
  }
}

function plainBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
