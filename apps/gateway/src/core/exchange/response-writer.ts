import { type AuditedRequest, describeRequest } from '@holdfast/access';
import { type Credential, findCredential, replyProblem } from '@holdfast/http';
import type { HoldfastError } from '@holdfast/wire';
import type { FastifyReply, FastifyRequest } from 'fastify';

/** A request and its response, as far as an exchange needs them. */
export interface ResponseWriter {
  readonly method: string;
  /** The credentials of the request. */
  readonly authorization: Credential | undefined;
  /** Whether the response was sent completely, or the connection has ended. */
  readonly isOver: boolean;
  /** Whether a part of the response was sent. */
  readonly hasBegun: boolean;
  /** Bytes of the response that wait for the reader. */
  readonly unsentBytes: number;
  /** The `Content-Length` of the response; 0 without one. */
  readonly declaredBytes: number;
  /** The request, for the audit log. */
  describe(): AuditedRequest;
  /** Adds the fields `RateLimit-Policy` and `RateLimit` to the response. */
  showLimits(policy: string, state: string): void;
  /** Responds with a problem document. */
  refuse(error: HoldfastError): void;
  /** Closes the connection at once. */
  cut(): void;
}

/** A request that the framework handles. */
export class FastifyResponseWriter implements ResponseWriter {
  readonly #request: FastifyRequest;
  readonly #reply: FastifyReply;

  constructor(request: FastifyRequest, reply: FastifyReply) {
    this.#request = request;
    this.#reply = reply;
  }

  get method(): string {
    return this.#request.method;
  }

  get authorization(): Credential | undefined {
    return findCredential(this.#request.headers, this.#request.raw.socket);
  }

  get isOver(): boolean {
    const { raw } = this.#reply;
    return raw.destroyed || raw.writableFinished;
  }

  get hasBegun(): boolean {
    return this.#reply.raw.headersSent;
  }

  get unsentBytes(): number {
    return this.#reply.raw.writableLength;
  }

  get declaredBytes(): number {
    return Number(this.#reply.getHeader('content-length') ?? 0);
  }

  describe(): AuditedRequest {
    return describeRequest(this.#request);
  }

  showLimits(policy: string, state: string): void {
    this.#reply.header('ratelimit-policy', policy).header('ratelimit', state);
  }

  refuse(error: HoldfastError): void {
    replyProblem(this.#reply, error);
  }

  cut(): void {
    this.#reply.raw.destroy();
  }
}
