import type { IncomingHttpHeaders } from 'node:http';

/** The head of a request. */
export interface DirectRequest {
  readonly method: string;
  /** The request target. */
  readonly url: string;
  /** As in `IncomingMessage`. No field is repeated. */
  readonly headers: IncomingHttpHeaders;
}

/** The response to a request that is served directly. */
export interface DirectResponse {
  /** The connection, for what is remembered about it. */
  readonly connection: { readonly remoteAddress?: string | undefined };
  /** Whether the response was sent completely, or the client has left. */
  readonly isOver: boolean;
  /** Bytes that wait for the reader. */
  readonly unsentBytes: number;
  /**
   * Sends the whole response. Has no effect after the first one, or when the client has left.
   *
   * @param fields names in lower case, and values, alternating
   */
  respond(status: number, fields: readonly string[], body: Uint8Array): void;
  /** Ends the request without a response. */
  cut(): void;
  /** Called once, when the response is sent or the client has left. */
  onOver: (() => void) | undefined;
}

/** Checks the tokens of HTTP/2 requests, and serves small ones without the framework, which costs more than the rest. */
export interface DirectService {
  /**
   * Checks the token of a request, without a promise if possible.
   *
   * @param connection the connection, for what is remembered about it
   * @returns the id of the principal
   * @throws HoldfastError also as a rejection, when the token is missing, invalid or cannot be checked.
   */
  authenticate(request: DirectRequest, connection: object): string | Promise<string>;
  /** Whether a public route reads the body of this request. Other bodies without a valid token are dropped. Default: false. */
  readsPublicBody?(request: DirectRequest): boolean;
  /** Whether to keep the body of a request until it is complete, for {@link serve}. */
  collects(request: DirectRequest): boolean;
  /**
   * Serves a complete request.
   *
   * @returns false for one that the ordinary way serves; nothing has happened then
   */
  serve(request: DirectRequest, body: Uint8Array, response: DirectResponse): boolean;
  /** An unexpected exception ends a request. */
  onException(error: unknown): void;
}
