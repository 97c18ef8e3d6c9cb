import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http';
import { constants, type ServerHttp2Stream } from 'node:http2';
import { HTTP_REQUEST_MS_MAX } from '../server/http-edge.ts';
import { LINGER_BYTES_MAX } from '../server/lingering-close.ts';
import { BodyBuffer } from './body-buffer.ts';
import type { DirectResponse, DirectService } from './direct-service.ts';
import { HTTP2_READER_MS_MAX } from './limits.ts';
import { ordinaryOptions, type RequestHead, responseHeaders } from './request-head.ts';

/** Most HTTP/2 frames of a request body, besides one for every {@link FRAME_BYTES} bytes that it has. */
export const BODY_FRAMES_MAX = 2048;
/** A frame costs about as much processor time as this many bytes. */
const FRAME_BYTES = 512;

/** Largest body that is collected for the direct service, in bytes. */
const BODY_BYTES_MAX = 16 * 1024;
/** Responses are written in pieces of this length, in bytes, each after the client has accepted the previous one. */
const PIECE_BYTES = 64 * 1024;
const NEVER = Number.POSITIVE_INFINITY;

export interface RequestStreamParts {
  readonly service: DirectService;
  readonly connection: DirectResponse['connection'];
  /** Begins a request to the HTTP/1.1 server. */
  readonly ordinary: (options: RequestOptions, connection: object) => ClientRequest;
  /** Called once, when the stream has closed and the direct service no longer works on the request. */
  readonly ended: () => void;
}

/** Ends a stream at once. The client sees an error, unless it has the complete response. */
export function abort(stream: ServerHttp2Stream): void {
  // `close` with an error code would first end the response, which would then look complete.
  if (stream.state.localClose === 1) stream.close(constants.NGHTTP2_NO_ERROR);
  stream.destroy(stream.closed ? undefined : new Error('the stream was aborted'));
}

/** An HTTP/2 request with a valid token. It is collected and served directly, or passed on to the HTTP/1.1 server. */
export class RequestStream implements DirectResponse {
  readonly #stream: ServerHttp2Stream;
  readonly #head: RequestHead;
  readonly #parts: RequestStreamParts;
  /** The body so far, while the request may still be served directly. */
  readonly #body = new BodyBuffer();
  #passed: ClientRequest | undefined;
  /** False once no route will read the rest of the body, which is then dropped instead of buffered. */
  #wantsBody: boolean;
  #droppedBytes = 0;
  #frames = 0;
  #bytes = 0;
  /** When the request must be complete, and when the client must have accepted the current piece of the response. */
  #arrivalDeadlineMs = performance.now() + HTTP_REQUEST_MS_MAX;
  #readerDeadlineMs = NEVER;
  /** Whether the direct service is working on the request. */
  #isWorking = false;
  /** Whether the whole response is known. */
  #isAnswered = false;
  unsentBytes = 0;
  isOver = false;
  onOver: (() => void) | undefined;

