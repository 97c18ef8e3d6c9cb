import { STREAM_FIELDS } from '@holdfast/http';
import { isAscii } from 'node:buffer';
import type { ServerResponse } from 'node:http';
import { HoldfastError } from '@holdfast/wire';
import type { FastifyReply } from 'fastify';
import { type RequestContext, getRequestContext } from '../../core/exchange/request-context.ts';
import { onOneLine } from '../values/one-line.ts';

/** A reader that accepts nothing for this long is disconnected, in milliseconds. */
const STALLED_READER_MS_MAX = 30_000;

/** Smallest piece of a response, in bytes, even for readers with a lower limit per second. */
const PIECE_BYTES_MIN = 1024;

/**
 * A response body that is written in pieces. The writer waits for the reader, so at most one piece is buffered beyond
 * the buffer of the socket. It also waits for the reader's budget, from which each piece is paid.
 */
export class LineStream {
  readonly #response: ServerResponse;
  readonly #exchange: RequestContext;
  readonly #stallMs: number;

  /** Sends the response head. After that, failures end the connection, because the status cannot change. */
  constructor(reply: FastifyReply, contentType: string, stallMs = STALLED_READER_MS_MAX) {
    reply.hijack();
    this.#response = reply.raw;
    this.#exchange = getRequestContext(reply.request);
    this.#stallMs = stallMs;
    for (const [name, value] of Object.entries(reply.getHeaders())) {
      if (value !== undefined) reply.raw.setHeader(name, value);
    }
    reply.raw.writeHead(200, { 'content-type': contentType, ...STREAM_FIELDS });
  }

  /** The reader has disconnected. */
  get closed(): boolean {
    return this.#response.destroyed || this.#response.closed;
  }

  /**
   * @param text complete lines of JSON.
   * @throws HoldfastError HF_CANCELLED when the reader has disconnected or accepts nothing for too long.
   */
  async write(text: string | Buffer): Promise<void> {
    const bytes = typeof text !== 'string' && isAscii(text) ? text : Buffer.from(onOneLine(text.toString()));
    const most = Math.max(PIECE_BYTES_MIN, this.#exchange.pieceBytesMax);
    for (let at = 0; at < bytes.length; at += most) {
      const piece = bytes.subarray(at, at + most);
      if (this.closed) throw new HoldfastError('HF_CANCELLED', { outcome: 'not_applied' });
      if (!this.#response.write(piece)) await this.#wait(this.#stallMs, true);
      const debtMs = this.#exchange.wrote(piece.length);
      if (debtMs > 0) await this.#wait(debtMs, false);
    }
  }

  end(text: string): void {
    if (this.closed) return;
    this.#response.end(text);
    this.#exchange.wrote(Buffer.byteLength(text));
  }

  /** Closes the connection after `text` without the regular end of the body, so that the response counts as incomplete. */
  abort(text: string): void {
    if (this.closed) return;
    this.#response.write(text, () => this.#response.destroy());
  }

  /** Waits for `ms`. With `forReader`: until the reader has accepted the data; disconnects it after `ms`. */
  #wait(ms: number, forReader: boolean): Promise<void> {
    return new Promise<void>((resolve, reject) => {
      const settle = (error?: HoldfastError): void => {
        clearTimeout(timer);
        this.#response.off('drain', drained).off('close', gone);
        if (error === undefined) resolve();
        else reject(error);
      };
      const drained = (): void => {
        if (forReader) settle();
      };
      const gone = (): void => settle(new HoldfastError('HF_CANCELLED', { outcome: 'not_applied' }));
      const timer = setTimeout(() => {
        if (!forReader) {
          settle();
          return;
        }
        this.#response.destroy();
        gone();
      }, ms);
      this.#response.on('drain', drained).on('close', gone);
    });
  }
}
