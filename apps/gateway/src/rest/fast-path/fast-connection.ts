import type { Socket } from 'node:net';
import { freeMemory } from '@holdfast/io-node';
import { HTTP_REQUEST_MS_MAX, type InterceptedInput, interceptInput, lastResponse } from '@holdfast/http';
import type { Faults } from '../../core/faults.ts';
import type { FastExchange, ResponseConnection } from './fast-exchange.ts';
import { type PlainRequest, PlainRequestReader } from './plain-request.ts';

/** Decides which requests of a connection bypass `node:http`, and serves them. */
export interface FastRequestHandler {
  readonly faults: Faults;
  /** Whether to keep the beginning of a request until the rest of its body has arrived. */
  waitsFor(request: PlainRequest): boolean;
  /** Returns undefined for a request that needs the ordinary path. Nothing has happened then. */
  begin(
    connection: ResponseConnection,
    request: PlainRequest,
    body: Uint8Array | undefined,
  ): FastExchange | undefined;
}

/**
 * A connection whose requests are served here if possible, and by `node:http` otherwise. It receives all data before
 * `node:http`, and follows the requests that it passes on, so that it recognizes the beginning of the next one.
 *
 * The first request always belongs to `node:http`, which then stops waiting for one (`headersTimeout`). A connection
 * whose requests cannot be followed, for example because they are pipelined, belongs to `node:http` from then on.
 */
export class FastConnection implements ResponseConnection {
  readonly socket: Socket;
  readonly #path: FastRequestHandler;
  readonly #reader = new PlainRequestReader();
  /** The input of `node:http`. */
  readonly #input: InterceptedInput;
  /** The beginning of a request whose head is not complete. `node:http` has it. */
  #head: Buffer | undefined;
  /** Bytes of the current request that `node:http` has yet to receive. */
  #bytesLeft = 0;
  /** A request without the end of its body, which `node:http` does not have yet, and when it began. */
  #held: Buffer | undefined;
  #heldSinceMs = 0;
  /** The request that is being served here. */
  #exchange: FastExchange | undefined;
  /** Data that arrived before its response. */
  #early: Buffer | undefined;

  /** @param socket after `node:http` has added its listeners */
  constructor(socket: Socket, path: FastRequestHandler) {
    this.socket = socket;
    this.#path = path;
    this.#input = interceptInput(socket, this.#receive);
    socket.once('close', () => this.#exchange?.aborted());
  }

  get isBusy(): boolean {
    return this.#exchange !== undefined;
  }

  answered(): void {
    this.#exchange = undefined;
    const early = this.#early;
    // The parser of a closed connection can already belong to another one.
    if (early === undefined || this.socket.destroyed) return;
    this.#early = undefined;
    this.#input.restore();
    this.#input.passOn(early);
    this.socket.resume();
  }

  readonly #receive = (chunk: Buffer): void => {
    if (this.#exchange !== undefined) {
      this.#early = chunk;
      this.socket.pause();
      return;
    }
    const isBody = this.#bytesLeft > 0;
    // Many clients send the head and the body in two writes.
    const data = this.#held === undefined ? chunk : Buffer.concat([this.#held, chunk]);
    try {
      if (this.#serves(data)) return;
    } catch (error) {
      // No framework catches it, and the process must continue.
      this.#path.faults.note('answer', error, '');
      this.socket.destroy();
      return;
    }
    this.#held = undefined;
    if (this.#bytesLeft < 0) this.#input.restore();
    this.#input.passOn(data);
    // The parser has copied the body.
    if (isBody) freeMemory(data);
  };

  /** Returns false for data that belongs to `node:http`, after updating the number of bytes that still follow. */
  #serves(chunk: Buffer): boolean {
    if (this.#bytesLeft > 0) {
      this.#bytesLeft -= chunk.length;
      return false;
    }
    const { socket } = this;
    const response = lastResponse(socket);
    const isFirst = response === undefined;
    if (this.#head === undefined && !isFirst && (!response.writableFinished || socket.writableLength > 0)) {
      this.#bytesLeft = -1;
      return false;
    }
    const bytes = this.#head === undefined ? chunk : Buffer.concat([this.#head, chunk]);
    const request = this.#reader.read(bytes);
    if (request === 'incomplete') {
      this.#head = bytes;
      return false;
    }
    const isWhole = this.#head === undefined;
    this.#head = undefined;
    if (request === undefined) {
      this.#bytesLeft = -1;
      return false;
    }
    const { headBytes, bodyBytes, isSimple } = request;
    const bytesLeft = headBytes + bodyBytes - bytes.length;
    this.#bytesLeft = bytesLeft;
    if (isFirst || !isWhole || !isSimple || bytesLeft < 0 || !socket.writable) return false;
    if (bytesLeft > 0) return this.#path.waitsFor(request) && this.#hold(bytes);
    this.#held = undefined;
    const exchange = this.#path.begin(this, request, bodyBytes === 0 ? undefined : chunk.subarray(headBytes));
    if (exchange?.isOver === false) this.#exchange = exchange;
    return exchange !== undefined;
  }

  /** Keeps the beginning of a request, as long as `node:http` would wait for its end. */
  #hold(bytes: Buffer): boolean {
    const nowMs = performance.now();
    if (this.#held === undefined) this.#heldSinceMs = nowMs;
    else if (nowMs - this.#heldSinceMs > HTTP_REQUEST_MS_MAX) return false;
    this.#held = bytes;
    this.#bytesLeft = 0;
    return true;
  }
}
