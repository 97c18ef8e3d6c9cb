import type { Cancel } from '@holdfast/io';
import { VALUE_BYTES_MAX } from '@holdfast/wire';

/** A response has one value or a problem document, so a longer one is not from a gateway. */
export const ANSWER_BYTES_MAX = VALUE_BYTES_MAX + 64 * 1024;

export interface HttpRequest {
  readonly method: 'GET' | 'HEAD' | 'PUT' | 'DELETE' | 'POST' | 'PATCH';
  /** Path and query, sent unchanged. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | undefined;
  /** Most bytes of a response that is read as a whole. Default: one value or a problem document. */
  readonly answerBytesMax?: number | undefined;
  /** Long polls must not keep other requests from getting a connection, and no requests may do that to renewals. */
  readonly pool?: 'polls' | 'renewals' | 'pipelines' | undefined;
  /** It is for a route that `POST /v1/pipeline` serves. */
  readonly canPipeline?: boolean | undefined;
}

export interface HttpHead {
  readonly status: number;
  /** The value of a header field, by its name in lower case. */
  header(name: string): string | undefined;
}

export interface HttpAnswer extends HttpHead {
  readonly kind: 'answer';
  readonly body: Uint8Array;
}

export interface HttpFailure {
  readonly kind: 'failure';
  /** False if certainly no byte of the request was sent. */
  readonly sent: boolean;
  readonly reason: Error;
}

/** Reads a response while it arrives. Not called before `stream` returns, or after it was cancelled. */
export interface HttpStreamReader {
  /** The headers have arrived. Return true to get the body in chunks, false to get it as a whole at the end. */
  opened(head: HttpHead): boolean;
  /** A chunk of the body, which is never written again. */
  piece(bytes: Uint8Array): void;
  /** The last call, exactly once. Undefined: a body in chunks is complete. */
  closed(outcome: HttpAnswer | HttpFailure | undefined): void;
}

export interface HttpStream {
  /** Requests that no more chunks are delivered for now. */
  pause(): void;
  resume(): void;
  cancel(): void;
  /** As {@link HttpSending.isUnsent}. */
  isUnsent?(): boolean;
}

/** Cancels a request in progress. */
export interface HttpSending extends Cancel {
  /** Whether certainly no byte has been sent, so that cancelling the request now leaves it without effect. Absent: unknown. */
  readonly isUnsent?: () => boolean;
}

/** Sends HTTP requests to one origin over a limited pool of connections. */
export interface HttpExchange {
  /**
   * Sends a request and calls `done` once, never before it returns.
   *
   * @returns cancels the request; `done` then gets a failure, unless it has been called
   */
  send(request: HttpRequest, done: (outcome: HttpAnswer | HttpFailure) => void): HttpSending;
  /** Sends a request whose response is read while it arrives. Without a pool, it has a connection of its own. */
  stream(request: HttpRequest, reader: HttpStreamReader): HttpStream;
  /** Ends every connection. */
  close(): void;
}