  constructor(stream: ServerHttp2Stream, head: RequestHead, parts: RequestStreamParts) {
    this.#stream = stream;
    this.#head = head;
    this.#parts = parts;
    this.#wantsBody = head.method !== 'GET' && head.method !== 'HEAD';
    stream.on('data', (bytes: Buffer) => this.#data(bytes));
    stream.once('end', () => this.#arrived()).once('close', () => this.#closed());
    if (head.isUnusual || !parts.service.collects(head)) this.#passOn(this.#body.take());
    // An empty body ends without a reader, while the request waits for its turn or for the check of its token.
    if (stream.readableEnded) this.#arrived();
  }

  get connection(): DirectResponse['connection'] {
    return this.#parts.connection;
  }

  /** When the stream must be aborted because its client is too slow, on the scale of `performance.now()`. */
  get deadlineMs(): number {
    return Math.min(this.#arrivalDeadlineMs, this.#readerDeadlineMs);
  }

  respond(status: number, fields: readonly string[], body: Uint8Array): void {
    if (this.#isAnswered) return;
    this.#answered();
    if (this.#begin(status, fields)) this.#write(body, undefined);
  }

  cut(): void {
    this.#answered();
    abort(this.#stream);
  }

  get #isOpen(): boolean {
    return !this.#stream.closed && !this.#stream.destroyed;
  }

  #data(bytes: Buffer): void {
    this.#bytes += bytes.length;
    if (++this.#frames > BODY_FRAMES_MAX + this.#bytes / FRAME_BYTES) {
      this.cut();
    } else if (!this.#wantsBody) {
      // The stream is not reset at once, because then some clients lose the response.
      this.#droppedBytes += bytes.length;
      if (this.#droppedBytes > LINGER_BYTES_MAX) abort(this.#stream);
    } else if (this.#passed === undefined) {
      this.#body.append(bytes);
      if (this.#body.length > BODY_BYTES_MAX) this.#passOn(this.#body.take());
    } else if (!this.#passed.write(bytes)) {
      this.#stream.pause();
    }
  }

  #arrived(): void {
    // `node:http2` also ends the body of a stream that the client has reset, although a part is missing.
    if (!this.#isOpen) return;
    this.#arrivalDeadlineMs = NEVER;
    if (this.#isAnswered) return;
    if (this.#passed === undefined) {
      const body = this.#body.take();
      this.#isWorking = true;
      if (this.#parts.service.serve(this.#head, body, this)) return;
      this.#isWorking = false;
      this.#passOn(body);
    }
    if (this.#wantsBody && this.#passed?.writableEnded === false) this.#passed.end();
  }

  #answered(): void {
    this.#isAnswered = true;
    this.#wantsBody = false;
    if (this.#isWorking && this.isOver) this.#parts.ended();
    this.#isWorking = false;
  }

  #closed(): void {
    this.isOver = true;
    // Only an error also ends the other side of a connection in memory, which has to notice that the client has left.
    this.#passed?.destroy(this.#isAnswered ? undefined : new Error('the client has left'));
    // A request keeps its place until its work has ended, so that a client gains nothing by resetting streams.
    if (!this.#isWorking) this.#parts.ended();
    this.onOver?.();
  }

  /** Sends the head of the response. Returns false when no body can follow. */
  #begin(status: number, fields: readonly string[]): boolean {
    if (!this.#isOpen) return false;
    try {
      this.#stream.respond(responseHeaders(status, fields));
      return true;
    } catch (error) {
      this.#parts.service.onException(error);
      this.cut();
      return false;
    }
  }

  /** @param written called when the client has accepted the bytes; undefined for the last bytes of the response */
  #write(bytes: Uint8Array, written: (() => void) | undefined): void {
    const stream = this.#stream;
    // `node:http2` has already ended a response that cannot have a body.
    if (!this.#isOpen || stream.writableEnded) return;
    this.unsentBytes = bytes.length;
    this.#readerDeadlineMs = performance.now() + HTTP2_READER_MS_MAX;
    if (bytes.length > PIECE_BYTES) {
      stream.write(bytes.subarray(0, PIECE_BYTES), () => this.#write(bytes.subarray(PIECE_BYTES), written));
    } else if (written === undefined) {
      stream.end(bytes);
    } else {
      stream.write(bytes, () => {
        this.unsentBytes = 0;
        this.#readerDeadlineMs = NEVER;
        written();
      });
    }
  }

  /** @param body the part that has already arrived */
  #passOn(body: Uint8Array): void {
    const stream = this.#stream;
    const hasBody = this.#wantsBody && !stream.endAfterHeaders;
    let passed: ClientRequest;
    try {
      passed = this.#parts.ordinary(ordinaryOptions(this.#head, hasBody), this.connection);
    } catch {
      // A field that `node:http` does not send.
      this.#answered();
      stream.close(constants.NGHTTP2_PROTOCOL_ERROR);
      return;
    }
    this.#passed = passed;
    let hasResponse = false;
    passed.on('response', (response) => {
      hasResponse = true;
      this.#wantsBody = false;
      stream.resume();
      this.#follow(response);
    });
    passed.on('drain', () => stream.resume()).on('error', () => undefined);
    passed.on('close', () => {
      if (!hasResponse) this.cut();
    });
    if (!hasBody) passed.end();
    else if (body.length > 0) passed.write(body);
    // The response may come before the body.
    else passed.flushHeaders();
  }

  /** Sends a response of the HTTP/1.1 server. */
  #follow(response: IncomingMessage): void {
    response.on('error', () => undefined);
    if (!this.#begin(response.statusCode ?? 500, response.rawHeaders)) return;
    let isWriting = false;
    // What the server has written before it cut the response off, such as the reason, is still sent.
    const next = (): void => {
      isWriting = false;
      if (response.readableEnded) {
        this.#answered();
        this.#write(new Uint8Array(0), undefined);
      } else if (response.destroyed) {
        this.cut();
      } else {
        response.resume();
      }
    };
    response.on('data', (bytes: Buffer) => {
      isWriting = true;
      response.pause();
      this.#write(bytes, next);
    });
    response.on('close', () => {
      if (!isWriting) next();
    });
  }
}
